package apply

import (
	"cmp"
	"errors"

	"golem/reconcilers"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// addUndoResult reports each step that was not undone completely.
func (r *Report) addUndoResult(u *undo) {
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

func (r *Report) markUndoIncomplete(leaf string) {
	r.UndoComplete, r.leaf(leaf).UndoComplete = false, false
}

// markUndone marks the applied glyphs of the steps as rolled back.
func (r *Report) markUndone(leaf string, steps []*state.Step) {
	r.leaf(leaf).undoneSteps += len(steps)
	for _, s := range steps {
		for _, part := range reconcilers.PartsOf(s) {
			if g := r.glyph(leaf, part.Key); g != nil && g.Outcome == Applied {
				g.Outcome, g.Changed = RolledBack, false
			}
		}
	}
}

// markNotUndone reports that a step could not be undone.
func (r *Report) markNotUndone(leaf string, s *state.Step) {
	for _, part := range reconcilers.PartsOf(s) {
		if g := r.glyph(leaf, part.Key); g != nil {
			g.Outcome, g.Changed, g.undoFailed = Failed, true, true
		}
	}
}

// markIrreversible marks a step as still applied, although its leaf was undone.
func (r *Report) markIrreversible(leaf string, s *state.Step) {
	for _, part := range reconcilers.PartsOf(s) {
		r.setGlyphOutcome(leaf, part, Applied)
	}
}

// addIrreversibleCommand reports a triggered command without an undo, like a migration, that ran before its leaf was
// rolled back and not again afterwards.
func (r *Report) addIrreversibleCommand(leaf string, g *scrolls.Glyph) {
	if g.Kind == "command" && len(port.Strings(g.Attrs, "undo")) == 0 {
		r.leaf(leaf).hasLeftovers = true
		r.addFailure(leaf, &stepError{g.Key, errors.New("it ran, and has no undo: what it did stays")})
	}
}
