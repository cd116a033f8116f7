package apply

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/port"
	"golem/state"
)

// runTriggersAndChecks fires a leaf's due triggers, appends their steps to *done, and then runs its due checks.
func (x *executor) runTriggersAndChecks(ctx context.Context, leaf string, done *[]*state.Step) error {
	if x.record.hasBegun || len(x.triggers.due) > 0 {
		if err := x.flushReconcilers(ctx, leaf); err != nil {
			return err
		}
	}
	fire, redundant := x.plan.Firing(x.triggers.isTriggerDue, leaf, false)
	checksDue := slices.ContainsFunc(x.plan.ChecksOf(leaf), func(c plan.Check) bool { return !c.Left && x.triggers.isDue(dueID{leaf, c.Name()}) })
	if len(fire) > 0 || checksDue {
		if err := x.fireAll(ctx, fire, done); err != nil {
			return err
		}
	}
	for _, t := range redundant {
		x.triggers.clearDue(dueIDOf(t))
	}
	if err := x.startServices(ctx, leaf); err != nil {
		return err
	}
	x.triggers.repeatChecks(leaf, fire)
	return x.runChecks(ctx, leaf)
}

// fireBeforeBatch fires the due command glyphs that a batch's units need to start, and appends their steps to *done.
func (x *executor) fireBeforeBatch(ctx context.Context, leaf string, batch []*port.Turn, done *[]*state.Step) error {
	fire := x.plan.FiringBefore(x.triggers.isTriggerDue, leaf, batch...)
	if len(fire) == 0 {
		return nil
	}
	if err := x.flushReconcilers(ctx, leaf); err != nil {
		return err
	}
	if err := x.fireAll(ctx, fire, done); err != nil {
		return err
	}
	x.triggers.repeatChecks(leaf, fire)
	return nil
}

// fireAll fires each of the given triggers that is due, and appends the resulting steps to *done.
func (x *executor) fireAll(ctx context.Context, fire []plan.Trigger, done *[]*state.Step) error {
	if err := x.ensureBegun(); err != nil {
		return err
	}
	for _, t := range fire {
		steps, err := x.fireIfDue(ctx, t)
		*done = append(*done, steps...)
		if err != nil {
			return err
		}
	}
	return nil
}

// flushReconcilers runs the work that reconcilers defer until after their changes, like systemctl daemon-reload.
func (x *executor) flushReconcilers(ctx context.Context, leaf string) error {
	return x.retry(ctx, leaf, "", func() error { return reconcilers.Flush(ctx, x.world) })
}

// fireIfDue fires a trigger if it is due. A trigger chained to a command glyph becomes due when that command runs.
func (x *executor) fireIfDue(ctx context.Context, t plan.Trigger) ([]*state.Step, error) {
	if ctx.Err() != nil || !x.triggers.isDue(dueIDOf(t)) {
		return nil, ctx.Err()
	}
	if t.Removed {
		return nil, x.fireRemoved(ctx, t)
	}
	return x.fire(ctx, t)
}

// fire fires one trigger. If it runs as a step (see stepperOf), the caller must journal the returned steps as done.
func (x *executor) fire(ctx context.Context, t plan.Trigger) (steps []*state.Step, err error) {
	if err := x.awaitUnitsIfUsed(ctx, t.Leaf, t.Glyph.Key); err != nil {
		return nil, err
	}
	x.changes.recordProgram()
	defer x.beginHostWrite()()
	defer x.events.beginActivity(Activity{Leaf: t.Leaf, Key: t.Glyph.Key, What: t.Action})()
	ran := false
	if stepper := stepperOf(t); stepper != nil {
		steps, err = x.fireAsStep(ctx, stepper, t)
		ran = len(steps) > 0
	} else {
		firer := reconcilers.Reconcilers[t.Sort].(port.Firer)
		err = x.retry(ctx, t.Leaf, t.Glyph.Key, func() (err error) {
			ran, err = firer.Fire(ctx, x.world, t.Glyph, t.Resource, t.Action)
			return err
		})
	}
	if err != nil {
		return nil, &stepError{t.Glyph.Key, err}
	}
	if ran {
		x.monitor.AddTrigger(t.Trigger, t.Glyph, t.Resource)
		x.report.leaf(t.Leaf).fireCounts[t.Glyph.Key]++
		x.events.emit(Event{Type: "triggered", Leaf: t.Leaf, Key: string(t.Glyph.Key), Message: t.Action, Description: reconcilers.Description(t.Glyph)})
	}
	leads := ran || slices.Contains(x.undoneLeaders, t.Glyph.Key)
	if leads && !x.isRefiring { // firing again after an undo must not set off chained triggers
		x.triggers.queueFollowers(t)
		err = x.logLeader(t)
	}
	x.recordUnitStart()
	if x.world.Started.Has(t.Glyph.Key) {
		x.watch.triggers = append(x.watch.triggers, t)
	} else {
		x.triggers.markFired(t)
	}
	return steps, err
}

