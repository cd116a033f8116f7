package fleet

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"html"
	"slices"
	"strings"
	"syscall"

	"golem/apply"
	"golem/internal/pattern"
	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
)

// A group is a set of hosts or targets for which groupBy computed the same key, for example the same output text.
type group[T onHost] struct {
	key     string
	targets []T
}

// groupBy groups hosts or targets by key, in order of first appearance. It omits those whose key is empty.
func groupBy[T onHost](targets []T, key func(T) string) []*group[T] {
	var all []*group[T]
	byKey := map[string]*group[T]{}
	for _, t := range targets {
		k := key(t)
		if k == "" {
			continue
		}
		if byKey[k] == nil {
			byKey[k] = &group[T]{key: k}
			all = append(all, byKey[k])
		}
		byKey[k].targets = append(byKey[k].targets, t)
	}
	return all
}

// joinNames lists the distinct hosts.
func joinNames[T onHost](all []T) string {
	return strings.Join(convertEach(hostsOf(all), func(h *hostRun) string { return plan.Printable(h.Name) }), ", ")
}

// allowedControlPattern matches the control sequences that a host's output may contain: colours, tabs and newlines.
var allowedControlPattern = pattern.Of(`\x1b\[[0-9;]*m|[\t\n]`)

// sanitizeOutput escapes all control characters in a host's output, except colours, tabs and newlines.
func sanitizeOutput(text []byte) string {
	var b strings.Builder
	for len(text) > 0 {
		at := allowedControlPattern().FindIndex(text)
		if at == nil {
			at = []int{len(text), len(text)}
		}
		b.WriteString(plan.Printable(string(text[:at[0]])))
		b.Write(text[at[0]:at[1]])
		text = text[at[1]:]
	}
	return b.String()
}

// showBlock prints a text under the names of its hosts.
func showBlock(out *plan.Printer, targets []*target, text string) error {
	return showScrollBlock(out, targets, "", text)
}

// showScrollBlock is like showBlock, and adds a scroll's name to the title unless that is empty.
func showScrollBlock(out *plan.Printer, targets []*target, scroll, text string) error {
	hosts := convertEach(hostsOf(targets), func(h *hostRun) string {
		if h.overridesUser {
			return plan.Printable(h.Name + " (" + h.address.String() + ")")
		}
		return plan.Printable(h.Name)
	})
	title := strings.Join(hosts, ", ")
	if scroll != "" {
		title += " · " + plan.Printable(scroll)
	}
	title = "== " + strings.Join(plan.Wrap(title, out.Columns(3)), "\n   ")
	return out.Printf("%s\n%s\n\n", out.Bold(title), strings.Trim(text, "\n"))
}

// splitHeading splits the plan text in o.Stdout into its heading line, with the hostname removed, and its body. If
// there is no such heading, the body is the whole text.
func (o *Outcome) splitHeading() (first, rest string) {
	text := string(o.output())
	first, rest, _ = strings.Cut(text, "\n\n")
	first, rest = strings.ReplaceAll(first, "\n", " "), "\n"+rest // a narrow terminal wraps the heading
	if on := " on " + plan.Printable(o.Hostname) + " · "; strings.Contains(first, on) {
		return strings.Replace(first, on, " · ", 1), rest
	}
	return "", text
}

