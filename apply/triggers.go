package apply

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"golem/plan"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
	"golem/state"
)

// runTriggers fires a leaf's waiting triggers, appends their steps to *done, and makes the leaf's checks due.
func (x *executor) runTriggers(ctx context.Context, leaf string, done *[]*state.Step) error {
	if x.record.hasBegun || x.triggers.HasDue() {
		if err := x.flushReconcilers(ctx, leaf); err != nil {
			return err
		}
	}
	if err := x.inferTriggers(ctx); err != nil {
		return err
	}
	fire := x.plan.Waiting(x.triggers.Queue, leaf, false)
	if len(fire) > 0 || x.triggers.hasDueChecks(leaf) {
		if err := x.fireAll(ctx, fire, done); err != nil {
			return err
		}
	}
	if err := x.startServices(ctx, leaf); err != nil {
		return err
	}
	x.triggers.repeatChecks(leaf, fire)
	return nil
}

// fireBeforeBatch fires the due command glyphs that a batch's units need to start, and appends their steps to *done.
func (x *executor) fireBeforeBatch(ctx context.Context, leaf string, batch []*port.Turn, done *[]*state.Step) error {
	fire := x.plan.WaitingBefore(x.triggers.Queue, leaf, batch...)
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
	return x.retry(ctx, leaf, "", func() error { return flushTypes(ctx, x.world) })
}

// fireIfDue fires a trigger unless another action has served it. A trigger chained to a command waits once that command has run.
func (x *executor) fireIfDue(ctx context.Context, t plan.Trigger) ([]*state.Step, error) {
	if ctx.Err() != nil || !x.triggers.Waits(dueIDOf(t)) {
		return nil, ctx.Err()
	}
	if t.Removed {
		return nil, x.fireRemoved(ctx, t)
	}
	return x.fire(ctx, t)
}

// fire fires one trigger. If it runs as a step (see firesAsStep), the caller must journal the returned steps as done.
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

// runTrigger runs a trigger's action with retries, and reports whether there was anything to do. The action serves all
// waiting triggers of its unit.
func (x *executor) runTrigger(ctx context.Context, t plan.Trigger) (steps []*state.Step, ran bool, err error) {
	if err := x.awaitUnitsIfUsed(ctx, t.Leaf, t.Glyph.Key); err != nil {
		return nil, false, err
	}
	id, action := dueIDOf(t), x.triggers.actionOf(t)
	unit := x.triggers.UnitOf(id)
	if unit != nil {
		x.recordFiring(x.newFiring(t, action))
	}
	steps, ran, err = x.runAction(ctx, t, action)
	if err == nil || (unit != nil && !isRefusedAtOnce(err)) {
		x.recordLoad(t, action, ran && err == nil)
	}
	if err != nil {
		return nil, false, &stepError{t.Glyph.Key, err}
	}
	if ran && unit == nil && len(steps) == 0 {
		x.recordChange(t.Leaf, false)
	}
	if ran {
		x.report.leaf(t.Leaf).fireCounts[t.Glyph.Key]++
		event := triggeredEvent(ctx, x.world.Host, t, action)
		event.Description = port.DescriptionOf(t.Glyph)
		x.events.emit(event)
	}
	return steps, ran, nil
}

func (x *executor) runAction(ctx context.Context, t plan.Trigger, action string) (steps []*state.Step, ran bool, err error) {
	x.changes.recordProgram()
	x.undoer.times.renewFor(t, x.plan.Triggers)
	defer x.beginHostWrite()()
	defer x.events.beginActivity(Activity{Leaf: t.Leaf, Key: t.Glyph.Key, What: action})()
	if firesAsStep(t) {
		steps, err = x.fireAsStep(ctx, t)
		return steps, len(steps) > 0, err
	}
	err = x.retry(ctx, t.Leaf, t.Glyph.Key, func() (err error) {
		ran, err = port.TypeOf(t.Sort).Triggers.Fire(ctx, x.world, t.Glyph, t.Resource, action)
		return x.withoutRetry(err)
	})
	return nil, ran, err
}

// isRefusedAtOnce reports whether a unit's configuration test failed at the first attempt, so that the unit loaded nothing.
func isRefusedAtOnce(err error) bool {
	return systemd.IsConfigRefused(err) && !errors.As(err, new(*retriesError))
}

// recordLoad records that an action has run for t, and so for all waiting triggers of its unit.
func (x *executor) recordLoad(t plan.Trigger, action string, hasSucceeded bool) {
	served := x.triggers.Load(dueIDOf(t), action)
	if !x.isRefiring {
		x.triggers.requestServedChecks(t.Leaf, served)
	}
	if !hasSucceeded {
		return
	}
	x.monitor.AddTrigger(t.Trigger, t.Glyph, t.Resource)
	for _, other := range x.plan.Triggers {
		if other.Resource == t.Resource && dueIDOf(other) != dueIDOf(t) && slices.Contains(served, dueIDOf(other)) {
			x.monitor.AddTrigger(other.Trigger, other.Glyph, other.Resource)
		}
	}
}

// fireAgain continues the attempts of a trigger whose unit did not stay up. If they fail, the trigger counts as not fired.
func (x *executor) fireAgain(ctx context.Context, t plan.Trigger, failure error) error {
	defer x.beginHostWrite()()
	r, key := x.report.leaf(t.Leaf), t.Glyph.Key
	t.Action = x.triggers.actionOf(t)
	tries, err := x.retrier.fireAgain(ctx, x.world, t, x.withoutRetry(failure))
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
		_, err := port.TypeOf(t.Sort).Triggers.Fire(ctx, w, t.Glyph, t.Resource, t.Action)
		return err
	}))
}

// firesAsStep reports whether a trigger's action is a journaled step.
func firesAsStep(t plan.Trigger) bool {
	return port.TypeOf(t.Sort).FiresAsStep(t.Glyph)
}

// fireAsStep runs a trigger as a journaled step. If the step fails, it is undone immediately.
func (x *executor) fireAsStep(ctx context.Context, t plan.Trigger) ([]*state.Step, error) {
	turn, err := port.TypeOf(t.Sort).Triggers.TriggerTurn(ctx, x.world, t.Glyph, t.Resource)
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
