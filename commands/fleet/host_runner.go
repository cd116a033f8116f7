package fleet

import (
	"context"
	"sync"

	"golem/commands/display"
	"golem/commands/fleet/rollout"
)

// A hostRunner carries out the decisions of a rollout.Rollout. scroll_runner.go applies each of a host's scrolls, undo.go has
// the rollbacks, and dependents.go the checks.
type hostRunner struct {
	fleet  *Fleet
	atWork sync.Map // has a key for each *hostRun that is being changed
}

func newHostRunner(f *Fleet) *hostRunner {
	return &hostRunner{fleet: f}
}

// rollOut applies the approved plans, and notes in the hosts which of them were not undone for the sake of others.
func (r *hostRunner) rollOut(ctx context.Context, batches [][]*hostRun) {
	f := r.fleet
	isShown := map[*hostRun]bool{}
	for _, h := range f.order.Dependents(filter(f.hosts, (*hostRun).hasPendingPlan)) {
		isShown[h] = f.Root == "" && !h.hasFailed()
	}
	f.progress.start(filter(f.hosts, func(h *hostRun) bool { return h.hasPendingPlan() || isShown[h] || f.willReturn(h) }))
	defer r.watchInterrupt(ctx)()
	decisions := rollout.Rollout[*hostRun]{
		Order: f.order, Hosts: r, Batches: batches, IsBatched: f.Batch.IsSet(), MaxFailures: f.MaxFailures, RollbackAll: f.RollbackAll,
		Pace: f.pace(), Migrations: f.migrations, Drainer: f.drainer, MayDrainLast: f.mayDrainLast,
	}
	held := decisions.Run(ctx)
	for _, h := range decisions.Spared {
		h.drain.isSpared = true
	}
	for h, awaited := range held {
		h.isHeld = true
		if h.keepsChanges() {
			h.staysFor = filter(awaited, func(other *hostRun) bool { return held[other] == nil })
		}
	}
}

// Each implements rollout.Hosts.
func (r *hostRunner) Each(ctx context.Context, hosts []*hostRun, mayStart func(*hostRun) bool, do func(*hostRun)) {
	r.fleet.forEachHost(ctx, hosts, mayStart, do)
}

// Status implements rollout.Hosts.
func (r *hostRunner) Status(h *hostRun) rollout.Status {
	switch {
	case h.health.hasFailed():
		return rollout.Failed
	case h.hasPendingPlan():
		return rollout.Pending
	case h.hasTarget(func(t *target) bool { return t.stopsRollout() && !r.fleet.isOnlyWorseUndo(t) }):
		return rollout.Failed
	case h.hasTarget(r.fleet.isOnlyWorseUndo):
		return rollout.Worse
	case h.hasTarget((*target).stopsDependents), h.hasTarget((*target).isWaiting):
		return rollout.Paused
	}
	return rollout.Done
}

// isOnlyWorseUndo reports whether a destroy or a rollback has made all its changes, and has only broken a check or is not in effect.
func (f *Fleet) isOnlyWorseUndo(t *target) bool {
	hasOtherError := t.err != nil || len(t.postRunErrors) > 0
	return f.Command.IsUndo && t.applyOutcome.failsOnlyAfterwards() && !hasOtherError
}

// MayHaveChanged implements rollout.Hosts.
func (*hostRunner) MayHaveChanged(h *hostRun) bool { return h.hasTarget((*target).mayHaveChanged) }

// WasTried implements rollout.Hosts.
func (*hostRunner) WasTried(h *hostRun) bool {
	return h.hasTarget(func(t *target) bool { return t.mayHaveChanged() || t.reboot != nil })
}

// IsHalted implements rollout.Hosts.
func (r *hostRunner) IsHalted() bool { return r.fleet.drainer.IsHalted() }

// Apply implements rollout.Hosts. It drains a host once, applies its scrolls, and undrains the host if h.mayServe().
func (r *hostRunner) Apply(ctx context.Context, h *hostRun) {
	r.atWork.Store(h, true)
	defer r.atWork.Delete(h)
	if err := r.fleet.drainer.Drain(ctx, h); err != nil {
		h.fail(err)
		return
	}
	if h.sequence.Apply(ctx); h.mayServe() {
		r.fleet.drainer.Undrain(ctx, h, h.isDestroy())
	}
}

// watchInterrupt prints the hosts that are still applying when ctx is cancelled. Call the returned function before
// printing the results.
func (r *hostRunner) watchInterrupt(ctx context.Context) (end func()) {
	return display.OnInterrupt(ctx, func() {
		text := "interrupted; no other host is begun."
		if busy := filter(r.fleet.hosts, func(h *hostRun) bool { _, is := r.atWork.Load(h); return is }); len(busy) > 0 {
			text += " Waiting for " + joinNames(busy) + " to undo the unfinished part. Press Ctrl-C again to quit at once; that goes on without golem."
		}
		if drained := filter(r.fleet.hosts, r.fleet.isDrained); len(drained) > 0 {
			text += " Drained now: " + joinNames(drained) + "."
		}
		r.fleet.progress.pause(func() { r.fleet.Screen.PrintMessage(text) })
	})
}