// showPlans prints the hosts' plans. A plan or a long section that several hosts share is printed only once.
func (f *Fleet) showPlans() error {
	out := f.Screen.Printer()
	planned := f.filterTargets(func(t *target) bool { return len(t.firstOutcome.output()) > 0 })
	if f.Command.Format != Text {
		return f.showMarkupPlans(planned)
	}
	var err error
	shown := map[string]string{}
	scrollOf := f.scrollLabel()
	for _, g := range groupBy(planned, func(t *target) string { _, rest := t.firstOutcome.splitHeading(); return scrollOf(t) + "=" + rest }) {
		text := string(g.targets[0].firstOutcome.Stdout)
		if len(g.targets) > 1 {
			headings := groupBy(g.targets, func(t *target) string { first, _ := t.firstOutcome.splitHeading(); return first })
			text = ""
			for _, h := range headings {
				if text += h.key; len(headings) > 1 {
					text += " · " + joinNames(h.targets)
				}
				text += "\n"
			}
			_, rest, _ := strings.Cut(g.key, "=")
			text += rest
		}
		err = errors.Join(err, showBlock(out, g.targets, collapseRepeatedSections(sanitizeOutput([]byte(text)), joinNames(g.targets[:1]), shown)))
	}
	if spared := f.filterTargets((*target).isWhollyUnaffected); len(spared) > 0 && !f.Command.Quiet {
		text := "No changes."
		if f.release.undoes != nil || f.Command.IsUpgrade {
			text += " The newest run changed nothing here."
		}
		err = errors.Join(err, showBlock(out, spared, text))
	}
	for _, note := range f.notes {
		err = errors.Join(err, out.Say("%s", plan.Printable(note)), out.Printf("\n"))
	}
	return err
}

// showMarkupPlans prints plans in Markdown or HTML as one document, each under the name of its host.
func (f *Fleet) showMarkupPlans(planned []*target) error {
	var b bytes.Buffer
	for i, t := range planned {
		page := sanitizeOutput(t.firstOutcome.Stdout)
		switch head, body, found := strings.Cut(page, "</style>\n"); {
		case len(f.targets) == 1:
			b.WriteString(page)
		case f.Command.Format == Markdown:
			fmt.Fprintf(&b, "## `%s`\n\n%s\n", strings.ReplaceAll(joinNames(planned[i:i+1]), "`", "'"), page)
		case found:
			if i == 0 {
				b.WriteString(head + "</style>\n")
			}
			fmt.Fprintf(&b, "<section>\n<hr>\n<p class=\"key\">%s</p>\n%s</section>\n", html.EscapeString(joinNames(planned[i:i+1])), body)
		}
	}
	for _, note := range f.notes {
		fmt.Fprintf(&b, "\n<p>%s</p>\n", html.EscapeString(plan.Printable(note))) // Markdown takes HTML, too
	}
	_, err := f.Screen.Out.Write(b.Bytes())
	return err
}

func (f *Fleet) showPlanErrors() {
	f.showErrors(f.targets, func(targets []*target) string {
		switch {
		case len(targets[0].firstOutcome.output()) > 0: // the host has a partial plan, which was printed
			return joinNames(targets)
		case f.Command.Words[0] == "plan" && targets[0].hasSeveralScrolls() && !targets[0].cannotBePlanned():
			return joinNames(targets) + " (" + cmp.Or(targets[0].name(), targets[0].scrollPath) + ")"
		case len(hostsOf(targets)) > 1:
			return joinNames(targets) + " are left out"
		}
		return joinNames(targets) + " is left out"
	})
}

// showErrors prints the hosts' warnings and errors. Hosts with identical messages are reported together.
func (f *Fleet) showErrors(targets []*target, subject func([]*target) string) {
	f.showWarnings(targets)
	errs := map[*target][]error{}
	for _, g := range groupBy(targets, func(t *target) string {
		if errs[t] = f.errorsOf(t); len(errs[t]) == 0 {
			return ""
		}
		return errors.Join(errs[t]...).Error()
	}) {
		for _, err := range errs[g.targets[0]] {
			if errors.As(err, new(*scrolls.Diagnostics)) {
				f.Screen.PrintMessage(subject(g.targets) + ":")
				f.Screen.PrintError(err)
			} else {
				f.Screen.PrintError(phrases.WrapWithHint(fmt.Errorf("%s: %w", subject(g.targets), err), f.addOnFlag(phrases.HintOf(err), g.targets...)))
			}
		}
	}
}

func (f *Fleet) showWarnings(targets []*target) {
	for _, g := range groupBy(targets, func(t *target) string {
		if o := t.lastOutcome(); o != nil {
			return strings.TrimSpace(string(o.Stderr))
		}
		return ""
	}) {
		f.Screen.PrintMessage(joinNames(g.targets) + ": " + strings.TrimPrefix(g.key, "golem: "))
	}
}

