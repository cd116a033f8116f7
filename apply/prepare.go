package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"golem/reconcilers"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/swap"
	"golem/scrolls"
	"golem/state"
)

// A journalError wraps a failed journal write. It is not retried, and ends the whole run.
type journalError struct{ err error }

func (e *journalError) Error() string { return e.err.Error() }

// prepareBatch plans a batch again from the current host, saves the data that its undo needs, and journals its intents.
// After an error the host is unchanged, and the call can be retried.
func (x *executor) prepareBatch(ctx context.Context, b *batch) error {
	turns, err := x.replanBatch(ctx, b)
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

// A stepError attaches the key of the failed glyph to an error.
type stepError struct {
	key scrolls.Key
	err error
}

func (e *stepError) Error() string { return e.err.Error() }
func (e *stepError) Unwrap() error { return e.err }

// batchError attaches the key of the batch's failed turn to err.
func batchError(turns []*port.Turn, err error) error {
	return &stepError{keyOfTurn(turns[port.TurnAt(err)]), err}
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

// failedKeyInTurn returns the glyph of the turn that the error names, or else the turn's first glyph.
func failedKeyInTurn(t *port.Turn, failure error) scrolls.Key {
	var about interface{ About() []scrolls.Key }
	if errors.As(failure, &about) && t.Step != nil {
		for _, part := range t.Step.Glyphs {
			if slices.Contains(about.About(), part.Key) {
				return part.Key
			}
		}
	}
	return keyOfTurn(t)
}

func turnHasKey(t *port.Turn, key scrolls.Key) bool {
	return keyOfTurn(t) == key || t.Step != nil && slices.ContainsFunc(t.Step.Glyphs, func(part state.StepGlyph) bool { return part.Key == key })
}

// replanBatch computes a batch's turns again from the current host. It fails if the host has changed since the plan, so
// that nothing unapproved is applied. Even with an error, it returns the turns that may have changed the in-memory
// ledger.
func (x *executor) replanBatch(ctx context.Context, b *batch) ([]*port.Turn, error) {
	var turns []*port.Turn
	for _, planned := range b.planned {
		t, err := x.replanTurn(ctx, b, planned)
		if t != nil && t.Step != nil { // else an earlier leaf's failure left nothing to do here
			turns = append(turns, t)
		}
		if err != nil {
			return turns, &stepError{keyOfTurn(planned), err}
		}
		if x.shared.isSubstitute(planned) {
			x.report.addSubstitute(b.leaf, x.shared.substitutes[planned.Step], t)
		}
		if t.Step == nil && planned.Deferred != nil {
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
			return turns, batchError(turns, fmt.Errorf("apply %s: %w", keyOfTurn(turns[0]), swap.ErrMoved))
		}
	}
	for _, t := range turns { // the steps of by-products have no leaf yet
		t.Step.Lineage, t.Step.Leaf = x.record.Lineage, b.leaf
		if err := checkApproved(t); err != nil {
			return turns, err
		}
		if err := reconcilers.NoteDependents(ctx, x.world, t); err != nil {
			return turns, &stepError{keyOfTurn(t), err}
		}
	}
	return turns, nil
}

func isDeferred(t *port.Turn) bool { return t.Deferred != nil }

// replanTurn computes one turn again from the current host.
func (x *executor) replanTurn(ctx context.Context, b *batch, planned *port.Turn) (*port.Turn, error) {
	if planned.ByProduct() { // not planned again: the reconciler checks it when it removes it
		planned.Step.Leaf = b.leaf
		if err := b.reconciler.Prepare(x.world, planned); err != nil {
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
	t, err := b.reconciler.Turn(ctx, x.world, r)
	if err != nil {
		return t, err
	}
	if t == planned { // the reconciler found the planned turn still valid
		return t, b.reconciler.Prepare(x.world, t)
	}
	if r.Shares {
		x.changes.latestTurns[name] = t
	}
	if !isSubstitute && x.changes.changedExternally(x.plan, planned, t) {
		return t, fmt.Errorf("apply %s: %w", keyOfTurn(planned), swap.ErrMoved)
	}
	if leaf, blocked := x.blockedResources[name]; blocked {
		subject := planned.Resource
		if !reconcilers.Shared(planned.Sort) {
			subject = string(keyOfTurn(planned))
		}
		return t, fmt.Errorf("%s is not as it was: what %s did to it could not be undone; the next run tries that again", subject, leaf)
	}
	return t, b.reconciler.Prepare(x.world, t)
}

// isPlannedElsewhere reports whether the plan covers all effects of a batch, although it listed some under a leaf that
// has since failed. Such a difference must not fail the current leaf.
func (x *executor) isPlannedElsewhere(now port.Sight) bool {
	parts, ok := now.(port.Parted)
	if !ok || !slices.ContainsFunc(x.report.Leaves, func(l *LeafReport) bool { return l.Outcome == RolledBack || l.Outcome == Kept }) {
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
