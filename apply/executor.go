package apply

import (
	"context"
	"slices"

	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// An executor carries out an approved plan, leaf by leaf, and undoes each leaf that fails.
type executor struct {
	planResult
	record    *runRecord
	report    *Report
	events    *emitter
	guard     *healthGuard
	monitor   *reconcilers.Monitor
	store     *store
	writer    *journalWriter
	retrier   *retrier
	scheduler *scheduler
	undoer    undoer
	triggers  *triggerQueue
	paths     neededPaths
	shared    sharedKeys
	changes   changeTracker
	watch     unitWatch

	checkpoints *checkpointTaker // nil unless the run may take checkpoints
	mover       *dataMover       // nil unless the run has moved data

	unfinishedLeaves  map[string]*leafProgress // split leaves that have finished a part, by path
	blockedResources  map[string]string        // record key -> the leaf whose change to it could not be undone
	failedUndos       undoFailures             // from earlier runs; shared with the engine, which reports them
	commandUndoLeaves []*plan.Leaf             // leaves that drop a command glyph with an undo; set lazily
	undoneLeaders     []scrolls.Key            // in a rollback, the commands whose followers fire even if the command is idle
	removedUnitErrors []error                  // from the triggers of removed service glyphs; they fail the cleanup
	mayRollBack       bool                     // the whole run may be rolled back after its commit
	isRefiring        bool                     // triggers are firing after the undo of their leaf
}

func newExecutor(planned planResult, record *runRecord, report *Report, events *emitter, guard *healthGuard, store *store, writer *journalWriter) *executor {
	retrier := newRetrier(record.host, events, record.now)
	x := &executor{
		planResult: planned, record: record, report: report, events: events, guard: guard,
		store: store, writer: writer, retrier: retrier, scheduler: retrier.scheduler, undoer: undoer{planned.world, store, writer, retrier},
		triggers: newTriggerQueue(planned.plan, newDueSet(record.Lineage, planned.due, writer)),
		paths:    neededPaths{plan: planned.plan, world: planned.world}, shared: newSharedKeys(), changes: newChangeTracker(),
		unfinishedLeaves: map[string]*leafProgress{}, blockedResources: map[string]string{},
	}
	x.world.Needed = x.paths.isNeeded
	return x
}

// run applies each leaf, cleans up, and fires the triggers that are still due. A leaf's failure is added to the report,
// and the later leaves still run. A returned error, like one from the journal, aborts the apply.
func (x *executor) run(ctx context.Context) error {
	var active []*plan.Leaf
	isActive := map[string]bool{}
	for _, leaf := range x.plan.Leaves {
		if mustRun(x.plan, leaf) || isActive[leaf.Path] {
			active, isActive[leaf.Path] = append(active, leaf), true
		} else if !leaf.GoesOn {
			x.report.leaf(leaf.Path).Outcome = Settled
		}
	}
	defer x.scheduler.abandon()
	if err := x.runLeaves(ctx, active); err != nil {
		return err
	}
	if err := x.runCleanup(ctx); err != nil {
		return err
	}
	if err := x.fireLateTriggers(ctx); err != nil {
		return err
	}
	x.startRest(ctx)
	for _, err := range x.removedUnitErrors {
		x.failFinishedLeaf(plan.WaveLeaf, err)
	}
	return nil
}

// runLeaves begins and ends the leaves in order. Light leaves share their watch; see open_leaves.go.
func (x *executor) runLeaves(ctx context.Context, leaves []*plan.Leaf) error {
	for i, leaf := range leaves {
		later := leaves[i+1:]
		isFollowed := func() bool { return len(later) > 0 && x.lightWorkOf(later[0]) != nil }
		err := x.schedule(ctx, x.lightWorkOf(leaf), isFollowed, func() error {
			x.world.NeededBy = leavesNeeding(leaf.Path, later)
			if err := x.runOrSkipLeaf(ctx, leaf, len(later) == 0 && len(x.plan.Wave) == 0); err != nil {
				return err
			}
			x.startStoppedAfter(ctx, leaf.Path)
			return nil
		})
		if err != nil {
			return err
		}
	}
	return x.scheduler.finish(ctx)
}

func leavesNeeding(needed string, leaves []*plan.Leaf) (paths []string) {
	for _, leaf := range leaves {
		if slices.Contains(leaf.Needs, needed) && !slices.Contains(paths, leaf.Path) {
			paths = append(paths, leaf.Path)
		}
	}
	return paths
}

// runOrSkipLeaf runs a leaf, unless it has already failed, the run is interrupted, or a leaf that it needs has failed.
func (x *executor) runOrSkipLeaf(ctx context.Context, leaf *plan.Leaf, isLast bool) error {
	switch failedNeeds := x.report.failedNeeds(leaf.Needs); {
	case x.report.leaf(leaf.Path).hasEnded: // an earlier part of this split leaf failed
	case ctx.Err() != nil && x.unfinishedLeaves[leaf.Path] == nil:
		x.endLeaf(leaf.Path, Skipped)
	case len(failedNeeds) > 0:
		return x.skipForFailedNeeds(ctx, leaf, failedNeeds)
	default:
		return x.runLeaf(ctx, x.adjustSharedTurns(x.postponeRemovals(leaf)), isLast)
	}
	x.paths.keep(leaf.Turns)
	return nil
}

// retry retries an operation under the leaf's policy, and records the attempts in the report.
func (x *executor) retry(ctx context.Context, leaf string, key scrolls.Key, attempt func() error) error {
	tries, err := x.retrier.runForKey(ctx, leaf, key, attempt)
	if x.isRefiring {
		tries = nil
	}
	if r := x.report.leafByPath[leaf]; r != nil { // the cleanup has a report only if it changes something
		r.recordAttempts(tries)
	}
	return err
}

func (x *executor) beginHostWrite() (end func()) {
	x.guard.cached = checkResults{}
	return markUnsynced(x.world.Host)
}

// failedNeeds returns the leaves that failed, among the given leaves and their direct or indirect dependencies. The
// search stops at a failed leaf, but continues through one that was skipped because a dependency failed.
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

// skipForFailedNeeds skips a leaf whose needed leaves failed. Parts of it that already ran are always undone.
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

// mustRun reports whether the executor has to run a leaf. A leaf that depends on others runs even if its only work is
// removals postponed to the cleanup, because a failed dependency must cancel those removals.
func mustRun(p *plan.Plan, leaf *plan.Leaf) bool {
	return hasTriggersOrChecks(p, leaf.Path) || sharesChangingKey(p, leaf) ||
		slices.ContainsFunc(leaf.Turns, func(t *port.Turn) bool { return t.Step != nil || (t.Postpone && len(leaf.Needs) > 0) })
}

// hasTriggersOrChecks reports whether a leaf has checks, or triggers that fire before it ends.
func hasTriggersOrChecks(p *plan.Plan, leaf string) bool {
	return slices.ContainsFunc(p.Due, func(d plan.Due) bool { return d.Leaf == leaf && !d.Late }) ||
		slices.ContainsFunc(p.Checks, func(c plan.Check) bool { return c.Leaf == leaf })
}
