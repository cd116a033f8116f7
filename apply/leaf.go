package apply

import (
	"context"
	"errors"
	"slices"
	"time"

	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/port"
	"golem/state"
)

// fires says whether a leaf has checks to make, or triggers that are due before its turn ends.
func fires(p *plan.Plan, leaf string) bool {
	return slices.ContainsFunc(p.Due, func(d plan.Due) bool { return d.Leaf == leaf && !d.Late }) ||
		slices.ContainsFunc(p.Checks, func(c plan.Check) bool { return c.Leaf == leaf })
}

// A begunLeaf is what earlier parts of a leaf did. The leaf fails as a whole, so they are undone with the rest.
type begunLeaf struct {
	turns        []*port.Turn
	steps        []*state.Step
	firstFailure time.Time // see retrier.firstFailure
	at           time.Time // when its latest part was done
}

// runLeaf carries out one leaf, or a part of it. The leaf's own errors are reported. An error that is returned
// is the journal's, and ends the run. last says that the run's commit follows.
func (x *executor) runLeaf(ctx context.Context, leaf *plan.Leaf, last bool) error {
	var done []*state.Step
	rest := leaf.Turns
	begun := x.begunLeaves[leaf.Path]
	if begun != nil {
		whole := *leaf
		whole.Turns = slices.Concat(begun.turns, leaf.Turns)
		leaf, done = &whole, slices.Clip(begun.steps)
		x.events.emit(Event{Type: "leaf_resumed", Leaf: leaf.Path})
	} else {
		x.events.emit(Event{Type: "leaf_started", Leaf: leaf.Path, Glyphs: countLeaf(x.plan, leaf)})
	}
	x.retrier.usePolicy(x.w, leaf.Path, leaf.Policy)
	x.shareWatch(leaf.Policy)
	defer x.endSharedWatch()
	if begun != nil && !begun.firstFailure.IsZero() {
		x.retrier.firstFailure = begun.firstFailure.Add(x.record.now().Sub(begun.at)) // it does not answer for other leaves' time
	}
	for len(rest) > 0 {
		if rest[0].Step == nil {
			rest = rest[1:]
			continue
		}
		batch := x.nextBatch(rest)
		rest = rest[len(batch):]
		if err := x.fireBefore(ctx, leaf.Path, batch, &done); err != nil {
			return x.endFailed(ctx, leaf, nil, done, nil, err)
		}
		if err := x.awaitStartedFor(ctx, leaf.Path, keyOf(batch[0])); err != nil {
			return x.endFailed(ctx, leaf, nil, done, nil, err)
		}
		steps, failure, err := x.runBatch(ctx, leaf.Path, batch)
		x.noteStarted()
		if err != nil {
			return err
		}
		if failure != nil {
			return x.endFailed(ctx, leaf, batch, done, steps, failure)
		}
		done = append(done, steps...)
		if whyTheyStay(steps) != nil { // a recovery has to know that the steps are finished
			if err := x.writer.do(func(tx *state.Tx) error { return journalDone(tx, done) }); err != nil {
				return err
			}
		}
	}
	if leaf.GoesOn {
		return x.endPart(ctx, leaf, done)
	}
	if err := x.verifyLeaf(ctx, leaf.Path, &done); err != nil {
		return x.endFailed(ctx, leaf, nil, done, nil, err)
	}
	return x.commitLeaf(leaf, done, last)
}

