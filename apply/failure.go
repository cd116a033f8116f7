package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/state"
)

// endFailed ends a leaf that failed. It undoes the leaf, newest step first, and journals what could not be
// undone. If the policy says so it keeps what the leaf did, unless the run was interrupted. done are the
// steps of earlier batches, failed those of the batch that failed.
func (e *engine) endFailed(ctx context.Context, leaf *plan.Leaf, batch []*port.Turn, done, failed []*state.Step, failure error) error {
	e.endSharedWatch()
	if why := whyTheyStay(done); why != nil {
		failure = &staysError{failure, why}
	}
	if (leaf.Policy.OnExhaust == "keep" && ctx.Err() == nil) || errors.As(failure, new(*staysError)) {
		return e.keepLeaf(ctx, leaf, batch, done, failed, failure)
	}
	steps := append(done, failed...)
	r := e.report.leaf(leaf.Path)
	e.fail(leaf.Path, failure)
	ctx = context.Background() // an interrupt must not end an undo half way
	e.report.markUndone(leaf.Path, steps)
	e.report.blame(leaf.Path, failure)
	u := e.undoInLeaf(ctx, leaf.Path, steps, len(done), failure)
	if err := e.refire(ctx, leaf.Path, steps); err != nil {
		e.report.fail(leaf.Path, fmt.Errorf("after undoing it: %w", err))
	}
	e.triggers.resetChecks(leaf.Path, u.undone())
	e.triggers.resetTriggers(leaf.Path, u.undone())
	if e.begun {
		err := e.do(func(tx *state.Tx) error {
			if leaf.Path == plan.WaveLeaf && !Interrupted(failure) {
				if err := journalStuck(tx, steps); err != nil {
					return err
				}
			}
			return e.journalEnd(tx, leaf.Path, RolledBack, nil)
		})
		if err != nil {
			return errors.Join(failure, err)
		}
	}
	e.keepPaths(leaf.Turns)
	r.Outcome = RolledBack
	e.ended(leaf.Path, RolledBack)
	return nil
}

// fail reports and tells what stopped a leaf, or what went wrong afterwards.
func (e *engine) fail(leaf string, err error) {
	e.report.fail(leaf, err)
	cause, _ := diagnose(err)
	e.tell(Event{Type: "failed", Leaf: leaf, Key: string(failedKey(err)), Message: message(err), Cause: cause, Why: logged(err)})
}

// undoInLeaf undoes steps of a leaf that has not ended, and reports the result. finished is that of type undo.
func (e *engine) undoInLeaf(ctx context.Context, leaf string, steps []*state.Step, finished int, failure error) *undo {
	if len(steps) > 0 {
		defer e.progress.begin(Activity{Leaf: leaf, What: "undoing it"})()
	}
	u := &undo{steps: steps, cause: leafFailed, failure: failure, finished: finished}
	err := e.undoSteps(ctx, u)
	e.report.noteUndo(u)
	if err != nil {
		e.report.fail(leaf, err)
	}
	return u
}

// journalStuck journals which by-products could not be removed. Directories are no such case: each run tries again.
func journalStuck(tx *state.Tx, steps []*state.Step) error {
	for _, s := range steps {
		if len(s.Glyphs) == 0 && s.Sort != port.PathSort {
			if err := tx.SetStuck(s); err != nil {
				return err
			}
		}
	}
	return nil
}

// keepLeaf stops a failed leaf and keeps what it did. It undoes the batch that failed, and enacts the glyphs
// before the failed one once more on their own. What is due stays due for the next run.
func (e *engine) keepLeaf(ctx context.Context, leaf *plan.Leaf, batch []*port.Turn, done, failed []*state.Step, failure error) error {
	r := e.report.leaf(leaf.Path)
	e.fail(leaf.Path, failure)
	e.report.blame(leaf.Path, failure)
	undone, err := e.undoInKeptLeaf(ctx, leaf.Path, failed, 0, failure)
	if err != nil {
		return errors.Join(failure, err)
	}
	at := slices.IndexFunc(batch, func(t *port.Turn) bool { return holdsKey(t, failedKey(failure)) })
	if at > 0 && undone {
		batch[0].BatchPlan = nil // the plan did not see what a smaller batch does together
		steps, again, err := e.runBatch(ctx, leaf.Path, batch[:at])
		if err != nil {
			return err
		}
		if again != nil {
			return e.keepLeaf(ctx, leaf, batch[:at], done, steps, again)
		}
		done = append(done, steps...)
	}
	done, err = e.undoUnaccompanied(ctx, leaf, done, failure)
	if err != nil {
		return errors.Join(failure, err)
	}
	r.Outcome = Kept
	acted := resourcesOf(done)
	e.keepPaths(slices.DeleteFunc(slices.Clone(leaf.Turns), func(t *port.Turn) bool { return acted[host.RecordKey(t.Sort, t.Resource)] }))
	if e.begun {
		shares := e.updateShares(leaf.Path, Kept)
		err := e.do(func(tx *state.Tx) error {
			return errors.Join(e.journalEnd(tx, leaf.Path, Kept, done), shares(tx))
		})
		if err != nil {
			return err
		}
	}
	e.ended(leaf.Path, Kept)
	return nil
}

// undoInKeptLeaf undoes some steps of a leaf whose others stay, and journals that. It reports whether the undo is whole.
// Its error is the journal's.
func (e *engine) undoInKeptLeaf(ctx context.Context, leaf string, steps []*state.Step, finished int, failure error) (bool, error) {
	u := e.undoInLeaf(ctx, leaf, steps, finished, failure)
	e.triggers.resetTriggers(leaf, u.undone())
	if len(steps) > 0 {
		if err := e.do(onlyQueued); err != nil {
			return false, err
		}
	}
	e.staleness.leafEnded(Kept) // the host is not as planned any more
	return u.isWhole(), nil
}
