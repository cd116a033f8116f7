package apply

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
	"golem/state"
)

// Outcomes that a HostRun can have, in addition to those of a run.
const (
	outcomePlanned    state.Outcome = "planned"     // the --json output is a plan
	outcomeNotReached state.Outcome = "not_reached" // golem printed nothing
	outcomeFailed     state.Outcome = "failed"      // golem ended with an error before it had a report
	outcomePaused     state.Outcome = "locked"      // the host is paused
	outcomeTruncated  state.Outcome = "cut_short"   // the --json output has events, but no final report
	outcomeUnitFailed state.Outcome = "unit_failed" // the run succeeded, but a unit of its scroll has failed
)

// A HostRun summarizes the --json output of one run on one host.
type HostRun struct {
	File     string           `json:"file"`
	Host     string           `json:"host"`
	Name     string           `json:"name"`
	Revision int              `json:"revision"`
	Outcome  state.Outcome    `json:"outcome"` // a run's outcome, or one of the constants above
	Changes  int              `json:"changes"` // the number of changes made or planned
	Elapsed  float64          `json:"elapsed"`
	Failures []HostFailure    `json:"failures"`
	Worse    []checks.Failure `json:"worse,omitempty"`
	Paused   *plan.Pause      `json:"paused,omitempty"` // the pause that refused the run
	// UndoComplete is copied from the report. It is nil without a report, or if an older golem wrote it.
	UndoComplete *bool `json:"undo_complete,omitempty"`
	// Unchanged is true if the host had nothing to do. The table then shows "unchanged" instead of "done".
	Unchanged bool `json:"-"`
	// Undone is true if every leaf with work was rolled back. The table then shows "rolled back", not "partly done".
	Undone bool `json:"-"`
	// StillBroken is true if a run without changes fails only for the checks that earlier runs broke.
	StillBroken bool `json:"still_broken,omitempty"`
	// RepeatsNewestBreak is true if the scroll's newest revision is one of those runs.
	RepeatsNewestBreak bool `json:"repeats_newest_break,omitempty"`
}

// A HostFailure is one reason why a run on a host did not succeed.
type HostFailure struct {
	Leaf  string `json:"leaf,omitempty"`
	Key   string `json:"key,omitempty"`
	Cause string `json:"cause"`
	Point string `json:"point,omitempty"` // the log line that explains the failure
	Hint  string `json:"hint,omitempty"`
}

// A jsonMessage holds the relevant fields of one value in --json output: an event, a report, an error or a plan.
type jsonMessage struct {
	Type          string            `json:"type"`
	FormatVersion string            `json:"format_version"`
	Name          string            `json:"name"`
	Host          string            `json:"host"`
	Revision      int               `json:"revision"`
	Outcome       state.Outcome     `json:"outcome"`
	Elapsed       float64           `json:"elapsed"`
	Paused        *plan.Pause       `json:"paused"`
	Message       string            `json:"message"`
	FailedUnits   []string          `json:"failed_units"`
	Changes       []json.RawMessage `json:"changes"`
	Leaves        []*LeafReport     `json:"leaves"`
	UndoComplete  *bool             `json:"undo_complete"`
	Worse         []checks.Failure  `json:"worse"`
	RolledBackFor []checks.Failure  `json:"rolled_back_for"`
	Broken        []Break           `json:"broken"`
	Upgrade       *port.Upgrade     `json:"upgrade"`
}

