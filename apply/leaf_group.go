package apply

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/port/due"
	"golem/state"
)

// A leafGroup applies consecutive leaves that share one reload or restart, and one watch (docs/design/triggers.md). Their steps stay
// intended until that watch is over, so a recovery undoes them all. If anything fails after the shared action, the group
// undoes its leaves, and bisects them for the one to apply alone.
type leafGroup struct {
	x             *executor
	action        *plan.Due
	leaves, later []*plan.Leaf
	written       []writtenLeaf // the leaves that wait for the action, in source order
	isPart        bool          // the leaves are some of a group that has failed
	isStillDown   bool          // the unit has failed even after the group's undo
	tester        configTester
}

// A writtenLeaf is a leaf of a group whose files have passed the unit's configuration test.
type writtenLeaf struct {
	*leafRun
	shares func(*state.Tx) error // from updateShares
}

// sharedAction returns the action of the group that begins with a leaf, or nil.
func (x *executor) sharedAction(first *plan.Leaf) *plan.Due {
	at := slices.IndexFunc(x.plan.Due, func(d plan.Due) bool { return len(d.SharedBy) > 0 && d.SharedBy[0] == first.Path })
	if at < 0 || first.GoesOn {
		return nil
	}
	return &x.plan.Due[at]
}

// groupAt returns the first leaf, together with the leaves right after it that share its reload or restart.
func (x *executor) groupAt(leaves []*plan.Leaf) []*plan.Leaf {
	action, n := x.sharedAction(leaves[0]), 1
	for action != nil && n < len(leaves) && slices.Contains(action.SharedBy, leaves[n].Path) {
		n++
	}
	return leaves[:n]
}

func (x *executor) newLeafGroup(leaves, later []*plan.Leaf) *leafGroup {
	return &leafGroup{x: x, action: x.sharedAction(leaves[0]), leaves: leaves, later: later}
}

// run applies the group. A returned error comes from the journal.
func (g *leafGroup) run(ctx context.Context) error {
	for len(g.leaves) > 1 && g.mayShare(ctx) {
		works, err := g.try(ctx)
		if works || err != nil {
			return err
		}
		if !g.mayBisect(ctx) {
			break
		}
		if g, err = g.applyUpToFault(ctx); err != nil {
			return err
		}
	}
	return g.runOneAtATime(ctx)
}

// try applies the leaves with one action, and undoes them if anything fails after that action.
func (g *leafGroup) try(ctx context.Context) (works bool, err error) {
	x := g.x
	versions := maps.Clone(x.shared.versions)
	failure, err := g.share(ctx)
	switch {
	case err != nil:
		return false, err
	case failure == nil:
		return true, g.commit()
	}
	x.shared.versions = versions
	return false, g.undo(failure)
}

// mayBisect reports whether a leaf of the failed group is at fault, and each part of the group would fire the action.
// Leaves without a trigger leave the action to the leaf that has one, whose faultSearch bisects them.
func (g *leafGroup) mayBisect(ctx context.Context) bool {
	return ctx.Err() == nil && !g.isStillDown && !slices.ContainsFunc(g.written, func(w writtenLeaf) bool {
		return len(w.done) > 0 && !slices.ContainsFunc(g.action.Serves, func(id due.ID) bool { return id.Leaf == w.leaf.Path })
	})
}

// part returns the group of the leaves [from, to).
func (g *leafGroup) part(from, to int) *leafGroup {
	return &leafGroup{x: g.x, action: g.action, leaves: g.leaves[from:to], later: g.after(to - 1), isPart: true}
}

// applyUpToFault applies the undone leaves up to the first that fails alone, and returns the group of the others.
func (g *leafGroup) applyUpToFault(ctx context.Context) (rest *leafGroup, err error) {
	x, next, hasFailedTwice := g.x, 0, false
	_, isFound, err := bisect(len(g.leaves), func(from, to int) (works, isOver bool, err error) {
		some := g.part(from, to)
		if to-from == 1 || !some.mayShare(ctx) {
			x.hasOneAttempt = hasFailedTwice
			err = some.runOneAtATime(ctx)
			next, x.hasOneAttempt = to, false
			return true, slices.ContainsFunc(some.leaves, func(l *plan.Leaf) bool { return !x.report.hasSucceeded(l.Path) }), err
		}
		if works, err = some.try(ctx); works {
			next = to
		}
		hasFailedTwice = hasFailedTwice || !works
		return works, ctx.Err() != nil, err
	})
	if isFound {
		x.hasOneAttempt = hasFailedTwice
		err = g.part(next, next+1).runOneAtATime(ctx)
		next, x.hasOneAttempt = next+1, false
	}
	return g.part(next, len(g.leaves)), err
}

