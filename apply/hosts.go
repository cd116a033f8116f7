package apply

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"golem/plan"
	"golem/reconcilers/checks"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/scrolls/pattern"
	"golem/state"
)

// How a host's file can be, beside the outcomes of a run.
const (
	planned    state.Outcome = "planned"     // it is a plan's document
	notReached state.Outcome = "not_reached" // there is no run to tell of
	locked     state.Outcome = "locked"      // the host is paused
	cutShort   state.Outcome = "cut_short"   // the run began, and its end is not there
	unitFailed state.Outcome = "unit_failed" // the run was good, but a unit of its scroll has failed
)

// A HostRun is what --json told of one run of golem, on whatever host.
type HostRun struct {
	File     string           `json:"file"`
	Host     string           `json:"host"`
	Name     string           `json:"name"`
	Revision int              `json:"revision"`
	Outcome  state.Outcome    `json:"outcome"` // of the run, or planned, not_reached, cut_short
	Changes  int              `json:"changes"` // made, or planned
	Elapsed  float64          `json:"elapsed"`
	Failures []HostFailure    `json:"failures"`
	Worse    []checks.Failure `json:"worse,omitempty"`
	Paused   *plan.Pause      `json:"paused,omitempty"` // that refused the run
	// UndoComplete is that of the report; nil if there is none, or if an older golem wrote it.
	UndoComplete *bool `json:"undo_complete,omitempty"`
	// Unchanged says that the host had nothing to do, which a table shows in place of "done".
	Unchanged bool `json:"-"`
	// Undone says that every leaf with something to do was rolled back, which a table shows in place of "partly done".
	Undone bool `json:"-"`
}

// A HostFailure is why a host did not settle.
type HostFailure struct {
	Leaf  string `json:"leaf,omitempty"`
	Key   string `json:"key,omitempty"`
	Cause string `json:"cause"`
	Point string `json:"point,omitempty"` // the line of a log that says it
	Hint  string `json:"hint,omitempty"`
}

// told is a line of --json, as far as it is read here: an event, a report, an error, or a plan's document.
type told struct {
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
	Upgrade       *port.Upgrade     `json:"upgrade"`
}

// ReadHostRun reads what a run told with --json. Lines that are no JSON are what golem, or whoever brought it there, said
// beside it.
func ReadHostRun(file string, r io.Reader) HostRun {
	run := HostRun{File: file, Outcome: notReached, Failures: []HostFailure{}}
	data, err := io.ReadAll(r)
	if err == nil {
		data, err = scrolls.Decoded(data) // as PowerShell saves it, too
	}
	if err != nil {
		run.Failures = append(run.Failures, HostFailure{Cause: err.Error()})
		return run
	}
	var last told
	var said []string
	for len(bytes.TrimSpace(data)) > 0 {
		data = bytes.TrimLeft(data, " \t\r\n")
		var one told
		if dec := json.NewDecoder(bytes.NewReader(data)); data[0] == '{' && dec.Decode(&one) == nil {
			last, data = one, data[dec.InputOffset():]
			continue
		}
		line, rest, _ := bytes.Cut(data, []byte("\n"))
		if data = rest; line[0] != '{' && len(said) < 20 {
			said = append(said, strings.TrimSpace(string(line)))
		}
	}
	run.take(last)
	if len(run.Failures) == 0 && run.Outcome != Settled && run.Outcome != planned {
		run.Failures = append(run.Failures, HostFailure{Cause: whatElse(run.Outcome, said)})
	}
	return run
}

// HostRun sums up the report.
func (r *Report) HostRun() HostRun {
	run := HostRun{Failures: []HostFailure{}}
	run.take(told{
		Type: r.Type, Name: r.Name, Host: r.Host, Revision: r.Revision, Outcome: r.Outcome, Elapsed: r.Elapsed, Leaves: r.Leaves,
		UndoComplete: new(r.UndoComplete), Worse: r.Worse, RolledBackFor: r.RolledBackFor, Upgrade: r.Upgrade,
	})
	return run
}

