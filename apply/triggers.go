package apply

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/port"
	"golem/scrolls"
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
	x.scheduler.awaitServers(ctx, x.world.UpTime)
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
func (x *executor) fire(ctx context.Context, t plan.Trigger) ([]*state.Step, error) {
	steps, ran, err := x.runTrigger(ctx, t)
	if err != nil {
		return nil, err
	}
	err = x.queueFollowers(t, ran)
	x.recordUnitStart()
	if x.world.Started.Has(t.Glyph.Key) {
		x.watch.triggers = append(x.watch.triggers, t)
	} else {
		x.triggers.markFired(t)
	}
	return steps, err
}

// fireApart fires a trigger whose units cannot fail the running leaf. Unless it returns an error, it calls end with the
// result of their watch.
func (x *executor) fireApart(ctx context.Context, t plan.Trigger, end func(error)) (steps []*state.Step, err error) {
	err = x.watchApart().do(ctx, &watchedAction{
		key: t.Glyph.Key, sort: t.Sort, resource: t.Resource, end: end,
		run: func() (err error) {
			var ran bool
			if steps, ran, err = x.runTrigger(ctx, t); err != nil {
				return err
			}
			return x.queueFollowers(t, ran)
		},
		retry: func(ctx context.Context, failure error) error { return x.fireAgain(ctx, t, failure) },
	})
	return steps, err
}

// queueFollowers makes the triggers due that are chained to t.
func (x *executor) queueFollowers(t plan.Trigger, ran bool) error {
	if !ran && !slices.Contains(x.undoneLeaders, t.Glyph.Key) {
		return nil
	}
	x.triggers.queueFollowers(t)
	return x.logLeader(t)
}

// runTrigger runs a trigger's action with retries, and reports whether there was anything to do.
func (x *executor) runTrigger(ctx context.Context, t plan.Trigger) (steps []*state.Step, ran bool, err error) {
	if err := x.awaitUnitsIfUsed(ctx, t.Leaf, t.Glyph.Key); err != nil {
		return nil, false, err
	}
	x.changes.recordProgram()
	defer x.beginHostWrite()()
	defer x.events.beginActivity(Activity{Leaf: t.Leaf, Key: t.Glyph.Key, What: t.Action})()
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
		return nil, false, &stepError{t.Glyph.Key, err}
	}
	if ran {
		x.monitor.AddTrigger(t.Trigger, t.Glyph, t.Resource)
		x.report.leaf(t.Leaf).fireCounts[t.Glyph.Key]++
		x.events.emit(Event{Type: "triggered", Leaf: t.Leaf, Key: string(t.Glyph.Key), Message: t.Action, Description: reconcilers.Description(t.Glyph)})
	}
	return steps, ran, nil
}

// fireAgain continues the attempts of a trigger whose unit did not stay up. If they fail, the trigger counts as not fired.
func (x *executor) fireAgain(ctx context.Context, t plan.Trigger, failure error) error {
	defer x.beginHostWrite()()
	r, key := x.report.leaf(t.Leaf), t.Glyph.Key
	tries, err := x.retrier.fireAgain(ctx, x.world, t, failure)
	if !x.isRefiring {
		r.recordAttempts(tries)
	}
	if err == nil {
		return nil
	}
	r.fireCounts[key]--
	if r.fireCounts[key] == 0 {
		delete(r.fireCounts, key)
	}
	return &stepError{key, err}
}

// fireAgain repeats a trigger after a failure, which counts as the first attempt.
func (r *retrier) fireAgain(ctx context.Context, w *port.World, t plan.Trigger, failure error) (tries map[scrolls.Key]int, err error) {
	defer markUnsynced(r.host)()
	defer r.events.beginActivity(Activity{Leaf: t.Leaf, Key: t.Glyph.Key, What: t.Action})()
	return r.runForKey(ctx, t.Leaf, t.Glyph.Key, afterFailure(failure, func() error {
		_, err := reconcilers.Reconcilers[t.Sort].(port.Firer).Fire(ctx, w, t.Glyph, t.Resource, t.Action)
		return err
	}))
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
