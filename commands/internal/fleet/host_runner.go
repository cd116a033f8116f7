package fleet

import (
	"context"
	"sync"

	"golem/commands/internal/display"
	"golem/commands/internal/rollout"
)

// A hostRunner carries out the decisions of a rollout.Rollout. undo.go has its rollbacks, reboot.go its reboots, and
// dependents.go its checks.
type hostRunner struct {
	fleet  *Fleet
	atWork sync.Map // has a key for each *target that is being changed
}

func newHostRunner(f *Fleet) *hostRunner {
	return &hostRunner{fleet: f}
}

// rollOut applies the approved plans, and notes in the targets which hosts were not undone for the sake of others.
func (r *hostRunner) rollOut(ctx context.Context, batches [][]*target) {
	f := r.fleet
	isShown := map[*target]bool{}
	for _, t := range f.order.Dependents(f.filterTargets((*target).hasPendingPlan)) {
		isShown[t] = f.Root == "" && !t.hasFailed()
	}
	f.progress.start(f.filterTargets(func(t *target) bool { return t.hasPendingPlan() || isShown[t] || f.willReturn(t) }))
	defer r.watchInterrupt(ctx)()
	decisions := rollout.Rollout[*target]{
		Order: f.order, Hosts: r, Batches: batches, IsBatched: f.Batch.IsSet(), MaxFailures: f.MaxFailures, RollbackAll: f.RollbackAll,
		Migrations: f.migrations, Drainer: f.drainer, MayDrainLast: f.mayDrainLast,
	}
	held := decisions.Run(ctx)
	for _, t := range decisions.Spared {
		t.drain.isSpared = true
	}
	for t, awaited := range held {
		t.isHeld = true
		if t.keepsChanges() {
			t.staysFor = filterTargets(awaited, func(other *target) bool { return held[other] == nil })
		}
	}
}

// Each implements rollout.Hosts.
func (r *hostRunner) Each(ctx context.Context, targets []*target, mayStart func(*target) bool, do func(*target)) {
	r.fleet.forEachParallel(ctx, targets, mayStart, do)
}

// Status implements rollout.Hosts.
func (r *hostRunner) Status(t *target) rollout.Status {
	hasOtherError := t.err != nil || len(t.postRunErrors) > 0
	switch {
	case t.health.hasFailed():
		return rollout.Failed
	case t.hasPendingPlan():
		return rollout.Pending
	case r.fleet.Command.IsUndo && t.applyOutcome.isOnlyWorse() && !hasOtherError:
		return rollout.Worse
	case t.stopsRollout():
		return rollout.Failed
	case t.stopsDependents():
		return rollout.Paused
	}
	return rollout.Done
}

// MayHaveChanged implements rollout.Hosts.
func (*hostRunner) MayHaveChanged(t *target) bool { return t.mayHaveChanged() }

// IsHalted implements rollout.Hosts.
func (r *hostRunner) IsHalted() bool { return r.fleet.drainer.IsHalted() }

// Apply implements rollout.Hosts. It drains a host, applies its plan, confirms and reboots as needed, and
// undrains the host if t.isConsistent().
func (r *hostRunner) Apply(ctx context.Context, t *target) {
	r.atWork.Store(t, true)
	defer r.atWork.Delete(t)
	if t.err = r.fleet.drainer.Drain(ctx, t); t.err != nil {
		return
	}
	t.applyOutcome, t.err = r.fleet.runRemote(ctx, t, t.command, r.fleet.withSavedPlan(t, JobOptions{ApprovedPlan: t.firstOutcome.Shown, OutcomeID: newTicket()}), "applying")
	t.scroll, t.firstOutcome.Shown = nil, nil
	r.fleet.pins.share(t.applyOutcome)
	if t.err == nil && t.applyOutcome.AwaitsConfirmation {
		r.fleet.confirmHost(ctx, t)
	}
	if succeeded := t.err == nil && len(t.postRunErrors) == 0; succeeded {
		r.rebootIfRequested(ctx, t, t.applyOutcome)
	}
	if t.isConsistent() {
		r.fleet.drainer.Undrain(ctx, t, t.isDestroy())
	}
}

// watchInterrupt prints the hosts that are still applying when ctx is cancelled. Call the returned function before
// printing the results.
func (r *hostRunner) watchInterrupt(ctx context.Context) (end func()) {
	return display.OnInterrupt(ctx, func() {
		text := "interrupted; no other host is begun."
		if busy := r.fleet.filterTargets(func(t *target) bool { _, is := r.atWork.Load(t); return is }); len(busy) > 0 {
			text += " Waiting for " + joinNames(busy) + " to undo the unfinished part. Press Ctrl-C again to quit at once; that goes on without golem."
		}
		if drained := r.fleet.filterTargets(r.fleet.isDrained); len(drained) > 0 {
			text += " Drained now: " + joinNames(drained) + "."
		}
		r.fleet.progress.pause(func() { r.fleet.Screen.PrintMessage(text) })
	})
}
