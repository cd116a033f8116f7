package apply

import (
	"context"
	"errors"
	"slices"
	"time"

	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/state"
)

// enact runs the plan, leaf by leaf, then the last wave, and commits the revision.
func (e *engine) enact(ctx context.Context) error {
	var acting []*plan.Leaf
	began := map[string]bool{}
	for _, leaf := range e.plan.Leaves {
		if e.acts(leaf) || began[leaf.Path] {
			acting, began[leaf.Path] = append(acting, leaf), true
			continue
		}
		if !leaf.GoesOn {
			e.report.leaf(leaf.Path).Outcome = Settled
		}
	}
	for i, leaf := range acting {
		if e.report.leaf(leaf.Path).ended { // an earlier part failed
			e.keepPaths(leaf.Turns)
			continue
		}
		if ctx.Err() != nil && e.begunLeaves[leaf.Path] == nil {
			e.report.leaf(leaf.Path).Outcome = Skipped
			e.keepPaths(leaf.Turns)
			e.ended(leaf.Path, Skipped)
			continue
		}
		if left, err := e.leaveForNeeds(ctx, leaf); left || err != nil {
			if err != nil {
				return e.journalFailed(err)
			}
			continue
		}
		if err := e.runLeaf(ctx, e.withShares(e.holdBack(leaf)), i == len(acting)-1 && len(e.plan.Wave) == 0); err != nil {
			return e.journalFailed(err)
		}
	}
	if err := e.runLastWave(ctx); err != nil {
		return e.journalFailed(err)
	}
	e.fireLate(ctx)
	e.lookAfter(ctx)
	if err := e.commit(); err != nil {
		return e.journalFailed(err)
	}
	if e.returnsAsWorse() {
		if err := e.returnOwnRun(); err != nil {
			return e.journalFailed(err)
		}
	}
	if e.Reboots && !e.report.Partial() {
		return ctx.Err() // Rebooter.Note ends this run
	}
	if err := e.clearStepLogs(); err != nil {
		return e.journalFailed(err)
	}
	return ctx.Err()
}

// runLastWave removes the directories that golem made and that nothing needs any more, deepest first. What a
// leaf that failed or was not reached may need stays, so by-products are looked up again.
func (e *engine) runLastWave(ctx context.Context) error {
	if ctx.Err() != nil || e.Lineage == port.UpgradeLineage {
		return nil
	}
	e.keepPostponed()
	e.listInForce()
	turns := slices.DeleteFunc(slices.Clone(e.plan.Wave), func(t *port.Turn) bool {
		return t.ByProduct() || e.needed(port.ResourceName(t.Sort, t.Resource))
	})
	swept, err := reconcilers.Sweep(ctx, e.w)
	if ctx.Err() != nil {
		return nil // the next run does the rest of the wave; this one is committed
	}
	if err != nil {
		return err
	}
	for _, t := range swept {
		if t.Step == nil { // it stays for a later run
			e.report.Remains = append(e.report.Remains, *plan.RemainingOf(t))
			continue
		}
		t.Lineage, t.Step.Lineage = e.Lineage, e.Lineage
		turns = append(turns, t)
	}
	if len(turns) == 0 {
		return nil
	}
	reconcilers.SortWave(turns)
	return e.runLeaf(ctx, e.holdBack(&plan.Leaf{Path: plan.WaveLeaf, Policy: e.plan.PolicyAt(""), Turns: turns}), true)
}

// fires says whether a leaf has checks to make, or triggers that are due before its turn ends.
func (e *engine) fires(leaf string) bool {
	return slices.ContainsFunc(e.plan.Due, func(d plan.Due) bool { return d.Leaf == leaf && !d.Late }) ||
		slices.ContainsFunc(e.plan.Checks, func(c plan.Check) bool { return c.Leaf == leaf })
}

// journalFailed marks an error of the journal itself, without which golem must not act.
func (e *engine) journalFailed(err error) error {
	if e.begun || e.report.Recovered != nil {
		return &TouchedError{err}
	}
	return err
}

// keepPaths remembers that what these turns would have removed is still there.
func (e *engine) keepPaths(turns []*port.Turn) {
	for _, t := range turns {
		record := e.w.Records[host.RecordKey(t.Sort, t.Resource)]
		if record == nil {
			continue
		}
		e.remaining = append(e.remaining, port.ResourceName(t.Sort, t.Resource))
		for _, layer := range record.Layers {
			e.remaining = append(e.remaining, reconcilers.Keeps(e.w, record.Resource, layer.Glyph)...)
		}
	}
}

