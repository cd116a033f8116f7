package apply

import (
	"context"
	"slices"

	"golem/plan"
	"golem/reconcilers/port"
	"golem/reconcilers/port/due"
	"golem/reconcilers/verify/effect"
	"golem/scrolls"
)

// An executor carries out an approved plan, leaf by leaf, and undoes each leaf that fails.
type executor struct {
	planResult
	leafState // of the running leaf

	record    *runRecord
	report    *Report
	events    *emitter
	guard     *healthGuard
	monitor   *effect.Monitor
	store     *store
	writer    *journalWriter
	scheduler *scheduler
	undoer    undoer
	triggers  *triggerQueue
	paths     neededPaths
	shared    sharedKeys
	changes   changeTracker
	undoLook  undoLook

	checkpoints *checkpointTaker // nil unless the run may take checkpoints
	mover       *dataMover       // nil unless the run has moved data

	history           leafHistory
	unfinishedLeaves  map[string]*leafProgress // split leaves that have finished a part, by path
	lastChanges       map[string]lastChanges   // by leaf
	blockedResources  map[string]string        // record key -> the leaf whose change to it could not be undone
	failedUndos       undoFailures             // from earlier runs; shared with the engine, which reports them
	commandUndoLeaves []*plan.Leaf             // leaves that drop a command glyph with an undo; set lazily
	undoneLeaders     []scrolls.Key            // in a rollback, the commands whose followers fire even if the command is idle
	removedUnitErrors []error                  // from the triggers of removed service glyphs; they fail the cleanup
	mayRollBack       bool                     // the whole run may be rolled back after its commit
}

func newExecutor(planned planResult, record *runRecord, report *Report, events *emitter, guard *healthGuard, store *store, writer *journalWriter) *executor {
	x := &executor{
		planResult: planned, record: record, report: report, events: events, guard: guard, store: store, writer: writer,
		leafState: leafState{retrier: *newRetrier(record.host, events, record.now)},
		triggers:  newTriggerQueue(planned.plan, newDueSet(record.Lineage, planned.due), writer, guard.isLive),
		paths:     neededPaths{plan: planned.plan, world: planned.world}, shared: newSharedKeys(), changes: newChangeTracker(),
		history:          newLeafHistory(record.ties),
		unfinishedLeaves: map[string]*leafProgress{}, lastChanges: map[string]lastChanges{}, blockedResources: map[string]string{},
	}
	x.scheduler, x.undoer = x.retrier.scheduler, newUndoer(planned.world, store, writer, &x.retrier)
	x.world.Due = x.triggers.Queue
	x.world.Needed = x.paths.isNeeded
	x.undoLook = newUndoLook(&x.undoer, x.plan)
	return x
}

// journalQueue makes the journal follow the queue: a unit's note at once, and all else with each commit.
func (x *executor) journalQueue() error {
	notes, err := openUnitNotes(x.triggers.Queue, x.writer.journal, x.world.Host, x.unitsRan)
	x.triggers.BeforeAction = func(u *due.Unit) error {
		x.actedOn = append(x.actedOn, u)
		return notes.journalNote(u, x.record.ID)
	}
	x.writer.beforeCommit = append(x.writer.beforeCommit, func() {
		x.writer.enqueue(x.triggers.takeWrites())
		x.writer.enqueue(notes.takeWrite())
	})
	return err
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
	closeRunning(ctx, x.world, x.triggers.Units()) // somebody may have started a unit that an earlier run took down
	defer x.scheduler.abandon()
	defer x.report.unitActions.add(x.triggers.Queue)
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
	err := x.undoLeavesAtFault(ctx)
	x.noteLoadedIfWorse(ctx)
	for _, err := range x.removedUnitErrors {
		x.failFinishedLeaf(plan.WaveLeaf, err)
	}
	return err
}

// runLeaves begins and ends the leaves in order. Light leaves share their watch (open_leaves.go), and the leaves of a
// group share an action (leaf_group.go).
func (x *executor) runLeaves(ctx context.Context, leaves []*plan.Leaf) error {
	for len(leaves) > 0 {
		group := x.groupAt(leaves)
		later := leaves[len(group):]
		isFollowed := func() bool { return len(later) > 0 && x.lightWorkOf(x.groupAt(later)) != nil }
		err := x.schedule(ctx, x.lightWorkOf(group), isFollowed, func() error {
			if len(group) > 1 {
				return x.newLeafGroup(group, later).run(ctx)
			}
			return x.runAlone(ctx, group[0], later)
		})
		if err != nil {
			return err
		}
		leaves = later
	}
	return x.scheduler.finish(ctx)
}

