package apply

import (
	"context"
	"errors"
	"slices"
	"time"

	"golem/plan"
	"golem/reconcilers/port"
	"golem/reconcilers/upgrade"
	"golem/scrolls"
	"golem/state"
)

// A leafProgress holds the work of a leaf's earlier parts. The plan may split a leaf, so that other leaves run in
// between. It still fails as a whole: if a later part fails, these steps are undone too.
type leafProgress struct {
	turns        []*port.Turn
	steps        []*state.Step
	firstFailure time.Time // see retrier.firstFailure
	pausedAt     time.Time // when the leaf's latest part finished
}

// A leafRun is a leaf that has begun, together with its earlier parts.
type leafRun struct {
	leaf    *plan.Leaf
	done    []*state.Step // the steps of the finished batches, and of triggers
	earlier int           // the number of steps in done that earlier parts have made

	failure error         // nil unless the leaf has failed
	batch   []*port.Turn  // the failed batch, or nil
	failed  []*state.Step // the steps of that batch
}

// runLeaf applies a leaf, or one part of it, and calls undoFailedLeaf if anything fails. A returned error comes from the
// journal, and ends the run. Set last for the run's final leaf.
func (x *executor) runLeaf(ctx context.Context, leaf *plan.Leaf, last bool) error {
	defer x.endUnitWatch()
	run, err := x.writeLeaf(ctx, leaf)
	switch {
	case err != nil:
		return err
	case run.failure != nil:
		return x.undoFailedLeaf(ctx, run)
	case leaf.GoesOn:
		return x.commitLeafPart(ctx, run)
	}
	for {
		if run.failure = x.verifyLeaf(ctx, leaf.Path, &run.done); run.failure == nil {
			return x.commitLeaf(run, last)
		}
		if mayGoOn, err := x.settleFailure(ctx, run); err != nil || !mayGoOn {
			return err
		}
	}
}

// writeLeaf begins or resumes a leaf, and applies its turns batch by batch. A returned error comes from the journal.
func (x *executor) writeLeaf(ctx context.Context, leaf *plan.Leaf) (run *leafRun, err error) {
	run = x.beginLeaf(leaf)
	hasImages := false
	for rest := leaf.Turns; len(rest) > 0 && run.failure == nil; {
		if rest[0].Step == nil {
			rest = rest[1:]
			continue
		}
		batch := x.nextBatch(rest)
		rest = rest[len(batch):]
		if !hasImages && needsImagesAhead(batch[0]) {
			if err := x.ensureBegun(); err != nil {
				return nil, err
			}
			if run.failure = x.pullAhead(ctx, leaf.Path, batch[0]); run.failure != nil {
				return run, nil
			}
			hasImages = true
		}
		if err := x.writeBatch(ctx, run, batch); err != nil {
			return nil, err
		}
	}
	if run.failure == nil {
		run.failure = x.awaitStops(ctx, leaf.Path)
	}
	if run.failure == nil && !leaf.GoesOn {
		run.failure, err = x.prepareHolderChanges(leaf.Path)
	}
	if run.failure == nil && err == nil && hasNewSource(x.plan, leaf) {
		err = x.ensureBegun()
	}
	return run, err
}

// beginLeaf makes a leaf the running one, and reports its start. A leaf that has begun earlier keeps its finished steps.
func (x *executor) beginLeaf(leaf *plan.Leaf) *leafRun {
	run, begun := &leafRun{leaf: leaf}, x.unfinishedLeaves[leaf.Path]
	if begun != nil {
		whole := *leaf
		whole.Turns = slices.Concat(begun.turns, leaf.Turns)
		run.leaf, run.done, run.earlier = &whole, slices.Clip(begun.steps), len(begun.steps)
	}
	if begun != nil || x.report.leaf(leaf.Path).isRepeated {
		x.events.emit(Event{Type: "leaf_resumed", Leaf: leaf.Path})
	} else {
		x.events.emit(Event{Type: "leaf_started", Leaf: leaf.Path, Glyphs: countLeafGlyphs(x.plan, leaf)})
	}
	x.monitor.BeginLeaf()
	x.retrier.usePolicy(x.world, leaf.Path, leaf.Policy)
	x.firings, x.actedOn = nil, nil
	x.beginUnitWatch(leaf.Policy)
	if begun != nil && !begun.firstFailure.IsZero() {
		x.retrier.firstFailure = begun.firstFailure.Add(x.record.now().Sub(begun.pausedAt)) // exclude the time spent in other leaves
	}
	return run
}

