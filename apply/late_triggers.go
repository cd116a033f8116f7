package apply

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/port"
	"golem/state"
)

// fireLateTriggers fires the triggers that became due after their own leaf had ended, each under that leaf's policy. A
// failure is charged to the leaves that fired the trigger. Otherwise the trigger stays due, and its leaf keeps its changes.
// Triggers of failed leaves are left for the next run.
func (x *executor) fireLateTriggers(ctx context.Context) error {
	for undos := -1; undos != x.history.undos; { // the undo of a finished leaf makes triggers due again
		if ctx.Err() != nil {
			return nil
		}
		undos = x.history.undos
		if err := x.fireLateRound(ctx); err != nil {
			return err
		}
	}
	x.retryUnitRepairs(ctx)
	return nil
}

// fireLateRound fires the waiting triggers of each settled leaf, and runs the checks that another leaf's action has made due.
func (x *executor) fireLateRound(ctx context.Context) error {
	x.retrier.usePolicy(x.world, plan.WaveLeaf, x.plan.PolicyAt(""))
	if err := x.flushReconcilers(ctx, plan.WaveLeaf); err != nil {
		x.failFinishedLeaf(plan.WaveLeaf, err)
	}
	if !x.triggers.HasDue() {
		return nil
	}
	triggersOf := map[string][]plan.Trigger{}
	for _, t := range x.plan.Waiting(x.triggers.Queue, "", true) {
		triggersOf[t.Leaf] = append(triggersOf[t.Leaf], t)
	}
	isSettled := func(leaf *plan.Leaf) bool { return leaf.Path == plan.WaveLeaf || x.report.hasSucceeded(leaf.Path) }
	hasWork := func(leaf *plan.Leaf) bool {
		return len(triggersOf[leaf.Path]) > 0 || x.triggers.hasDueChecks(leaf.Path)
	}
	leaves := append(slices.Clone(x.plan.Leaves), &plan.Leaf{Path: plan.WaveLeaf, Policy: x.plan.PolicyAt("")})
	for i, leaf := range leaves {
		if leaf.GoesOn || !isSettled(leaf) || !hasWork(leaf) {
			continue
		}
		own := triggersOf[leaf.Path]
		isFollowed := func() bool { return slices.ContainsFunc(leaves[i+1:], hasWork) }
		err := x.schedule(ctx, x.lightTriggersOf(leaf, own), isFollowed, func() error {
			if !isSettled(leaf) { // an earlier trigger's failure has undone the leaf
				return nil
			}
			return x.fireLateTriggersOf(ctx, leaf, own)
		})
		if err != nil {
			return err
		}
	}
	return x.scheduler.finish(ctx)
}

// fireLateTriggersOf fires one leaf's late triggers, watches their units together, and then repeats the leaf's checks.
// An error comes from the journal.
func (x *executor) fireLateTriggersOf(ctx context.Context, leaf *plan.Leaf, triggers []plan.Trigger) error {
	if err := x.ensureBegun(); err != nil {
		x.failFinishedLeaf(plan.WaveLeaf, err)
		return nil
	}
	x.monitor.BeginLeaf()
	x.retrier.usePolicy(x.world, leaf.Path, leaf.Policy)
	x.firings, x.actedOn = nil, nil
	defer x.endUnitWatch()
	var fired []plan.Trigger
	var failures []error
	for _, t := range triggers {
		waits := x.triggers.Waits(dueIDOf(t))
		x.fireLate(ctx, t, func(err error) {
			if err != nil {
				x.scheduler.recordFailure()
				failures = append(failures, err)
			} else if waits {
				fired = append(fired, t)
			}
		})
	}
	x.scheduler.awaitServers(ctx, x.world.UpTime)
	x.scheduler.share()
	err := cmp.Or(x.awaitUnits(ctx, leaf.Path), x.scheduler.awaitTurn(context.WithoutCancel(ctx)))
	if cleanup := x.report.leafByPath[plan.WaveLeaf]; leaf.Path == plan.WaveLeaf && cleanup != nil && cleanup.Outcome == Skipped {
		cleanup.Outcome = Settled // the cleanup had only triggers to fire
	}
	if err == nil && (len(fired) > 0 || len(failures) == 0) {
		x.triggers.repeatChecks(leaf.Path, fired)
		err = cmp.Or(x.runChecks(ctx, leaf.Path), x.checkUnitLogs(ctx))
	}
	if err != nil {
		failures = append(failures, err)
	}
	if len(failures) == 0 {
		x.closeNotes()
		return nil
	}
	x.closeNotesAfterUndo(ctx)
	for _, failure := range failures {
		works, err := x.chargeLateFailure(ctx, failure)
		if err != nil {
			return err
		}
		if !works {
			x.failFinishedLeaf(leaf.Path, failure)
		}
	}
	return nil
}

// fireLate fires a late trigger if it is due. It calls end with the result, at the latest when the leaf's watch is over.
func (x *executor) fireLate(ctx context.Context, t plan.Trigger, end func(error)) {
	if ctx.Err() != nil || t.Removed || !x.triggers.Waits(dueIDOf(t)) {
		_, err := x.fireIfDue(ctx, t)
		end(err)
		return
	}
	steps, err := x.fireApart(ctx, t, func(err error) {
		if err == nil {
			x.triggers.markFired(t)
		}
		end(err)
	})
	if len(steps) > 0 {
		err = errors.Join(err, x.writer.commit(func(tx *state.Tx) error { return journalDone(tx, steps) }))
	}
	if err != nil {
		end(err)
	}
}

// retryUnitRepairs tries once more to start the dependent units that were down before the run. If a unit stays down,
// its leaf fails. The leaf keeps its changes, because the unit was already broken.
func (x *executor) retryUnitRepairs(ctx context.Context) {
	failed := dependents().FailedRepairs(x.world.Host)
	for _, u := range slices.SortedFunc(maps.Keys(failed), func(a, b port.StartedUnit) int { return cmp.Compare(a.Unit, b.Unit) }) {
		at := slices.IndexFunc(x.report.Leaves, func(l *LeafReport) bool { return l.byKey[u.Key] != nil })
		if at < 0 {
			continue
		}
		r := x.report.Leaves[at]
		if r.Outcome == RolledBack { // report the unit's error, which may explain the leaf's failure
			x.report.addFailure(r.Leaf, &stepError{u.Key, failed[u]})
			continue
		}
		x.retrier.usePolicy(x.world, r.Leaf, x.plan.PolicyAt(r.Leaf))
		done := x.beginHostWrite()
		err := dependents().RepairAgain(ctx, x.world, u)
		done()
		if err == nil {
			delete(failed, u)
			continue
		}
		err = phrases.WrapWithHint(err, "it was down before this run; fix it and apply again, or mask it if it should not run")
		x.failFinishedLeaf(r.Leaf, &stepError{u.Key, err})
		if g := r.byKey[u.Key]; g.Op == state.Repair {
			g.Outcome, g.Changed = Failed, false
		}
	}
}

// failFinishedLeaf reports a failure in a leaf that had already succeeded. The leaf keeps its changes.
func (x *executor) failFinishedLeaf(leaf string, err error) {
	x.scheduler.recordFailure()
	x.events.leafFailed(x.report, leaf, err)
	x.report.leaf(leaf).Outcome = Kept
	x.triggers.SetFailed(leaf, true)
}