// keepPostponed keeps what a leaf that failed had left to the last wave. A part of a leaf that has nothing else is never run.
func (e *engine) keepPostponed() {
	for _, part := range e.plan.Leaves {
		if r := e.report.at[part.Path]; r != nil && (r.Outcome == RolledBack || r.Outcome == Kept) {
			e.keepPaths(slices.DeleteFunc(slices.Clone(part.Turns), func(t *port.Turn) bool { return !t.Postpone }))
		}
	}
}

// A begunLeaf is what earlier parts of a leaf did. The leaf fails as a whole, so they are undone with the rest.
type begunLeaf struct {
	turns   []*port.Turn
	steps   []*state.Step
	retries retries
	at      time.Time // when its latest part was done
}

// runLeaf carries out one leaf, or a part of it. The leaf's own errors are reported. An error that is returned
// is the journal's, and ends the run. last says that the run's commit follows.
func (e *engine) runLeaf(ctx context.Context, leaf *plan.Leaf, last bool) error {
	var done []*state.Step
	rest := leaf.Turns
	if begun := e.begunLeaves[leaf.Path]; begun != nil {
		whole := *leaf
		whole.Turns = slices.Concat(begun.turns, leaf.Turns)
		leaf, done = &whole, slices.Clip(begun.steps)
		e.tell(Event{Type: "leaf_resumed", Leaf: leaf.Path})
	} else {
		e.tell(Event{Type: "leaf_started", Leaf: leaf.Path, Glyphs: e.countLeaf(leaf)})
	}
	e.beginLeaf(leaf.Path, leaf.Policy)
	e.shareWatch(leaf.Policy)
	defer e.endSharedWatch()
	if begun := e.begunLeaves[leaf.Path]; begun != nil && !begun.retries.firstFailure.IsZero() {
		e.retries.firstFailure = begun.retries.firstFailure.Add(e.Now().Sub(begun.at)) // it does not answer for other leaves' time
	}
	for len(rest) > 0 {
		if rest[0].Step == nil {
			rest = rest[1:]
			continue
		}
		batch := e.nextBatch(rest)
		rest = rest[len(batch):]
		if err := e.fireBefore(ctx, leaf.Path, batch, &done); err != nil {
			return e.endFailed(ctx, leaf, nil, done, nil, err)
		}
		if err := e.awaitStartedFor(ctx, leaf.Path, keyOf(batch[0])); err != nil {
			return e.endFailed(ctx, leaf, nil, done, nil, err)
		}
		steps, failure, err := e.runBatch(ctx, leaf.Path, batch)
		e.noteStarted()
		if err != nil {
			return err
		}
		if failure != nil {
			return e.endFailed(ctx, leaf, batch, done, steps, failure)
		}
		done = append(done, steps...)
		if whyTheyStay(steps) != nil { // a recovery has to know that the steps are finished
			if err := e.do(func(tx *state.Tx) error { return journalDone(tx, done) }); err != nil {
				return err
			}
		}
	}
	if leaf.GoesOn {
		return e.endPart(ctx, leaf, done)
	}
	if err := e.fireDue(ctx, leaf.Path, &done); err != nil {
		return e.endFailed(ctx, leaf, nil, done, nil, err)
	}
	if err := e.judgeLeaf(ctx, leaf.Path); err != nil {
		return e.endFailed(ctx, leaf, nil, done, nil, err)
	}
	if err := e.syncLeaf(leaf.Path); err != nil {
		return e.endFailed(ctx, leaf, nil, done, nil, err)
	}
	if err := ctx.Err(); err != nil && leaf.Path != plan.WaveLeaf { // in the leaf's last step
		return e.endFailed(ctx, leaf, nil, done, nil, err)
	}
	r := e.report.leaf(leaf.Path)
	r.Outcome = r.whole()
	shares := e.updateShares(leaf.Path, r.Outcome)
	end := func(tx *state.Tx) error {
		return errors.Join(e.journalEnd(tx, leaf.Path, r.Outcome, done), shares(tx))
	}
	if last {
		e.enqueue(end) // the revision's commit writes it, and then it is told
		return nil
	}
	if err := e.do(end); err != nil {
		return err
	}
	e.ended(leaf.Path, r.Outcome)
	return nil
}

// endPart journals what a part of a leaf did. The leaf itself has not ended, so a recovery undoes it.
func (e *engine) endPart(ctx context.Context, leaf *plan.Leaf, done []*state.Step) error {
	if err := e.flush(ctx, leaf.Path); err != nil {
		return e.endFailed(ctx, leaf, nil, done, nil, err)
	}
	if err := e.awaitStarted(ctx, leaf.Path); err != nil {
		return e.endFailed(ctx, leaf, nil, done, nil, err)
	}
	if err := e.syncLeaf(leaf.Path); err != nil {
		return e.endFailed(ctx, leaf, nil, done, nil, err)
	}
	e.begunLeaves[leaf.Path] = &begunLeaf{leaf.Turns, done, e.retries, e.Now()}
	return e.do(func(tx *state.Tx) error { return journalDone(tx, done) })
}

