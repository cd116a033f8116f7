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

// fireDue fires the due triggers of a leaf, and then makes its due checks. It adds the steps of triggers to done.
func (x *executor) fireDue(ctx context.Context, leaf string, done *[]*state.Step) error {
	if x.record.begun || !x.triggers.empty() {
		if err := x.flush(ctx, leaf); err != nil {
			return err
		}
	}
	fire, met := x.plan.Firing(x.triggers.triggerDue, leaf, false)
	checksDue := slices.ContainsFunc(x.plan.ChecksOf(leaf), func(c plan.Check) bool { return !c.Left && x.triggers.isDue(dueID{leaf, c.Name()}) })
	if len(fire) > 0 || checksDue {
		if err := x.fireAll(ctx, fire, done); err != nil {
			return err
		}
	}
	for _, t := range met {
		x.triggers.clearDue(dueIDOf(t))
	}
	x.triggers.repeatChecks(leaf, fire)
	return x.runChecks(ctx, leaf)
}

// fireBefore runs the due commands that the units of a batch need in order to start. It adds their steps to done.
func (x *executor) fireBefore(ctx context.Context, leaf string, batch []*port.Turn, done *[]*state.Step) error {
	fire := x.plan.FiringBefore(x.triggers.triggerDue, leaf, batch...)
	if len(fire) == 0 {
		return nil
	}
	if err := x.flush(ctx, leaf); err != nil {
		return err
	}
	if err := x.fireAll(ctx, fire, done); err != nil {
		return err
	}
	x.triggers.repeatChecks(leaf, fire)
	return nil
}

// fireAll begins the run, if nothing has, and fires triggers. It adds their steps to done.
func (x *executor) fireAll(ctx context.Context, fire []plan.Trigger, done *[]*state.Step) error {
	if err := x.ensureBegun(); err != nil {
		return err
	}
	for _, t := range fire {
		steps, err := x.fireIfDue(ctx, t)
		if *done = append(*done, steps...); err != nil {
			return err
		}
	}
	return nil
}

// flush does what the changes so far call for, as often as the leaf's policy allows.
func (x *executor) flush(ctx context.Context, leaf string) error {
	return x.retry(ctx, leaf, "", func() error { return reconcilers.Flush(ctx, x.w) })
}

// fireIfDue fires a trigger, unless it follows a command that did not run.
func (x *executor) fireIfDue(ctx context.Context, t plan.Trigger) ([]*state.Step, error) {
	if !x.triggers.isDue(dueIDOf(t)) {
		return nil, ctx.Err()
	}
	return x.fire(ctx, t)
}

// fire fires one trigger. It returns the step that the trigger made, if it is one of a port.TriggerStepper. The caller
// journals that step's end.
func (x *executor) fire(ctx context.Context, t plan.Trigger) (steps []*state.Step, err error) {
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if err := x.awaitStartedFor(ctx, t.Leaf, t.Glyph.Key); err != nil {
		return nil, err
	}
	x.staleness.programRan()
	defer x.writing()()
	defer x.events.begin(Activity{Leaf: t.Leaf, Key: t.Glyph.Key, What: t.Action})()
	did := false
	if stepper := stepperOf(t); stepper != nil {
		steps, err = x.fireStep(ctx, stepper, t)
		did = len(steps) > 0
	} else {
		firer := reconcilers.Reconcilers[t.Sort].(port.Firer)
		err = x.retry(ctx, t.Leaf, t.Glyph.Key, func() (err error) {
			did, err = firer.Fire(ctx, x.w, t.Glyph, t.Resource, t.Action)
			return err
		})
	}
	if err != nil {
		return nil, &stepError{t.Glyph.Key, err}
	}
	if did {
		x.report.leaf(t.Leaf).fired[t.Glyph.Key]++
		x.events.emit(Event{Type: "triggered", Leaf: t.Leaf, Key: string(t.Glyph.Key), Message: t.Action})
	}
	if did && !x.isRefiring { // what was rolled back triggers no other leaf
		x.triggers.lead(t)
	}
	if x.noteStarted(); x.w.Started.Has(t.Glyph.Key) {
		x.watch.triggers = append(x.watch.triggers, t)
	} else {
		x.triggers.fired(t)
	}
	return steps, nil
}

