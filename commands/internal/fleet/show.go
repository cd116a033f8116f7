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
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/scrolls/pattern"
)

// A group is hosts that have the same to say.
type group struct {
	key   string
	parts []*part
}

// groupBy groups hosts in the order of their first ones. Those whose key is empty are left out.
func groupBy(parts []*part, key func(*part) string) []*group {
	var all []*group
	byKey := map[string]*group{}
	for _, p := range parts {
		k := key(p)
		if k == "" {
			continue
		}
		if byKey[k] == nil {
			byKey[k] = &group{key: k}
			all = append(all, byKey[k])
		}
		byKey[k].parts = append(byKey[k].parts, p)
	}
	return all
}

func names(parts []*part) string {
	all := make([]string, len(parts))
	for i, p := range parts {
		all[i] = plan.Printable(p.Name)
	}
	return strings.Join(all, ", ")
}

// kept are the bytes below a blank that a host's text may have: colours, tabs and line breaks.
var kept = pattern.Of(`\x1b\[[0-9;]*m|[\t\n]`)

// harmless escapes all else in a host's output that could steer a terminal.
func harmless(text []byte) string {
	var b strings.Builder
	for len(text) > 0 {
		at := kept().FindIndex(text)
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
func showBlock(out *plan.Printer, parts []*part, text string) error {
	hosts := make([]string, len(parts))
	for i, p := range parts {
		if hosts[i] = plan.Printable(p.Name); p.otherLogin {
			hosts[i] += " (" + plan.Printable(p.address.String()) + ")"
		}
	}
	title := "== " + strings.Join(plan.Wrap(strings.Join(hosts, ", "), out.Columns(3)), "\n   ")
	return out.Printf("%s\n%s\n\n", out.Bold(title), strings.Trim(text, "\n"))
}

// heading splits a plan into its first line, without the host's own name, and the rest.
func (o *Outcome) heading() (first, rest string) {
	text := string(o.output())
	first, rest, _ = strings.Cut(text, "\n")
	if on := " on " + plan.Printable(o.Hostname) + " · "; strings.Contains(first, on) {
		return strings.Replace(first, on, " · ", 1), rest
	}
	return "", text
}

// showPlans prints the plans. One that several hosts have is shown once, under the revisions of each; so is a long leaf.
func (f *Fleet) showPlans() error {
	out := f.Screen.Printer()
	planned := f.those(func(p *part) bool { return len(p.first.output()) > 0 })
	if f.Command.Format != Text {
		return f.showPages(planned)
	}
	var err error
	shown := map[string]string{}
	for _, g := range groupBy(planned, func(p *part) string { _, rest := p.first.heading(); return "=" + rest }) {
		text := string(g.parts[0].first.Stdout)
		if len(g.parts) > 1 {
			headings := groupBy(g.parts, func(p *part) string { first, _ := p.first.heading(); return first })
			text = ""
			for _, h := range headings {
				if text += h.key; len(headings) > 1 {
					text += " · " + names(h.parts)
				}
				text += "\n"
			}
			text += g.key[1:]
		}
		err = errors.Join(err, showBlock(out, g.parts, foldShown(harmless([]byte(text)), names(g.parts[:1]), shown)))
	}
	if spared := f.those(func(p *part) bool { return p.spared }); len(spared) > 0 && !f.Command.Quiet {
		err = errors.Join(err, showBlock(out, spared, "No changes. The newest run changed nothing here."))
	}
	return err
}

// showPages prints plans in Markdown or HTML as one document, each under the name of its host.
func (f *Fleet) showPages(planned []*part) error {
	var b bytes.Buffer
	for i, p := range planned {
		page := harmless(p.first.Stdout)
		switch head, body, found := strings.Cut(page, "</style>\n"); {
		case len(f.parts) == 1:
			b.WriteString(page)
		case f.Command.Format == Markdown:
			fmt.Fprintf(&b, "## `%s`\n\n%s\n", strings.ReplaceAll(names(planned[i:i+1]), "`", "'"), page)
		case found:
			if i == 0 {
				b.WriteString(head + "</style>\n")
			}
			fmt.Fprintf(&b, "<section>\n<hr>\n<p class=\"key\">%s</p>\n%s</section>\n", html.EscapeString(names(planned[i:i+1])), body)
		}
	}
	_, err := f.Screen.Out.Write(b.Bytes())
	return err
}

// sayLeftOut tells why hosts have no plan.
func (f *Fleet) sayLeftOut() {
	f.sayErrors(f.parts, func(parts []*part) string {
		switch {
		case len(parts[0].first.output()) > 0: // a part of its plan stands above
			return names(parts)
		case len(parts) > 1:
			return names(parts) + " are left out"
		}
		return names(parts) + " is left out"
	})
}

// sayErrors prints the hosts' warnings and errors, each once with all hosts that have it.
func (f *Fleet) sayErrors(parts []*part, subject func([]*part) string) {
	f.sayWarnings(parts)
	errs := map[*part][]error{}
	for _, g := range groupBy(parts, func(p *part) string {
		if errs[p] = f.errorsOf(p); len(errs[p]) == 0 {
			return ""
		}
		return errors.Join(errs[p]...).Error()
	}) {
		for _, err := range errs[g.parts[0]] {
			if errors.As(err, new(*scrolls.Diagnostics)) {
				f.Screen.Say(subject(g.parts) + ":")
				f.Screen.Print(err)
			} else {
				f.Screen.Print(port.WrapWithHint(fmt.Errorf("%s: %w", subject(g.parts), err), f.withOn(port.HintOf(err), g.parts...)))
			}
		}
	}
}

// sayWarnings prints what hosts wrote to standard error.
func (f *Fleet) sayWarnings(parts []*part) {
	for _, g := range groupBy(parts, func(p *part) string {
		if o := p.last(); o != nil {
			return strings.TrimSpace(string(o.Stderr))
		}
		return ""
	}) {
		f.Screen.Say(names(g.parts) + ": " + strings.TrimPrefix(g.key, "golem: "))
	}
}

// ownFigures is the part of a report's last sentence that differs from host to host. The table has it.
var ownFigures = pattern.Of(`\sas\srevision\s\d+\sin\s\S*\ds|\sas\srevision\s\d+\sin\s\d+ms|\sin\s\S+\sThis\sattempt\sis\srevision\s\d+`)

// showResults prints how the runs ended. What was done stands, so output that fails is only a warning.
func (f *Fleet) showResults() {
	applied := f.those(func(p *part) bool { return p.second != nil })
	f.sayWarnings(applied)
	if f.Command.Format == JSON {
		f.warnUnprinted(f.showJSON())
		return
	}
	leftOut := func(p *part) bool { return p.failed() && !p.begun && len(p.first.output()) == 0 }
	idle := func(p *part) bool { return !p.begun && !p.failed() && !p.skipped() }
	if len(f.those(leftOut)) == len(f.parts) || f.Command.Quiet && len(f.those(idle)) == len(f.parts) {
		return
	}
	out := f.Screen.Printer()
	var err error
	if f.board.logged {
		err = out.Printf("\n")
	}
	withoutFigures := func(p *part) string { return ownFigures().ReplaceAllString(string(p.second.Stdout), "") }
	for _, g := range groupBy(applied, func(p *part) string { return apply.Gist(withoutFigures(p)) }) {
		text := string(g.parts[0].second.Stdout)
		if len(g.parts) > 1 {
			text = withoutFigures(g.parts[0])
		}
		err = errors.Join(err, showBlock(out, g.parts, harmless([]byte(f.withOn(text, g.parts...)))))
	}
	f.sayConfirmed()
	err = errors.Join(err, f.showRebooted(out), f.showStops(out))
	runs := make([]apply.HostRun, len(f.parts))
	for i, p := range f.parts {
		runs[i] = f.hostRun(p, p.begun)
	}
	hintFor := func(hint string, hosts []int) string {
		var parts []*part
		for _, i := range hosts {
			parts = append(parts, f.parts[i])
		}
		return f.withOn(hint, parts...)
	}
	f.warnUnprinted(errors.Join(err, apply.HostTableWith(out, runs, hintFor), f.showDrained(out)))
}

func (f *Fleet) sayConfirmed() {
	if confirmed := f.those(func(p *part) bool { return p.confirmed }); len(confirmed) > 0 {
		out := f.Screen.Printer()
		f.warnUnprinted(errors.Join(out.Say("Confirmed by a new login: %s.", names(confirmed)), out.Printf("\n")))
	}
}

// showStops says why hosts were rolled back or skipped.
func (f *Fleet) showStops(out *plan.Printer) (err error) {
	failed := f.those(func(p *part) bool { return p.failed() && p.code() != codeInterrupted })
	undone := f.those(func(p *part) bool { return p.undo != nil && p.undo.Code == codeDone })
	skipped := f.those((*part).skipped)
	if len(failed) == 0 || len(undone)+len(skipped) == 0 {
		return nil
	}
	why := "of the pause on " + names(failed)
	if broken := slices.DeleteFunc(failed, (*part).paused); len(broken) > 0 {
		why = names(broken) + " failed"
	}
	if len(undone) > 0 {
		err = out.Say("Rolled back, because %s: %s.", why, names(undone))
	}
	if len(skipped) > 0 {
		err = errors.Join(err, out.Say("Skipped, because %s: %s.", why, names(skipped)))
	}
	return errors.Join(err, out.Printf("\n"))
}

// A hostJSON is a host of plan --json and apply --json. Its documents are those of a run on the host itself.
type hostJSON struct {
	apply.HostRun
	ExitCode  int             `json:"exit_code"`
	Confirmed bool            `json:"confirmed,omitempty"`
	Drained   bool            `json:"drained,omitempty"` // its before has run, and its after has not
	Reboot    *apply.Reboot   `json:"reboot,omitempty"`
	Needs     []string        `json:"needs,omitempty"`
	Before    [][]string      `json:"before,omitempty"`
	After     [][]string      `json:"after,omitempty"`
	Plan      json.RawMessage `json:"plan,omitempty"`
	Report    json.RawMessage `json:"report,omitempty"`
	Rollback  json.RawMessage `json:"rollback,omitempty"` // the report of --rollback-all
}

func (f *Fleet) showJSON() error {
	hosts := make([]hostJSON, len(f.parts))
	planning := f.Command.Words[0] == "plan"
	for i, p := range f.parts {
		if planning && p.first.document() != nil {
			p.first.Run = new(apply.ReadHostRun(p.Name, bytes.NewReader(p.first.Stdout)))
			p.first.Run.Failures = nil
		}
		h := hostJSON{HostRun: f.hostRun(p, true), ExitCode: p.code(), Confirmed: p.confirmed, Rollback: p.undo.document()}
		if p.reboot != nil {
			h.Reboot = p.reboot.result
		}
		for n := range h.Failures {
			h.Failures[n].Hint = f.withOn(h.Failures[n].Hint, p)
		}
		r := p.rollout()
		h.Drained, h.Needs, h.Before, h.After = p.drained.Load(), r.Needs, r.Before, r.After
		if planning || p.first != nil && p.first.Held && p.second.document() == nil {
			h.Plan = p.first.document()
		} else if o := p.last(); o != nil && o.Run != nil {
			h.Report = p.last().document()
		}
		hosts[i] = h
	}
	doc := map[string]any{"format_version": plan.FormatVersion, "hosts": hosts}
	if slices.ContainsFunc(f.parts, func(p *part) bool { return p.begun }) {
		doc["run"] = f.origin.Run
	}
	return plan.WriteJSON(f.Screen.Out, doc)
}

func (f *Fleet) warnUnprinted(err error) {
	if err != nil && !errors.Is(err, syscall.EPIPE) {
		f.Screen.Print(fmt.Errorf("print what was done: %w", err))
	}
}
