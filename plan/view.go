package plan

import (
	"fmt"
	"slices"
	"strings"

	"golem/plan/firstboot"
	"golem/plan/layout"
	"golem/reconcilers/port"
	"golem/state"
)

// A View holds the printable content of a plan, as plain values that a plan file can store. It contains no secrets.
type View struct {
	Head
	Empty      bool              `json:"Empty"`
	Leaves     []LeafView        `json:"Leaves"`
	ByProducts []ByProductView   `json:"ByProducts"`
	Effects    []port.UnitEffect `json:"Effects"`
	Runs       []RunView         `json:"Runs"`
	Checks     []CheckView       `json:"Checks"`
	Backups    []Backup          `json:"Backups,omitempty"`
	KeptData   []port.Remain     `json:"KeptData,omitempty"`
	Updates    int               `json:"Updates"`
	Summary    Summary           `json:"Summary"`
}

// A LeafView is one leaf's changes.
type LeafView struct {
	Path    string        `json:"Path"`
	Gone    bool          `json:"Gone"`
	Changes []port.Change `json:"Changes"`
	Needs   []string      `json:"Needs"`

	InModule bool `json:"InModule,omitempty"`
}

// removalNote returns the words after a leaf's name that say why all its glyphs go, or "". The leaf of the top-level glyphs has
// the scroll's own name, so it needs none.
func (v *View) removalNote(leaf LeafView) string {
	switch {
	case !leaf.Gone || leaf.Path == v.Name:
		return ""
	case v.IsDestroy:
		return " (to destroy)"
	}
	return " (no longer in the scroll)"
}

// A ByProductView is the planned change to a by-product, like a package's dependency.
type ByProductView struct {
	Resource string `json:"Resource"`
	port.ByProduct
}

// View returns the printable content of the plan.
func (p *Plan) View() *View {
	v := &View{Head: p.Head, Empty: p.Empty(), Effects: p.Effects(), Backups: p.listBackups(), Updates: len(p.Updates), Summary: p.Summary()}
	for _, leaf := range p.Leaves {
		v.Leaves = append(v.Leaves, LeafView{leaf.Path, leaf.Gone, p.withLabels(leaf.Changes()), leaf.Needs, leaf.InModule})
	}
	for c := range p.EachChange {
		v.KeptData = append(v.KeptData, c.KeptData...)
		for _, brought := range c.Brings {
			brought.Name = p.redactor().Redact(brought.Name)
			v.ByProducts = append(v.ByProducts, ByProductView{brought.Name, brought})
		}
	}
	for _, t := range p.Wave {
		if byProduct := p.describeByProduct(t); byProduct != nil {
			v.ByProducts = append(v.ByProducts, ByProductView{p.redactor().Redact(t.Resource), *byProduct})
		}
	}
	v.Runs, v.Checks, v.LeftOut = p.runViews(), p.checkViews(), p.excludedByUser()
	return v
}

// Text prints the plan as human-readable text.
func (p *Plan) Text(out *Printer) error { return p.View().Text(out) }

// Text prints the view as human-readable text.
func (v *View) Text(out *Printer) error {
	p := &layout.TextBuffer{Output: out.w}
	p.WriteString(v.heading(out) + "\n")
	v.writeBody(out, p)
	p.WriteString("\n" + v.summaryLine(out) + "\n")
	p.Flush()
	return p.Err
}

// bodyText returns the text between the heading and the summary line.
func (v *View) bodyText(out *Printer) string {
	var p layout.TextBuffer
	v.writeBody(out, &p)
	return p.String()
}

