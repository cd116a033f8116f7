package apply

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A leafUndo is the undo of a leaf whose end is not journaled yet.
type leafUndo struct {
	*undoRequest
	leaf *plan.Leaf
	err  error // from the triggers after the undo
}

// undoFailedLeaf undoes a failed leaf, newest step first, and journals the result. It keeps the leaf's changes instead
// if they are irreversible, or if the policy is on_exhaust = "keep" and the run was not interrupted.
func (x *executor) undoFailedLeaf(ctx context.Context, run *leafRun) error {
	x.endUnitWatch()
	x.hasOneAttempt = false
	if why := whyIrreversible(run.done); why != nil {
		run.failure = &irreversibleError{run.failure, why}
	}
	if run.isKept(ctx) {
		x.scheduler.beginUndo()
		return x.keepFailedLeaf(ctx, run.leaf, run.batch, run.done, run.failed, run.failure)
	}
	x.events.leafFailed(x.report, run.leaf.Path, run.failure)
	fired := len(x.firings)
	return x.settleUndo(ctx, x.undoLeaf(run), fired)
}

// isKept reports whether a failed leaf keeps its changes.
func (run *leafRun) isKept(ctx context.Context) bool {
	isKeptByPolicy := run.leaf.Policy.OnExhaust == "keep" && ctx.Err() == nil
	return isKeptByPolicy || whyIrreversible(run.done) != nil || errors.As(run.failure, new(*irreversibleError))
}

// undoContext returns the context of an undo, which an interrupt must not end half way.
func undoContext() context.Context { return host.InUndo(context.Background()) }

// undoLeaf undoes a leaf's steps, fires its triggers again, and waits for its units and for its turn.
func (x *executor) undoLeaf(run *leafRun) *leafUndo {
	leaf, steps := run.leaf.Path, slices.Concat(run.done, run.failed)
	undone := x.scheduler.beginUndo()
	ctx := undoContext()
	x.report.markUndone(leaf, steps)
	x.report.markFailedGlyph(leaf, run.failure)
	x.changes.recordLeafOutcome(RolledBack) // a later leaf may be under way
	u := x.restoreLeafSteps(ctx, leaf, steps, len(run.done), run.failure)
	x.isRefiring = true
	err := x.refireLeaf(ctx, leaf, u, refusedSteps(run.failed, run.failure))
	undone()
	x.awaitUndo(ctx, leaf, u)
	x.isRefiring = false
	err = errors.Join(err, x.scheduler.awaitTurn(ctx)) // so that no other leaf commits this undo without its end
	x.finishLeafUndo(ctx, leaf, u)
	for _, f := range u.failedTriggers {
		x.triggers.Renew(f.id)
		err = errors.Join(err, f.err)
	}
	if err == nil {
		err = x.retryUnavailableUndos(ctx, u)
	}
	x.closeNotesAfterUndo(ctx)
	x.triggers.resetChecks(leaf, u.undoneSteps())
	return &leafUndo{u, run.leaf, err}
}

// endUndoneLeaf reports the result of a leaf's undo, and journals that the leaf is rolled back.
func (x *executor) endUndoneLeaf(u *leafUndo) error {
	leaf := u.leaf.Path
	x.report.addUndoResult(u.undoRequest)
	if u.err != nil {
		x.report.addFailure(leaf, fmt.Errorf("after undoing it: %w", u.err))
	}
	if x.record.hasBegun {
		err := x.writer.commit(func(tx *state.Tx) error {
			if leaf == plan.WaveLeaf && !Interrupted(u.failure) {
				if err := journalFailedCleanup(tx, u.steps); err != nil {
					return err
				}
			}
			return x.journalLeafEnd(tx, leaf, RolledBack, nil)
		})
		if err != nil {
			return errors.Join(u.failure, err)
		}
	}
	x.paths.keep(u.leaf.Turns)
	x.endLeaf(leaf, RolledBack)
	return nil
}

// retryUnavailableUndos repeats the undos that failed because their server was down, and updates u. A server that refused
// the leaf's settings runs again once the triggers have fired on the restored files.
func (x *executor) retryUnavailableUndos(ctx context.Context, u *undoRequest) error {
	again := &undoRequest{cause: u.cause, failure: u.failure}
	for i, s := range u.steps {
		if errors.As(u.failed[s], new(*port.UnavailableError)) {
			again.steps = append(again.steps, s)
			if u.isFinished(i) {
				again.finishedSteps++
			}
		}
	}
	if len(again.steps) == 0 {
		return nil
	}
	if err := x.writer.commit(noExtraWrite); err != nil { // the queued result of the first undo reads u
		return err
	}
	err := x.undoer.undoSteps(ctx, again)
	for _, s := range again.steps {
		if again.failed[s] == nil {
			delete(u.failed, s)
			delete(x.blockedResources, host.RecordKey(s.Sort, s.Resource))
		}
	}
	maps.Copy(u.failed, again.failed)
	maps.Copy(u.irreversible, again.irreversible)
	maps.Copy(u.leftovers, again.leftovers)
	return err
}

