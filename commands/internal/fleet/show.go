package fleet

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"html"
	"slices"
	"strings"
	"syscall"

	"golem/apply"
	"golem/plan"
	"golem/reconcilers/checks"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/scrolls/pattern"
)

// A targetGroup is a set of hosts for which groupBy computed the same key, for example the same output text.
type targetGroup struct {
	key     string
	targets []*target
}

// groupBy groups hosts by key, in order of first appearance. It omits hosts whose key is empty.
func groupBy(targets []*target, key func(*target) string) []*targetGroup {
	var all []*targetGroup
	byKey := map[string]*targetGroup{}
	for _, t := range targets {
		k := key(t)
		if k == "" {
			continue
		}
		if byKey[k] == nil {
			byKey[k] = &targetGroup{key: k}
			all = append(all, byKey[k])
		}
		byKey[k].targets = append(byKey[k].targets, t)
	}
	return all
}

func joinNames(targets []*target) string {
	all := make([]string, len(targets))
	for i, t := range targets {
		all[i] = plan.Printable(t.Name)
	}
	return strings.Join(all, ", ")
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
	hosts := make([]string, len(targets))
	for i, t := range targets {
		if hosts[i] = plan.Printable(t.Name); t.overridesUser {
			hosts[i] += " (" + plan.Printable(t.address.String()) + ")"
		}
	}
	title := "== " + strings.Join(plan.Wrap(strings.Join(hosts, ", "), out.Columns(3)), "\n   ")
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
	for _, g := range groupBy(planned, func(t *target) string { _, rest := t.firstOutcome.splitHeading(); return "=" + rest }) {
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
			text += g.key[1:]
		}
		err = errors.Join(err, showBlock(out, g.targets, collapseRepeatedSections(sanitizeOutput([]byte(text)), joinNames(g.targets[:1]), shown)))
	}
	if spared := f.filterTargets(func(t *target) bool { return t.isUnaffected }); len(spared) > 0 && !f.Command.Quiet {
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
		case len(targets) > 1:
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
				f.Screen.PrintError(port.WrapWithHint(fmt.Errorf("%s: %w", subject(g.targets), err), f.addOnFlag(port.HintOf(err), g.targets...)))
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
	f.showWarnings(applied)
	if f.Command.Format == JSON {
		f.warnOfOutputError(f.showJSON())
		return
	}
	isUntouched := func(t *target) bool { return !t.hasStarted && !t.drain.hasBegun }
	leftOut := func(t *target) bool { return t.hasFailed() && isUntouched(t) && len(t.firstOutcome.output()) == 0 }
	idle := func(t *target) bool { return isUntouched(t) && !t.hasFailed() && !t.wasSkipped() }
	if len(f.filterTargets(leftOut)) == len(f.targets) || (f.Command.Quiet && len(f.filterTargets(idle)) == len(f.targets)) {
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
	for _, g := range groupBy(applied, func(t *target) string { return apply.Gist(withoutFigures(t)) }) {
		text := string(g.targets[0].applyOutcome.Stdout)
		if len(g.targets) > 1 {
			text = withoutFigures(g.targets[0])
		}
		err = errors.Join(err, showBlock(out, g.targets, sanitizeOutput([]byte(f.addOnFlag(text, g.targets...)))))
	}
	f.showConfirmed()
	err = errors.Join(err, showRebooted(out, f.targets), showDecisions(out, f.targets))
	runs := make([]apply.HostRun, len(f.targets))
	for i, t := range f.targets {
		runs[i] = f.summarizeHost(t, t.hasStarted)
	}
	hintFor := func(hint string, hosts []int) string {
		var targets []*target
		for _, i := range hosts {
			targets = append(targets, f.targets[i])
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

	RolledBackFor []checks.Failure `json:"rolled_back_for,omitempty"` // the checks that other hosts broke, until --rollback-all
	NotChecked    string           `json:"not_checked,omitempty"`     // why golem could not check a host that needs a changed host
	StaysFor      []string         `json:"stays_for,omitempty"`       // the hosts whose failed undo kept this one from being undone
}

func (f *Fleet) showJSON() error {
	hosts := make([]hostJSON, len(f.targets))
	planning := f.Command.Words[0] == "plan"
	for i, t := range f.targets {
		if planning && t.firstOutcome.jsonOutput() != nil {
			t.firstOutcome.Run = new(apply.ReadHostRun(t.Name, bytes.NewReader(t.firstOutcome.Stdout)))
			t.firstOutcome.Run.Failures = nil
		}
		h := hostJSON{HostRun: f.summarizeHost(t, true), ExitCode: t.exitCode(), Confirmed: t.isConfirmed, Rollback: t.rollbackOutcome.jsonOutput()}
		h.RolledBackFor, h.NotChecked = t.health.rolledBackFor, t.health.notChecked
		h.StaysFor = convertEach(t.staysFor, func(other *target) string { return other.Name })
		if t.health.hasFailed() {
			h.ExitCode = exitPartial
		}
		if t.reboot != nil {
			h.Reboot = t.reboot.result
		}
		for n := range h.Failures {
			h.Failures[n].Hint = f.addOnFlag(h.Failures[n].Hint, t)
		}
		r := t.rolloutConfig()
		h.Drained, h.Needs, h.Before, h.After = f.isDrained(t), r.Needs, r.Before, r.After
		hasOnlyPlan := t.firstOutcome != nil && t.firstOutcome.AwaitsApproval && t.applyOutcome.jsonOutput() == nil
		if planning || hasOnlyPlan {
			h.Plan = t.firstOutcome.jsonOutput()
		} else if o := t.lastOutcome(); o != nil && o.Run != nil {
			h.Report = t.lastOutcome().jsonOutput()
		}
		hosts[i] = h
	}
	doc := map[string]any{"format_version": plan.FormatVersion, "hosts": hosts}
	if f.hasStarted() {
		doc["run"] = f.origin.Run
	}
	if notes := slices.Concat(f.notes, healthNotes(f.targets), drainDecisions(f.targets)); len(notes) > 0 {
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
