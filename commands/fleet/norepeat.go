package fleet

import (
	"context"
	"fmt"

	"golem/apply"
	"golem/commands/fleet/rollout"
)

// shareBlocks replans the hosts on which an unattended run must skip leaves because of other hosts.
func (f *Fleet) shareBlocks(ctx context.Context) {
	withBlocks := f.filterTargets(func(t *target) bool { return t.firstOutcome != nil && len(t.firstOutcome.Blocks) > 0 })
	// An earlier scroll may give changes to one that has none yet.
	mayChange := f.filterTargets(func(t *target) bool { return t.hasPendingPlan() || (t.firstOutcome != nil && len(t.earlier) > 0) })
	for _, t := range mayChange {
		t.blocked = blocksOfPeers(t, withBlocks)
	}
	blockFutileRetries(f.order, f.hosts)
	f.forEachParallel(ctx, mayChange, func(t *target) bool { return len(t.blocked) > 0 && t.hasPendingPlan() && !t.isWaiting() }, func(t *target) {
		t.firstOutcome, t.err = f.runRemote(ctx, t, t.command, f.withSavedPlan(t, JobOptions{StopAfterPlan: true, ApprovedPlan: t.firstOutcome.Shown}), "planning")
	})
}

// blocksOfPeers returns the leaves that --no-repeat skips only on other hosts with t's scroll. Without these blocks, a host
// that missed a bad release would receive it after other hosts had rolled it back.
func blocksOfPeers(t *target, all []*target) apply.Blocks {
	blocks := apply.Blocks{}
	for _, other := range all {
		if other.firstOutcome == nil || other.name() != t.name() {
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
func blockFutileRetries(order *rollout.Order[*hostRun], all []*hostRun) {
	byName := map[string]*hostRun{}
	for _, h := range all {
		byName[h.Name] = h
	}
	futile := order.FutileRetries(func(h *hostRun) rollout.Attempt[*hostRun] {
		return rollout.CombineAttempts(convertEach(h.targets(), func(t *target) (a rollout.Attempt[*hostRun]) {
			if t.firstOutcome != nil {
				a.IsIdle, a.IsBarred = !t.hasPendingPlan() && !t.hasFailed(), t.isBarred()
			}
			if t.isRetry() {
				a.IsRetry, a.Broke = true, byName[t.firstOutcome.Retry.Broke]
			}
			return a
		}))
	})
	for h, cause := range futile {
		where := "this host or on " + cause.Name
		if cause == h {
			where = "this host"
		}
		for _, t := range filter(h.targets(), (*target).isRetry) {
			t.blocked.CoverScroll(fmt.Sprintf("--rollback-all undid this version (%s@%d), and the new commit corrects nothing on %s",
				t.firstOutcome.Scroll, t.firstOutcome.Retry.Revision, where))
		}
	}
}

// isBarred reports whether --no-repeat skips the whole scroll. The scroll must have been planned.
func (t *target) isBarred() bool {
	return t.firstOutcome.Blocks.CoversScroll() || t.blocked.CoversScroll()
}

func (t *target) isRetry() bool {
	return t.hasPendingPlan() && t.firstOutcome.Retry != nil && !t.isBarred()
}
