package apply

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golem/apply/revisions"
	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/port"
	"golem/reconcilers/upgrade"
	"golem/reconcilers/verify/checks"
	"golem/reconcilers/verify/effect"
	"golem/scrolls"
	"golem/state"
)

// addUndoResult reports each step that was not undone completely.
func (r *Report) addUndoResult(u *undoRequest) {
	r.addFailedReruns(u.notInEffect...)
	for _, s := range u.steps {
		switch {
		case u.irreversible[s] != nil:
			r.markIrreversible(s.Leaf, s)
		case !u.isCompleteFor(s):
			r.markNotUndone(s.Leaf, s)
		case u.leftovers[s] != nil:
			r.leaf(s.Leaf).hasLeftovers = true
		default:
			continue
		}
		r.addFailure(s.Leaf, cmp.Or(u.irreversible[s], u.failed[s], u.leftovers[s]))
		if !u.isCompleteFor(s) {
			r.markUndoIncomplete(s.Leaf)
		}
	}
}

// addUnfinishedRemovals reports the applied steps whose removal has left something behind, and is not tried again.
func (r *Report) addUnfinishedRemovals(leaf string, steps []*state.Step) {
	for _, s := range steps {
		if s.NotRestored && s.After == nil {
			left := phrases.WithHint(s.Stays, "golem no longer manages it; remove that yourself, unless it is meant to stay")
			r.markNotUndone(leaf, s)
			r.addFailure(leaf, &stepError{keyOfStep(s), &notUndoneError{left}})
		}
	}
}

// hasFailedLook reports whether one of the leaf's removals, or its part of a rollback, was not seen to take effect.
func (l *LeafReport) hasFailedLook() bool {
	return slices.ContainsFunc(l.Failures, func(f Failure) bool { return errors.As(f.err, new(*notUndoneError)) })
}

// redoneKeys lists the glyphs that the leaf's undo applied again.
func (l *LeafReport) redoneKeys() (keys []scrolls.Key) {
	for _, f := range l.Failures {
		if errors.As(f.err, new(*redoneError)) {
			keys = append(keys, scrolls.Key(f.Key))
		}
	}
	return keys
}

// addFailedReruns lists removed commands that failed on the restored files as not in effect.
func (r *Report) addFailedReruns(all ...effect.Finding) {
	for _, f := range all {
		f.Reason, f.Fix = r.secrets.RedactMessage(f.Reason), r.secrets.RedactMessage(f.Fix)
		r.NotInEffect = append(r.NotInEffect, f)
	}
}

func (r *Report) markUndoIncomplete(leaf string) {
	r.UndoComplete, r.leaf(leaf).UndoComplete = false, false
}

// markUndone marks the applied glyphs of the steps as rolled back.
func (r *Report) markUndone(leaf string, steps []*state.Step) {
	r.leaf(leaf).undoneSteps += len(steps)
	for _, s := range steps {
		for _, part := range upgrade.PartsOf(s) {
			if g := r.glyph(leaf, part.Key); g != nil && g.Outcome == Applied {
				g.Outcome, g.Changed = RolledBack, false
			}
		}
	}
}

// markNotUndone marks the glyphs of a step whose undo is incomplete as failed and still changed.
func (r *Report) markNotUndone(leaf string, s *state.Step) {
	for _, part := range upgrade.PartsOf(s) {
		if g := r.glyph(leaf, part.Key); g != nil {
			g.Outcome, g.Changed, g.undoFailed = Failed, true, true
		}
	}
}

// markIrreversible marks a step as still applied, although its leaf was undone.
func (r *Report) markIrreversible(leaf string, s *state.Step) {
	for _, part := range upgrade.PartsOf(s) {
		r.setGlyphOutcome(leaf, part, Applied)
	}
}

// addIrreversibleCommand records a failure if g is a command glyph without an undo, like a migration: its effect
// outlasts the rollback of its leaf.
func (r *Report) addIrreversibleCommand(leaf string, g *scrolls.Glyph) {
	if g.Kind == "command" && g.Attrs["undo"] == nil {
		r.leaf(leaf).hasLeftovers = true
		r.addFailure(leaf, &stepError{g.Key, errors.New("it ran, and has no undo: what it did stays")})
	}
}