// take reads the last thing that was told.
func (run *HostRun) take(last told) {
	run.Host, run.Name, run.Revision, run.Elapsed = last.Host, last.Name, last.Revision, last.Elapsed
	switch {
	case last.Type == "report":
		run.Outcome, run.UndoComplete = last.Outcome, last.UndoComplete
	case last.Type == "error":
		run.Failures = append(run.Failures, HostFailure{Cause: last.Message})
		if last.Paused != nil {
			run.Outcome, run.Paused = locked, last.Paused
		} else if len(last.FailedUnits) > 0 {
			run.Outcome = unitFailed
		}
	case last.Type != "":
		run.Outcome = cutShort
	case last.FormatVersion != "" && last.Changes != nil:
		run.Outcome, run.Changes = planned, len(last.Changes)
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
	for _, failed := range failedSources(last.Upgrade) {
		run.Failures = append(run.Failures, HostFailure{Cause: failed.String(), Hint: "mend it, or remove it from apt's sources"})
	}
	run.takeWorse(last)
}

// takeWorse puts the checks that the run broke before its other failures.
func (run *HostRun) takeWorse(last told) {
	var first []HostFailure
	for _, line := range failureLines(last.Worse) {
		first = append(first, HostFailure{Cause: "worse than before: " + line})
	}
	if len(first) > 0 && slices.ContainsFunc(last.Leaves, (*LeafReport).hasChanges) && last.Name != port.UpgradeLineage {
		first[len(first)-1].Hint = "the changes stay; " + strings.Join(waysBack(last.Name, last.Revision, last.Leaves), "; ")
	}
	for _, line := range failureLines(last.RolledBackFor) {
		first = append(first, HostFailure{Cause: "the run broke " + line})
	}
	run.Worse, run.Failures = last.Worse, slices.Insert(run.Failures, 0, first...)
}

// whatElse is why a host did not settle that has no failure to tell of.
func whatElse(outcome state.Outcome, said []string) string {
	switch {
	case outcome == cutShort:
		return "the report is cut short: the run may still go on, or it died; golem recover cleans up after it"
	case len(said) > 0:
		return strings.Join(said, "; ")
	case outcome == notReached:
		return "there is no report: golem did not run, or it ended before it touched anything"
	}
	return "it is not done"
}

// MissingHostRun stands for a file that cannot be read.
func MissingHostRun(file string, err error) HostRun {
	return HostRun{File: file, Outcome: notReached, Failures: []HostFailure{{Cause: err.Error()}}}
}

// AllSettled says that no host needs anybody's attention.
func AllSettled(runs []HostRun) bool {
	return !slices.ContainsFunc(runs, func(r HostRun) bool { return !r.fine() })
}

func (run HostRun) fine() bool { return run.Outcome == Settled || run.Outcome == planned }

// IsDamaged reports whether the run left the host unfit for service: worse than before, or with an undo that is not whole.
func (run HostRun) IsDamaged() bool {
	return len(run.Worse) > 0 || (run.UndoComplete != nil && !*run.UndoComplete)
}

// ended says how the run ended, in a person's words.
func (run HostRun) ended() string {
	outcome := run.Outcome
	switch {
	case run.Paused != nil:
		return "paused"
	case run.Unchanged && outcome == Settled:
		return "unchanged"
	case run.Undone && outcome == partial:
		outcome = RolledBack
	}
	outcome = plan.ShownOutcome(outcome, run.UndoComplete)
	if len(run.Worse) > 0 && outcome != plan.NotUndone {
		return "worse"
	}
	return plan.Printable(plan.Ended(outcome))
}

// title is the host's name, or that of the file.
func (run HostRun) title() string {
	if run.Host == "" {
		return plan.Printable(run.File)
	}
	return plan.Printable(run.Host)
}

// HostTable shows the runs of many hosts, and then why some did not settle.
func HostTable(out *plan.Printer, runs []HostRun) error {
	return HostTableWith(out, runs, func(hint string, _ []int) string { return hint })
}

// HostTableWith is HostTable. hintFor words a hint for the runs of some indexes.
func HostTableWith(out *plan.Printer, runs []HostRun, hintFor func(hint string, runs []int) string) error {
	var rows [][]string
	fine := 0
	for _, run := range runs {
		scroll, changes, took := "-", fmt.Sprint(run.Changes), "-"
		if run.Name != "" {
			scroll = fmt.Sprintf("%s@%d", plan.Printable(run.Name), run.Revision)
		}
		if run.Elapsed > 0 {
			took = plan.Seconds(run.Elapsed)
		}
		if run.fine() {
			fine++
		}
		rows = append(rows, []string{run.title(), scroll, run.ended(), changes, took})
	}
	err := out.Table([]string{"HOST", "SCROLL", "OUTCOME", "CHANGES", "TIME"}, rows, "There is no report.")
	for _, f := range sharedFailures(runs) {
		var hosts []string
		for _, i := range f.runs {
			hosts = append(hosts, runs[i].title())
		}
		err = errors.Join(err, out.Printf("\n"), out.Say("%s", plan.Printable(f.sentence(port.AndList(hosts)))))
		if f.Point != "" {
			err = errors.Join(err, out.Say("  %s", plan.Printable(f.Point)))
		}
		if f.Hint != "" {
			err = errors.Join(err, out.Say("  hint: %s", plan.Printable(hintFor(f.Hint, f.runs))))
		}
	}
	verdict := out.Good("All done") + fmt.Sprintf(": %s.", plan.Count(len(runs), "host", "hosts"))
	if fine < len(runs) {
		verdict = out.Bad("Not done") + fmt.Sprintf(": %d of %s.", len(runs)-fine, plan.Count(len(runs), "host", "hosts"))
	}
	return errors.Join(err, out.Printf("\n%s\n", verdict))
}

// A sharedFailure is a failure with the indexes of the runs that have it.
type sharedFailure struct {
	HostFailure
	runs []int
}

// sharedFailures lists the failures of runs, each once.
func sharedFailures(runs []HostRun) (all []*sharedFailure) {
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

// stamps match the time and the process id with which programs begin a message.
var stamps = pattern.Of(`\d{4}[/-]\d\d[/-]\d\d[ T]\d\d:\d\d:\d\d\S*|\b\d+#\d+:`)

// Gist returns a text without what differs when several hosts say the same: times, process ids, and where its lines end.
func Gist(text string) string {
	return stamps().ReplaceAllString(strings.Join(strings.Fields(text), " "), "")
}

// sentence says what went wrong, and where.
func (f HostFailure) sentence(host string) string {
	where := host
	if f.Leaf != "" {
		where += ", " + f.Leaf
	}
	if !f.mentions(f.Key) {
		where += ", " + f.Key
	}
	return where + ": " + strings.NewReplacer(":\n", ": ", "\n", "; ").Replace(f.Cause)
}

// mentions reports whether the cause already contains text, so that printing the text would repeat it.
func (f HostFailure) mentions(text string) bool { return strings.Contains(f.Cause, text) }
