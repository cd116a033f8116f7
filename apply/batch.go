package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/upgrade"
	"golem/scrolls"
	"golem/state"
)

// A batch is a group of turns whose intents are journaled in one transaction.
type batch struct {
	leaf       string
	reconciler *port.ResourceType
	planned    []*port.Turn
	turns      []*port.Turn  // recomputed from the current host; empty if nothing is left to do
	steps      []*state.Step // set once the intents are journaled
	applied    int           // the number of turns that a failed attempt has completed; a retry skips them
}

// runBatch applies a batch of turns, and updates the report. A non-nil failure means that the leaf has failed, and the
// caller must undo the returned steps. A non-nil err is a journal error.
func (x *executor) runBatch(ctx context.Context, leaf string, planned []*port.Turn) (steps []*state.Step, failure, err error) {
	if ctx.Err() != nil {
		return nil, ctx.Err(), nil
	}
	defer x.events.beginActivity(Activity{Leaf: leaf, Key: keyOfTurn(planned[0])})()
	b := &batch{leaf: leaf, reconciler: plan.TypeOfRequest(planned[0].Request), planned: planned}
	x.undoer.times.beforeBatch(planned)
	x.monitor.BeforeBatch(planned[0].Sort)
	at, failure := x.applyWithRetries(ctx, b)
	if journal, ok := errors.AsType[*journalError](failure); ok {
		return nil, nil, journal.err
	}
	if len(b.steps) == 0 {
		return nil, failure, nil
	}
	if failure != nil {
		x.report.markFailedBatch(leaf, b.turns, at, failure)
		return b.steps, &stepError{failedKeyInTurn(b.turns[at], failure), failure}, nil
	}
	for _, t := range b.turns {
		x.world.SetRecord(t.Step, t.Step.After)
		x.shared.recordStep(x.plan, t.Step)
		x.triggers.serveStartedUnit(t)
		x.monitor.AddTurn(t)
		t.ReleaseMemory()
	}
	x.undoer.times.expect(x.plan.Triggers)
	x.recordChanges(leaf, b.turns)
	x.reportApplied(leaf, b.turns)
	x.report.addUnfinishedRemovals(leaf, b.steps)
	return b.steps, nil, nil
}

// applyWithRetries prepares and applies a batch, and returns the index of the failed turn, if any. Once the intents are
// journaled, a retry reuses them: undoing the failed attempt restores the state that they describe.
func (x *executor) applyWithRetries(ctx context.Context, b *batch) (failed int, err error) {
	retried := false
	tries, err := x.retrier.run(ctx, b.leaf, func() (scrolls.Key, error) {
		if len(b.steps) == 0 {
			if err := x.prepareBatch(ctx, b); err != nil || len(b.steps) == 0 {
				return failedKey(err), err
			}
		}
		var err error
		if failed, err = x.undoLook.around(ctx, b.reconciler, b.turns, func() (int, error) { return x.applyTurns(ctx, b) }); err != nil {
			return keyOfTurn(b.turns[failed]), err
		}
		return "", nil
	}, func(failure error) error {
		retried = true
		if len(b.steps) == 0 {
			x.world.Forget() // drop cached observations: the host may change before the retry
			return nil
		}
		return x.undoAttempt(context.WithoutCancel(ctx), b.turns[b.applied:], failure)
	})
	if len(b.steps) > 0 || retried {
		x.report.leaf(b.leaf).recordAttempts(tries)
	}
	return failed, err
}

// applyTurns has the reconciler apply a batch and verify the result. It marks the host as needing a full sync, except
// for paths: their reconciler syncs each change itself, so that writing one file does not wait for every disk.
func (x *executor) applyTurns(ctx context.Context, b *batch) (failed int, err error) {
	x.guard.forgetResults()
	if b.turns[0].Sort != port.PathSort {
		defer x.beginHostWrite()()
	}
	for _, t := range b.turns[b.applied:] {
		t.Warnings = nil // the report shows only the warnings that Enact adds
	}
	failed, err = b.reconciler.Enact(ctx, x.world, x.store, b.turns[b.applied:])
	failed += b.applied
	if partial, ok := errors.AsType[*port.PartialError](err); ok {
		b.applied = failed
		return failed, partial.Err
	}
	if b.reconciler.Verify != nil && err == nil {
		return b.reconciler.Verify(ctx, x.world, b.turns)
	}
	return failed, err
}

