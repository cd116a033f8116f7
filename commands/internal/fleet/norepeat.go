package fleet

import (
	"context"
	"fmt"

	"golem/apply"
	"golem/commands/internal/rollout"
)

// shareBlocks replans the hosts on which --no-repeat must skip leaves because of other hosts.
func (f *Fleet) shareBlocks(ctx context.Context) {
	pending := f.filterTargets((*target).hasPendingPlan)
	for _, t := range pending {
		t.blocked = blocksOfPeers(t, f.targets)
	}
	blockFutileRetries(f.order, f.targets)
	f.forEachParallel(ctx, pending, func(t *target) bool { return len(t.blocked) > 0 }, func(t *target) {
		t.firstOutcome, t.err = f.runRemote(ctx, t, t.command, f.withSavedPlan(t, JobOptions{StopAfterPlan: true, ApprovedPlan: t.firstOutcome.Shown}), "planning")
	})
}

// blocksOfPeers returns the leaves that --no-repeat skips only on other hosts with t's scroll. Without these blocks, a host
// that missed a bad release would receive it after other hosts had rolled it back.
func blocksOfPeers(t *target, all []*target) apply.Blocks {
	blocks := apply.Blocks{}
	for _, other := range all {
		if other.firstOutcome == nil || other.firstOutcome.Scroll != t.firstOutcome.Scroll {
			continue
		}
		for leaf, reason := range other.firstOutcome.Blocks {
			if t.firstOutcome.Blocks[leaf] == "" && blocks[leaf] == "" {
				blocks[leaf] = "on " + other.Name + ", " + reason
			}
		}
	}
	return blocks
}

// blockFutileRetries blocks a version that --rollback-all has undone, if the new commit does not correct the cause.
func blockFutileRetries(order *rollout.Order[*target], all []*target) {
	byName := map[string]*target{}
	for _, t := range all {
		byName[t.Name] = t
	}
	futile := order.FutileRetries(func(t *target) (a rollout.Attempt[*target]) {
		o := t.firstOutcome
		if o == nil {
			return a
		}
		a.IsIdle, a.IsBarred = !t.hasPendingPlan() && !t.hasFailed(), o.Blocks.CoversScroll() || t.blocked.CoversScroll()
		if t.hasPendingPlan() && o.Retry != nil && !a.IsBarred {
			a.IsRetry, a.Broke = true, byName[o.Retry.Broke]
		}
		return a
	})
	for t, cause := range futile {
		t.blocked.CoverScroll(fmt.Sprintf("--rollback-all undid this version (%s@%d), and the new commit corrects nothing on this host or on %s",
			t.firstOutcome.Scroll, t.firstOutcome.Retry.Revision, cause.Name))
	}
}
