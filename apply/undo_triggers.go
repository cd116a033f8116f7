package apply

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/port/due"
	"golem/reconcilers/verify/effect"
	"golem/scrolls"
	"golem/state"
)

// A refiring fires triggers after an undo without a plan, so that services read the restored files.
type refiring struct {
	undo     *undoRequest
	triggers []plan.Trigger // from plan.UndoTriggers
	restored []*state.Step  // the undone steps that request triggers
	// ranBefore reports whether the undone run ran a command glyph by its trigger.
	ranBefore func(scrolls.Key) bool
	fire      func(plan.Trigger) (ran bool, err error)
	// retry continues the attempts of a trigger whose unit did not stay up.
	retry func(ctx context.Context, t plan.Trigger, failure error) error
	// succeeded, if set, is called when a trigger's units have stayed up.
	succeeded func(plan.Trigger)
}

// A failedTrigger is a trigger that could not be fired, and stays due. The id is empty if no trigger
// has failed, but flushTypes or the start of a unit.
type failedTrigger struct {
	id   due.ID
	unit string // the system's unit, or ""
	err  error
}

// run fires the requested triggers, and continues after a failure. It skips a trigger that runs as a step, which is
// undone instead, and one that only follows commands which ran neither before nor after the undo. The units
// join the undo's watch, so undo.failedTriggers is complete only after that watch.
func (r refiring) run() {
	ranNow := map[scrolls.Key]bool{}
	served := map[[2]string]bool{} // by unit and action, since the last command
	for _, t := range requestedTriggers(r.triggers, r.restored) {
		leaderRan := slices.ContainsFunc(r.triggers, func(leader plan.Trigger) bool {
			key := leader.Glyph.Key
			return t.Matches(key) && (ranNow[key] || r.ranBefore(key))
		})
		if firesAsStep(t) || (!leaderRan && !isRequestedBy(t, r.restored)) {
			continue
		}
		unit := port.UnitOf(t.Sort, t.Resource)
		if unit == "" {
			clear(served)
		} else if served[[2]string{unit, t.Action}] {
			continue
		}
		served[[2]string{unit, t.Action}] = true
		recordFailure := func(err error) {
			if err != nil {
				r.undo.failedTriggers = append(r.undo.failedTriggers, failedTrigger{dueIDOf(t), unit, err})
			}
		}
		end := func(err error) {
			if recordFailure(err); err == nil && r.succeeded != nil {
				r.succeeded(t)
			}
		}
		ran := false
		err := r.undo.watch.do(host.InUndo(context.Background()), &watchedAction{
			key: t.Glyph.Key, sort: t.Sort, resource: t.Resource, end: end,
			run: func() (err error) {
				ran, err = r.fire(t)
				return err
			},
			retry: func(ctx context.Context, failure error) error { return r.retry(ctx, t, failure) },
		})
		ranNow[t.Glyph.Key] = ran && err == nil
		if t.IsRemovedCommand() && (ran || err != nil) {
			r.undo.recordRerun(t.Glyph, err)
		} else {
			recordFailure(err)
		}
	}
}

// recordRerun records the result of running a removed command on the restored files, which serves as its undo.
func (u *undoRequest) recordRerun(g *scrolls.Glyph, err error) {
	maps.DeleteFunc(u.leftovers, func(s *state.Step, _ error) bool { return keyOfStep(s) == g.Key })
	if err != nil {
		u.notInEffect = append(u.notInEffect, failedRerun(g, err))
	}
}

// failedRerun describes a removed command that failed on the restored files.
func failedRerun(g *scrolls.Glyph, err error) effect.Finding {
	line := port.TypeOfGlyph(g).Scripts.Line(g)
	reason := fmt.Sprintf("It did not load the restored files (%s). Correct that, then run: %s", firstLineOf(err), line)
	return effect.Finding{Key: string(g.Key), Reason: reason, Fix: line, Fails: true}
}

// describeNotInEffect returns "key: reason" for each restored file that is not in effect.
func (u *undoRequest) describeNotInEffect() (all []string) {
	for _, f := range u.notInEffect {
		all = append(all, f.Key+": "+f.Reason)
	}
	return all
}

// isUnmanagedIn returns a function that reports whether a trigger's resource has no glyph.
func isUnmanagedIn(w *port.World) func(plan.Trigger) bool {
	return func(t plan.Trigger) bool {
		record := w.Record(t.Sort, t.Resource)
		return record == nil || len(record.Layers) == 0
	}
}