// mayShare reports whether the leaves still only write files, and whether a failed configuration test would be their fault.
func (g *leafGroup) mayShare(ctx context.Context) bool {
	x := g.x
	isFailedOutsider := func(s *plan.Share) bool {
		return !slices.Contains(g.action.SharedBy, s.Leaf) && !x.hasSucceeded(s.Leaf)
	}
	takesOver := func(s *plan.Share) bool { return !s.AtRest() && slices.ContainsFunc(s.Earlier(), isFailedOutsider) }
	if slices.ContainsFunc(g.leaves, func(l *plan.Leaf) bool { return slices.ContainsFunc(x.plan.SharesOf(l.Path), takesOver) }) {
		return false
	}
	isOfOtherUnit := func(t plan.Trigger) bool {
		return x.triggers.UnitOf(dueIDOf(t)) != x.triggers.UnitOf(g.action.Serves[0])
	}
	for _, leaf := range g.leaves { // a failure can leave a trigger to a leaf that the plan has served earlier
		if slices.ContainsFunc(x.plan.Waiting(x.triggers.Queue, leaf.Path, false), isOfOtherUnit) {
			return false
		}
	}
	if len(x.triggers.FiredBy(g.action.Serves[0], due.Restart)) == 0 {
		return true
	}
	x.retrier.usePolicy(x.world, g.leaves[0].Path, g.leaves[0].Policy)
	return g.testConfig(ctx) == nil
}

func (g *leafGroup) testConfig(ctx context.Context) error {
	unit := port.UnitOf(g.action.Sort, g.action.Resource)
	if unit == "" {
		return nil
	}
	if err := g.tester.test(ctx, g.x.world, g.action.Action, unit); err != nil {
		return &stepError{g.action.Glyph.Key, err}
	}
	return nil
}

// share writes each leaf, and then fires, checks and watches once. A leaf that fails before the action is undone alone.
// A failure is that of the shared part, and err comes from the journal.
func (g *leafGroup) share(ctx context.Context) (failure, err error) {
	x := g.x
	x.isInGroup = true
	defer func() {
		x.isInGroup = false
		x.endUnitWatch()
		clear(x.shared.written)
	}()
	for i, leaf := range g.leaves {
		x.events.holdEnd(leaf.Path)
		x.world.NeededBy = leavesNeeding(leaf.Path, g.after(i))
		if err := g.write(ctx, leaf); err != nil {
			return nil, err
		}
	}
	if len(g.written) == 0 {
		return nil, nil
	}
	return g.verify(ctx), nil
}

// after returns the leaves of the run that follow the group's leaf with an index.
func (g *leafGroup) after(i int) []*plan.Leaf { return slices.Concat(g.leaves[i+1:], g.later) }

// write applies a leaf's turns, and tests the unit's configuration.
func (g *leafGroup) write(ctx context.Context, leaf *plan.Leaf) error {
	x := g.x
	if isSkipped, err := x.skipLeaf(ctx, leaf); isSkipped || err != nil {
		return err
	}
	run, err := x.writeLeaf(ctx, x.adjustSharedTurns(x.postponeRemovals(leaf)))
	if err != nil {
		return err
	}
	if run.failure == nil && len(run.done) > 0 {
		run.failure = x.flushReconcilers(ctx, leaf.Path)
		if run.failure == nil {
			run.failure = g.testConfig(ctx)
		}
	}
	if run.failure != nil {
		return x.undoFailedLeaf(ctx, run)
	}
	outcome := x.report.leaf(leaf.Path).successOutcome()
	g.written, x.shared.written[leaf.Path] = append(g.written, writtenLeaf{run, x.updateShares(leaf.Path, outcome)}), outcome == Settled
	return nil
}

// verify fires the action, runs the checks of all written leaves, and watches for the longest of their times.
func (g *leafGroup) verify(ctx context.Context) error {
	x := g.x
	longest := slices.MaxFunc(g.written, func(a, b writtenLeaf) int { return cmp.Compare(a.leaf.Policy.UpTime(), b.leaf.Policy.UpTime()) })
	x.world.UpTime = longest.leaf.Policy.UpTime()
	x.world.WatchesInFull = slices.ContainsFunc(g.written, func(w writtenLeaf) bool { return w.leaf.Policy.SetsUpTime() })
	x.monitor.BeginLeaf()
	x.beginUnitWatch(g.leaves[0].Policy)
	var paths []string
	for _, w := range g.written {
		paths = append(paths, w.leaf.Path)
		x.useRetryOf(w.leaf.Path)
		if err := x.runTriggers(ctx, w.leaf.Path, &w.done); err != nil {
			return err
		}
	}
	x.scheduler.awaitServers(ctx, x.world.UpTime)
	if err := x.runChecks(ctx, paths...); err != nil {
		return err
	}
	return x.verifyEnd(ctx, paths...)
}

