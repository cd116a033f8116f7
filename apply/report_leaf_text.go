package apply

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"golem/plan"
	"golem/scrolls"
	"golem/state"
)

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
		if len(l.Failures) > 0 && plan.IsRefusal(l.Failures[0].err) {
			text = "refused; nothing of it was changed"
		}
		if l.isBlocked() {
			text = l.blockText()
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
		text = withCount(text, len(l.fireCounts), "trigger run", "triggers run")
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
		advice, cures, _ := strings.Cut(f.Hint, ":\n  ")
		if cures != "" {
			advice += ":"
		}
		write(textIndent, "hint: "+advice)
		for line := range strings.Lines(cures) { // HCL must not be wrapped
			fmt.Fprintf(b, "%s%s\n", indent(textIndent+2), plan.Printable(strings.TrimSuffix(strings.TrimPrefix(line, "  "), "\n")))
		}
	}
}
