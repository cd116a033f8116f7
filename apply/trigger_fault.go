package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"golem/plan"
	"golem/reconcilers/port"
	"golem/reconcilers/port/due"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
)

// A trigger's failure is charged to the changes that fired the trigger, and so is a check that fails after the trigger.

// A firing is a trigger's action on its unit.
type firing struct {
	trigger plan.Trigger
	unit    *due.Unit
	// The unit had not run with these changes yet. Each list has the newest first.
	firedBy []string // the leaves of this run
	earlier []*plan.Unproven
	// isStart marks a turn's start of a unit that ran before the earlier changes. The undo of that turn leaves the unit stopped.
	isStart bool
}

// newFiring describes the action that a trigger of a unit is about to take.
func (x *executor) newFiring(t plan.Trigger, action string) firing {
	f := firing{trigger: t, unit: x.triggers.UnitOf(dueIDOf(t))}
	for _, c := range x.triggers.Bringing(dueIDOf(t), action) {
		switch change := x.unprovenOf(c.Step); {
		case change != nil && !slices.Contains(f.earlier, change):
			f.earlier = append(f.earlier, change)
		case change == nil && c.Leaf != "" && !slices.Contains(f.firedBy, c.Leaf):
			f.firedBy = append(f.firedBy, c.Leaf)
		}
	}
	return f
}

// recordFiring notes an action for the search that its failure may need.
func (x *executor) recordFiring(f firing) {
	x.firings = append(x.firings, f)
	for _, change := range f.earlier {
		if !slices.Contains(x.history.loaded, change) {
			x.history.loaded = append(x.history.loaded, change)
		}
	}
}

// recordStarts notes a batch's start of a unit as a firing, if that start brings an earlier run's change to the unit.
func (x *executor) recordStarts(batch []*port.Turn) {
	for _, turn := range batch {
		for _, t := range x.plan.Triggers {
			if !turn.ReadsChanges || !turnHasKey(turn, t.Glyph.Key) || x.triggers.UnitOf(dueIDOf(t)) == nil {
				continue
			}
			if f := x.newFiring(t, due.Restart); len(f.earlier) > 0 && f.unit.Note() != nil {
				f.isStart = true
				x.recordFiring(f)
			}
		}
	}
}

// A triggerSearch is the faultSearch for a firing.
type triggerSearch struct {
	faultSearch
	firing
	check *plan.Check // the check that has failed after the firing; nil if the trigger itself has failed
}

// newTriggerSearch returns nil unless a failure follows from one of the firings, and golem may suspect other changes.
func (x *executor) newTriggerSearch(failure error, firings []firing) *triggerSearch {
	if Interrupted(failure) {
		return nil
	}
	if failed, ok := errors.AsType[*failedCheckError](failure); ok {
		return x.searchForCheck(failed.check, failure, firings)
	}
	for _, f := range slices.Backward(firings) {
		if f.trigger.Glyph.Key == failedKey(failure) {
			return x.searchFor(f, failure)
		}
	}
	return nil
}

// searchFor returns nil unless other changes have fired a trigger, on a unit that ran. failure is nil if nobody knows yet
// whether the unit works.
func (x *executor) searchFor(f firing, failure error) *triggerSearch {
	s := &triggerSearch{firing: f, faultSearch: faultSearch{
		x: x, subject: f.unit.Name, cause: fmt.Sprintf("set off the failed %s of %s", f.trigger.Action, f.unit.Name), failure: failure,
	}}
	s.probe = func(isQuick bool) error { return s.tryUnit(true, isQuick) }
	for _, leaf := range f.unit.WithFollowersLeaves(f.firedBy) {
		if leaf != f.trigger.Leaf && leaf != plan.WaveLeaf {
			s.suspects = append(s.suspects, &suspect{x: x, leaf: leaf})
		}
	}
	for _, change := range f.earlier {
		s.suspects = append(s.suspects, &suspect{x: x, leaf: change.Leaf, earlier: change})
	}
	s.suspects = slices.DeleteFunc(s.suspects, func(c *suspect) bool { return x.history.isCleared[[2]string{f.unit.Name, c.name()}] })
	isOfSystem := port.UnitOf(f.trigger.Sort, f.trigger.Resource) != "" // a user's unit has no note
	hasRun := f.isStart || f.unit.Note() != nil
	wasDownBefore := isOfSystem && !hasRun && !systemd.IsConfigRefused(failure)
	mayUndo := !x.isInGroup && !f.trigger.Removed
	if len(s.suspects) == 0 || wasDownBefore || !mayUndo {
		return nil
	}
	return s
}