func (v *View) writeBody(out *Printer, p *layout.TextBuffer) {
	b := &p.Builder
	if v.LastSource != "" && !v.Empty {
		out.writeAlert(b, fmt.Sprintf("%q was last applied from %s, but this is %s. If they are two scrolls, give this one another name.",
			v.Name, v.LastSource, v.Source))
	}
	out.writeJournalAlerts(b, &v.Head)
	if v.Recovers != nil {
		fmt.Fprintf(b, "\n%s\n", out.Warn(strings.Join(Lines(v.Recovers.describe(), out.Columns(0)), "\n")))
	}
	if v.Pending != nil {
		out.writeAlert(b, fmt.Sprintf("Not now: %s. Until then golem changes nothing else.", v.Pending.Sentence()))
	}
	if !v.Empty {
		out.writeData(b, v.Data)
	}
	var warnings, irreversible []string
	adopted, changed := 0, 0
	var unlisted unlistedCounts
	for _, leaf := range v.Leaves {
		out.writeLeaf(p, v, leaf, &unlisted)
		for _, c := range leaf.Changes {
			for _, effect := range c.Irreversible {
				irreversible = append(irreversible, out.row(string(c.Key), port.JoinReasons(c.Description, effect)))
			}
			if c.Adopts {
				adopted++
				if c.Effect != port.EffectRecord {
					changed++
				}
			}
		}
	}
	out.writeHandOvers(b, v.Name, v.HandOvers)
	out.writeCheckpoints(b, v.Checkpoints, v.DataUndo)
	out.writeByProducts(b, v.ByProducts)
	out.writeKeptBack(b, v.Upgrade)
	out.writeRuns(b, v.Runs)
	out.writeChecks(b, out.listedChecks(v, &unlisted))
	for _, w := range v.Warnings {
		warnings = append(warnings, out.row(w.Key, w.Message))
	}
	layout.Section(b, out.Warn("Warnings"), warnings)
	if len(v.NotInEffect) > 0 {
		b.WriteString("\n" + out.NotInEffect(v.NotInEffect))
	}
	out.writeBackups(b, v.Backups)
	b.WriteString(out.KeptData(v.KeptData))
	layout.Section(b, out.Warn("Cannot be undone"), irreversible)
	out.writeUnits(b, v.Effects)
	out.writeWaiting(b, v.WaitsForBoot)
	if v.isLong(out) {
		out.writeLeafTotals(b, v.Leaves)
	}
	if text := unlisted.String(); text != "" {
		out.writeNote(b, "Also in modules (--verbose lists them): "+text+".")
	}
	for _, key := range v.Unknown {
		out.writeNote(b, string(key)+": golem does not know this kind; left as it is")
	}
	if v.Updates > 0 {
		out.writeNote(b, Count(v.Updates, "glyph was", "glyphs were")+" edited or moved in the scroll, with no effect on the host.")
	}
	out.writeExcluded(b, v.LeftOut)
	out.writeUnplanned(b, v.Unplanned)
	out.writeUpgradeNotices(b, v.Upgrade, v.Reboots != nil && v.Reboots.Certain)
	for _, note := range v.Notes {
		out.writeNote(b, note)
	}
	if v.Reboots != nil {
		out.writeAlert(b, v.Reboots.Sentence())
	} else {
		out.writeAlert(b, v.Reboot.Sentence())
	}
	if adopted > 0 {
		fmt.Fprintf(b, "\nAdopted: %s", Count(adopted, "existing glyph", "existing glyphs"))
		if changed > 0 {
			b.WriteString("; " + out.Warn(fmt.Sprintf("%d of them changed", changed)))
		}
		b.WriteString(".\n")
	}
	if v.Paused != nil { // last, so that it appears next to the approval prompt
		out.writeAlert(b, v.Paused.Sentence())
	}
}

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
	if v.NotBooted {
		next = "not booted · " + next
	}
	if v.Back != 0 {
		next += fmt.Sprintf(" · rolls back to revision %d", v.Back)
	}
	command := "golem plan"
	if v.IsDestroy {
		command = "golem destroy"
	}
	return out.wrapHeading(Printable(fmt.Sprintf("%s · %s on %s · %s", command, v.title(), v.Host, next)), command)
}

func (v *View) summaryLine(out *Printer) string {
	tally := Tally{}
	for _, leaf := range v.Leaves {
		for verb, n := range countByVerb(leaf.Changes) {
			tally[verb] += n
		}
	}
	if v.Empty && v.Upgrade != nil {
		return emptyUpgradeSummary(v.Upgrade)
	}
	if v.Empty && len(v.WaitsForBoot) > 0 {
		return out.width.WrapParagraph("No changes. " + firstboot.NextStep)
	}
	if len(tally) == 0 && v.Empty {
		as := "the scroll"
		if v.Back != 0 {
			as = fmt.Sprintf("revision %d", v.Back)
		}
		return fmt.Sprintf("No changes. %s %s.", Count(v.Summary.Unchanged, "glyph matches", "glyphs match"), as)
	}
	text, rest := "Plan: "+tally.Todo()+".", tally.unchangedSentence(v.Summary.Unchanged)
	if tally.Todo() == "" {
		text = "Plan: nothing changes on the host."
		if v.hasSideEffects() {
			text = "Plan: no glyph changes."
		}
		if count, others, ok := strings.Cut(rest, " "); ok && count == "1" {
			rest = "1 glyph " + others
		} else if ok {
			rest = count + " glyphs " + others
		}
	}
	if v.restoresData() {
		text = strings.TrimSuffix("Plan: "+Count(len(v.Checkpoints), "checkpoint", "checkpoints")+" to restore, "+tally.Todo(), ", ") + "."
	}
	if rest != "" {
		text += " " + rest + "."
	}
	return out.Bold("Plan:") + strings.TrimPrefix(out.width.WrapAtPunctuation(text), "Plan:")
}

// hasSideEffects reports whether the run changes the host through triggers, recovery, by-products or units.
func (v *View) hasSideEffects() bool {
	return len(v.Runs) > 0 || v.Recovers != nil ||
		slices.ContainsFunc(v.ByProducts, func(p ByProductView) bool { return p.Op != state.Noop }) ||
		slices.ContainsFunc(v.Effects, func(e port.UnitEffect) bool { return e.Do != "forget" })
}