// stepperOf returns the reconciler that fires a trigger as a step; nil for any other trigger.
func stepperOf(t plan.Trigger) port.TriggerStepper {
	if stepper, ok := reconcilers.Reconcilers[t.Sort].(port.TriggerStepper); ok && stepper.FiresAsStep(t.Glyph) {
		return stepper
	}
	return nil
}

// fireAsStep runs a trigger as a journaled step. If the step fails, it is undone immediately.
func (x *executor) fireAsStep(ctx context.Context, stepper port.TriggerStepper, t plan.Trigger) ([]*state.Step, error) {
	turn, err := stepper.TriggerTurn(ctx, x.world, t.Glyph, t.Resource)
	if err != nil || turn == nil {
		return nil, err
	}
	steps, failure, err := x.runBatch(ctx, t.Leaf, []*port.Turn{turn})
	if failure == nil || len(steps) == 0 {
		return steps, cmp.Or(err, failure)
	}
	x.report.addUndoResult(x.undoLeafSteps(ctx, t.Leaf, steps, 0, failure))
	return nil, errors.Join(failure, x.writer.commit(noExtraWrite))
}

// fireLateTriggers fires the triggers that became due after their own leaf had ended, each under that leaf's policy. A
// trigger that fails stays due, and its leaf keeps its changes. Triggers of failed leaves are left for the next run.
func (x *executor) fireLateTriggers(ctx context.Context) {
	if ctx.Err() != nil {
		return
	}
	x.retrier.usePolicy(x.world, plan.WaveLeaf, x.plan.PolicyAt(""))
	if err := x.flushReconcilers(ctx, plan.WaveLeaf); err != nil {
		x.failFinishedLeaf(plan.WaveLeaf, err)
	}
	settled := func(leaf string) bool { return leaf == plan.WaveLeaf || x.report.leaf(leaf).Outcome == Settled }
	fire, redundant := x.plan.Firing(func(name string) bool {
		return x.triggers.isTriggerDue(name) && settled(x.plan.Trigger(name).Leaf)
	}, "", true)
	defer func() { // clear redundant triggers last, because a command glyph fired below may request them again
		for _, t := range redundant {
			x.triggers.clearDue(dueIDOf(t))
		}
	}()
	if len(fire) > 0 {
		if err := x.ensureBegun(); err != nil {
			x.failFinishedLeaf(plan.WaveLeaf, err)
			return
		}
	}
	for _, leaf := range append(slices.Clip(x.plan.Leaves), &plan.Leaf{Path: plan.WaveLeaf, Policy: x.plan.PolicyAt("")}) {
		own := slices.DeleteFunc(slices.Clone(fire), func(t plan.Trigger) bool { return t.Leaf != leaf.Path })
		if len(own) == 0 || leaf.GoesOn || !settled(leaf.Path) {
			continue
		}
		x.monitor.BeginLeaf()
		x.retrier.usePolicy(x.world, leaf.Path, leaf.Policy)
		var fired []plan.Trigger
		for _, t := range own {
			steps, err := x.fireIfDue(ctx, t)
			if len(steps) > 0 {
				err = errors.Join(err, x.writer.commit(func(tx *state.Tx) error { return journalDone(tx, steps) }))
			}
			if err != nil {
				x.failFinishedLeaf(leaf.Path, err)
				continue
			}
			fired = append(fired, t)
		}
		if cleanup := x.report.leafByPath[plan.WaveLeaf]; leaf.Path == plan.WaveLeaf && cleanup != nil && cleanup.Outcome == Skipped {
			cleanup.Outcome = Settled // the cleanup had only triggers to fire
		}
		if len(fired) == 0 {
			continue
		}
		x.triggers.repeatChecks(leaf.Path, fired)
		if err := cmp.Or(x.runChecks(ctx, leaf.Path), x.checkUnitLogs(ctx)); err != nil {
			x.failFinishedLeaf(leaf.Path, err)
		}
	}
	x.retryUnitRepairs(ctx)
}

// retryUnitRepairs tries once more to start the dependent units that were down before the run. If a unit stays down,
// its leaf fails. The leaf keeps its changes, because the unit was already broken.
func (x *executor) retryUnitRepairs(ctx context.Context) {
	failed := reconcilers.FailedRepairs(x.world)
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
		err := reconcilers.RepairAgain(ctx, x.world, u)
		done()
		if err == nil {
			delete(failed, u)
			continue
		}
		err = port.WrapWithHint(err, "it was down before this run; fix it and apply again, or mask it if it should not run")
		x.failFinishedLeaf(r.Leaf, &stepError{u.Key, err})
		if g := r.byKey[u.Key]; g.Op == state.Repair {
			g.Outcome, g.Changed = Failed, false
		}
	}
}

// failFinishedLeaf reports a failure in a leaf that had already succeeded. The leaf keeps its changes.
func (x *executor) failFinishedLeaf(leaf string, err error) {
	x.events.leafFailed(x.report, leaf, err)
	x.report.leaf(leaf).Outcome = Kept
}