// runAlone runs or skips a leaf that shares no action. The later leaves follow it in the run.
func (x *executor) runAlone(ctx context.Context, leaf *plan.Leaf, later []*plan.Leaf) error {
	x.world.NeededBy = leavesNeeding(leaf.Path, later)
	isSkipped, err := x.skipLeaf(ctx, leaf)
	if err == nil && !isSkipped {
		err = x.runLeaf(ctx, x.adjustSharedTurns(x.postponeRemovals(leaf)), len(later) == 0 && len(x.plan.Wave) == 0)
	}
	if err == nil {
		x.startStoppedAfter(ctx, leaf.Path)
	}
	return err
}

func leavesNeeding(needed string, leaves []*plan.Leaf) (paths []string) {
	for _, leaf := range leaves {
		if slices.Contains(leaf.Needs, needed) && !slices.Contains(paths, leaf.Path) {
			paths = append(paths, leaf.Path)
		}
	}
	return paths
}

// skipLeaf skips a leaf if it has already failed, the run is interrupted, or a leaf that it needs has failed.
func (x *executor) skipLeaf(ctx context.Context, leaf *plan.Leaf) (isSkipped bool, err error) {
	switch failedNeeds := x.report.failedNeeds(leaf.Needs); {
	case x.report.leaf(leaf.Path).hasEnded: // an earlier part of this split leaf failed
	case ctx.Err() != nil && x.unfinishedLeaves[leaf.Path] == nil:
		x.endLeaf(leaf.Path, Skipped)
	case len(failedNeeds) > 0:
		return true, x.skipForFailedNeeds(ctx, leaf, failedNeeds)
	default:
		return false, nil
	}
	x.paths.keep(leaf.Turns)
	return true, nil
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
	x.guard.forgetResults()
	return markUnsynced(x.world.Host)
}

// skipForFailedNeeds skips a leaf whose needed leaves failed. Parts of it that already ran are always undone.
func (x *executor) skipForFailedNeeds(ctx context.Context, leaf *plan.Leaf, failed []string) error {
	failure := &plan.NeedsError{Leaves: failed, Why: "failed"}
	if begun := x.unfinishedLeaves[leaf.Path]; begun != nil {
		whole := *leaf
		whole.Turns, whole.Policy.OnExhaust = slices.Concat(begun.turns, leaf.Turns), "rollback"
		x.events.emit(Event{Type: "leaf_resumed", Leaf: leaf.Path})
		x.retrier.usePolicy(x.world, leaf.Path, leaf.Policy)
		x.firings, x.actedOn = nil, nil
		return x.undoFailedLeaf(ctx, &leafRun{leaf: &whole, done: slices.Clip(begun.steps), failure: failure})
	}
	x.report.addFailure(leaf.Path, failure)
	x.report.leaf(leaf.Path).Outcome = Skipped
	x.paths.keep(leaf.Turns)
	x.report.leaf(leaf.Path).hasEnded = true
	x.triggers.SetFailed(leaf.Path, true)
	x.events.emit(Event{Type: "leaf_ended", Leaf: leaf.Path, Outcome: Skipped, Message: failure.Error()})
	return nil
}

// mustRun reports whether the executor has to run a leaf. A leaf that depends on others runs even if its only work is
// removals postponed to the cleanup, because a failed dependency must cancel those removals.
func mustRun(p *plan.Plan, leaf *plan.Leaf) bool {
	hasWorkWithoutStep := hasTriggersOrChecks(p, leaf.Path) || sharesChangingKey(p, leaf) || hasNewSource(p, leaf)
	return hasWorkWithoutStep ||
		slices.ContainsFunc(leaf.Turns, func(t *port.Turn) bool { return t.Step != nil || (t.Postpone && len(leaf.Needs) > 0) })
}

// hasTriggersOrChecks reports whether a leaf has checks, or triggers that fire before it ends.
func hasTriggersOrChecks(p *plan.Plan, leaf string) bool {
	return slices.ContainsFunc(p.Due, func(d plan.Due) bool { return d.Leaf == leaf && !d.Late }) ||
		slices.ContainsFunc(p.Checks, func(c plan.Check) bool { return c.Leaf == leaf })
}
