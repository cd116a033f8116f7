package apply

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"golem/plan"
	"golem/plan/firstboot"
	"golem/reconcilers/port"
)

const (
	textIndent    = 13 // the column after the leaf's outcome
	maxLeafColumn = 20 // a longer leaf name does not widen the column for the others
	maxKeysShown  = 8  // per leaf and outcome; --json lists all keys
)

// Text prints the run's outcome, and then in paragraphs: the leaves, the effects on the host, and the advice.
// Successful changes are only counted, because the plan has just listed them.
func (r *Report) Text(out *plan.Printer) error {
	var paragraphs []string
	for _, write := range []func(*plan.Printer, *strings.Builder){r.writeOutcome, r.writeLeaves, r.writeDetails, r.writeAdvice} {
		b := &strings.Builder{}
		if write(out, b); b.Len() > 0 {
			paragraphs = append(paragraphs, strings.TrimRight(b.String(), "\n")+"\n")
		}
	}
	return out.Printf("%s", strings.Join(paragraphs, "\n"))
}

// listsLeaves reports whether the text has a line for each leaf. Otherwise the outcome has the sum of their counts.
func (r *Report) listsLeaves(out *plan.Printer) bool {
	return out.IsVerbose() || !r.isCommitted || r.hasTroubledLeaf()
}

// hasTroubledLeaf reports whether a leaf has failed, was skipped, or needed another attempt.
func (r *Report) hasTroubledLeaf() bool {
	return slices.ContainsFunc(r.Leaves, func(l *LeafReport) bool {
		return l.hasActivity() && (l.Outcome != Settled || l.Attempts > 1 || len(l.Failures) > 0)
	})
}

// writeLeaves writes the outcome of each leaf. For a failed leaf it adds the cause, and the glyphs that were undone or not reached.
func (r *Report) writeLeaves(out *plan.Printer, b *strings.Builder) {
	if !r.listsLeaves(out) {
		return
	}
	leaves, glyphs, width := 0, 0, 0
	for _, leaf := range r.Leaves {
		if n := len(plan.LeafName(leaf.Leaf)) + 1; leaf.hasActivity() && n <= maxLeafColumn {
			width = max(width, n)
		}
	}
	for _, leaf := range r.Leaves {
		switch {
		case leaf.Outcome == Settled && len(leaf.Failures) == 0 && leaf.summary() == "": // the cleanup had all of the leaf's work, and has failed
		case leaf.hasActivity():
			leaf.writeText(out, b, width)
		case leaf.Unchanged > 0 && leaf.Outcome == Settled && leaf.Leaf != plan.WaveLeaf:
			leaves, glyphs = leaves+1, glyphs+leaf.Unchanged
		}
	}
	if leaves > 0 {
		fmt.Fprintf(b, "%s  %s in %s\n", out.Faint("unchanged  "), plan.Count(glyphs, "glyph", "glyphs"), plan.Count(leaves, "other leaf", "other leaves"))
	}
}

// writeDetails writes the run's effects on units, ports and data.
func (r *Report) writeDetails(out *plan.Printer, b *strings.Builder) {
	r.writeUnits(out, b)
	r.writeEffects(out, b)
	r.writeWaiting(out, b)
	for _, sentence := range r.LeftOut.Sentences() {
		fmt.Fprintf(b, "%s\n", strings.Join(plan.Wrap(plan.Printable(sentence), out.Columns(0)), "\n"))
	}
	r.writeRemains(out, b)
	for _, k := range r.Kept {
		path, command := plan.Printable(k.Path), fmt.Sprintf("golem backups show %d", k.ID)
		lines := plan.Wrap(path+": "+command, out.Columns(7))
		if len(lines) > 1 { // the command stays on one line
			lines = append(plan.Wrap(path+":", out.Columns(7)), command)
		}
		fmt.Fprintf(b, "%s %s\n", out.Warn("backup"), strings.Join(lines, "\n"+indent(7)))
	}
	r.writeLateWarnings(out, b)
	b.WriteString(r.BrokenText(out))
}

