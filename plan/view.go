package plan

import (
	"fmt"
	"slices"
	"strings"

	"golem/plan/internal/layout"
	"golem/reconcilers/checks"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A View is what a person reads of a plan, as plain values that a plan file can keep. Nothing secret is in it.
type View struct {
	Head
	Empty      bool              `json:"Empty"`
	Leaves     []LeafView        `json:"Leaves"`
	ByProducts []ByProductView   `json:"ByProducts"`
	Effects    []port.UnitEffect `json:"Effects"`
	Runs       []RunView         `json:"Runs"`
	Checks     []CheckView       `json:"Checks"`
	Backups    []Backup          `json:"Backups,omitempty"`
	Updates    int               `json:"Updates"`
	Summary    Summary           `json:"Summary"`
}

// A LeafView is one leaf's changes.
type LeafView struct {
	Path    string        `json:"Path"`
	Gone    bool          `json:"Gone"`
	Changes []port.Change `json:"Changes"`
	Needs   []string      `json:"Needs"`
}

// A ByProductView is what becomes of something that golem made beside a glyph.
type ByProductView struct {
	Resource string `json:"Resource"`
	port.ByProduct
}

// A RunView is what runs because something else changes, and is no unit.
type RunView struct {
	Action string      `json:"Action"`
	Key    scrolls.Key `json:"Key"`
	Reason string      `json:"Reason"`
}

// A CheckView is what has to hold of a leaf.
type CheckView struct {
	Leaf string `json:"Leaf"`
	Text string `json:"Text"`
}

// View returns the plan as a person reads it.
func (p *Plan) View() *View {
	v := &View{Head: p.Head, Empty: p.Empty(), Effects: p.Effects(), Backups: p.backups(), Updates: len(p.Updates), Summary: p.Summary()}
	for _, leaf := range p.Leaves {
		v.Leaves = append(v.Leaves, LeafView{leaf.Path, leaf.Gone, leaf.Changes(), leaf.Needs})
	}
	for _, t := range p.Wave {
		if told := p.byProduct(t); told != nil {
			v.ByProducts = append(v.ByProducts, ByProductView{p.redactor().Redact(t.Resource), *told})
		}
	}
	for _, d := range p.Due {
		if d.Effect != nil && d.Effect.Unit == "" {
			v.Runs = append(v.Runs, RunView{d.Action, d.Glyph.Key, d.Effect.Reason})
		}
	}
	for _, c := range p.Checks {
		text := p.redactor().Redact(checks.Text(c.Glyph))
		if c.Skipped {
			text += " (skipped: this is a file tree, not a running host)"
		}
		v.Checks = append(v.Checks, CheckView{c.Leaf, text})
	}
	return v
}

// Text writes a plan as a person reads it.
func (p *Plan) Text(out *Printer) error { return p.View().Text(out) }

// Text writes the plan as a person reads it.
func (v *View) Text(out *Printer) error {
	p := &layout.Page{To: out.w}
	p.WriteString(v.heading(out) + "\n")
	v.writeBody(out, p)
	p.WriteString("\n" + v.verdict(out) + "\n")
	p.Flush()
	return p.Err
}

// body is all between the heading and the verdict.
func (v *View) body(out *Printer) string {
	var p layout.Page
	v.writeBody(out, &p)
	return p.String()
}

func (v *View) writeBody(out *Printer, p *layout.Page) {
	b := &p.Builder
	if v.LastSource != "" && !v.Empty {
		text := fmt.Sprintf("%q was last applied from %s, but this is %s. If they are two scrolls, give this one another name.",
			v.Name, Printable(v.LastSource), Printable(v.Source))
		fmt.Fprintf(b, "\n%s\n", out.Warn(strings.Join(Wrap(text, out.Columns(0)), "\n")))
	}
	out.busy(b, v.Busy)
	out.lost(b, v.Lost)
	if v.Recovers != nil {
		fmt.Fprintf(b, "\n%s\n", out.Warn(v.Recovers.sentence()))
	}
	if v.Pending != nil {
		fmt.Fprintf(b, "\n%s\n", out.Warn(fmt.Sprintf("Not now: %s. Until then golem changes nothing else.", v.Pending.Sentence())))
	}
	if !v.Empty {
		out.data(b, v.Data)
	}
	var runs, checks, warnings []string
	adopted, changed := 0, 0
	for _, leaf := range v.Leaves {
		out.leaf(p, leaf)
		for _, c := range leaf.Changes {
			for _, no := range c.Irreversible { // told again, where it cannot be overlooked
				warnings = append(warnings, "  "+out.width.Beside(Printable(string(c.Key)), Printable(no), 2))
			}
			if c.Adopts {
				adopted++
				if c.Effect != port.EffectRecord {
					changed++
				}
			}
		}
	}
	out.byProducts(b, v.ByProducts)
	out.keptBack(b, v.Upgrade)
	for _, r := range v.Runs {
		runs = append(runs, fmt.Sprintf("  %s %s", out.Good(r.Action), out.width.Beside(Printable(string(r.Key)), Printable(r.Reason), 3+len(r.Action))))
	}
	for _, c := range v.Checks {
		checks = append(checks, "  "+out.width.Beside(Printable(c.Leaf), Printable(c.Text), 2))
	}
	layout.Section(b, out.Bold("Triggered"), runs)
	layout.Section(b, out.Bold("Checks"), checks)
	out.warnings(b, v.Warnings)
	out.backups(b, v.Backups)
	layout.Section(b, out.Warn("Cannot be undone"), warnings)
	out.units(b, v.Effects)
	if v.isLong() {
		out.sums(b, v.Leaves)
	}
	for _, key := range v.Unknown {
		fmt.Fprintf(b, "\n%s: golem does not know this kind; left as it is\n", Printable(string(key)))
	}
	if v.Updates > 0 && !v.Empty {
		fmt.Fprintf(b, "\nThe journal also updates %s.\n", Count(v.Updates, "record", "records"))
	} else if v.Updates > 0 {
		fmt.Fprintf(b, "\nThe journal updates %s; the host does not change.\n", Count(v.Updates, "record", "records"))
	}
	out.leftOut(b, v.LeftOut)
	out.unplanned(b, v.Unplanned)
	out.upgradeNotes(b, v.Upgrade, v.Reboots != nil && v.Reboots.Certain)
	for _, note := range v.Notes {
		fmt.Fprintf(b, "\n%s\n", out.width.Wrapped(Printable(note)))
	}
	if v.Reboots != nil {
		fmt.Fprintf(b, "\n%s\n", out.Warn(out.width.Wrapped(Printable(v.Reboots.Sentence()))))
	} else if text := v.Reboot.Sentence(); text != "" {
		fmt.Fprintf(b, "\n%s\n", out.Warn(out.width.Wrapped(Printable(text))))
	}
	if adopted > 0 {
		fmt.Fprintf(b, "\nAdopted: %s", Count(adopted, "existing glyph", "existing glyphs"))
		if changed > 0 {
			b.WriteString("; " + out.Warn(fmt.Sprintf("%d of them changed", changed)))
		}
		b.WriteString(".\n")
	}
	if v.Paused != nil { // last, so that it stands above the question
		fmt.Fprintf(b, "\n%s\n", out.Warn(out.width.Wrapped(Printable(v.Paused.Sentence()))))
	}
}

// heading is the plan's first line.
func (v *View) heading(out *Printer) string {
	next := fmt.Sprintf("revision %d", v.Revision)
	switch {
	case v.Revision == 0 && v.Empty:
		next = "no revision yet"
	case v.Revision == 0:
		next = "first revision"
	case !v.Empty:
		next = fmt.Sprintf("revision %d → %d", v.Revision, v.Revision+1)
	}
	if v.Back != 0 {
		next += fmt.Sprintf(" · rolls back to revision %d", v.Back)
	}
	return fmt.Sprintf("%s · %s on %s · %s", out.Bold("golem plan"), Printable(v.title()), Printable(v.Host), next)
}

// verdict is the plan's last line.
func (v *View) verdict(out *Printer) string {
	tally := Tally{}
	for _, leaf := range v.Leaves {
		for verb, n := range tallyOf(leaf.Changes) {
			tally[verb] += n
		}
	}
	if v.Empty && v.Upgrade != nil {
		return noUpgrade(v.Upgrade)
	}
	if len(tally) == 0 && v.Empty {
		as := "the scroll"
		if v.Back != 0 {
			as = fmt.Sprintf("revision %d", v.Back)
		}
		return fmt.Sprintf("No changes. %s %s.", Count(v.Summary.Unchanged, "glyph matches", "glyphs match"), as)
	}
	text, rest := "Plan: "+tally.Todo()+".", tally.restSentence(v.Summary.Unchanged)
	if tally.Todo() == "" {
		text = "Plan: nothing changes on the host."
		if v.acts() {
			text = "Plan: no glyph changes."
		}
		rest = strings.Replace(strings.Replace(rest, " is ", " glyph is ", 1), " are ", " glyphs are ", 1)
	}
	if rest != "" {
		text += " " + rest + "."
	}
	return out.Bold("Plan:") + strings.TrimPrefix(out.width.WrappedAtStops(text), "Plan:")
}

// acts says whether something changes on the host beside the glyphs.
func (v *View) acts() bool {
	return len(v.Runs) > 0 || v.Recovers != nil ||
		slices.ContainsFunc(v.ByProducts, func(p ByProductView) bool { return p.Op != state.Noop }) ||
		slices.ContainsFunc(v.Effects, func(e port.UnitEffect) bool { return e.Do != "forget" })
}