// refusedSteps returns the end of a failed batch, from the file that a validate command refused. None of these files
// was put in place. It returns the whole batch if the failure says that it has changed nothing.
func refusedSteps(batch []*state.Step, failure error) []*state.Step {
	type refusal interface {
		error
		ChangedNothing() bool
	}
	if r, ok := errors.AsType[refusal](failure); ok && r.ChangedNothing() {
		return batch
	}
	refused, ok := errors.AsType[*replace.RefusedError](failure)
	for i, s := range batch {
		if ok && s.Sort == port.PathSort && s.Resource == refused.Path {
			return batch[i:]
		}
	}
	return nil
}

// undoLeafSteps undoes steps of the running leaf. steps[:finished] had run to completion. The caller reports the result.
func (x *executor) undoLeafSteps(ctx context.Context, leaf string, steps []*state.Step, finished int, failure error) *undoRequest {
	u := x.restoreLeafSteps(ctx, leaf, steps, finished, failure)
	x.finishLeafUndo(ctx, leaf, u)
	return u
}

// restoreLeafSteps is undoLeafSteps without the watch. finishLeafUndo must follow.
func (x *executor) restoreLeafSteps(ctx context.Context, leaf string, steps []*state.Step, finished int, failure error) *undoRequest {
	if len(steps) > 0 {
		defer x.events.beginActivity(Activity{Leaf: leaf, What: "undoing it"})()
		x.guard.forgetResults()
	}
	x.monitor.Undo(ctx, steps, failure)
	u := &undoRequest{steps: steps, cause: causeLeafFailed, failure: failure, finishedSteps: finished}
	if err := x.undoer.restoreSteps(ctx, u); err != nil {
		x.report.addFailure(leaf, err)
	}
	return u
}

// awaitUndo waits until the units that a leaf's undo has started have stayed up.
func (x *executor) awaitUndo(ctx context.Context, leaf string, u *undoRequest) {
	if !u.watch.isEmpty() {
		defer x.events.beginActivity(Activity{Leaf: leaf, What: "undoing it"})()
		u.watch.await(context.WithoutCancel(ctx))
		x.guard.forgetResults()
	}
}

// finishLeafUndo ends the watch of an undo, and queues its result for the journal.
func (x *executor) finishLeafUndo(ctx context.Context, leaf string, u *undoRequest) {
	x.awaitUndo(ctx, leaf, u)
	if err := x.undoer.finish(ctx, u); err != nil {
		x.report.addFailure(leaf, err)
	}
	for s := range u.failed {
		x.blockedResources[host.RecordKey(s.Sort, s.Resource)] = s.Leaf
	}
}

// journalFailedCleanup marks the by-products that the cleanup failed to remove, so that only this lineage's runs retry
// them. Paths are left unmarked, so every run retries those.
func journalFailedCleanup(tx *state.Tx, steps []*state.Step) error {
	for _, s := range steps {
		if len(s.Glyphs) == 0 && s.Sort != port.PathSort {
			if err := tx.SetStuck(s); err != nil {
				return err
			}
		}
	}
	return nil
}

// keepFailedLeaf ends a failed leaf without undoing its earlier batches. It undoes the failed batch, and then reapplies
// that batch's turns up to, but excluding, the failed turn. A compose project keeps its new containers. Due triggers and
// checks are left for the next run.
func (x *executor) keepFailedLeaf(ctx context.Context, leaf *plan.Leaf, batch []*port.Turn, done, failed []*state.Step, failure error) error {
	x.events.leafFailed(x.report, leaf.Path, failure)
	x.report.markFailedGlyph(leaf.Path, failure)
	if len(failed) == 1 && isKeepable(failed[0], failure) {
		x.world.SetRecord(failed[0], failed[0].After)
		x.shared.recordStep(x.plan, failed[0])
		x.report.markIrreversible(leaf.Path, failed[0])
		done, failed = append(done, failed[0]), nil
	}
	undone, err := x.undoPartOfLeaf(ctx, leaf.Path, failed, 0, failure)
	if err != nil {
		return errors.Join(failure, err)
	}
	at := slices.IndexFunc(batch, func(t *port.Turn) bool { return turnHasKey(t, failedKey(failure)) })
	if at > 0 && undone {
		batch[0].BatchPlan = nil // computed for the larger batch, so no longer valid
		steps, newFailure, err := x.runBatch(ctx, leaf.Path, batch[:at])
		if err != nil {
			return err
		}
		if newFailure != nil {
			return x.keepFailedLeaf(ctx, leaf, batch[:at], done, steps, newFailure)
		}
		done = append(done, steps...)
	}
	done, err = x.undoOrphans(ctx, leaf, done, failure)
	if err != nil {
		return errors.Join(failure, err)
	}
	x.report.leaf(leaf.Path).Outcome = Kept
	x.history.add(&leafRun{leaf: leaf, done: done})
	x.closeNotesAfterUndo(ctx)
	applied := resourcesOf(done)
	x.paths.keep(slices.DeleteFunc(slices.Clone(leaf.Turns), func(t *port.Turn) bool { return applied[host.RecordKey(t.Sort, t.Resource)] }))
	if x.record.hasBegun {
		shares := x.updateShares(leaf.Path, Kept)
		err := x.writer.commit(func(tx *state.Tx) error {
			return errors.Join(x.journalLeafEnd(tx, leaf.Path, Kept, done), shares(tx))
		})
		if err != nil {
			return err
		}
	}
	x.endLeaf(leaf.Path, Kept)
	return nil
}

