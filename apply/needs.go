package apply

import (
	"context"
	"slices"

	"golem/plan"
	"golem/reconcilers/port"
)

// failedNeeds returns the failed leaves among needs. If a needed leaf had nothing to do, or was itself skipped for its
// needs, the search continues with that leaf's needs.
func (r *Report) failedNeeds(needs []string) []string {
	var failed []string
	for _, need := range needs {
		l := r.leafByPath[need]
		if hasEnded := l != nil && l.hasEnded; hasEnded && l.Outcome != Settled && len(l.UnmetNeeds) == 0 {
			failed = append(failed, need)
			continue
		}
		if i := slices.IndexFunc(r.Plan.Leaves, func(l *plan.Leaf) bool { return l.Path == need }); i >= 0 {
			failed = append(failed, r.failedNeeds(r.Plan.Leaves[i].Needs)...)
		}
	}
	slices.Sort(failed)
	return slices.Compact(failed)
}

// skipForFailedNeeds skips a leaf because leaves that it needs have failed. Its earlier parts are undone, whatever its
// policy says.
func (x *executor) skipForFailedNeeds(ctx context.Context, leaf *plan.Leaf, failed []string) error {
	failure := &plan.NeedsError{Leaves: failed, Why: "failed"}
	if begun := x.unfinishedLeaves[leaf.Path]; begun != nil {
		whole := *leaf
		whole.Turns, whole.Policy.OnExhaust = slices.Concat(begun.turns, leaf.Turns), "rollback"
		x.events.emit(Event{Type: "leaf_resumed", Leaf: leaf.Path})
		x.retrier.usePolicy(x.world, leaf.Path, leaf.Policy)
		return x.undoFailedLeaf(ctx, &whole, nil, slices.Clip(begun.steps), nil, failure)
	}
	x.report.addFailure(leaf.Path, failure)
	x.report.leaf(leaf.Path).Outcome = Skipped
	x.paths.keep(leaf.Turns)
	x.report.leaf(leaf.Path).hasEnded = true
	x.events.emit(Event{Type: "leaf_ended", Leaf: leaf.Path, Outcome: Skipped, Message: failure.Error()})
	return nil
}

// mustRun reports whether the executor has to run a leaf. A leaf with needs runs even if it has only postponed
// removals, because a failed need must cancel them.
func mustRun(p *plan.Plan, leaf *plan.Leaf) bool {
	return hasTriggersOrChecks(p, leaf.Path) || sharesChangingKey(p, leaf) ||
		slices.ContainsFunc(leaf.Turns, func(t *port.Turn) bool { return t.Step != nil || t.Postpone && len(leaf.Needs) > 0 })
}