// undoAttempt undoes a failed attempt at a batch, so that the next attempt starts from the same state.
func (x *executor) undoAttempt(ctx context.Context, turns []*port.Turn, failure error) error {
	defer x.beginHostWrite()()
	for _, t := range slices.Backward(turns) {
		if err := plan.TypeOfStep(t.Step).Undo(ctx, x.world, x.store, t.Step); err != nil && !port.IsGone(err) {
			return &attemptUndoError{t.Step, err, failure}
		}
	}
	return nil
}

// journalIntents journals everything that a recovery needs if golem crashes during these turns.
func (x *executor) journalIntents(tx *state.Tx, turns []*port.Turn, steps []*state.Step) error {
	if !x.record.hasBegun {
		if err := x.record.begin(tx); err != nil {
			return err
		}
	}
	for _, t := range turns {
		t.Step.Run = x.record.ID
		x.plan.RedactTurn(t)
	}
	if err := x.dropReplacedUndos(tx, turns); err != nil {
		return err
	}
	if err := tx.Intend(steps); err != nil {
		return err
	}
	if err := x.triggers.journalRequests(tx, steps); err != nil {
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

// reportApplied marks the glyphs of finished turns as applied, and emits an event for each.
func (x *executor) reportApplied(leaf string, turns []*port.Turn) {
	more := countGlyphs(turns)
	for _, t := range turns {
		if left := plan.RemainingOf(t); left != nil {
			left.Name, left.Reason = x.world.Host.Secrets.Redact(left.Name), x.world.Host.Secrets.Redact(left.Reason)
			byProduct := *plan.TellByProduct(t)
			byProduct.Obstacle = x.world.Host.Secrets.Redact(byProduct.Obstacle)
			x.report.byProducts[*left] = byProduct
			x.report.Remains = append(x.report.Remains, *left)
		}
		x.report.addCommits(leaf, t)
		if l := x.report.leafByPath[leaf]; l != nil {
			l.notes = append(l.notes, t.Notes...)
		}
		for _, w := range t.Warnings {
			x.report.addLateWarning(plan.Warning{Leaf: leaf, Key: string(w.Key), Argument: w.Argument, Message: x.plan.Redact(w.Message)})
		}
		for _, c := range t.Changes { // the plan may not have known a removal's final verb
			if c.Op != state.Remove || c.Verb == "" || t.WentEarlier {
				continue
			}
			if g := x.report.glyph(leaf, c.Key); g != nil {
				g.verb = plan.VerbOf(c)
			}
		}
		if t.Reboot != "" {
			x.report.rebootReasons = append(x.report.rebootReasons, x.world.Host.Secrets.Redact(t.Reboot))
		}
		for _, left := range slices.Concat(t.KeptData, t.Remains) {
			name, why := x.world.Host.Secrets.Redact(host.Quoted(left.Name)), x.world.Host.Secrets.Redact(left.Why)
			if remains := (plan.Remaining{Name: name, Reason: why}); !slices.Contains(x.report.Remains, remains) {
				x.report.Remains = append(x.report.Remains, remains) // a package and its dependency may report the same path
				x.report.isData[remains] = slices.Contains(t.KeptData, left)
			}
		}
		for _, part := range upgrade.PartsOf(t.Step) {
			x.report.setGlyphOutcome(leaf, part, Applied)
			ev := Event{Type: "enacted", Leaf: leaf, Key: string(part.Key), Op: string(part.Op), Unchanged: !part.Changed}
			ev.Description = port.DescriptionOf(part.New)
			if g := x.report.glyph(leaf, part.Key); g != nil {
				left, isPath := host.NodeIn(t.Leaves)
				wentWithPackage := t.LastWave && isPath && left.Type == host.Absent
				isDeclaredUnit := t.Sort == port.UnitSort && g.Op != state.Remove
				isDone := isDeclaredUnit || wentWithPackage || t.WentEarlier
				g.doneByEarlierStep = isDone && !g.verb.Silent()
				ev.Did = g.Did()
			}
			more--
			ev.More = more > 0
			x.events.emit(ev)
		}
	}
}

// A journalError wraps a failed journal write. It is not retried, and ends the whole run.
type journalError struct{ err error }

func (e *journalError) Error() string { return e.err.Error() }

// prepareBatch plans a batch again from the current host, saves the data that its undo needs, and journals its intents.
// After an error the host is unchanged, and the call can be retried.
func (x *executor) prepareBatch(ctx context.Context, b *batch) error {
	turns, err := x.replanBatch(ctx, b)
	if err == nil {
		err = x.takeCheckpointsBefore(ctx, turns)
	}
	if err != nil || len(turns) == 0 {
		x.discardTurns(turns)
		return err
	}
	steps := make([]*state.Step, len(turns))
	for i, t := range turns {
		steps[i] = t.Step
	}
	var captureErr error // comes from the host, so it fails only the leaf
	err = x.writer.commitWithoutSync(func(tx *state.Tx) error {
		if captureErr = b.reconciler.Capture(ctx, x.world, x.store, turns); captureErr != nil {
			return captureErr
		}
		return x.journalIntents(tx, turns, steps)
	})
	x.checkpoints.recordDownload(turns, captureErr)
	if captureErr != nil {
		x.discardTurns(turns)
		return batchError(turns, captureErr)
	}
	if err != nil {
		return &journalError{err}
	}
	x.record.hasBegun = true
	x.changes.recordTurns(turns)
	b.turns, b.steps = turns, steps
	ev := Event{Type: "enacting", Leaf: b.leaf, Glyphs: countGlyphs(turns)}
	if i := slices.IndexFunc(steps, func(s *state.Step) bool { return len(s.Glyphs) > 0 }); i >= 0 {
		ev.Key, ev.Op = string(steps[i].Glyphs[0].Key), string(steps[i].Glyphs[0].Op)
		if turns[i].Acts {
			ev.Description = port.DescriptionOf(steps[i].Glyphs[0].New)
		}
	}
	x.events.emit(ev)
	return nil
}

// canReuseObservations reports whether turns can still rely on the plan's observations.
func (x *executor) canReuseObservations() bool {
	return x.changes.isAsPlanned() && len(x.blockedResources)+len(x.excluded)+len(x.paths.remaining) == 0
}

// discardTurns reverts the in-memory ledger changes of turns that will not be applied.
func (x *executor) discardTurns(turns []*port.Turn) {
	for _, t := range slices.Backward(turns) {
		restoreRecord(x.world, t.Step)
	}
}

func keyOfTurn(t *port.Turn) scrolls.Key {
	if t.Step == nil {
		return scrolls.Key(t.Resource)
	}
	return keyOfStep(t.Step)
}

func keyOfStep(s *state.Step) scrolls.Key {
	if len(s.Glyphs) > 0 {
		return s.Glyphs[0].Key
	}
	if s.Before != nil && len(s.Before.Layers) == 1 { // the step undoes an old version of the glyph
		return s.Before.Layers[0].Key
	}
	return scrolls.Key(s.Resource)
}

func turnHasKey(t *port.Turn, key scrolls.Key) bool {
	return keyOfTurn(t) == key || (t.Step != nil && slices.ContainsFunc(t.Step.Glyphs, func(part state.StepGlyph) bool { return part.Key == key }))
}

// replanBatch computes a batch's turns again from the current host. It fails if the host has changed since the plan, so
// that nothing unapproved is applied. Even with an error, it returns the turns that may have changed the in-memory
// ledger.
func (x *executor) replanBatch(ctx context.Context, b *batch) ([]*port.Turn, error) {
	var turns []*port.Turn
	for _, planned := range b.planned {
		t, err := x.replanTurn(ctx, b, planned)
		if t != nil && t.Step != nil { // no step: an earlier leaf's failure left nothing to do
			turns = append(turns, t)
		}
		if err != nil {
			return turns, &stepError{keyOfTurn(planned), err}
		}
		if x.shared.isSubstitute(planned) {
			x.report.addSubstitute(b.leaf, x.shared.substitutes[planned.Step], t)
		}
		hasHealed := t.Step == nil && onlyRepairs(planned)
		if hasHealed {
			x.report.addSubstitute(b.leaf, planned, t) // so the report names no action on its units
		}
		if hasHealed || (t.Step == nil && planned.Deferred != nil) {
			x.report.markNothingToDo(b.leaf, planned)
		}
	}
	if len(turns) == 0 {
		return nil, nil
	}
	if err := b.reconciler.PlanBatch(ctx, x.world, turns); err != nil {
		return turns, batchError(turns, err)
	}
	if now, ok := turns[0].BatchPlan.(port.Sight); ok && len(turns) == len(b.planned) && !slices.ContainsFunc(b.planned, isDeferred) {
		if approved := b.planned[0].BatchPlan; approved != nil && !now.Same(approved) && !x.isPlannedElsewhere(now) {
			return turns, batchError(turns, fmt.Errorf("apply %s: %w", keyOfTurn(turns[0]), replace.ErrMoved))
		}
	}
	for _, t := range turns { // steps that remove by-products, like parent directories, have no leaf yet
		t.Step.Lineage, t.Step.Leaf = cmp.Or(t.Lineage, x.record.Lineage), b.leaf
		x.labelSharedParts(t.Step)
		if err := checkApproved(t); err != nil {
			return turns, err
		}
		if err := dependents().NoteDependents(ctx, x.world, t); err != nil {
			return turns, &stepError{keyOfTurn(t), err}
		}
	}
	return turns, nil
}

// onlyRepairs reports whether a turn only repairs drift, which may end by itself.
func onlyRepairs(t *port.Turn) bool {
	return len(t.Changes) > 0 && !slices.ContainsFunc(t.Changes, func(c port.Change) bool { return c.Op != state.Repair })
}

func isDeferred(t *port.Turn) bool { return t.Deferred != nil }

// replanTurn computes one turn again from the current host.
func (x *executor) replanTurn(ctx context.Context, b *batch, planned *port.Turn) (*port.Turn, error) {
	if planned.ByProduct() { // reuse the planned turn: the reconciler checks a by-product while removing it
		planned.Step.Leaf = b.leaf
		if err := b.reconciler.Prepare(ctx, x.world, planned); err != nil {
			return nil, err
		}
		return planned, nil
	}
	isSubstitute := x.shared.isSubstitute(planned)
	if err := x.report.checkPrerequisites(planned); err != nil && !isSubstitute {
		return nil, err
	}
	name := host.RecordKey(planned.Sort, planned.Resource)
	r := planned.Request
	r.Record, r.Previous, r.Planned = x.world.Records[name], x.changes.latestTurns[name], planned
	r.Leaf, r.Foreseen, r.NoDiff, r.Steady = b.leaf, nil, true, x.canReuseObservations()
	// This turn reruns a command glyph whose undo failed. Simulate that undo, as the plan did, so that leftovers of the
	// earlier execution do not satisfy the command's guards.
	if s := x.undoReplacedBy(planned); s != nil {
		if err := b.reconciler.Foresee(ctx, x.world, s); err != nil {
			return nil, err
		}
	}
	t, err := b.reconciler.Turn(ctx, x.world, r)
	if err != nil {
		return t, err
	}
	if t == planned { // the reconciler found the planned turn still valid
		return t, b.reconciler.Prepare(ctx, x.world, t)
	}
	if r.Shares {
		x.changes.latestTurns[name] = t
	}
	// Check this before changedExternally: the plan assumed that pending undos would succeed.
	if err := x.checkNotBlocked(t); err != nil {
		return t, err
	}
	if !isSubstitute && x.changes.changedExternally(x.plan, planned, t) {
		return t, fmt.Errorf("apply %s: %w", keyOfTurn(planned), replace.ErrMoved)
	}
	return t, b.reconciler.Prepare(ctx, x.world, t)
}

// isPlannedElsewhere reports whether golem has undone a leaf or a command, and each result of a recomputed batch appears in
// some planned batch. Such a batch starts from another state, or takes over the failed leaf's work, but is still approved.
func (x *executor) isPlannedElsewhere(now port.Sight) bool {
	parts, ok := now.(port.Parted)
	hasFailedLeaf := slices.ContainsFunc(x.report.Leaves, func(l *LeafReport) bool { return l.Outcome == RolledBack || l.Outcome == Kept })
	if !ok || (!hasFailedLeaf && !x.changes.undidProgram) {
		return false
	}
	var planned []any
	for _, leaf := range x.plan.Leaves {
		for _, t := range leaf.Turns {
			if t.BatchPlan != nil {
				planned = append(planned, t.BatchPlan)
			}
		}
	}
	return parts.Among(planned)
}
