package apply

import (
	"context"
	"slices"

	"golem/plan"
	"golem/reconcilers/port"
)

// failedNeeds returns which of the leaves that a leaf needs did not settle. Of one that was itself left for its needs,
// or had nothing to do, it returns what that one lacks.
func (r *Report) failedNeeds(needs []string) []string {
	var failed []string
	for _, need := range needs {
		l := r.at[need]
		if hasEnded := l != nil && l.ended; hasEnded && l.Outcome != Settled && len(l.UnmetNeeds) == 0 {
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

// leaveForNeeds leaves a leaf as it is if another one that it needs failed. What an earlier part of it did is undone,
// whatever its policy says. left says whether it did so.
func (x *executor) leaveForNeeds(ctx context.Context, leaf *plan.Leaf, failed []string) error {
	failure := &plan.NeedsError{Leaves: failed, Why: "failed"}
	if begun := x.begunLeaves[leaf.Path]; begun != nil {
		whole := *leaf
		whole.Turns, whole.Policy.OnExhaust = slices.Concat(begun.turns, leaf.Turns), "rollback"
		x.events.emit(Event{Type: "leaf_resumed", Leaf: leaf.Path})
		x.retrier.usePolicy(x.w, leaf.Path, leaf.Policy)
		return x.endFailed(ctx, &whole, nil, slices.Clip(begun.steps), nil, failure)
	}
	x.report.fail(leaf.Path, failure)
	x.report.leaf(leaf.Path).Outcome = Skipped
	x.paths.keepPaths(leaf.Turns)
	x.report.leaf(leaf.Path).ended = true
	x.events.emit(Event{Type: "leaf_ended", Leaf: leaf.Path, Outcome: Skipped, Message: failure.Error()})
	return nil
}

// acts says whether a leaf has something to do when its turn comes. One that needs others decides by then what the
// last wave may remove of it.
func acts(p *plan.Plan, leaf *plan.Leaf) bool {
	return fires(p, leaf.Path) || sharesInChange(p, leaf) ||
		slices.ContainsFunc(leaf.Turns, func(t *port.Turn) bool { return t.Step != nil || t.Postpone && len(leaf.Needs) > 0 })
}
