package apply

import (
	"context"
	"errors"
	"slices"
	"time"

	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/port"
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

// runLeaf applies a leaf, or one part of it, batch by batch, and calls undoFailedLeaf if anything fails. A returned
// error comes from the journal, and ends the run. Set last for the run's final leaf.
func (x *executor) runLeaf(ctx context.Context, leaf *plan.Leaf, last bool) error {
	var done []*state.Step
	rest := leaf.Turns
	begun := x.unfinishedLeaves[leaf.Path]
	if begun != nil {
		whole := *leaf
		whole.Turns = slices.Concat(begun.turns, leaf.Turns)
		leaf, done = &whole, slices.Clip(begun.steps)
		x.events.emit(Event{Type: "leaf_resumed", Leaf: leaf.Path})
	} else {
		x.events.emit(Event{Type: "leaf_started", Leaf: leaf.Path, Glyphs: countLeafGlyphs(x.plan, leaf)})
	}
	x.monitor.BeginLeaf()
	x.retrier.usePolicy(x.world, leaf.Path, leaf.Policy)
	x.beginUnitWatch(leaf.Policy)
	defer x.endUnitWatch()
	if begun != nil && !begun.firstFailure.IsZero() {
		x.retrier.firstFailure = begun.firstFailure.Add(x.record.now().Sub(begun.pausedAt)) // exclude the time spent in other leaves
	}
	hasImages := false
	for len(rest) > 0 {
		if rest[0].Step == nil {
			rest = rest[1:]
			continue
		}
		batch := x.nextBatch(rest)
		rest = rest[len(batch):]
		if !hasImages && reconcilers.NeedsImagesAhead(batch[0]) {
			if err := x.ensureBegun(); err != nil {
				return err
			}
			if err := x.pullAhead(ctx, leaf.Path, batch[0]); err != nil {
				return x.undoFailedLeaf(ctx, leaf, nil, done, nil, err)
			}
			hasImages = true
		}
		if !onlyWritesOrStops(batch) {
			if err := x.awaitStops(ctx, leaf.Path); err != nil {
				return x.undoFailedLeaf(ctx, leaf, nil, done, nil, err)
			}
		}
		x.prefetch(ctx, leaf.Path, batch[0], done)
		if err := x.fireBeforeBatch(ctx, leaf.Path, batch, &done); err != nil {
			return x.undoFailedLeaf(ctx, leaf, nil, done, nil, err)
		}
		if err := x.awaitUnitsIfUsed(ctx, leaf.Path, keyOfTurn(batch[0])); err != nil {
			return x.undoFailedLeaf(ctx, leaf, nil, done, nil, err)
		}
		steps, failure, err := x.runBatch(ctx, leaf.Path, batch)
		x.recordUnitStart()
		if err != nil {
			return err
		}
		if failure != nil {
			return x.undoFailedLeaf(ctx, leaf, batch, done, steps, failure)
		}
		done = append(done, steps...)
		if whyIrreversible(steps) != nil { // journal the steps as done now, so that a crash recovery keeps them
			if err := x.writer.commit(func(tx *state.Tx) error { return journalDone(tx, done) }); err != nil {
				return err
			}
		}
	}
	if err := x.awaitStops(ctx, leaf.Path); err != nil {
		return x.undoFailedLeaf(ctx, leaf, nil, done, nil, err)
	}
	if leaf.GoesOn {
		return x.commitLeafPart(ctx, leaf, done)
	}
	if failure, err := x.prepareHolderChanges(leaf.Path); err != nil {
		return err
	} else if failure != nil {
		return x.undoFailedLeaf(ctx, leaf, nil, done, nil, failure)
	}
	if err := x.verifyLeaf(ctx, leaf.Path, &done); err != nil {
		return x.undoFailedLeaf(ctx, leaf, nil, done, nil, err)
	}
	return x.commitLeaf(leaf, done, last)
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
		err := x.retry(ctx, leaf, key, func() error { return reconcilers.PullAhead(ctx, x.world, current, later) })
		if end(); err != nil {
			return &stepError{key, err}
		}
	}
	return nil
}

// verifyLeaf fires a leaf's triggers, runs its checks, and syncs its changes to disk. It appends the steps of triggers
// to *done. An error fails the leaf.
func (x *executor) verifyLeaf(ctx context.Context, leaf string, done *[]*state.Step) error {
	err := x.runTriggersAndChecks(ctx, leaf, done)
	if err == nil {
		err = x.checkUnitLogs(ctx)
	}
	if err == nil {
		err = x.awaitEarlierLeaves(ctx, leaf)
	}
	if err == nil && x.record.hasBegun {
		err = x.guard.checkAfterLeaf(ctx, leaf)
	}
	if err == nil {
		err = x.syncLeaf(leaf)
	}
	if err == nil && leaf != plan.WaveLeaf {
		err = ctx.Err() // an interrupt during the leaf's last step
	}
	return err
}

// commitLeaf journals the end of a leaf that succeeded. The last leaf shares the revision's transaction (ADR 0007).
func (x *executor) commitLeaf(leaf *plan.Leaf, done []*state.Step, last bool) error {
	r := x.report.leaf(leaf.Path)
	r.Outcome = r.successOutcome()
	shares := x.updateShares(leaf.Path, r.Outcome)
	end := func(tx *state.Tx) error {
		return errors.Join(x.journalLeafEnd(tx, leaf.Path, r.Outcome, done), shares(tx))
	}
	if last {
		x.writer.enqueue(end) // commitRevision commits this write, and emits "leaf_ended"
		return nil
	}
	if err := x.writer.commit(end); err != nil {
		return err
	}
	x.endLeaf(leaf.Path, r.Outcome)
	return nil
}

// commitLeafPart journals one part of a split leaf as done. Until the leaf ends, a recovery would still undo it.
func (x *executor) commitLeafPart(ctx context.Context, leaf *plan.Leaf, done []*state.Step) error {
	if err := x.flushReconcilers(ctx, leaf.Path); err != nil {
		return x.undoFailedLeaf(ctx, leaf, nil, done, nil, err)
	}
	if err := x.awaitUnits(ctx, leaf.Path); err != nil {
		return x.undoFailedLeaf(ctx, leaf, nil, done, nil, err)
	}
	if err := x.syncLeaf(leaf.Path); err != nil {
		return x.undoFailedLeaf(ctx, leaf, nil, done, nil, err)
	}
	x.unfinishedLeaves[leaf.Path] = &leafProgress{leaf.Turns, done, x.retrier.firstFailure, x.record.now()}
	return x.writer.commit(func(tx *state.Tx) error { return journalDone(tx, done) })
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
			n += len(reconcilers.PartsOf(t.Step))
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
	return tx.LeafEnd(x.record.ID, x.report.leaf(leaf).toJournal(outcome))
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
	x.events.leafEnded(x.report.leaf(leaf))
}

// journalOrder journals the current order of the keys, if the steps applied a glyph whose undo depends on that order.
// This cannot wait for the revision, because the steps stay applied if the run crashes before it.
func (x *executor) journalOrder(tx *state.Tx, done []*state.Step) error {
	for _, s := range done {
		for _, part := range s.Glyphs {
			if part.New != nil && reconcilers.UndoNeeds(part.New) {
				return tx.SetOrder(x.record.Lineage, x.plan.Order(func(key scrolls.Key, leaf string) bool {
					return x.report.leafByPath[leaf] == nil || x.report.keepsOldVersion(key, leaf)
				}))
			}
		}
	}
	return nil
}
