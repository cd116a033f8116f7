package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// endFailed ends a leaf that failed. It undoes the leaf, newest step first, and journals what could not be
// undone. If the policy says so it keeps what the leaf did, unless the run was interrupted. done are the
// steps of earlier batches, failed those of the batch that failed.
func (e *engine) endFailed(ctx context.Context, leaf *plan.Leaf, batch []*port.Turn, done, failed []*state.Step, failure error) error {
	e.endSharedWatch()
	if (leaf.Policy.OnExhaust == "keep" && ctx.Err() == nil) || mustStay(done, failure) {
		return e.keepLeaf(ctx, leaf, batch, done, failed, failure)
	}
	steps := append(done, failed...)
	r := e.report.leaf(leaf.Path)
	e.fail(leaf.Path, failure)
	ctx = context.Background() // an interrupt must not end an undo half way
	e.report.markUndone(leaf.Path, steps)
	e.report.blame(leaf.Path, failure)
	undoErrs := e.undo(ctx, leaf.Path, steps, len(done), failedKey(failure))
	e.restoreRecords(steps, undoErrs)
	if err := e.refire(ctx, leaf.Path, steps); err != nil {
		e.report.fail(leaf.Path, fmt.Errorf("after undoing it: %w", err))
	}
	e.triggers.resetChecks(leaf.Path, undoneOf(steps, undoErrs))
	e.triggers.resetTriggers(leaf.Path, undoneOf(steps, undoErrs))
	if e.begun {
		err := e.do(func(tx *state.Tx) error {
			if err := journalUndone(tx, steps, undoErrs, failure); err != nil {
				return err
			}
			if leaf.Path == plan.WaveLeaf && !Interrupted(failure) {
				if err := journalStuck(tx, steps); err != nil {
					return err
				}
			}
			return e.journalEnd(tx, leaf.Path, RolledBack, nil, r.messages())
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

// mustStay reports whether one of some finished steps must not be undone unasked.
func mustStay(done []*state.Step, failure error) bool {
	return errors.As(failure, new(*staysError)) || slices.ContainsFunc(done, func(s *state.Step) bool { return reconcilers.WhyItStays(s) != nil })
}

// fail reports and tells what stopped a leaf, or what went wrong afterwards.
func (e *engine) fail(leaf string, err error) {
	e.report.fail(leaf, err)
	cause, _ := diagnose(err)
	e.tell(Event{Type: "failed", Leaf: leaf, Key: string(failedKey(err)), Message: message(err), Cause: cause, Why: logged(err)})
}

// undo undoes steps, newest first, and returns the errors of those that it could not undo. It reports these,
// and what stays of an undone step. The first ones, as many as ended says, had come to their end. broken is the key
// of the step that failed.
func (e *engine) undo(ctx context.Context, leaf string, steps []*state.Step, ended int, broken scrolls.Key) map[*state.Step]error {
	if len(steps) > 0 {
		defer e.progress.begin(Activity{Leaf: leaf, What: "undoing it"})()
	}
	undoErrs := e.takeBack(ctx, steps, func(s *state.Step, act func() error) error {
		return e.retryUndo(context.WithoutCancel(ctx), s, act)
	})
	onlyEndedAreIrreversible(undoErrs, func(s *state.Step) bool { return slices.Contains(steps[:ended], s) })
	for _, s := range steps {
		if err := undoErrs[s]; isIrreversible(err) {
			e.report.markStanding(leaf, s)
			e.report.fail(leaf, &stepError{keyOfStep(s), errors.New(staysUndone(s, err))})
			continue
		} else if err != nil {
			e.report.markNotUndone(leaf, s)
			e.report.fail(leaf, &undoError{s, err})
			continue
		}
		if stays := reconcilers.Stays(s, keyOfStep(s) != broken); stays != "" {
			e.report.leaf(leaf).stays = true
			e.report.fail(leaf, &stepError{keyOfStep(s), errors.New(stays)})
		}
	}
	// What stays of their by-products is the last wave's to remove, or to name.
	if err := e.keepByProducts(undoneOf(steps, undoErrs)); err != nil {
		e.report.fail(leaf, err)
	}
	return undoErrs
}

// undoneOf lists the steps that were undone.
func undoneOf(steps []*state.Step, undoErrs map[*state.Step]error) []*state.Step {
	return slices.DeleteFunc(slices.Clone(steps), func(s *state.Step) bool { return undoErrs[s] != nil })
}

// journalUndone journals that steps were undone. One that could not be undone keeps its receipt, and the next
// run tries again.
func journalUndone(tx *state.Tx, steps []*state.Step, undoErrs map[*state.Step]error, why error) error {
	for _, s := range slices.Backward(steps) {
		var err error
		if isIrreversible(undoErrs[s]) {
			err = tx.MarkIrreversible(s)
		} else if undoErrs[s] != nil {
			err = tx.MarkUndoPending(s)
		} else {
			err = tx.Reverse(s, why.Error())
		}
		if err != nil {
			return err
		}
	}
	return nil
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
			return errors.Join(e.journalEnd(tx, leaf.Path, Kept, done, r.messages()), shares(tx))
		})
		if err != nil {
			return err
		}
	}
	e.ended(leaf.Path, Kept)
	return nil
}

// undoInKeptLeaf undoes some steps of a leaf whose others stay, and journals that. It reports whether it undid all of them. The
// first ones, as many as ended says, had come to their end. Its error is the journal's.
func (e *engine) undoInKeptLeaf(ctx context.Context, leaf string, steps []*state.Step, ended int, failure error) (bool, error) {
	undoErrs := e.undo(context.WithoutCancel(ctx), leaf, steps, ended, failedKey(failure))
	e.triggers.resetTriggers(leaf, undoneOf(steps, undoErrs))
	if e.begun && len(steps) > 0 {
		if err := e.do(func(tx *state.Tx) error { return journalUndone(tx, steps, undoErrs, failure) }); err != nil {
			return false, err
		}
	}
	e.restoreRecords(steps, undoErrs)
	e.staleness.leafEnded(Kept) // the host is not as planned any more
	return len(undoErrs) == 0, nil
}

// restoreRecords brings the live records back to what was before steps that were undone. If a step could not
// be undone, the ledger keeps what it made, and no later leaf may touch its resource.
func (e *engine) restoreRecords(steps []*state.Step, undoErrs map[*state.Step]error) {
	for _, s := range slices.Backward(steps) {
		if undoErrs[s] == nil {
			e.restoreRecord(s)
			continue
		}
		if isIrreversible(undoErrs[s]) {
			continue
		}
		e.w.SetRecord(s, s.Before)
		e.blocked[host.RecordKey(s.Sort, s.Resource)] = s.Leaf
	}
}

// restoreRecord brings the live record and ledger back to what was before a step.
func (e *engine) restoreRecord(s *state.Step) {
	e.w.SetRecord(s, s.Before)
	for _, change := range slices.Backward(s.Ledger) { // a step may change an entry twice
		name := host.RecordKey(change.Sort, change.Resource)
		if change.Overtaken(e.w.Ledger[name]) {
			continue
		}
		if change.Before == nil {
			delete(e.w.Ledger, name)
		} else {
			e.w.Ledger[name] = change.Before
		}
	}
}