// markFailedBatch marks the glyph that err names as failed, and the batch's other attempted glyphs as rolled back.
// Turns after turns[failed] count as attempted only if the batch ran as one transaction.
func (r *Report) markFailedBatch(leaf string, turns []*port.Turn, failed int, err error) {
	if turns[0].BatchPlan == nil {
		turns = turns[:failed+1]
	}
	for i, t := range turns {
		for _, part := range upgrade.PartsOf(t.Step) {
			outcome := RolledBack
			if i == failed && part.Key == failedKeyInTurn(t, err) && !Interrupted(err) {
				outcome = Failed
			}
			r.setGlyphOutcome(leaf, part, outcome)
		}
	}
}

// hasChanges reports whether changes of the leaf are on the host.
func (l *LeafReport) hasChanges() bool {
	return l.Outcome != RolledBack && slices.ContainsFunc(l.Glyphs, func(g GlyphReport) bool { return g.Changed })
}

func (r *Report) changedLeaves() (names []string) {
	for _, l := range r.Leaves {
		if l.hasChanges() {
			names = append(names, l.Leaf)
		}
	}
	return names
}

// keepsChanges is hasChanges, and also counts an earlier run's change on which a trigger has failed.
func (l *LeafReport) keepsChanges() bool {
	return l.hasChanges() || (l.UnprovenSince > 0 && l.Outcome == Settled && !l.isUnprovenUndone)
}

func (r *Report) leavesThatStay() (names []string) {
	for _, l := range r.Leaves {
		if l.keepsChanges() {
			names = append(names, l.Leaf)
		}
	}
	return names
}

// markRunRolledBack records that the whole run was rolled back because it broke a check.
func (r *Report) markRunRolledBack(back *Returned) {
	r.RolledBackFor, r.Worse = r.Worse, append([]checks.Failure{}, back.Worse...)
	for i, s := range back.undo.steps {
		l := r.leaf(s.Leaf)
		l.rolledBackWithRun = l.rolledBackWithRun || l.Outcome == Settled
		l.Outcome = RolledBack
		r.markUndone(s.Leaf, back.undo.steps[i:i+1])
	}
	r.addUndoResult(&back.undo)
	for _, f := range back.failedTriggers {
		r.Notes = append(r.Notes, r.secrets.RedactMessage("After the rollback: "+firstLineOf(f.err)+"."))
	}
	r.Remains, r.Kept = []plan.Remaining{}, append(r.Kept, back.backups...)
	r.Notes = slices.Concat(r.Notes, back.health.messages, back.loginWarnings())
}

// writeBrokenChecks writes the checks that the run broke, and how to roll the run back.
func (r *Report) writeBrokenChecks(out *plan.Printer, b *strings.Builder) {
	write := func(column int, text string) {
		fmt.Fprintf(b, "%s%s\n", indent(column), strings.Join(plan.Lines(text, out.Columns(column+2)), "\n"+indent(column+2)))
	}
	list := func(heading string, failures []checks.Failure) {
		fmt.Fprintf(b, "%s\n", out.Bad(heading))
		for _, line := range failureLines(failures) {
			write(2, line)
		}
	}
	if len(r.Worse) > 0 {
		list("The host is worse than before this run:", r.Worse)
		if changed := r.leavesThatStay(); len(changed) > 0 && r.Plan.Upgrade == nil {
			write(0, "The changes of "+phrases.AndList(changed)+" stay.")
			for _, way := range rollbackHints(r.Name, r.Revision, r.Leaves) {
				write(0, "hint: "+way)
			}
		}
		b.WriteString("\n")
	}
	if len(r.RolledBackFor) > 0 && !slices.Equal(r.RolledBackFor, r.Worse) {
		list("The run made the host worse, so golem undid it:", r.RolledBackFor)
		write(0, `hint: correct the scroll; if this is meant, apply it with on_worse = "report"`)
		b.WriteString("\n")
	}
}

// rollbackHints explains how to undo the newest revision of a scroll. A rollback cannot undo a repair of drift, because
// the previous revision declares the same state.
func rollbackHints(name string, revision int, leaves []*LeafReport) (ways []string) {
	changes, repairs := 0, 0
	for _, l := range leaves {
		changes += l.count(func(g GlyphReport) bool { return g.Changed })
		repairs += l.count(func(g GlyphReport) bool { return g.Changed && g.Op == state.Repair })
	}
	first := revision // the oldest revision with a change that has not worked
	for _, l := range leaves {
		first = min(first, cmp.Or(l.UnprovenSince, first))
	}
	if changes > repairs || first < revision {
		ways = append(ways, "to roll the run back: "+revisions.UndoCommand(name, first-1))
	}
	if repairs > 0 {
		ways = append(ways, "a rollback undoes no repair: correct the scroll; golem backups list has the files that were overwritten")
	}
	return ways
}