// stepperOf returns the reconciler that fires a trigger as a step; nil for any other trigger.
func stepperOf(t plan.Trigger) port.TriggerStepper {
	if stepper, ok := reconcilers.Reconcilers[t.Sort].(port.TriggerStepper); ok && stepper.FiresAsStep(t.Glyph) {
		return stepper
	}
	return nil
}

// fireStep enacts the step of a trigger. It undoes one that fails at once.
func (x *executor) fireStep(ctx context.Context, stepper port.TriggerStepper, t plan.Trigger) ([]*state.Step, error) {
	turn, err := stepper.TriggerTurn(ctx, x.w, t.Glyph, t.Resource)
	if err != nil || turn == nil {
		return nil, err
	}
	steps, failure, err := x.runBatch(ctx, t.Leaf, []*port.Turn{turn})
	if failure == nil || len(steps) == 0 {
		return steps, cmp.Or(err, failure)
	}
	x.undoInLeaf(ctx, t.Leaf, steps, 0, failure)
	return nil, errors.Join(failure, x.writer.do(onlyQueued))
}

// fireLate fires what steps of later leaves made due again, each leaf's triggers under its policy. A leaf
// whose trigger fails now had settled: it keeps what it did, and the trigger stays due. What is due of a leaf
// that did not settle is left to the next run. After all of them come the last triggers of glyphs that went:
// those that fail are not tried again, since nobody declares them any more.
func (x *executor) fireLate(ctx context.Context) {
	if ctx.Err() != nil {
		return
	}
	x.retrier.usePolicy(x.w, plan.WaveLeaf, x.plan.PolicyAt(""))
	if err := x.flush(ctx, plan.WaveLeaf); err != nil {
		x.failLate(plan.WaveLeaf, err)
	}
	settled := func(leaf string) bool { return leaf == plan.WaveLeaf || x.report.leaf(leaf).Outcome == Settled }
	fire, met := x.plan.Firing(func(name string) bool {
		return x.triggers.triggerDue(name) && settled(x.plan.Trigger(name).Leaf)
	}, "", true)
	defer func() { // a command that runs meanwhile may call for one again
		for _, t := range met {
			x.triggers.clearDue(dueIDOf(t))
		}
	}()
	if len(fire) > 0 {
		if err := x.ensureBegun(); err != nil {
			x.failLate(plan.WaveLeaf, err)
			return
		}
	}
	for _, leaf := range append(slices.Clip(x.plan.Leaves), &plan.Leaf{Path: plan.WaveLeaf, Policy: x.plan.PolicyAt("")}) {
		own := slices.DeleteFunc(slices.Clone(fire), func(t plan.Trigger) bool { return t.Leaf != leaf.Path })
		if len(own) == 0 || leaf.GoesOn || !settled(leaf.Path) {
			continue
		}
		x.retrier.usePolicy(x.w, leaf.Path, leaf.Policy)
		var fired []plan.Trigger
		for _, t := range own {
			steps, err := x.fireIfDue(ctx, t)
			if len(steps) > 0 {
				err = x.writer.do(func(tx *state.Tx) error { return journalDone(tx, steps) })
			}
			if err != nil {
				x.failLate(leaf.Path, err)
				if t.Leaf == plan.WaveLeaf {
					x.triggers.clearDue(dueIDOf(t))
				}
				continue
			}
			fired = append(fired, t)
		}
		if wave := x.report.at[plan.WaveLeaf]; leaf.Path == plan.WaveLeaf && wave != nil && wave.Outcome == Skipped {
			wave.Outcome = Settled // it had nothing else to do
		}
		if len(fired) == 0 {
			continue
		}
		x.triggers.repeatChecks(leaf.Path, fired)
		if err := x.runChecks(ctx, leaf.Path); err != nil {
			x.failLate(leaf.Path, err)
		}
	}
	x.finishRepairs(ctx)
}

