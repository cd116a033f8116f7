package plan

import (
	"cmp"
	"fmt"
	"strings"

	"golem/plan/layout"
	"golem/reconcilers/port"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
)

// A RunView is a triggered action on something other than a systemd unit, like rerunning a command glyph.
type RunView struct {
	Action string      `json:"Action"`
	Key    scrolls.Key `json:"Key"`
	Reason string      `json:"Reason"`
	// Description, if set, is shown with Caveat in place of the other fields.
	Description string `json:"Description,omitempty"`
	Caveat      string `json:"Caveat,omitempty"`
}

// A CheckView describes a check that a leaf must pass.
type CheckView struct {
	Leaf string `json:"Leaf"`
	Text string `json:"Text"`
	// Description, if set, is shown in place of Text.
	Description string `json:"Description,omitempty"`
	Skipped     bool   `json:"Skipped,omitempty"`
}

// runJSON and checkJSON are the JSON forms of a RunView and a CheckView.
type (
	runJSON struct {
		Key         scrolls.Key `json:"key"`
		Action      string      `json:"action"`
		Reason      string      `json:"reason"`
		Description string      `json:"description,omitempty"`
	}
	checkJSON struct {
		Leaf        string `json:"leaf"`
		Check       string `json:"check"`
		Description string `json:"description,omitempty"`
	}
)

func (p *Plan) runViews() (all []RunView) {
	for _, d := range p.Due {
		if d.Effect == nil || d.Effect.Unit != "" {
			continue
		}
		r := RunView{d.Action, d.Glyph.Key, d.Effect.Reason, p.redactor().Redact(port.DescriptionOf(d.Glyph)), d.Effect.Caveat}
		r.Reason = port.JoinReasons(r.Reason, r.Caveat)
		if len(d.Because) == 0 { // no change in this plan explains the run
			r.Caveat = port.JoinReasons(d.reason(), r.Caveat)
		}
		all = append(all, r)
	}
	return all
}

func (p *Plan) checkViews() (all []CheckView) {
	secrets := p.redactor()
	for _, c := range p.Checks {
		all = append(all, CheckView{c.Leaf, secrets.Redact(checks.Text(c.Glyph)), secrets.Redact(checks.Description(c.Glyph)), c.Skipped})
	}
	return all
}

func (p *Plan) dueJSON() (runs []runJSON, checked []checkJSON) {
	for _, r := range p.runViews() {
		runs = append(runs, runJSON{r.Key, r.Action, validUTF8(r.Reason), validUTF8(r.Description)})
	}
	for _, c := range p.checkViews() {
		checked = append(checked, checkJSON{c.Leaf, validUTF8(c.Text), validUTF8(c.Description)})
	}
	return runs, checked
}

func (out *Printer) writeRuns(b *strings.Builder, all []RunView) {
	var lines []string
	for _, r := range all {
		if r.Description == "" || out.style.Verbose {
			text := Printable(port.JoinReasons(r.Description, r.Reason))
			lines = append(lines, fmt.Sprintf("  %s %s", out.Good(r.Action), out.width.LabeledText(Printable(string(r.Key)), text, 3+len(r.Action))))
			continue
		}
		text := r.Description
		if r.Caveat != "" {
			text += " (" + r.Caveat + ")"
		}
		lines = append(lines, "  "+out.width.HangingIndent(Printable(text), 2, 4))
	}
	layout.Section(b, out.Bold("Triggered"), lines)
}

func (out *Printer) writeChecks(b *strings.Builder, all []CheckView) {
	var lines []string
	for _, c := range all {
		text := cmp.Or(c.Description, c.Text)
		if out.style.Verbose {
			text = port.JoinReasons(c.Description, c.Text)
		}
		if c.Skipped {
			text += " (skipped: this is a file tree, not a running host)"
		}
		lines = append(lines, out.row(c.Leaf, text))
	}
	layout.Section(b, out.Bold("Checks"), lines)
}