// undoPartOfLeaf undoes some steps of a failed leaf that keeps its other changes. It journals the undo, and reports
// whether it is complete. An error comes from the journal.
func (x *executor) undoPartOfLeaf(ctx context.Context, leaf string, steps []*state.Step, finished int, failure error) (bool, error) {
	u := x.undoLeafSteps(ctx, leaf, steps, finished, failure)
	x.report.addUndoResult(u)
	x.triggers.recordUndo(u.undoneSteps(), leaf)
	if len(steps) > 0 {
		if err := x.writer.commit(noExtraWrite); err != nil {
			return false, err
		}
	}
	x.changes.recordLeafOutcome(Kept) // the host is not as planned any more
	return u.isComplete(), nil
}

// Some glyphs imply others, as a mount implies its line in /etc/fstab (docs/design/language.md). An implied glyph must not outlive its
// failed parent, even in a kept leaf: the line of a failed mount could stop the next boot.

// undoOrphans undoes each implied glyph, like a mount's fstab line, whose parent glyph failed or was not reached. It
// returns the leaf's steps that remain applied. An error comes from the journal.
func (x *executor) undoOrphans(ctx context.Context, leaf *plan.Leaf, done []*state.Step, failure error) ([]*state.Step, error) {
	orphans := orphanedKeys(leaf, done)
	for _, s := range slices.Backward(slices.Clone(done)) {
		if !slices.ContainsFunc(s.Glyphs, func(part state.StepGlyph) bool { return orphans[part.Key] && part.Changed }) {
			continue
		}
		done = slices.DeleteFunc(done, func(other *state.Step) bool { return other == s })
		x.report.markUndone(leaf.Path, []*state.Step{s})
		undone, err := x.undoPartOfLeaf(ctx, leaf.Path, []*state.Step{s}, 1, failure)
		if err != nil {
			return done, err
		}
		rest := turnWithout(leaf, s, orphans)
		if !undone || rest == nil {
			continue
		}
		steps, newFailure, err := x.runBatch(context.WithoutCancel(ctx), leaf.Path, []*port.Turn{rest})
		if err == nil && newFailure != nil {
			x.events.leafFailed(x.report, leaf.Path, newFailure)
			_, err = x.undoPartOfLeaf(ctx, leaf.Path, steps, 0, newFailure)
			steps = nil
		}
		if err != nil {
			return done, err
		}
		done = append(done, steps...)
	}
	return done, nil
}

// orphanedKeys returns the implied keys (like a mount's fstab line) whose parent glyph in leaf was not applied.
func orphanedKeys(leaf *plan.Leaf, done []*state.Step) map[scrolls.Key]bool {
	applied, orphans := resourcesOf(done), map[scrolls.Key]bool{}
	for _, t := range leaf.Turns {
		if t.Step == nil || !t.Acts || applied[host.RecordKey(t.Sort, t.Resource)] {
			continue
		}
		for _, g := range t.Set {
			for _, key := range port.BroughtKeys(g) {
				orphans[key] = true
			}
		}
	}
	return orphans
}

// resourcesOf returns the record keys of the resources of steps.
func resourcesOf(steps []*state.Step) map[string]bool {
	all := map[string]bool{}
	for _, s := range steps {
		all[host.RecordKey(s.Sort, s.Resource)] = true
	}
	return all
}

// turnWithout returns a step's planned turn without the given keys, or nil if no glyph is left. It is needed because
// one step writes all of a leaf's edits to a file.
func turnWithout(leaf *plan.Leaf, s *state.Step, keys map[scrolls.Key]bool) *port.Turn {
	for _, t := range leaf.Turns {
		if t.Sort != s.Sort || t.Resource != s.Resource || !slices.ContainsFunc(t.Set, func(g *scrolls.Glyph) bool { return keys[g.Key] }) {
			continue
		}
		rest := *t
		rest.Set = slices.DeleteFunc(slices.Clone(t.Set), func(g *scrolls.Glyph) bool { return keys[g.Key] })
		if len(rest.Set)+len(rest.Drop) > 0 {
			return &rest
		}
	}
	return nil
}