// writeBatch applies one batch of a leaf, and records its steps or its failure in run.
func (x *executor) writeBatch(ctx context.Context, run *leafRun, batch []*port.Turn) error {
	leaf := run.leaf.Path
	if !onlyWritesOrStops(batch) {
		if run.failure = x.awaitStops(ctx, leaf); run.failure != nil {
			return nil
		}
	}
	x.prefetch(ctx, leaf, batch[0], run.done)
	if run.failure = x.fireBeforeBatch(ctx, leaf, batch, &run.done); run.failure != nil {
		return nil
	}
	if run.failure = x.awaitUnitsIfUsed(ctx, leaf, keyOfTurn(batch[0])); run.failure != nil {
		return nil
	}
	x.recordStarts(batch)
	steps, failure, err := x.runBatch(ctx, leaf, batch)
	x.recordUnitStart()
	if err != nil || failure != nil {
		run.failure, run.batch, run.failed = failure, batch, steps
		return err
	}
	run.done = append(run.done, steps...)
	if whyIrreversible(steps) != nil { // journal the steps as done now, so that a crash recovery keeps them
		return x.writer.commit(func(tx *state.Tx) error { return journalDone(tx, run.done) })
	}
	return nil
}

// pullAhead pulls the images of the compose projects that follow the current turn in its leaf.
func (x *executor) pullAhead(ctx context.Context, leaf string, current *port.Turn) error {
	var turns []*port.Turn
	for _, part := range x.plan.Leaves {
		if part.Path == leaf {
			turns = append(turns, part.Turns...)
		}
	}
	at := slices.IndexFunc(turns, func(t *port.Turn) bool { return t.Sort == current.Sort && t.Resource == current.Resource })
	for _, later := range turns[at+1:] {
		if later.Sort != current.Sort {
			continue
		}
		key := keyOfTurn(later)
		end := x.events.beginActivity(Activity{Leaf: leaf, Key: key})
		err := x.retry(ctx, leaf, key, func() error { return port.TypeOf(current.Sort).Images.PullAhead(ctx, x.world, current, later) })
		if end(); err != nil {
			return &stepError{key, err}
		}
	}
	return nil
}

// verifyLeaf fires a leaf's triggers, runs its checks, and syncs its changes to disk. It appends the steps of triggers
// to *done. An error fails the leaf.
func (x *executor) verifyLeaf(ctx context.Context, leaf string, done *[]*state.Step) error {
	if err := x.runTriggers(ctx, leaf, done); err != nil {
		return err
	}
	x.scheduler.awaitServers(ctx, x.world.UpTime)
	if err := x.runChecks(ctx, leaf); err != nil {
		return err
	}
	return x.verifyEnd(ctx, leaf)
}

// verifyEnd looks at the result of one leaf or a group after the watch, and syncs the changes to disk.
func (x *executor) verifyEnd(ctx context.Context, leaves ...string) error {
	first := leaves[0]
	if err := x.checkUnitLogs(ctx); err != nil {
		return err
	}
	if err := x.awaitEarlierLeaves(ctx, leaves); err != nil {
		return err
	}
	for _, leaf := range leaves {
		if !x.record.hasBegun {
			break
		}
		if err := x.guard.checkAfterLeaf(ctx, leaf); err != nil {
			return err
		}
	}
	if err := x.syncLeaf(first); err != nil || first == plan.WaveLeaf {
		return err
	}
	return ctx.Err() // an interrupt during the leaf's last step
}

// commitLeaf journals the end of a leaf that succeeded. The last leaf shares the revision's transaction.
func (x *executor) commitLeaf(run *leafRun, last bool) error {
	r := x.report.leaf(run.leaf.Path)
	x.closeNotes()
	x.enqueueEnd(run, x.updateShares(r.Leaf, r.successOutcome()))
	if last {
		return nil // commitRevision commits the queued write, and emits "leaf_ended"
	}
	if err := x.writer.commit(noExtraWrite); err != nil {
		return err
	}
	x.endLeaf(r.Leaf, r.Outcome)
	return nil
}