// refireLeaf fires a leaf's triggers after its undo. The refused steps, which are the last of u.steps, changed nothing
// and fire nothing. A leaf that waits for a shared action fires nothing either, because the unit has not loaded its files.
func (x *executor) refireLeaf(ctx context.Context, leaf string, u *undoRequest, refused []*state.Step) error {
	err := x.flushReconcilers(ctx, leaf)
	if x.isInGroup {
		x.triggers.recordUndo(u.undoneSteps())
		return err
	}
	x.triggers.recordUndo(u.undoneSteps(), leaf)
	own := slices.DeleteFunc(slices.Clone(x.plan.Triggers), func(t plan.Trigger) bool { return t.Leaf != leaf })
	hasFired := func(key scrolls.Key) bool { return x.report.leaf(leaf).fireCounts[key] > 0 }
	isRemoved := isUnmanagedIn(x.world)
	for _, t := range own {
		x.triggers.resetTrigger(t, u.steps)
		hasNoWayBack := !firesAsStep(t) && isRemoved(t) && !plan.FiresInRollback(t.Glyph)
		if hasNoWayBack && hasFired(t.Glyph.Key) {
			x.report.addIrreversibleCommand(leaf, t.Glyph)
		}
	}
	neverRan := func(t plan.Trigger) bool {
		hasStep := slices.ContainsFunc(u.steps, func(s *state.Step) bool { return keyOfStep(s) == t.Glyph.Key })
		return t.IsRemovedCommand() && !hasStep && !hasFired(t.Glyph.Key)
	}
	again := x.newRefiring(u, slices.DeleteFunc(plan.UndoTriggers(own, nil, isRemoved), neverRan))
	again.restored, again.ranBefore = u.steps[:len(u.steps)-len(refused)], hasFired
	again.run()
	return err
}

// newRefiring returns the refiring of triggers after an undo in this run.
func (x *executor) newRefiring(u *undoRequest, triggers []plan.Trigger) refiring {
	ctx := host.InUndo(context.Background())
	return refiring{
		undo: u, triggers: triggers, restored: u.steps, succeeded: x.triggers.markFired,
		ranBefore: func(scrolls.Key) bool { return false },
		fire:      func(t plan.Trigger) (bool, error) { return x.refire(ctx, t) },
		retry: func(ctx context.Context, t plan.Trigger, failure error) error {
			err := x.fireAgain(ctx, t, failure)
			if err != nil {
				x.report.leaf(t.Leaf).refireCounts[t.Glyph.Key]--
			}
			return err
		},
	}
}

// refire fires one trigger after the undo of its leaf, and updates the report.
func (x *executor) refire(ctx context.Context, t plan.Trigger) (ran bool, err error) {
	r, key := x.report.leaf(t.Leaf), t.Glyph.Key
	before := r.fireCounts[key]
	// A service that refused its configuration at the first attempt never loaded the changes, so needs no reload.
	isConfigRefused := func(why error) bool { return before == 0 && failedKey(why) == key && isRefusedAtOnce(why) }
	if slices.ContainsFunc(r.Failures, func(f Failure) bool { return isConfigRefused(f.err) }) {
		return false, nil
	}
	// An undo takes no checkpoint. A migration that has not begun must not begin now, perhaps with another leaf's new code.
	if t.Action == "run" && before == 0 && x.checkpoints.isMissingFor(t.Glyph) {
		return false, nil
	}
	_, ran, err = x.runTrigger(ctx, t)
	if isConfigRefused(err) { // the service rejects the restored configuration, so it was broken before the run
		return false, nil
	}
	if ran {
		r.refireCounts[key]++
	} else if before > 0 && err == nil {
		x.report.addIrreversibleCommand(t.Leaf, t.Glyph)
	}
	return ran, err
}

// fireRemoved fires the trigger of a glyph that the run removes. A failure undoes no leaf, and the trigger is not kept
// for the next run, because nothing declares it any more.
func (x *executor) fireRemoved(ctx context.Context, t plan.Trigger) error {
	report := func(err error) {
		switch {
		case err == nil, ctx.Err() != nil:
		case t.IsRemovedCommand():
			x.report.addFailedReruns(failedRerun(t.Glyph, err))
		default:
			x.removedUnitErrors = append(x.removedUnitErrors, err)
		}
	}
	// The plan omits the trigger of a unit that goes with its package, which may happen only in the cleanup.
	if t.Leaf == plan.WaveLeaf || slices.ContainsFunc(x.plan.Due, func(d plan.Due) bool { return slices.Contains(d.Serves, dueIDOf(t)) }) {
		if err := x.awaitOwnUnits(ctx, t.Leaf); err != nil {
			return err
		}
		_, err := x.fireApart(ctx, t, report)
		if err == nil {
			x.triggers.markFired(t)
		} else if ctx.Err() != nil {
			return err
		}
		report(err)
	}
	x.triggers.Clear(dueIDOf(t))
	return nil
}
