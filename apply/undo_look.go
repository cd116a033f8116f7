package apply

import (
	"context"
	"maps"
	"slices"

	"golem/plan"
	"golem/reconcilers/port"
	"golem/reconcilers/port/readback"
	"golem/state"
)

// An undoLook checks that the removals of a run, and all changes of a rollback, have taken effect (docs/design/undo.md). For an undo
// without a plan, undoer.restoreSteps does the same.
type undoLook struct {
	look       *readback.Look
	isRollback bool
}

func newUndoLook(d *undoer, p *plan.Plan) undoLook {
	return undoLook{d.newLook(), d.world.RollsBack || (p.Upgrade != nil && p.Upgrade.Back)}
}

// newLook returns the Look for one undo.
func (d *undoer) newLook() *readback.Look {
	look := readback.NewLook(d.world, port.UndoNeeds)
	look.Restored = d.times.add
	return look
}

// isUndo reports whether a turn undoes an earlier change of the host.
func (l undoLook) isUndo(t *port.Turn) bool {
	return t.Acts && (l.isRollback || len(t.Drop) > 0 || t.LastWave)
}

// around calls enact, which applies the turns, and then reads back the undos among them. Both return the index of a failed turn.
func (l undoLook) around(ctx context.Context, rec port.Reconciler, turns []*port.Turn, enact func() (int, error)) (failed int, err error) {
	if !slices.ContainsFunc(turns, l.isUndo) {
		return enact()
	}
	run := func() {
		if failed, err = enact(); err == nil {
			failed, err = l.read(ctx, rec, turns)
		}
	}
	if !turns[0].Removes() { // a command that runs may write any file
		run()
	} else if rewritten := l.look.AroundScript(turns[0].Step, run); err == nil && len(rewritten) > 0 {
		oldest := slices.MinFunc(slices.Collect(maps.Keys(rewritten)), func(a, b *state.Step) int { return int(a.ID - b.ID) })
		failed, err = 0, rewritten[oldest]
	}
	if readback.Failed(err) && l.isUndo(turns[failed]) {
		err = &notUndoneError{err}
	}
	return failed, err
}

func (l undoLook) read(ctx context.Context, rec port.Reconciler, turns []*port.Turn) (failed int, err error) {
	for i, t := range turns {
		if !l.isUndo(t) {
			continue
		}
		if err := l.look.Turn(ctx, rec, t); err != nil {
			return i, err
		}
	}
	return -1, nil
}

// A notUndoneError means that a removal or a rollback was not seen to take effect.
type notUndoneError struct{ err error }

func (e *notUndoneError) Error() string { return e.err.Error() }

func (e *notUndoneError) Unwrap() error { return e.err }
