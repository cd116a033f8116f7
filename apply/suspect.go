package apply

import (
	"context"
	"fmt"
	"slices"

	"golem/plan"
	"golem/reconcilers/port"
	"golem/state"
)

// A suspect is a change that a faultSearch may undo: that of a leaf in this run, or an unproven one of an earlier run
// (unproven.go).
type suspect struct {
	x       *executor
	leaf    string
	earlier *plan.Unproven // nil for a change of this run
	undone  *leafUndo      // nil unless the change is undone, and its outcome is still open
}

func (c *suspect) name() string {
	if c.earlier == nil {
		return c.leaf
	}
	return fmt.Sprintf("%s in revision %d", c.leaf, c.earlier.Revision)
}

// since begins the message of an event "undone".
func (c *suspect) since() string {
	if c.earlier == nil {
		return ""
	}
	return fmt.Sprintf("(the change of revision %d) ", c.earlier.Revision)
}

// isApplied reports whether the change is on the host.
func (c *suspect) isApplied() bool {
	switch {
	case c.undone != nil:
		return false
	case c.earlier != nil:
		return len(c.earlier.Steps) > 0
	}
	return c.x.history.finished[c.leaf] != nil || !c.x.report.leaf(c.leaf).hasEnded
}

// whyStays returns why golem must not undo the applied change, or "". running may be nil.
func (c *suspect) whyStays(running *leafRun) string {
	x := c.x
	switch {
	case c.earlier != nil:
		return x.whyUnprovenStays(c.earlier, running)
	case x.history.finished[c.leaf] == nil:
		return "it has not ended yet"
	}
	return x.history.ties.whyStays(c.leaf, x.appliedSteps(running))
}

// onlyWritesFiles reports whether the change has only paths, and its leaf's triggers only act on units.
func (c *suspect) onlyWritesFiles() bool {
	if c.earlier != nil {
		return writesOnlyFiles(c.earlier.Steps) && (c.undone == nil || writesOnlyFiles(c.undone.steps))
	}
	x := c.x
	doesMore := func(t *port.Turn) bool {
		return t.Step != nil && t.Sort != port.PathSort && (t.Acts || t.Deferred != nil)
	}
	runsCommand := func(d plan.Due) bool { return d.Leaf == c.leaf && x.triggers.UnitOf(d.Serves[0]) == nil }
	var leaf *plan.Leaf
	switch run := x.history.finished[c.leaf]; {
	case c.undone != nil:
		leaf = c.undone.leaf
	case run != nil:
		leaf = run.leaf
	default:
		return false
	}
	return !slices.ContainsFunc(leaf.Turns, doesMore) && !slices.ContainsFunc(x.plan.Due, runsCommand)
}

func (c *suspect) mayApplyAgain() bool { return c.undone.isComplete() && c.onlyWritesFiles() }

// undo undoes the change. An error comes from the journal.
func (c *suspect) undo(failure error) (err error) {
	x := c.x
	if err := x.writer.commit(noExtraWrite); err != nil { // the end of the last leaf may be queued
		return err
	}
	x.history.undos++
	defer x.setLeafAside()()
	x.retrier.usePolicy(x.world, c.leaf, x.policyOf(c.leaf))
	if c.earlier != nil {
		c.undone, err = x.undoUnproven(c.earlier, failure)
		return err
	}
	run := x.history.finished[c.leaf]
	x.record.triggers.Run = x.record.ID
	if err := x.writer.commit(func(tx *state.Tx) error { return x.record.triggers.reopen(tx, c.leaf, run.done) }); err != nil {
		return err
	}
	delete(x.history.finished, c.leaf)
	c.undone = x.undoLeaf(&leafRun{leaf: run.leaf, done: run.done, failure: failure})
	return x.writer.commit(noExtraWrite)
}

// applyAgain applies the undone change. An error comes from the journal.
func (c *suspect) applyAgain(ctx context.Context) error { return c.repeat(ctx, false) }

// applyAsTrial is applyAgain without the leaf's checks, which have passed on the same files, and may need the unit that is down.
func (c *suspect) applyAsTrial(ctx context.Context) error { return c.repeat(ctx, true) }

func (c *suspect) repeat(ctx context.Context, isTrial bool) error {
	x, u := c.x, c.undone
	c.undone = nil
	defer x.setLeafAside()()
	if c.earlier != nil {
		x.retrier.usePolicy(x.world, c.leaf, x.policyOf(c.leaf))
		return x.redoUnproven(ctx, c.earlier, u.steps)
	}
	r := x.report.leaf(c.leaf)
	passed, hadEnded := r.passedChecks, r.Outcome == Settled
	if !hadEnded {
		x.events.emit(Event{Type: "undone", Leaf: c.leaf, Message: "for the fault of another leaf, and now applied again"})
	}
	r.forgetUndo()
	r.commits = nil
	if x.skipsChecks, x.skipsCacheWait = isTrial, hadEnded; isTrial {
		r.passedChecks = passed
	}
	delete(x.unfinishedLeaves, c.leaf)
	if isSkipped, err := x.skipLeaf(ctx, u.leaf); isSkipped || err != nil {
		return err
	}
	return x.runLeaf(ctx, x.leafToRepeat(u.leaf), false)
}

// announceEnd emits the outcome of a leaf that was applied again without events.
func (c *suspect) announceEnd() {
	if c.earlier == nil {
		c.x.events.leafEnded(c.x.report.leaf(c.leaf))
	}
}

// fail leaves the change undone, and reports why. An error comes from the journal.
func (c *suspect) fail(failure error) error {
	x, u := c.x, c.undone
	c.undone = nil
	if c.earlier != nil {
		x.failUnproven(c.earlier, u.undoRequest, failure)
		return nil
	}
	r := x.report.leaf(c.leaf)
	r.Failures = slices.DeleteFunc(r.Failures, func(f Failure) bool { return f.err == u.failure }) //nolint:errorlint // the very error that was reported
	x.events.leafFailed(x.report, c.leaf, failure)
	return x.endUndoneLeaf(u)
}

// appliedSteps returns the steps of each leaf whose changes of this run are on the host. running may be nil.
func (x *executor) appliedSteps(running *leafRun) map[string][]*state.Step {
	applied := map[string][]*state.Step{}
	for leaf, begun := range x.unfinishedLeaves {
		if !x.report.leaf(leaf).hasEnded {
			applied[leaf] = begun.steps
		}
	}
	for leaf, run := range x.history.finished {
		applied[leaf] = run.done
	}
	if running != nil {
		applied[running.leaf.Path] = running.done
	}
	return applied
}

// leafToRepeat returns the turns of all parts of an undone leaf. The journal keeps its idle declarations of shared keys,
// which later leaves may have added to.
func (x *executor) leafToRepeat(leaf *plan.Leaf) *plan.Leaf {
	whole := *leaf
	whole.Turns = nil
	for _, part := range x.plan.Leaves {
		if part.Path == leaf.Path {
			whole.Turns = append(whole.Turns, part.Turns...)
		}
	}
	adjusted := x.adjustSharedTurns(&whole)
	_, hasEnded := x.record.triggers.Outcomes[leaf.Path]
	for _, s := range x.plan.SharesOf(leaf.Path) {
		if hasEnded && slices.Contains(adjusted.Turns, s.Turn) && s.Turn.Step == nil {
			delete(x.shared.wanted, s)
		}
	}
	return adjusted
}