// searchForCheck returns the search for a check that has failed after its leaf's triggers, or nil. The check must have
// passed before the suspects took effect, which golem cannot know of an earlier run's change. It suspects only changes that
// it can apply again.
func (x *executor) searchForCheck(c plan.Check, failure error, firings []firing) (s *triggerSearch) {
	if x.guard.onWorse() != failLeafOnWorse && x.guard.onWorse() != rollBackOnWorse {
		return nil
	}
	for _, f := range slices.Backward(firings) {
		one := x.searchFor(f, failure)
		if one == nil || f.trigger.Leaf != c.Leaf {
			continue
		}
		found := slices.DeleteFunc(one.suspects, func(change *suspect) bool {
			isListed := s != nil && slices.ContainsFunc(s.suspects, func(other *suspect) bool { return other.name() == change.name() })
			return isListed || !change.onlyWritesFiles() || (change.earlier == nil && !x.guard.passedBefore(c))
		})
		if s == nil {
			s, one.check, one.suspects = one, &c, nil
		}
		s.suspects = append(s.suspects, found...)
	}
	if s == nil || len(s.suspects) == 0 {
		return nil
	}
	s.cause = fmt.Sprintf("set off the %s of %s, after which a check fails", s.trigger.Action, s.unit.Name)
	return s
}

// settleFailure handles a failure at the end of a leaf. It reports whether another change was at fault, so that this leaf
// goes on. Otherwise the leaf has ended. An error comes from the journal.
func (x *executor) settleFailure(ctx context.Context, run *leafRun) (mayGoOn bool, err error) {
	s := x.newTriggerSearch(run.failure, x.firings)
	if s == nil || (!run.isKept(ctx) && s.beginsWith(run)) {
		return false, x.undoFailedLeaf(ctx, run)
	}
	s.running = run
	if err := s.undoUntilItWorks(); err != nil {
		return false, err
	}
	if s.works {
		x.forgetFailedTrigger(s.trigger)
		return true, s.end(ctx)
	}
	s.clearSuspects()
	if err := x.undoFailedLeaf(ctx, run); err != nil {
		return false, err
	}
	if len(s.undone) > 0 && len(run.done) > 0 && !run.isKept(ctx) {
		_ = s.tryUnit(true, false) // the leaf has its failure already. Its own change may be the cause, although no trigger watches it.
	}
	return false, s.end(ctx)
}

// beginsWith reports whether the declaring leaf is undone first: it has fired the trigger too, rests on a suspect, or has
// made changes before its own check failed.
func (s *triggerSearch) beginsWith(run *leafRun) bool {
	x, leaf := s.x, run.leaf.Path
	restsOnSuspect := slices.ContainsFunc(s.suspects, func(c *suspect) bool {
		applied := x.appliedSteps(run)
		if c.earlier != nil {
			applied[c.leaf] = c.earlier.Steps
		}
		return x.history.ties.reliance(leaf, c.leaf, applied) != ""
	})
	hasFired := slices.ContainsFunc(x.firings, func(f firing) bool { return f.unit == s.unit && slices.Contains(f.firedBy, leaf) })
	return hasFired || restsOnSuspect || (s.check != nil && len(run.done) > 0)
}