// withoutRetry prevents the retry of a unit's action or watch, in a group or where that action only narrows a search. The
// actions after an undo keep their retries.
func (x *executor) withoutRetry(err error) error {
	if err == nil || (!x.isInGroup && !x.hasOneAttempt) {
		return err
	}
	return &finalError{err}
}

// A finalError is a failure that gets no retry.
type finalError struct{ error }

func (e *finalError) Unwrap() error { return e.error }

func (*finalError) Retryable() bool { return false }

// commit journals the ends of all written leaves in one transaction.
func (g *leafGroup) commit() error {
	x := g.x
	x.closeNotes()
	for _, w := range g.written {
		x.enqueueEnd(w.leafRun, w.shares)
	}
	if err := x.writer.commit(noExtraWrite); err != nil {
		return err
	}
	for _, w := range g.written {
		x.endLeaf(w.leaf.Path, x.report.leaf(w.leaf.Path).Outcome)
	}
	for _, leaf := range g.leaves {
		x.events.releaseEnd(leaf.Path)
	}
	return nil
}

// undo undoes the steps that the written leaves have made in the group, and fires the unit's trigger again. The leaves
// are then ready to run once more, unless their undo has failed or the run is interrupted.
func (g *leafGroup) undo(failure error) error {
	x, first := g.x, g.written[0].leaf.Path
	ctx, undone := host.InUndo(context.Background()), x.scheduler.beginUndo()
	var steps []*state.Step
	for _, w := range g.written {
		x.report.markUndone(w.leaf.Path, w.done[w.earlier:])
		steps = append(steps, w.done[w.earlier:]...)
	}
	x.changes.recordLeafOutcome(RolledBack)
	u := x.restoreLeafSteps(ctx, first, steps, len(steps), failure)
	x.isRefiring = true
	triggerErr := x.flushReconcilers(ctx, first)
	x.triggers.recordUndo(u.undoneSteps())
	x.newRefiring(u, slices.DeleteFunc(slices.Clone(x.plan.Triggers), func(t plan.Trigger) bool {
		return t.Left || !x.triggers.Waits(dueIDOf(t)) || !slices.Contains(g.action.Serves, dueIDOf(t))
	})).run()
	undone()
	x.awaitUndo(ctx, first, u)
	x.isRefiring = false
	triggerErr = cmp.Or(triggerErr, x.scheduler.awaitTurn(ctx))
	x.finishLeafUndo(ctx, first, u)
	x.triggers.RenewUnproven(g.action.Serves[0])
	for _, f := range u.failedTriggers {
		triggerErr = cmp.Or(triggerErr, f.err)
	}
	x.closeNotesAfterUndo(ctx)
	g.isStillDown = len(u.failedTriggers) > 0
	if err := x.writer.commit(noExtraWrite); err != nil {
		return err
	}
	return g.reportUndo(u, triggerErr)
}

// reportUndo ends the undone leaves that cannot run again, and resets the others.
func (g *leafGroup) reportUndo(u *undoRequest, triggerErr error) error {
	x := g.x
	var repeated []string
	for _, w := range g.written {
		own := *u
		own.steps = w.done[w.earlier:]
		x.triggers.resetChecks(w.leaf.Path, own.undoneSteps())
		mustEnd := !own.isComplete() || (Interrupted(u.failure) && w.earlier == 0)
		if !mustEnd {
			repeated = append(repeated, w.leaf.Path)
			x.report.leaf(w.leaf.Path).forgetUndo()
			x.events.emit(Event{Type: "undone", Leaf: w.leaf.Path, Message: "to find the leaf at fault: " + firstLineOf(u.failure)})
			continue
		}
		x.events.leafFailed(x.report, w.leaf.Path, u.failure)
		if err := x.endUndoneLeaf(&leafUndo{&own, w.leaf, triggerErr}); err != nil {
			return err
		}
	}
	if len(repeated) > 1 && !g.isPart && !Interrupted(u.failure) {
		x.report.Notes = append(x.report.Notes, fmt.Sprintf("The shared %s of %s failed, so golem undid those leaves, and applied them in smaller groups.",
			g.action.Action, port.SomeNames(repeated)))
	}
	return nil
}

// runOneAtATime runs each leaf that has not ended.
func (g *leafGroup) runOneAtATime(ctx context.Context) error {
	g.x.scheduler.recordFailure()
	for i, leaf := range g.leaves {
		g.x.events.releaseEnd(leaf.Path)
		if err := g.x.runAlone(ctx, leaf, g.after(i)); err != nil {
			return err
		}
	}
	return nil
}
