package apply

import (
	"fmt"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// blockFailedUndos keeps the run from changing resources that an earlier run failed to undo.
func (x *executor) blockFailedUndos(notUndone undoFailures) {
	x.failedUndos = notUndone
	for _, s := range notUndone.steps() {
		for _, dir := range x.plan.MovedDirs {
			s.Follow(dir)
		}
		x.blockedResources[host.RecordKey(s.Sort, s.Resource)] = s.Leaf
		x.paths.remaining = append(x.paths.remaining, port.ResourceName(s.Sort, s.Resource))
	}
}

// checkNotBlocked refuses a turn on a resource whose undo failed, unless it reruns that command glyph (undoReplacedBy).
func (x *executor) checkNotBlocked(t *port.Turn) error {
	leaf, isBlocked := x.blockedResources[host.RecordKey(t.Sort, t.Resource)]
	if !isBlocked || x.undoReplacedBy(t) != nil {
		return nil
	}
	subject := t.Resource
	if !port.TypeOf(t.Sort).IsShared {
		subject = string(keyOfTurn(t))
	}
	return fmt.Errorf("%s is not as it was: what %s did to it could not be undone; the next run tries that again", subject, leaf)
}

// undoReplacedBy returns the step whose failed undo can be abandoned because t reruns the same command glyph, or nil.
// Otherwise a bug in the glyph's undo script would block the corrected scroll forever.
func (x *executor) undoReplacedBy(t *port.Turn) *state.Step {
	if len(x.failedUndos) == 0 || !t.Acts || len(t.Set) == 0 {
		return nil
	}
	pending := stepsOn(x.failedUndos.steps(), t.Sort, t.Resource)
	if len(pending) == 1 && pending[0].Lineage == x.record.Lineage && rerunReplacesUndo(pending[0], t.Set[0]) {
		return pending[0]
	}
	return nil
}

func stepsOn(steps []*state.Step, sort, resource string) []*state.Step {
	return slices.DeleteFunc(slices.Clone(steps), func(s *state.Step) bool { return s.Sort != sort || s.Resource != resource })
}

// markLastAttempts marks the pending undos of the scroll that is about to be applied, except those that a rerun will replace.
func (rc *recoverer) markLastAttempts(pending []*state.Step) {
	for _, s := range pending {
		reruns := func(g *scrolls.Glyph) bool { return g.Key == keyOfStep(s) && rerunReplacesUndo(s, g) }
		awaitsRerun := rc.scroll != nil && slices.ContainsFunc(rc.scroll.Glyphs(), reruns) && len(stepsOn(pending, s.Sort, s.Resource)) == 1
		s.IsLastAttempt = s.Lineage == rc.applying && !awaitsRerun
	}
}

// dropReplacedUndos abandons the failed undos of command glyphs that the turns rerun. tx must also journal the turns.
func (x *executor) dropReplacedUndos(tx *state.Tx, turns []*port.Turn) error {
	for _, t := range turns {
		s := x.undoReplacedBy(t)
		if s == nil {
			continue
		}
		if err := tx.Reverse(s, "its undo failed, and the command ran again"); err != nil {
			return err
		}
		if s.Glyphs[0].New.Attrs["found"] != nil {
			t.Step.After.Found = s.After.Found // the original, since `found` has now seen the failed run's result
		}
		delete(x.failedUndos, s)
		delete(x.blockedResources, host.RecordKey(s.Sort, s.Resource))
		t.Remains = append(t.Remains, port.Remain{Name: string(keyOfStep(s)), Why: "the undo of its earlier run failed, so that run's changes stay"})
	}
	return nil
}