// forgetFailedTrigger takes a trigger out of the running leaf's watch, after a search has seen its unit work.
func (x *executor) forgetFailedTrigger(t plan.Trigger) {
	if started := x.world.Started; started != nil {
		started.Units = slices.DeleteFunc(started.Units, func(u port.StartedUnit) bool { return u.Key == t.Glyph.Key })
	}
	x.watch.triggers = slices.DeleteFunc(x.watch.triggers, func(other plan.Trigger) bool { return other.Glyph.Key == t.Glyph.Key })
	x.retrier.usePolicy(x.world, t.Leaf, x.policyOf(t.Leaf))
}

func (x *executor) policyOf(leaf string) scrolls.Policy {
	if at := slices.IndexFunc(x.plan.Leaves, func(l *plan.Leaf) bool { return l.Path == leaf }); at >= 0 {
		return x.plan.Leaves[at].Policy
	}
	return x.plan.PolicyAt(leaf)
}

// settleUndo ends the running leaf after its undo. If other changes have fired its triggers, it first sees to it that their
// units work, even after an interrupt. x.firings[:fired] came before the undo. An error comes from the journal.
func (x *executor) settleUndo(ctx context.Context, own *leafUndo, fired int) error {
	firings := x.firings
	isRefired := func(unit *due.Unit) bool {
		return slices.ContainsFunc(firings[fired:], func(f firing) bool { return f.unit == unit })
	}
	s := x.newTriggerSearch(own.failure, firings[:fired])
	switch {
	case s == nil:
	case own.failureOf(s.trigger) == nil && len(own.steps) > 0 && s.tryUnit(!isRefired(s.unit), false) == nil:
		s.works = true // the leaf itself was at fault
	default:
		if err := s.undoUntilItWorks(); err != nil {
			return err
		}
		if s.works {
			own.err = nil
			s.undone, s.last = slices.Insert(s.undone, 0, &suspect{x: x, leaf: own.leaf.Path, undone: own}), s.last+1
			x.renewUnproven(firings)
			return s.end(ctx)
		}
	}
	if err := x.endUndoneLeaf(own); err != nil {
		return err
	}
	if s != nil {
		if err := s.end(ctx); err != nil {
			return err
		}
	}
	return x.settleOtherUnits(ctx, own, firings, s)
}

// failureOf returns the error of a trigger's glyph after the undo, or nil.
func (u *leafUndo) failureOf(t plan.Trigger) error {
	for _, f := range u.failedTriggers {
		if failedKey(f.err) == t.Glyph.Key {
			return f.err
		}
	}
	return nil
}

// renewUnproven makes the triggers wait again whose watch a failure has cut short.
func (x *executor) renewUnproven(firings []firing) {
	for _, f := range firings {
		x.triggers.RenewUnproven(dueIDOf(f.trigger))
	}
}

// settleOtherUnits searches for the failed leaf's other triggers that have brought other changes to their units: those that
// failed after the undo, and those whose watch the failure has cut short. searched may be nil.
func (x *executor) settleOtherUnits(ctx context.Context, own *leafUndo, firings []firing, searched *triggerSearch) error {
	isSettled := map[*due.Unit]bool{}
	if searched != nil {
		isSettled[searched.unit] = true
	}
	for _, f := range slices.Backward(firings) {
		s := x.searchFor(f, own.failureOf(f.trigger))
		if s == nil || isSettled[f.unit] || !x.triggers.IsDue(dueIDOf(f.trigger)) {
			continue
		}
		isSettled[f.unit] = true
		if s.failure == nil {
			s.failure = s.tryUnit(true, false)
		}
		if s.failure == nil {
			continue
		}
		if err := s.undoUntilItWorks(); err != nil {
			return err
		}
		if err := s.end(ctx); err != nil {
			return err
		}
	}
	return nil
}

// chargeLateFailure runs the search for a trigger that failed after its leaf had ended. It reports whether the unit works.
func (x *executor) chargeLateFailure(ctx context.Context, failure error) (works bool, err error) {
	s := x.newTriggerSearch(failure, x.firings)
	if s == nil {
		return false, nil
	}
	if err := s.undoUntilItWorks(); err != nil {
		return false, err
	}
	err = s.end(ctx)
	return s.works, err
}