// writeAdvice writes the closing notes, and the user's next steps.
func (r *Report) writeAdvice(out *plan.Printer, b *strings.Builder) {
	for _, note := range r.Notes {
		fmt.Fprintf(b, "%s\n", out.Warn(strings.Join(plan.Wrap(plan.Printable(note), out.Columns(0)), "\n")))
	}
	if r.removedPackagesAgain() {
		const text = `The rollback removed packages again. To keep them while you mend the scroll, give them a smaller leaf of their own, ` +
			`or write policy { on_exhaust = "keep" }.`
		fmt.Fprintf(b, "%s\n", strings.Join(plan.Wrap(text, out.Columns(0)), "\n"))
	}
	if text := r.Reboot.Sentence(); text != "" && r.Reboots == nil {
		fmt.Fprintf(b, "%s\n", out.Warn(strings.Join(plan.Wrap(plan.Printable(text), out.Columns(0)), "\n")))
	}
	if p := r.Pending; p != nil && r.isCommitted {
		const label = "Not confirmed yet:"
		lines := plan.Wrap(fmt.Sprintf("%s run golem confirm to keep it, or it is rolled back at %s.", label, p.Clock()), out.Columns(0))
		fmt.Fprintf(b, "%s\n", strings.Replace(strings.Join(lines, "\n"), label, out.Warn(label), 1))
	}
	if r.Plan.Back != 0 && r.isCommitted {
		const text = "The scroll's files did not change: the next apply of them brings the newer version back. " +
			"To stop unattended runs meanwhile: golem pause REASON"
		fmt.Fprintf(b, "%s\n", strings.Join(plan.Wrap(text, out.Columns(0)), "\n"))
	}
	if len(r.WaitsForBoot) > 0 && !r.Partial() {
		fmt.Fprintf(b, "%s\n", strings.Join(plan.Wrap(firstboot.NextStep, out.Columns(0)), "\n"))
	}
}

// writeWaiting writes the work that waits for the boot.
func (r *Report) writeWaiting(out *plan.Printer, b *strings.Builder) {
	rows := firstboot.Rows(r.WaitsForBoot, false, func(leaf, text string) string {
		return "  " + strings.Join(plan.Wrap(plan.Printable(leaf+": "+text), out.Columns(4)), "\n    ")
	})
	if len(rows) > 0 {
		fmt.Fprintf(b, "%s\n%s\n", out.Bold(firstboot.Heading), strings.Join(rows, "\n"))
	}
}

// removedPackagesAgain reports whether a leaf installed a package, and then undid that because another glyph or a check failed.
func (r *Report) removedPackagesAgain() bool {
	if len(r.RolledBackFor) > 0 || r.Plan.Back != 0 { // neither depends on the size or the policy of a leaf
		return false
	}
	isUsersChoice := func(f Failure) bool { return Interrupted(f.err) || f.isRejectedByUser() }
	for _, leaf := range r.Plan.Leaves {
		l := r.leafByPath[leaf.Path]
		if l == nil || l.Outcome != RolledBack || slices.ContainsFunc(l.Failures, isUsersChoice) {
			continue
		}
		for _, t := range leaf.Turns {
			if !port.TraitsOfSort(t.Sort).IsPackage || len(t.Changes) == 0 || plan.VerbOf(t.Changes[0]) != "install" {
				continue
			}
			if g := r.glyph(leaf.Path, t.Changes[0].Key); g != nil && g.Outcome == RolledBack {
				return true
			}
		}
	}
	return false
}

// writeRemains writes the data that removals left on the host, and then the other things that stay.
func (r *Report) writeRemains(out *plan.Printer, b *strings.Builder) {
	var data []port.Remain
	for c := range r.Plan.EachChange {
		for _, kept := range c.KeptData {
			if g := r.glyph(c.Leaf, c.Key); g != nil && g.Outcome == Applied {
				data = append(data, port.Remain{Name: kept.Name})
			}
		}
	}
	for _, left := range r.Remains {
		isPlanned := slices.ContainsFunc(data, func(kept port.Remain) bool { return strings.HasPrefix(kept.Name, left.Name+" (") })
		if r.isData[left] && !isPlanned {
			data = append(data, port.Remain{Name: left.Name, Why: left.Reason})
		}
	}
	b.WriteString(strings.TrimPrefix(out.KeptData(data), "\n"))
	for _, left := range r.Remains {
		if staysWithData := r.byProducts[left].IsMinor && len(data) > 0; !staysWithData && !r.isData[left] {
			line := plan.Printable(left.Name + ": " + cmp.Or(r.byProducts[left].Obstacle, left.Reason))
			fmt.Fprintf(b, "%s %s\n", out.Warn("left"), strings.Join(plan.Wrap(line, out.Columns(5)), "\n     "))
		}
	}
}

func indent(columns int) string { return strings.Repeat(" ", columns) }

func (r *Report) writeUnits(out *plan.Printer, b *strings.Builder) {
	if len(r.UnitsDone) == 0 {
		return
	}
	fmt.Fprintf(b, "%s\n", out.Bold("Units"))
	width := 0
	for _, u := range r.UnitsDone {
		width = max(width, len(plan.Printable(u.Unit)))
	}
	for _, u := range r.UnitsDone {
		unit, column := plan.Printable(u.Unit), min(width, 30)+4
		lines := plan.Wrap(plan.Printable(u.Text), out.Columns(column))
		if len(unit) > column-4 {
			fmt.Fprintf(b, "  %s\n%s%s\n", unit, indent(column), strings.Join(lines, "\n"+indent(column)))
			continue
		}
		fmt.Fprintf(b, "  %-*s  %s\n", column-4, unit, strings.Join(lines, "\n"+indent(column)))
	}
}