// countLeaf counts the glyphs in all parts of a leaf, given its first part.
func (e *engine) countLeaf(leaf *plan.Leaf) int {
	n := countGlyphs(leaf.Turns)
	if !leaf.GoesOn {
		return n
	}
	for _, part := range e.plan.Leaves {
		if part != leaf && part.Path == leaf.Path {
			n += countGlyphs(part.Turns)
		}
	}
	return n
}

// countGlyphs counts what turns are about.
func countGlyphs(turns []*port.Turn) int {
	n := 0
	for _, t := range turns {
		if t.Step != nil {
			n += len(reconcilers.PartsOf(t.Step))
		}
	}
	return n
}

// A batch has the turns whose intents share one commit.
type batch struct {
	leaf    string
	rec     port.Reconciler
	planned []*port.Turn
	turns   []*port.Turn  // worked out again from the host as it is now; empty: nothing is left to do
	steps   []*state.Step // whose intents are on disk
}

// runBatch looks again, journals the intents, and acts. failure is the leaf's own error. The steps then still
// have to be undone.
func (e *engine) runBatch(ctx context.Context, leaf string, planned []*port.Turn) (steps []*state.Step, failure, err error) {
	if ctx.Err() != nil {
		return nil, ctx.Err(), nil
	}
	defer e.progress.begin(Activity{Leaf: leaf, Key: keyOf(planned[0])})()
	b := &batch{leaf: leaf, rec: reconcilers.Of(planned[0].Request), planned: planned}
	at, failure := e.enactBatch(ctx, b)
	if journal, ok := errors.AsType[*journalError](failure); ok {
		return nil, nil, journal.err
	}
	if len(b.steps) == 0 {
		return nil, failure, nil
	}
	if failure != nil {
		e.reportBroken(leaf, b.turns, at, failure)
		return b.steps, &stepError{culprit(b.turns[at], failure), failure}, nil
	}
	for _, t := range b.turns {
		e.w.SetRecord(t.Step, t.Step.After)
		e.sharing.enacted(e.plan, t.Step)
		e.triggers.clearRead(t)
		t.ReleaseMemory()
	}
	e.reportEnacted(leaf, b.turns)
	return b.steps, nil, nil
}

// intend journals everything about the turns that must outlive a crash.
func (e *engine) intend(tx *state.Tx, turns []*port.Turn, steps []*state.Step) error {
	if !e.begun {
		if err := e.begin(tx); err != nil {
			return err
		}
	}
	for _, t := range turns {
		t.Step.Run = e.Run.ID
		e.plan.RedactTurn(t)
	}
	if err := tx.Intend(steps); err != nil {
		return err
	}
	if err := e.triggers.journalCalls(tx, steps); err != nil {
		return err
	}
	for _, t := range turns {
		for _, k := range t.Displaces {
			k.Run, k.Step = e.Run.ID, t.Step.ID
			if err := t.MarkSecret(&k); err != nil {
				return err
			}
			if err := tx.Keep(&k); err != nil {
				return err
			}
			e.report.Kept = append(e.report.Kept, k)
		}
	}
	return nil
}

// begin journals that the run begins.
func (e *engine) begin(tx *state.Tx) error {
	e.Run.ID, e.Run.Lineage = 0, e.Lineage
	if err := tx.Begin(&e.Run); err != nil {
		return err
	}
	if err := errors.Join(e.journalPending(tx), e.guard.journalBaseline(tx, e.Run.ID)); err != nil {
		return err
	}
	if e.Scroll != nil && e.Scroll.Defaulted && e.plan.Revision == 0 {
		return tx.BindLineage(e.Lineage, e.Scroll.Dir)
	}
	return nil
}

// journalEnd journals that steps are done, and how their leaf ended.
func (e *engine) journalEnd(tx *state.Tx, leaf string, outcome state.Outcome, done []*state.Step) error {
	if err := journalDone(tx, done); err != nil || !e.begun {
		return err
	}
	if err := e.journalOrder(tx, done); err != nil {
		return err
	}
	return tx.LeafEnd(e.Run.ID, e.report.leaf(leaf).stored(outcome))
}

// journalDone journals that steps are done. Those of an earlier part of their leaf are journaled already.
func journalDone(tx *state.Tx, steps []*state.Step) error {
	return tx.Done(slices.DeleteFunc(slices.Clone(steps), func(s *state.Step) bool { return s.Status == state.Done })...)
}