// tryUnit returns an error unless the unit works with the files as they are now, and passes the search's check. It fires
// the trigger if that waits, or if mustFire is set. A unit that refused the files at once has never loaded them, and then
// only needs to pass its test.
func (s *triggerSearch) tryUnit(mustFire, isQuick bool) error {
	x, t := s.x, s.trigger
	ctx, id := undoContext(), dueIDOf(t)
	defer x.setLeafAside()()
	x.retrier.usePolicy(x.world, t.Leaf, x.policyOf(t.Leaf))
	x.isRefiring, x.hasOneAttempt = true, isQuick
	var failure error
	fire := func(t plan.Trigger) { x.fireLate(ctx, t, func(err error) { failure = cmp.Or(failure, err) }) }
	for _, other := range s.waitingBefore() {
		fire(other)
	}
	if isRefusedAtOnce(s.failure) && !x.triggers.Waits(id) {
		return cmp.Or(failure, new(configTester).test(ctx, x.world, t.Action, s.unit.Name))
	}
	if mustFire {
		x.triggers.Renew(id)
	}
	if s.isStart {
		failure = cmp.Or(failure, x.startIfDown(ctx, s.firing))
	}
	fire(t)
	err := x.awaitUnits(ctx, t.Leaf)
	x.closeNotesAfterUndo(ctx)
	if err := cmp.Or(failure, err, x.checkUnitLogs(ctx)); err != nil || s.check == nil {
		return err
	}
	return x.runCheck(ctx, *s.check, *s.check)
}

// startIfDown starts and watches a firing's unit unless it runs. That start serves the trigger.
func (x *executor) startIfDown(ctx context.Context, f firing) error {
	t := f.trigger
	if isDown, err := systemd.IsDown(ctx, x.world, f.unit.Name); err != nil || !isDown {
		return err
	}
	x.triggers.Load(dueIDOf(t), due.Restart)
	err := x.retry(ctx, t.Leaf, t.Glyph.Key, func() error {
		return x.withoutRetry(x.restartUnit(ctx, port.StartedUnit{Key: t.Glyph.Key, Unit: f.unit.Name}))
	})
	if err != nil {
		return &stepError{t.Glyph.Key, err}
	}
	x.triggers.Prove(dueIDOf(t), due.Restart)
	return nil
}

// waitingBefore returns the triggers that must fire again on the restored files before the search's own: the commands that
// lead to that trigger and, for a check, the other triggers of its leaf.
func (s *triggerSearch) waitingBefore() (all []plan.Trigger) {
	x, leads := s.x, map[due.ID]bool{dueIDOf(s.trigger): true}
	for _, t := range slices.Backward(x.plan.Waiting(x.triggers.Queue, "", true)) {
		mayFire := t.Leaf == s.trigger.Leaf || x.report.hasSucceeded(t.Leaf)
		isChecked := s.check != nil && t.Leaf == s.trigger.Leaf && !leads[dueIDOf(t)]
		if isChecked || (mayFire && slices.ContainsFunc(x.plan.Followers(t), func(f plan.Trigger) bool { return leads[dueIDOf(f)] })) {
			all, leads[dueIDOf(t)] = slices.Insert(all, 0, t), true
		}
	}
	return all
}

// clearSuspects keeps later searches for the unit from trying the same suspects.
func (s *triggerSearch) clearSuspects() {
	for _, c := range s.suspects {
		s.x.history.isCleared[[2]string{s.unit.Name, c.name()}] = true
	}
}

// end is faultSearch.end, and also reports the result under the unit and the declaring leaf.
func (s *triggerSearch) end(ctx context.Context) error {
	x := s.x
	if !s.works {
		s.clearSuspects()
		for _, c := range s.suspects {
			if c.earlier != nil && c.isApplied() {
				x.report.leaf(c.leaf).noteUnproven(c.earlier)
			}
		}
	}
	err := s.faultSearch.end(ctx)
	if s.faulty != nil {
		x.report.leaf(s.trigger.Leaf).foundFault = true
		x.report.unitActions.explain(s.unit.Name, "it failed with the change of "+s.faulty.name()+", and works again without it")
	}
	return err
}