// verifyLeaf fires a leaf's triggers, runs its checks, and syncs its changes. It appends the steps of triggers to done.
// An error fails the leaf.
func (x *executor) verifyLeaf(ctx context.Context, leaf string, done *[]*state.Step) error {
	err := x.fireDue(ctx, leaf, done)
	if err == nil && x.record.begun {
		err = x.guard.judgeLeaf(ctx, leaf)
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
	r.Outcome = r.whole()
	shares := x.updateShares(leaf.Path, r.Outcome)
	end := func(tx *state.Tx) error {
		return errors.Join(x.journalEnd(tx, leaf.Path, r.Outcome, done), shares(tx))
	}
	if last {
		x.writer.enqueue(end) // the revision's commit writes it, and then it is told
		return nil
	}
	if err := x.writer.do(end); err != nil {
		return err
	}
	x.ended(leaf.Path, r.Outcome)
	return nil
}

// endPart journals what a part of a leaf did. The leaf itself has not ended, so a recovery undoes it.
func (x *executor) endPart(ctx context.Context, leaf *plan.Leaf, done []*state.Step) error {
	if err := x.flush(ctx, leaf.Path); err != nil {
		return x.endFailed(ctx, leaf, nil, done, nil, err)
	}
	if err := x.awaitStarted(ctx, leaf.Path); err != nil {
		return x.endFailed(ctx, leaf, nil, done, nil, err)
	}
	if err := x.syncLeaf(leaf.Path); err != nil {
		return x.endFailed(ctx, leaf, nil, done, nil, err)
	}
	x.begunLeaves[leaf.Path] = &begunLeaf{leaf.Turns, done, x.retrier.firstFailure, x.record.now()}
	return x.writer.do(func(tx *state.Tx) error { return journalDone(tx, done) })
}

// countLeaf counts the glyphs in all parts of a leaf, given its first part.
func countLeaf(p *plan.Plan, leaf *plan.Leaf) int {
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
func (x *executor) runBatch(ctx context.Context, leaf string, planned []*port.Turn) (steps []*state.Step, failure, err error) {
	if ctx.Err() != nil {
		return nil, ctx.Err(), nil
	}
	defer x.events.begin(Activity{Leaf: leaf, Key: keyOf(planned[0])})()
	b := &batch{leaf: leaf, rec: reconcilers.Of(planned[0].Request), planned: planned}
	at, failure := x.enactBatch(ctx, b)
	if journal, ok := errors.AsType[*journalError](failure); ok {
		return nil, nil, journal.err
	}
	if len(b.steps) == 0 {
		return nil, failure, nil
	}
	if failure != nil {
		x.report.reportBroken(leaf, b.turns, at, failure)
		return b.steps, &stepError{culprit(b.turns[at], failure), failure}, nil
	}
	for _, t := range b.turns {
		x.w.SetRecord(t.Step, t.Step.After)
		x.sharing.enacted(x.plan, t.Step)
		x.triggers.clearRead(t)
		t.ReleaseMemory()
	}
	x.reportEnacted(leaf, b.turns)
	return b.steps, nil, nil
}

// intend journals everything about the turns that must outlive a crash.
func (x *executor) intend(tx *state.Tx, turns []*port.Turn, steps []*state.Step) error {
	if !x.record.begun {
		if err := x.record.begin(tx); err != nil {
			return err
		}
	}
	for _, t := range turns {
		t.Step.Run = x.record.ID
		x.plan.RedactTurn(t)
	}
	if err := tx.Intend(steps); err != nil {
		return err
	}
	if err := x.triggers.journalCalls(tx, steps); err != nil {
		return err
	}
	for _, t := range turns {
		for _, k := range t.Displaces {
			k.Run, k.Step = x.record.ID, t.Step.ID
			if err := t.MarkSecret(&k); err != nil {
				return err
			}
			if err := tx.Keep(&k); err != nil {
				return err
			}
			x.report.Kept = append(x.report.Kept, k)
		}
	}
	return nil
}

// ensureBegun journals the start of the run, unless that is done.
func (x *executor) ensureBegun() (err error) {
	if !x.record.begun {
		err = x.writer.do(x.record.begin)
		x.record.begun = err == nil
	}
	return err
}

// journalEnd journals that steps are done, and how their leaf ended.
func (x *executor) journalEnd(tx *state.Tx, leaf string, outcome state.Outcome, done []*state.Step) error {
	if err := journalDone(tx, done); err != nil || !x.record.begun {
		return err
	}
	if err := x.journalOrder(tx, done); err != nil {
		return err
	}
	return tx.LeafEnd(x.record.ID, x.report.leaf(leaf).stored(outcome))
}

// journalDone journals that steps are done. Those of an earlier part of their leaf are journaled already.
func journalDone(tx *state.Tx, steps []*state.Step) error {
	return tx.Done(slices.DeleteFunc(slices.Clone(steps), func(s *state.Step) bool { return s.Status == state.Done })...)
}
