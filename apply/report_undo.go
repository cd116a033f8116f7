package apply

import (
	"cmp"
	"errors"

	"golem/reconcilers"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// noteUndo reports each step that an undo did not take back exactly.
func (r *Report) noteUndo(u *undo) {
	for _, s := range u.steps {
		switch {
		case u.standing[s] != nil:
			r.markStanding(s.Leaf, s)
		case !u.isWholeFor(s):
			r.markNotUndone(s.Leaf, s)
		case u.remains[s] != nil:
			r.leaf(s.Leaf).stays = true
		default:
			continue
		}
		r.fail(s.Leaf, cmp.Or(u.standing[s], u.pending[s], u.remains[s]))
		if !u.isWholeFor(s) {
			r.markIncomplete(s.Leaf)
		}
	}
}

// markIncomplete reports that the undo of a leaf is not whole.
func (r *Report) markIncomplete(leaf string) {
	r.UndoComplete, r.leaf(leaf).UndoComplete = false, false
}

// markUndone reports steps that are being undone.
func (r *Report) markUndone(leaf string, steps []*state.Step) {
	r.leaf(leaf).undone += len(steps)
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
			g.Outcome, g.Changed, g.notUndone = Failed, true, true
		}
	}
}

// markStanding reports that what a step did stands, though its leaf was undone.
func (r *Report) markStanding(leaf string, s *state.Step) {
	for _, part := range reconcilers.PartsOf(s) {
		r.mark(leaf, part, Applied)
	}
}

// noteLastingRun reports a command without an undo, like a migration, that its trigger ran before a rollback and not after it.
func (r *Report) noteLastingRun(leaf string, g *scrolls.Glyph) {
	if g.Kind == "command" && len(port.Strings(g.Attrs, "undo")) == 0 {
		r.leaf(leaf).stays = true
		r.fail(leaf, &stepError{g.Key, errors.New("it ran, and has no undo: what it did stays")})
	}
}
