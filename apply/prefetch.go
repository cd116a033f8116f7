package apply

import (
	"context"
	"iter"
	"slices"

	"golem/plan"
	"golem/reconcilers/port"
	"golem/state"
)

// prefetch lets the kind of a batch download the files of later leaves with its own. done has the leaf's steps so far.
// If any of them changed more than a path, a service may be down, and must not wait for the downloads of other leaves.
func (x *executor) prefetch(ctx context.Context, leaf string, first *port.Turn, done []*state.Step) {
	own, canPrefetch := first.Work.(port.Prefetcher)
	if !canPrefetch || slices.ContainsFunc(done, func(s *state.Step) bool { return s.Sort != port.PathSort }) {
		return
	}
	defer x.events.beginActivity(Activity{Leaf: leaf, Key: keyOfTurn(first)})()
	own.Prefetch(ctx, x.world, turnsFrom(x.plan, first))
}

// turnsFrom yields the turns of the plan's leaves in order, beginning with first. It skips the turns with nothing to do.
func turnsFrom(p *plan.Plan, first *port.Turn) iter.Seq[*port.Turn] {
	return func(yield func(*port.Turn) bool) {
		isReached := false
		for _, leaf := range p.Leaves {
			for _, t := range leaf.Turns {
				isReached = isReached || t == first
				if isReached && t.Step != nil && !yield(t) {
					return
				}
			}
		}
	}
}