// finishRepairs tries once more to start the followers that were down before the run. If one stays down, its leaf has failed, but
// keeps its changes: they did not break the unit.
func (x *executor) finishRepairs(ctx context.Context) {
	failed := reconcilers.FailedRepairs(x.w)
	for _, u := range slices.SortedFunc(maps.Keys(failed), func(a, b port.StartedUnit) int { return cmp.Compare(a.Unit, b.Unit) }) {
		at := slices.IndexFunc(x.report.Leaves, func(l *LeafReport) bool { return l.byKey[u.Key] != nil })
		if at < 0 {
			continue
		}
		r := x.report.Leaves[at]
		if r.Outcome == RolledBack { // the unit's error may be the reason
			x.report.fail(r.Leaf, &stepError{u.Key, failed[u]})
			continue
		}
		x.retrier.usePolicy(x.w, r.Leaf, x.plan.PolicyAt(r.Leaf))
		done := x.writing()
		err := reconcilers.RepairAgain(ctx, x.w, u)
		done()
		if err == nil {
			delete(failed, u)
			continue
		}
		x.failLate(r.Leaf, &stepError{u.Key, &repairError{err}})
		if g := r.byKey[u.Key]; g.Op == state.Repair {
			g.Outcome, g.Changed = Failed, false
		}
	}
}

// A repairError says that a follower which was down before the run does not start.
type repairError struct{ error }

func (e *repairError) Unwrap() error { return e.error }

// Hint says how to go on.
func (*repairError) Hint() string {
	return "it was down before this run; fix it and apply again, or mask it if it should not run"
}

// failLate reports what failed after a leaf had settled.
func (x *executor) failLate(leaf string, err error) {
	x.events.leafFailed(x.report, leaf, err)
	x.report.leaf(leaf).Outcome = Kept
}

// followsOnlyIdleCommands reports whether the undone steps reach a trigger only through commands that ran neither before the undo
// nor after it. Nothing has changed for such a trigger.
func (x *executor) followsOnlyIdleCommands(t plan.Trigger, steps []*state.Step) bool {
	fired := x.report.leaf(t.Leaf).fired
	isCalled := slices.ContainsFunc(steps, func(s *state.Step) bool { return slices.ContainsFunc(s.Glyphs, t.Calls) })
	leaderRan := slices.ContainsFunc(x.plan.Triggers, func(leader plan.Trigger) bool {
		return fired[leader.Glyph.Key] > 0 && t.Matches(leader.Glyph.Key)
	})
	return !isCalled && !leaderRan
}

// refire lets what runs read the files that a rollback restored: it fires the leaf's triggers that the steps
// had called for. What cannot be fired stays due.
func (x *executor) refire(ctx context.Context, leaf string, steps []*state.Step) error {
	x.isRefiring = true
	defer func() { x.isRefiring = false }()
	err := x.flush(ctx, leaf)
	for _, t := range x.plan.Triggers {
		if t.Leaf == leaf && stepperOf(t) != nil {
			x.triggers.resetStep(t, steps)
		}
	}
	for _, t := range calledBy(x.plan.Triggers, steps, leaf, false) {
		if stepperOf(t) != nil {
			continue // its step is undone with the others
		}
		if x.followsOnlyIdleCommands(t, steps) {
			x.triggers.resetStep(t, steps)
			continue
		}
		r := x.report.leaf(leaf)
		before := r.fired[t.Glyph.Key]
		untouched := func(why error) bool { // the server has read none of the leaf's changes
			firstAttempt := before == 0 && !errors.As(why, new(*attemptsError))
			return firstAttempt && failedKey(why) == t.Glyph.Key && reconcilers.ConfigRefused(why)
		}
		if slices.ContainsFunc(r.Failures, func(f Failure) bool { return untouched(f.err) }) {
			x.triggers.resetStep(t, steps)
			continue
		}
		x.triggers.addDue(dueIDOf(t), 0)
		_, failed := x.fire(ctx, t)
		if untouched(failed) { // its configuration was broken before the run
			x.triggers.resetStep(t, steps)
			continue
		}
		err = errors.Join(err, failed)
		r.again[t.Glyph.Key] += r.fired[t.Glyph.Key] - before
		if firedOnlyForward := before > 0 && r.fired[t.Glyph.Key] == before; firedOnlyForward && failed == nil {
			x.report.noteLastingRun(leaf, t.Glyph)
		}
	}
	return err
}
