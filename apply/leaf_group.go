package apply

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"golem/internal/due"
	"golem/internal/unanswered"
	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/port"
	"golem/state"
)

// A leafGroup applies consecutive leaves that share one reload or restart, and one watch (ADR 0203). Their steps stay
// intended until that watch is over, so a recovery undoes them all. If anything fails after the shared action, the group
// undoes its leaves, and applies them one at a time.
type leafGroup struct {
	x             *executor
	action        *plan.Due
	leaves, later []*plan.Leaf
	written       []writtenLeaf // the leaves that wait for the action, in source order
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

// groupAt returns the leading leaves that share an action, or else the first leaf.
func (x *executor) groupAt(leaves []*plan.Leaf) []*plan.Leaf {
	n := 1
	for action := x.sharedAction(leaves[0]); action != nil && n < len(leaves); n++ {
		if !slices.Contains(action.SharedBy, leaves[n].Path) {
			break
		}
	}
	return leaves[:n]
}

func (x *executor) newLeafGroup(leaves, later []*plan.Leaf) *leafGroup {
	return &leafGroup{x: x, action: x.sharedAction(leaves[0]), leaves: leaves, later: later}
}

// run applies the group. A returned error comes from the journal.
func (g *leafGroup) run(ctx context.Context) error {
	x := g.x
	if !g.mayShare(ctx) {
		return g.runOneAtATime(ctx)
	}
	versions := maps.Clone(x.shared.versions)
	failure, err := g.share(ctx)
	switch {
	case err != nil:
		return err
	case failure == nil:
		return g.commit()
	}
	x.shared.versions = versions
	if err := g.undo(failure); err != nil {
		return err
	}
	return g.runOneAtATime(ctx)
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
	unit := reconcilers.Services.UnitOf(g.action.Sort, g.action.Resource)
	if unit == "" {
		return nil
	}
	if err := reconcilers.Services.TestConfig(ctx, g.x.world, g.action.Action, unit); err != nil {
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

// finalIfShared prevents the retry of a shared action or its watch. The leaves get their retries one at a time.
func (x *executor) finalIfShared(err error) error {
	if err == nil || !x.isInGroup {
		return err
	}
	return &sharedActionError{err}
}

// A sharedActionError is the failure of a group's action or watch.
type sharedActionError struct{ error }

func (e *sharedActionError) Unwrap() error { return e.error }

func (*sharedActionError) Retryable() bool { return false }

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
	ctx, undone := unanswered.InUndo(context.Background()), x.scheduler.beginUndo()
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
			x.events.emit(Event{Type: "undone", Leaf: w.leaf.Path, Message: "to apply it alone: " + firstLineOf(u.failure)})
			continue
		}
		x.events.leafFailed(x.report, w.leaf.Path, u.failure)
		if err := x.endUndoneLeaf(&leafUndo{&own, w.leaf, triggerErr}); err != nil {
			return err
		}
	}
	if len(repeated) > 1 && !Interrupted(u.failure) {
		x.report.Notes = append(x.report.Notes, fmt.Sprintf("The shared %s of %s failed, so golem undid those leaves, and applied them one at a time.",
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
