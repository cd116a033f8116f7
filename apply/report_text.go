package apply

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golem/internal/firstboot"
	"golem/plan"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

const (
	textIndent    = 13 // the column after the leaf's outcome
	maxLeafColumn = 20 // a longer leaf name does not widen the column for the others
	maxKeysShown  = 8  // per leaf and outcome; --json lists all keys
)

// Text prints the outcome of each leaf. For a failed leaf it prints the cause, and the glyphs that were undone or not
// reached. Successful changes are only counted, because the plan has just listed them.
func (r *Report) Text(out *plan.Printer) error {
	b := &strings.Builder{}
	r.writeBrokenChecks(out, b)
	leaves, glyphs, width := 0, 0, 0
	for _, leaf := range r.Leaves {
		if n := len(plan.LeafName(leaf.Leaf)) + 1; leaf.hasActivity() && n <= maxLeafColumn {
			width = max(width, n)
		}
	}
	for _, leaf := range r.Leaves {
		if leaf.hasActivity() {
			leaf.writeText(out, b, width)
		} else if leaf.Unchanged > 0 && leaf.Outcome == Settled && leaf.Leaf != plan.WaveLeaf {
			leaves, glyphs = leaves+1, glyphs+leaf.Unchanged
		}
	}
	if leaves > 0 {
		fmt.Fprintf(b, "%s  %s in %s\n", out.Faint("unchanged  "), plan.Count(glyphs, "glyph", "glyphs"), plan.Count(leaves, "other leaf", "other leaves"))
	}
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
	b.WriteString(r.summary(out) + "\n")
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
	return out.Printf("%s", b.String())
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
			if t.Sort != port.PackageSort || len(t.Changes) == 0 || plan.VerbOf(t.Changes[0]) != "install" {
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

// hasActivity reports whether the leaf has any changes, failures, triggers or checks to report.
func (l *LeafReport) hasActivity() bool {
	return len(l.Glyphs)+len(l.Failures)+len(l.fireCounts)+l.passedChecks > 0
}

// writeText writes how the leaf ended. If it failed, it adds why, and how each glyph ended.
func (l *LeafReport) writeText(out *plan.Printer, b *strings.Builder, width int) {
	label := map[state.Outcome]string{
		Settled: out.Good("done       "), RolledBack: out.Bad("rolled back"),
		Kept: out.Bad("half done  "), Skipped: out.Warn("skipped    "),
	}[l.Outcome]
	if l.Outcome == RolledBack && !l.UndoComplete {
		label = out.Bad(fmt.Sprintf("%-11s", plan.Ended(plan.NotUndone)))
	} else if l.wasInterruptedEarly() {
		label = out.Warn("interrupted")
	}
	line := fmt.Sprintf("%-*s %s", width, plan.LeafName(l.Leaf)+":", l.summary())
	lines := plan.Wrap(line, out.Columns(textIndent))
	fmt.Fprintf(b, "%s  %s\n", label, strings.Join(lines, "\n"+indent(textIndent)))
	for _, f := range joinUndoFailures(l.Failures) {
		if !Interrupted(f.err) && !f.isRejectedByUser() && !errors.As(f.err, new(*plan.NeedsError)) { // the leaf's summary line already names these causes
			f.writeText(out, b)
		}
	}
	if l.Outcome == Settled || l.Outcome == Skipped || slices.ContainsFunc(l.Failures, Failure.isRejectedByUser) {
		return
	}
	l.writeKeys(out, b, Applied, "done")
	if l.hasFailedLook() { // "rolled back" would read as if the undo had worked
		l.writeKeys(out, b, RolledBack, "as before")
	} else {
		l.writeKeys(out, b, RolledBack, "rolled back")
	}
	l.writeKeys(out, b, Failed, "failed")
	l.writeKeys(out, b, NotReached, "not reached")
}

func (f Failure) isRejectedByUser() bool { return errors.Is(f.err, ErrNotKept) }

// wasInterruptedEarly reports whether the leaf was interrupted before it changed anything.
func (l *LeafReport) wasInterruptedEarly() bool {
	return l.Outcome == RolledBack && l.undoneSteps+len(l.fireCounts) == 0 && !l.hasLeftovers &&
		!slices.ContainsFunc(l.Glyphs, func(g GlyphReport) bool { return g.undoFailed }) &&
		slices.ContainsFunc(l.Failures, func(f Failure) bool { return Interrupted(f.err) })
}

// summary describes the leaf's outcome in one line.
func (l *LeafReport) summary() string {
	did := l.countByVerb()
	text := did.Done()
	end := "it failed"
	if l.rolledBackWithRun {
		end = "the host got worse"
	}
	if slices.ContainsFunc(l.Failures, func(f Failure) bool { return Interrupted(f.err) }) {
		end = "it was interrupted"
	}
	if slices.ContainsFunc(l.Failures, Failure.isRejectedByUser) {
		end = "it was not kept"
	}
	if slices.ContainsFunc(l.Failures, Failure.isForOtherLeaf) {
		end = "another leaf failed"
	}
	if at := slices.IndexFunc(l.Failures, func(f Failure) bool { return errors.As(f.err, new(*plan.NeedsError)) }); at >= 0 {
		end = l.Failures[at].Message
	}
	if l.hasFailedLook() {
		end = "the undo is not complete"
	}
	switch l.Outcome {
	case RolledBack:
		switch {
		case l.hasFailedLook() && len(l.Failures) == 1:
			text = end + ", so golem left the leaf as it was before this run"
		case !l.UndoComplete:
			text = end + ", and not all of its changes could be undone"
		case l.hasLeftovers:
			text = end + "; its changes were undone, except what has no undo"
		case l.undoneSteps+len(l.fireCounts) == 0:
			text = end + " before it changed anything"
		default:
			text = end + "; its changes were undone"
		}
	case Kept:
		switch {
		case l.postponedRemovals > 0:
			text = strings.TrimPrefix(fmt.Sprintf("%s, %d to remove later", text, l.postponedRemovals), ", ")
		case text == "" && l.hasFailedLook():
			text = end
		case text == "":
			text = end + " before it changed anything"
		default:
			text = end + "; what it had done stays: " + text
		}
	case Skipped:
		text = "not reached, " + plan.Count(l.count(func(g GlyphReport) bool { return g.Outcome == NotReached }), "glyph", "glyphs") + " to apply"
		if len(l.Glyphs) == 0 && len(l.Failures) > 0 {
			text = "not planned; the next run tries again"
		}
		if l.isBlocked() {
			text = "left out by --no-repeat"
		}
		if len(l.Failures) > 0 && isCutOff(l.Failures[0].err) {
			text = "left out, because a migration was cut off"
		}
		if len(l.Failures) > 0 && awaitsReview(l.Failures[0].err) {
			text = "left out until a person approves its plan"
		}
		if len(l.UnmetNeeds) > 0 {
			text = "left as it is, because " + end + "; the next run applies it"
		}
	default:
		if n := len(l.fireCounts); n > 0 {
			text = strings.TrimPrefix(text+", "+plan.Count(n, "trigger run", "triggers run"), ", ")
		}
	}
	var rest []string
	if only := did.Rest(); only != "" && (l.Outcome == Settled || l.Outcome == Kept) {
		rest = append(rest, only)
	}
	if l.Unchanged > 0 {
		rest = append(rest, fmt.Sprintf("%d unchanged", l.Unchanged))
	}
	if l.passedChecks > 0 && l.Outcome == Settled {
		rest = append(rest, plan.Count(l.passedChecks, "check passed", "checks passed"))
	}
	text = strings.TrimPrefix(strings.TrimSuffix(text+"; "+strings.Join(rest, ", "), "; "), "; ")
	if l.Attempts > 1 {
		text += fmt.Sprintf(" (%d attempts)", l.Attempts)
	}
	return text
}

func (l *LeafReport) countByVerb() plan.Tally {
	t := plan.Tally{}
	for _, g := range l.Glyphs {
		if g.Outcome == Applied {
			t[g.Did()]++
		}
	}
	return t
}

// Did returns the verb that describes the glyph's effect to users.
func (g *GlyphReport) Did() plan.Verb {
	switch {
	case (g.Changed || g.doneByEarlierStep) != g.verb.Silent() && g.verb != "":
		return g.verb
	case !g.Changed && g.Op == state.Remove:
		return "forget"
	case !g.Changed:
		return "record"
	case g.Op == state.Remove:
		return "remove"
	}
	return "change"
}

func (l *LeafReport) count(is func(GlyphReport) bool) int {
	n := 0
	for _, g := range l.Glyphs {
		if is(g) {
			n++
		}
	}
	return n
}

func (l *LeafReport) writeKeys(out *plan.Printer, b *strings.Builder, outcome state.Outcome, word string) {
	var keys []string
	for _, g := range l.Glyphs {
		if g.Outcome != outcome {
			continue
		}
		key := g.Key
		if g.Attempts > 1 {
			key += fmt.Sprintf(" (%d attempts)", g.Attempts)
		}
		keys = append(keys, key)
	}
	if len(keys) == 0 {
		return
	}
	if more := len(keys) - maxKeysShown; more > 1 {
		keys = append(keys[:maxKeysShown], fmt.Sprintf("and %d more", more))
	}
	const column = textIndent + 13
	lines := plan.Lines(strings.Join(keys, ", "), out.Columns(column))
	fmt.Fprintf(b, "%s%-11s  %s\n", indent(textIndent), word, strings.Join(lines, "\n"+indent(column)))
}

// About prefixes text with key, unless the text already names the key's resource.
func About(key, text string) string {
	_, what, _ := strings.Cut(key, ":")
	switch {
	case key == "" || (text != "" && scrolls.Word(text, what) >= 0):
		return text
	case text == "":
		return key
	}
	return key + ": " + text
}

// writeText writes the log line that explains the failure, then its cause and diagnostics, without repeating lines.
func (f Failure) writeText(out *plan.Printer, b *strings.Builder) {
	cause := About(f.Key, f.Cause)
	write := func(column int, text string) {
		fmt.Fprintf(b, "%s%s\n", indent(column), strings.Join(plan.Lines(text, out.Columns(column)), "\n"+indent(column)))
	}
	if f.Description != "" {
		write(textIndent, f.Description)
	}
	log, why := findLogCause(f.Diagnostics)
	if why != "" {
		write(textIndent, f.Diagnostics[log].Of+": "+why)
	}
	write(textIndent, cause)
	for i, d := range f.Diagnostics {
		lines := slices.DeleteFunc(uniqueLines(d.Lines), func(line string) bool { // skip lines that were already printed
			return strings.Contains(why, strings.TrimSpace(line)) || strings.Contains(cause, strings.TrimSuffix(strings.TrimPrefix(strings.TrimSpace(line), "E: "), "."))
		})
		if (log >= 0 && i != log) || len(lines) == 0 {
			continue // a unit's log is more useful than systemctl's output
		}
		heading := d.Of + " said:"
		if d.Kind == "log" {
			heading = "last log lines of " + d.Of + ":"
		}
		write(textIndent, heading)
		for _, line := range lines {
			write(textIndent+2, strings.ReplaceAll(line, "\t", "    "))
		}
	}
	if f.Hint != "" {
		write(textIndent, "hint: "+f.Hint)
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

// onlyRolledBack reports whether every leaf that had work was rolled back. r.Outcome can be "partial" even then,
// because unchanged leaves count as successful.
func (r *Report) onlyRolledBack() bool {
	return plan.RolledBackWhole(r.Leaves, func(l *LeafReport) bool { return l.Outcome == RolledBack && l.hasActivity() },
		func(l *LeafReport) bool { return !l.hasActivity() || l.onlyServedUndo() })
}

// onlyServedUndo reports whether a leaf without changes has only brought its unit back to another leaf's restored files.
func (l *LeafReport) onlyServedUndo() bool {
	return l.Outcome == Settled && len(l.Glyphs) == 0 && l.foundFault
}

// summary returns the line that sums up the run.
func (r *Report) summary(out *plan.Printer) string {
	if !r.isCommitted {
		return out.Bad("Not finished") + ": the journal could not record all of this run. The next run cleans up first."
	}
	if r.Plan.Empty() && slices.ContainsFunc(r.Leaves, (*LeafReport).isBlocked) {
		return out.Bad("Not applied") + ": nothing was changed."
	}
	if r.Plan.Empty() {
		return out.Bad("Partly applied") + ": everything else is correct."
	}
	did := plan.Tally{}
	for _, l := range r.Leaves {
		for verb, n := range l.countByVerb() {
			did[verb] += n
		}
	}
	word, head, outcome := "Applied", out.Good, r.Outcome
	if r.onlyRolledBack() || len(r.RolledBackFor) > 0 {
		outcome = RolledBack
	}
	switch outcome {
	case outcomePartial:
		word, head = "Partly applied", out.Bad
	case RolledBack:
		word, head = "Rolled back", out.Bad
	}
	if outcome == RolledBack && !r.UndoComplete {
		word = "Not rolled back"
	}
	if r.outcome() == Settled {
		word = "Applied" // even if the host is worse
	}
	text := fmt.Sprintf("%s as revision %d in %s", word, r.Revision, plan.Seconds(r.Elapsed))
	done, rest := did.Done(), did.Rest()
	switch {
	case len(r.RolledBackFor) > 0:
		text = fmt.Sprintf("%s in %s. This attempt is revision %d, and its rollback %d", word, plan.Seconds(r.Elapsed), r.Revision-1, r.Revision)
	case outcome == RolledBack: // "as revision 7" would read like "to revision 7"
		text = fmt.Sprintf("%s in %s. This attempt is revision %d", word, plan.Seconds(r.Elapsed), r.Revision)
	case done+rest == "":
	case done == "" && slices.ContainsFunc(r.Plan.Wave, func(t *port.Turn) bool { return t.Acts }):
		text += ": " + rest
	case done == "":
		text += ": nothing changed on the host; " + rest
	default:
		text += ": " + strings.TrimSuffix(done+"; "+rest, "; ")
	}
	if len(r.Worse) > 0 {
		text += ". The host is worse than before"
	}
	return head(word) + strings.TrimPrefix(strings.Join(plan.Wrap(text+".", out.Columns(0)), "\n"), word)
}
