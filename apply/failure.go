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
func (x *executor) endFailed(ctx context.Context, leaf *plan.Leaf, batch []*port.Turn, done, failed []*state.Step, failure error) error {
	x.endSharedWatch()
	if why := whyTheyStay(done); why != nil {
		failure = &staysError{failure, why}
	}
	if (leaf.Policy.OnExhaust == "keep" && ctx.Err() == nil) || errors.As(failure, new(*staysError)) {
		return x.keepLeaf(ctx, leaf, batch, done, failed, failure)
	}
	steps := append(done, failed...)
	x.events.leafFailed(x.report, leaf.Path, failure)
	ctx = context.Background() // an interrupt must not end an undo half way
	x.report.markUndone(leaf.Path, steps)
	x.report.blame(leaf.Path, failure)
	u := x.undoInLeaf(ctx, leaf.Path, steps, len(done), failure)
	if err := x.refire(ctx, leaf.Path, steps); err != nil {
		x.report.fail(leaf.Path, fmt.Errorf("after undoing it: %w", err))
	}
	x.triggers.resetChecks(leaf.Path, u.undone())
	x.triggers.resetTriggers(leaf.Path, u.undone())
	if x.record.begun {
		err := x.writer.do(func(tx *state.Tx) error {
			if leaf.Path == plan.WaveLeaf && !Interrupted(failure) {
				if err := journalStuck(tx, steps); err != nil {
					return err
				}
			}
			return x.journalEnd(tx, leaf.Path, RolledBack, nil)
		})
		if err != nil {
			return errors.Join(failure, err)
		}
	}
	x.paths.keepPaths(leaf.Turns)
	x.ended(leaf.Path, RolledBack)
	return nil
}

// undoInLeaf undoes steps of a leaf that has not ended, and reports the result. finished is that of type undo.
func (x *executor) undoInLeaf(ctx context.Context, leaf string, steps []*state.Step, finished int, failure error) *undo {
	if len(steps) > 0 {
		defer x.events.begin(Activity{Leaf: leaf, What: "undoing it"})()
		x.guard.answers = answers{}
	}
	u := &undo{steps: steps, cause: leafFailed, failure: failure, finished: finished}
	err := x.undoer.undoSteps(ctx, u)
	for s := range u.pending {
		x.blocked[host.RecordKey(s.Sort, s.Resource)] = s.Leaf
	}
	x.report.noteUndo(u)
	if err != nil {
		x.report.fail(leaf, err)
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
func (x *executor) keepLeaf(ctx context.Context, leaf *plan.Leaf, batch []*port.Turn, done, failed []*state.Step, failure error) error {
	r := x.report.leaf(leaf.Path)
	x.events.leafFailed(x.report, leaf.Path, failure)
	x.report.blame(leaf.Path, failure)
	undone, err := x.undoInKeptLeaf(ctx, leaf.Path, failed, 0, failure)
	if err != nil {
		return errors.Join(failure, err)
	}
	at := slices.IndexFunc(batch, func(t *port.Turn) bool { return holdsKey(t, failedKey(failure)) })
	if at > 0 && undone {
		batch[0].BatchPlan = nil // the plan did not see what a smaller batch does together
		steps, again, err := x.runBatch(ctx, leaf.Path, batch[:at])
		if err != nil {
			return err
		}
		if again != nil {
			return x.keepLeaf(ctx, leaf, batch[:at], done, steps, again)
		}
		done = append(done, steps...)
	}
	done, err = x.undoUnaccompanied(ctx, leaf, done, failure)
	if err != nil {
		return errors.Join(failure, err)
	}
	r.Outcome = Kept
	acted := resourcesOf(done)
	x.paths.keepPaths(slices.DeleteFunc(slices.Clone(leaf.Turns), func(t *port.Turn) bool { return acted[host.RecordKey(t.Sort, t.Resource)] }))
	if x.record.begun {
		shares := x.updateShares(leaf.Path, Kept)
		err := x.writer.do(func(tx *state.Tx) error {
			return errors.Join(x.journalEnd(tx, leaf.Path, Kept, done), shares(tx))
		})
		if err != nil {
			return err
		}
	}
	x.ended(leaf.Path, Kept)
	return nil
}

// undoInKeptLeaf undoes some steps of a leaf whose others stay, and journals that. It reports whether the undo is whole.
// Its error is the journal's.
func (x *executor) undoInKeptLeaf(ctx context.Context, leaf string, steps []*state.Step, finished int, failure error) (bool, error) {
	u := x.undoInLeaf(ctx, leaf, steps, finished, failure)
	x.triggers.resetTriggers(leaf, u.undone())
	if len(steps) > 0 {
		if err := x.writer.do(onlyQueued); err != nil {
			return false, err
		}
	}
	x.staleness.leafEnded(Kept) // the host is not as planned any more
	return u.isWhole(), nil
}