// enqueueEnd queues the end of a leaf that succeeded, together with the write from updateShares.
func (x *executor) enqueueEnd(run *leafRun, shares func(*state.Tx) error) {
	r := x.report.leaf(run.leaf.Path)
	r.Outcome = r.successOutcome()
	x.history.add(run)
	x.writer.enqueue(func(tx *state.Tx) error {
		return errors.Join(x.journalLeafEnd(tx, r.Leaf, r.Outcome, run.done), shares(tx))
	})
}

// commitLeafPart journals one part of a split leaf as done. Until the leaf ends, a recovery would still undo it.
func (x *executor) commitLeafPart(ctx context.Context, run *leafRun) error {
	leaf := run.leaf.Path
	run.failure = x.flushReconcilers(ctx, leaf)
	if run.failure == nil {
		run.failure = x.awaitUnits(ctx, leaf)
	}
	if run.failure == nil {
		run.failure = x.syncLeaf(leaf)
	}
	if run.failure != nil {
		return x.undoFailedLeaf(ctx, run)
	}
	x.closeNotes()
	x.unfinishedLeaves[leaf] = &leafProgress{run.leaf.Turns, run.done, x.retrier.firstFailure, x.record.now()}
	return x.writer.commit(func(tx *state.Tx) error { return journalDone(tx, run.done) })
}

// countLeafGlyphs counts the glyphs in all parts of a leaf, given its first part.
func countLeafGlyphs(p *plan.Plan, leaf *plan.Leaf) int {
	n := countGlyphs(leaf.Turns)
	if !leaf.GoesOn {
		return n
	}
	for _, part := range p.Leaves {
		if part != leaf && part.Path == leaf.Path {
			n += countGlyphs(part.Turns)
		}
	}
	return n
}

func countGlyphs(turns []*port.Turn) int {
	n := 0
	for _, t := range turns {
		if t.Step != nil {
			n += len(upgrade.PartsOf(t.Step))
		}
	}
	return n
}

func (x *executor) ensureBegun() (err error) {
	if !x.record.hasBegun {
		err = x.writer.commit(x.record.begin)
		x.record.hasBegun = err == nil
	}
	return err
}

func (x *executor) journalLeafEnd(tx *state.Tx, leaf string, outcome state.Outcome, done []*state.Step) error {
	if err := journalDone(tx, done); err != nil || !x.record.hasBegun {
		return err
	}
	if err := x.journalOrder(tx, done); err != nil {
		return err
	}
	return x.record.journalOutcome(tx, x.report.leaf(leaf).toJournal(outcome))
}

// journalDone marks steps as done in the journal, skipping those that are already marked.
func journalDone(tx *state.Tx, steps []*state.Step) error {
	return tx.Done(slices.DeleteFunc(slices.Clone(steps), func(s *state.Step) bool { return s.Status == state.Done })...)
}

// syncLeaf syncs the work of a leaf ahead of its commit, so that an error fails the leaf and not the run.
func (x *executor) syncLeaf(leaf string) error {
	defer x.events.beginActivity(Activity{Leaf: leaf, What: "writing to the disk"})()
	return x.world.Host.Sync()
}

// endLeaf reports a leaf's outcome. The leaf's steps must be journaled first.
func (x *executor) endLeaf(leaf string, outcome state.Outcome) {
	x.report.leaf(leaf).Outcome = outcome
	x.changes.recordLeafOutcome(outcome)
	x.triggers.SetFailed(leaf, outcome != Settled)
	x.events.leafEnded(x.report.leaf(leaf))
}

// journalOrder journals the current order of the keys, if the steps applied a glyph whose undo depends on that order.
// This cannot wait for the revision, because the steps stay applied if the run crashes before it.
func (x *executor) journalOrder(tx *state.Tx, done []*state.Step) error {
	for _, s := range done {
		for _, part := range s.Glyphs {
			if part.New != nil && port.UndoNeeds(part.New) {
				return tx.SetOrder(x.record.Lineage, x.plan.Order(func(key scrolls.Key, leaf string) bool {
					return x.report.leafByPath[leaf] == nil || x.report.keepsOldVersion(key, leaf)
				}))
			}
		}
	}
	return nil
}