// ReadHostRun parses the --json output of a run. Lines that are not JSON, like errors from ssh, serve as the cause if
// the JSON has none.
func ReadHostRun(file string, r io.Reader) HostRun {
	run := HostRun{File: file, Outcome: outcomeNotReached, Failures: []HostFailure{}}
	data, err := io.ReadAll(r)
	if err == nil {
		data, err = scrolls.Decoded(data) // also accept the encodings that PowerShell writes
	}
	if err != nil {
		return MissingHostRun(file, err)
	}
	var last jsonMessage
	var otherLines []string
	for len(bytes.TrimSpace(data)) > 0 {
		data = bytes.TrimLeft(data, " \t\r\n")
		var one jsonMessage
		if dec := json.NewDecoder(bytes.NewReader(data)); data[0] == '{' && dec.Decode(&one) == nil {
			last, data = one, data[dec.InputOffset():]
			continue
		}
		line, rest, _ := bytes.Cut(data, []byte("\n"))
		data = rest
		if line[0] != '{' && len(otherLines) < 20 {
			otherLines = append(otherLines, strings.TrimSpace(string(line)))
		}
	}
	run.fillFrom(last)
	if run.Outcome == outcomeNotReached && slices.ContainsFunc(otherLines, isGolemsError) {
		run.Outcome = outcomeFailed
	}
	if len(run.Failures) == 0 && run.Outcome != Settled && run.Outcome != outcomePlanned {
		run.Failures = append(run.Failures, HostFailure{Cause: fallbackCause(run.Outcome, otherLines)})
	}
	return run
}

// isGolemsError reports whether a line begins one of golem's own errors, or one about a scroll.
func isGolemsError(line string) bool {
	return strings.HasPrefix(line, "golem: ") || strings.HasPrefix(line, "Error: ")
}

// HostRun summarizes the report as a row for HostTable.
func (r *Report) HostRun() HostRun {
	run := HostRun{Failures: []HostFailure{}}
	run.fillFrom(jsonMessage{
		Type: r.Type, Name: r.Name, Host: r.Host, Revision: r.Revision, Outcome: r.Outcome, Elapsed: r.Elapsed, Leaves: r.Leaves,
		UndoComplete: new(r.UndoComplete), Worse: r.Worse, RolledBackFor: r.RolledBackFor, Broken: r.Broken, Upgrade: r.Upgrade,
	})
	for _, f := range r.failedEffects() {
		run.Failures = append(run.Failures, HostFailure{Key: f.Key, Cause: "not in effect: " + f.Reason})
	}
	return run
}

// fillFrom fills in the summary from the last JSON message of the run.
func (run *HostRun) fillFrom(last jsonMessage) {
	run.Host, run.Name, run.Revision, run.Elapsed = last.Host, last.Name, last.Revision, last.Elapsed
	switch {
	case last.Type == "report":
		run.Outcome, run.UndoComplete = last.Outcome, last.UndoComplete
	case last.Type == "error":
		run.Outcome, run.Failures = outcomeFailed, append(run.Failures, HostFailure{Cause: last.Message})
		if last.Paused != nil {
			run.Outcome, run.Paused = outcomePaused, last.Paused
		} else if len(last.FailedUnits) > 0 {
			run.Outcome = outcomeUnitFailed
		}
	case last.Type != "":
		run.Outcome = outcomeTruncated
	case last.FormatVersion != "" && last.Changes != nil:
		run.Outcome, run.Changes = outcomePlanned, len(last.Changes)
	}
	run.Undone = plan.RolledBackWhole(last.Leaves, func(l *LeafReport) bool { return l.Outcome == RolledBack },
		func(l *LeafReport) bool { return l.Outcome == Settled && len(l.Glyphs) == 0 })
	for _, leaf := range last.Leaves {
		run.Changes += leaf.count(func(g GlyphReport) bool { return g.Changed })
		for _, f := range leaf.Failures {
			failure := HostFailure{Leaf: leaf.Leaf, Key: f.Key, Cause: f.Cause, Hint: f.Hint}
			for _, d := range f.Diagnostics {
				if said := host.CauseLine(d.Lines); failure.Point == "" && !failure.mentions(said) {
					failure.Point = said
				}
			}
			run.Failures = append(run.Failures, failure)
		}
	}
	run.Failures = append(run.Failures, upgradeGaps(last.Upgrade)...)
	run.addBrokenChecks(last)
}