// revisionAndTimePattern matches the revision number and duration in a report. Removing them lets golem group hosts
// whose reports are otherwise equal. The summary table still shows both values.
var revisionAndTimePattern = pattern.Of(`\sas\srevision\s\d+\sin\s\S*\ds|\sas\srevision\s\d+\sin\s\d+ms|\sin\s\S+\sThis\sattempt\sis\srevision\s\d+`)

// showResults prints the results of the runs. The hosts are already changed, so a write error is only a warning.
func (f *Fleet) showResults() {
	applied := f.filterTargets(func(t *target) bool { return t.applyOutcome != nil })
	f.showWarnings(f.filterTargets(func(t *target) bool { return t.applyOutcome != nil || t.isReplanned }))
	if f.Command.Format == JSON {
		f.warnOfOutputError(f.showJSON())
		return
	}
	isUntouched := func(h *hostRun) bool { return !h.hasBegun() && !h.drain.hasBegun }
	leftOut := func(h *hostRun) bool {
		return h.hasFailed() && isUntouched(h) && !h.hasTarget(func(t *target) bool { return len(t.firstOutcome.output()) > 0 })
	}
	idle := func(h *hostRun) bool { return isUntouched(h) && !h.hasFailed() && !h.wasSkipped() }
	if len(filter(f.hosts, leftOut)) == len(f.hosts) || (f.Command.Quiet && len(filter(f.hosts, idle)) == len(f.hosts)) {
		return
	}
	out := f.Screen.Printer()
	var err error
	if f.progress.hasLogged {
		err = out.Printf("\n")
	}
	err = errors.Join(err, showWorse(out, f.targets))
	withoutFigures := func(t *target) string {
		return revisionAndTimePattern().ReplaceAllString(string(t.applyOutcome.Stdout), "")
	}
	scrollOf := f.scrollLabel()
	for _, g := range groupBy(applied, func(t *target) string {
		if gist := apply.Gist(withoutFigures(t)); gist != "" {
			return scrollOf(t) + "=" + gist
		}
		return ""
	}) {
		text := string(g.targets[0].applyOutcome.Stdout)
		if len(g.targets) > 1 {
			text = withoutFigures(g.targets[0])
		}
		err = errors.Join(err, showScrollBlock(out, g.targets, scrollOf(g.targets[0]), sanitizeOutput([]byte(f.addOnFlag(text, g.targets...)))))
	}
	f.showConfirmed()
	err = errors.Join(err, showRebooted(out, f.targets), showDecisions(out, f.hosts))
	listed := f.filterTargets(func(t *target) bool { return !t.staysRetired() })
	runs := make([]apply.HostRun, len(listed))
	for i, t := range listed {
		runs[i] = f.summarizeHost(t, t.hasStarted || t.isReplanned)
	}
	hintFor := func(hint string, hosts []int) string {
		var targets []*target
		for _, i := range hosts {
			targets = append(targets, listed[i])
		}
		return f.addOnFlag(hint, targets...)
	}
	f.warnOfOutputError(errors.Join(err, apply.HostTableWith(out, runs, hintFor), f.showDrained(out), findNextSteps(f).show(out)))
}

func (f *Fleet) showConfirmed() {
	if confirmed := f.filterTargets(func(t *target) bool { return t.isConfirmed }); len(confirmed) > 0 {
		out := f.Screen.Printer()
		f.warnOfOutputError(errors.Join(out.Say("Confirmed by a new login: %s.", joinNames(confirmed)), out.Printf("\n")))
	}
}