// addBrokenChecks puts the checks that the run broke before its other failures.
func (run *HostRun) addBrokenChecks(last jsonMessage) {
	var first []HostFailure
	for _, line := range failureLines(last.Worse) {
		first = append(first, HostFailure{Cause: "worse than before: " + line})
	}
	if len(first) > 0 && slices.ContainsFunc(last.Leaves, (*LeafReport).keepsChanges) && last.Name != port.UpgradeLineage {
		first[len(first)-1].Hint = "the changes stay; " + strings.Join(rollbackHints(last.Name, last.Revision, last.Leaves), "; ")
	}
	for _, line := range failureLines(last.RolledBackFor) {
		first = append(first, HostFailure{Cause: "the run broke " + line})
	}
	run.Worse, run.Failures = last.Worse, slices.Insert(run.Failures, 0, first...)
	if last.Outcome == Settled {
		return
	}
	run.StillBroken = len(run.Failures) == 0 && len(last.Broken) > 0 && run.Changes == 0
	run.RepeatsNewestBreak = run.StillBroken && hasNewestBreak(last.Broken)
	for _, b := range last.Broken {
		run.Failures = append(run.Failures, HostFailure{Cause: b.Text(), Hint: b.Hint})
	}
}

// fallbackCause explains an unsuccessful run whose output lists no failure.
func fallbackCause(outcome state.Outcome, otherLines []string) string {
	switch {
	case outcome == outcomeTruncated:
		return "the report is cut short: the run may still go on, or it died; golem recover cleans up after it"
	case len(otherLines) > 0:
		return strings.Join(otherLines, "; ")
	case outcome == outcomeNotReached:
		return "there is no report: golem did not run, or it ended before it touched anything"
	}
	return "it is not done"
}

// MissingHostRun returns the summary for a report file that cannot be read.
func MissingHostRun(file string, err error) HostRun {
	return HostRun{File: file, Outcome: outcomeNotReached, Failures: []HostFailure{{Cause: err.Error()}}}
}

// AllSettled reports whether every run succeeded or was only a plan.
func AllSettled(runs []HostRun) bool {
	return !slices.ContainsFunc(runs, func(r HostRun) bool { return !r.isOK() })
}

func (run HostRun) isOK() bool { return run.Outcome == Settled || run.Outcome == outcomePlanned }

// IsDamaged reports whether the run left the host unfit for service: it broke a check, or its undo is incomplete.
func (run HostRun) IsDamaged() bool {
	return len(run.Worse) > 0 || (run.UndoComplete != nil && !*run.UndoComplete)
}

// outcomeText returns the text of the table's OUTCOME column.
func (run HostRun) outcomeText() string {
	outcome := run.Outcome
	switch {
	case run.Paused != nil:
		return "paused"
	case run.StillBroken:
		return "still broken"
	case run.Unchanged && outcome == Settled:
		return "unchanged"
	case run.Undone && outcome == outcomePartial:
		outcome = RolledBack
	}
	outcome = plan.ShownOutcome(outcome, run.UndoComplete)
	if len(run.Worse) > 0 && outcome != plan.NotUndone {
		return "worse"
	}
	return plan.Printable(plan.Ended(outcome))
}

func (run HostRun) title() string {
	if run.Host == "" {
		return plan.Printable(run.File)
	}
	return plan.Printable(run.Host)
}

// isBeside reports whether two runs are those of different scrolls in one host's report.
func (run HostRun) isBeside(other HostRun) bool {
	return run.File == other.File && run.Host == other.Host && run.Name != other.Name
}

// HostTable prints a table of runs, followed by their failures.
func HostTable(out *plan.Printer, runs []HostRun) error {
	return HostTableWith(out, runs, func(hint string, _ []int) string { return hint })
}

// HostTableWith is like HostTable, but hintFor rewrites each hint, given the indexes of the runs that it applies to.
func HostTableWith(out *plan.Printer, runs []HostRun, hintFor func(hint string, runs []int) string) error {
	var rows [][]string
	hostCount, failedHosts := 0, map[int]bool{}
	for i, run := range runs {
		isLaterScroll := i > 0 && run.isBeside(runs[i-1])
		if !isLaterScroll {
			hostCount++
		}
		scroll, changes, took := "-", fmt.Sprint(run.Changes), "-"
		isOneOfSeveral := isLaterScroll || (i+1 < len(runs) && run.isBeside(runs[i+1]))
		if isOneOfSeveral && run.Revision == 0 {
			scroll = plan.Printable(run.Name) // golem may not have asked the host for this scroll's revision
		} else if run.Name != "" {
			scroll = fmt.Sprintf("%s@%d", plan.Printable(run.Name), run.Revision)
		}
		if run.Elapsed > 0 {
			took = plan.Seconds(run.Elapsed)
		}
		if !run.isOK() {
			failedHosts[hostCount] = true
		}
		rows = append(rows, []string{run.title(), scroll, run.outcomeText(), changes, took})
	}
	err := out.Table([]string{"HOST", "SCROLL", "OUTCOME", "CHANGES", "TIME"}, rows, "There is no report.")
	for _, f := range groupFailures(runs) {
		var hosts []string
		for _, i := range f.runs {
			hosts = append(hosts, runs[i].title())
			if i > 0 && runs[i].isBeside(runs[i-1]) && slices.Contains(f.runs, i-1) {
				hosts = hosts[:len(hosts)-1]
			}
		}
		err = errors.Join(err, out.Printf("\n"), out.Say("%s", plan.Printable(f.format(phrases.AndList(hosts)))))
		if f.Point != "" {
			err = errors.Join(err, out.Say("  %s", plan.Printable(f.Point)))
		}
		if f.Hint != "" {
			for line := range strings.SplitSeq("hint: "+hintFor(f.Hint, f.runs), "\n") {
				err = errors.Join(err, out.Say("  %s", plan.Printable(line)))
			}
		}
	}
	verdict := out.Good("All done") + fmt.Sprintf(": %s.", plan.Count(hostCount, "host", "hosts"))
	if len(failedHosts) > 0 {
		verdict = out.Bad("Not done") + fmt.Sprintf(": %d of %s.", len(failedHosts), plan.Count(hostCount, "host", "hosts"))
	}
	return errors.Join(err, out.Printf("\n%s\n", verdict))
}

// A sharedFailure is a failure with the indexes of the runs that have it.
type sharedFailure struct {
	HostFailure
	runs []int
}

// groupFailures groups the runs' failures that differ only in timestamps, process ids and whitespace.
func groupFailures(runs []HostRun) (all []*sharedFailure) {
	byGist := map[string]*sharedFailure{}
	for i, run := range runs {
		for _, f := range run.Failures {
			gist := Gist(strings.Join([]string{f.Leaf, f.Key, f.Cause, f.Point, f.Hint}, "\x00"))
			if byGist[gist] == nil {
				byGist[gist] = &sharedFailure{HostFailure: f}
				all = append(all, byGist[gist])
			}
			if shared := byGist[gist]; !slices.Contains(shared.runs, i) {
				shared.runs = append(shared.runs, i)
			}
		}
	}
	return all
}

// logPrefixPattern matches the timestamp and process id with which programs begin a message.
var logPrefixPattern = pattern.Of(`\d{4}[/-]\d\d[/-]\d\d[ T]\d\d:\d\d:\d\d\S*|\b\d+#\d+:`)

// Gist strips timestamps, process ids and line breaks from a message, so that it can be compared across hosts.
func Gist(text string) string {
	return logPrefixPattern().ReplaceAllString(strings.Join(strings.Fields(text), " "), "")
}

// format returns the failure as one line, prefixed with its host, leaf and key.
func (f HostFailure) format(host string) string {
	where := host
	if f.Leaf != "" {
		where += ", " + f.Leaf
	}
	if !f.mentions(f.Key) {
		where += ", " + f.Key
	}
	return where + ": " + strings.NewReplacer(":\n", ": ", "\n", "; ").Replace(f.Cause)
}

func (f HostFailure) mentions(text string) bool { return strings.Contains(f.Cause, text) }