// A hostJSON is one host's entry in plan --json and apply --json. Plan and Report have a local run's format.
type hostJSON struct {
	apply.HostRun
	ExitCode  int             `json:"exit_code"`
	Confirmed bool            `json:"confirmed,omitempty"`
	Drained   bool            `json:"drained,omitempty"` // the "before" hooks have begun, and the "after" hooks have not succeeded
	Reboot    *apply.Reboot   `json:"reboot,omitempty"`
	Needs     []string        `json:"needs,omitempty"`
	Before    [][]string      `json:"before,omitempty"`
	After     [][]string      `json:"after,omitempty"`
	Plan      json.RawMessage `json:"plan,omitempty"`
	Report    json.RawMessage `json:"report,omitempty"`
	Rollback  json.RawMessage `json:"rollback,omitempty"` // the report of --rollback-all

	Scrolls  []hostJSON `json:"scrolls,omitempty"`   // an entry for each scroll, if the run has several for this host
	WaitsFor []string   `json:"waits_for,omitempty"` // the scrolls that must run before this one can be planned

	RolledBackFor []checks.Failure `json:"rolled_back_for,omitempty"` // the checks that other hosts broke, until --rollback-all
	NotChecked    string           `json:"not_checked,omitempty"`     // why golem could not check a host that needs a changed host
	StaysFor      []string         `json:"stays_for,omitempty"`       // the hosts whose failed undo kept this one from being undone
}

// scrollJSON returns the entry of one scroll, without the fields about the whole host.
func (f *Fleet) scrollJSON(t *target) hostJSON {
	planning := f.Command.Words[0] == "plan"
	if planning && t.firstOutcome.jsonOutput() != nil {
		t.firstOutcome.Run = new(apply.ReadHostRun(t.Name, bytes.NewReader(t.firstOutcome.Stdout)))
		t.firstOutcome.Run.Failures = nil
	}
	e := hostJSON{HostRun: f.summarizeHost(t, true), ExitCode: t.exitCode(), Confirmed: t.isConfirmed, Rollback: t.rollbackOutcome.jsonOutput()}
	if t.reboot != nil {
		e.Reboot = t.reboot.result
	}
	if t.isWaiting() {
		e.WaitsFor = t.earlier
	}
	for n := range e.Failures {
		e.Failures[n].Hint = f.addOnFlag(e.Failures[n].Hint, t)
	}
	hasOnlyPlan := t.firstOutcome != nil && t.firstOutcome.AwaitsApproval && t.applyOutcome.jsonOutput() == nil
	if planning || hasOnlyPlan {
		e.Plan = t.firstOutcome.jsonOutput()
	} else if o := t.lastOutcome(); o != nil && o.Run != nil {
		e.Report = t.lastOutcome().jsonOutput()
	}
	return e
}

func (f *Fleet) hostJSON(h *hostRun) hostJSON {
	entries := convertEach(h.targets(), f.scrollJSON)
	e := entries[0]
	if len(entries) > 1 {
		e = combineScrolls(h, entries)
	}
	e.RolledBackFor, e.NotChecked = h.health.rolledBackFor, h.health.notChecked
	e.StaysFor = convertEach(h.staysFor, func(other *hostRun) string { return other.Name })
	if h.health.hasFailed() {
		e.ExitCode = exitPartial
	}
	r := h.rolloutConfig()
	e.Drained, e.Needs, e.Before, e.After = f.isDrained(h), r.Needs, r.Before, r.After
	return e
}

func (f *Fleet) showJSON() error {
	hosts := convertEach(f.hosts, f.hostJSON)
	doc := map[string]any{"format_version": plan.FormatVersion, "hosts": hosts}
	if f.hasStarted() {
		doc["run"] = f.origin.Run
	}
	if notes := slices.Concat(f.notes, confirmationNotes(f.targets), healthNotes(f.hosts), drainDecisions(f.hosts), skippedScrolls(f.hosts)); len(notes) > 0 {
		doc["notes"] = notes
	}
	steps := findNextSteps(f)
	if len(steps.RollBack) > 0 {
		doc["to_roll_back"] = steps.RollBack
	}
	if steps.GoOn != "" {
		doc["to_go_on"] = steps.GoOn
	}
	return plan.WriteJSON(f.Screen.Out, doc)
}

func (f *Fleet) warnOfOutputError(err error) {
	if err != nil && !errors.Is(err, syscall.EPIPE) {
		f.Screen.PrintError(fmt.Errorf("print what was done: %w", err))
	}
}
