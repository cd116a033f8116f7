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

// A journalError is the journal's and not the leaf's. It ends the run, and no retry mends it.
type journalError struct{ err error }

func (e *journalError) Error() string { return e.err.Error() }

// prepare works a batch out again and journals its intents. If it fails, nothing is changed yet, and it can
// be called again.
func (x *executor) prepare(ctx context.Context, b *batch) error {
	turns, err := x.lookAgain(ctx, b)
	if err != nil || len(turns) == 0 {
		x.dropTurns(turns)
		return err
	}
	steps := make([]*state.Step, len(turns))
	for i, t := range turns {
		steps[i] = t.Step
	}
	var captureErr error // the host's, and so the leaf's
	err = x.writer.commitQueued(func(tx *state.Tx) error {
		if captureErr = b.rec.Capture(ctx, x.w, x.store, turns); captureErr != nil {
			return captureErr
		}
		return x.intend(tx, turns, steps)
	})
	if captureErr != nil {
		x.dropTurns(turns)
		return batchError(turns, captureErr)
	}
	if err != nil {
		return &journalError{err}
	}
	x.record.begun = true
	x.staleness.intended(turns)
	b.turns, b.steps = turns, steps
	ev := Event{Type: "enacting", Leaf: b.leaf, Glyphs: countGlyphs(turns)}
	if i := slices.IndexFunc(steps, func(s *state.Step) bool { return len(s.Glyphs) > 0 }); i >= 0 {
		ev.Key, ev.Op = string(steps[i].Glyphs[0].Key), string(steps[i].Glyphs[0].Op)
	}
	x.events.emit(ev)
	return nil
}

// steady reports whether turns can still rely on the plan's observations.
func (x *executor) steady() bool {
	return x.staleness.onPlan() && len(x.blocked)+len(x.lacking)+len(x.paths.remaining) == 0
}

// dropTurns undoes what turns that are not enacted noted in the ledger.
func (x *executor) dropTurns(turns []*port.Turn) {
	for _, t := range slices.Backward(turns) {
		restoreRecord(x.w, t.Step)
	}
}

// A stepError is what went wrong, and at which glyph.
type stepError struct {
	key scrolls.Key
	err error
}

func (e *stepError) Error() string { return e.err.Error() }
func (e *stepError) Unwrap() error { return e.err }

// batchError says at which glyph of a batch something went wrong.
func batchError(turns []*port.Turn, err error) error {
	return &stepError{keyOf(turns[port.TurnAt(err)]), err}
}

func keyOf(t *port.Turn) scrolls.Key {
	if t.Step == nil {
		return scrolls.Key(t.Resource)
	}
	return keyOfStep(t.Step)
}

func keyOfStep(s *state.Step) scrolls.Key {
	if len(s.Glyphs) > 0 {
		return s.Glyphs[0].Key
	}
	if s.Before != nil && len(s.Before.Layers) == 1 { // it only undoes a version of it
		return s.Before.Layers[0].Key
	}
	return scrolls.Key(s.Resource)
}

// culprit is the glyph of a turn that failed: the one that the error names, or else the first.
func culprit(t *port.Turn, failure error) scrolls.Key {
	var about interface{ About() []scrolls.Key }
	if errors.As(failure, &about) && t.Step != nil {
		for _, part := range t.Step.Glyphs {
			if slices.Contains(about.About(), part.Key) {
				return part.Key
			}
		}
	}
	return keyOf(t)
}

// holdsKey says whether a turn has a part of a glyph.
func holdsKey(t *port.Turn, key scrolls.Key) bool {
	return keyOf(t) == key || t.Step != nil && slices.ContainsFunc(t.Step.Glyphs, func(part state.StepGlyph) bool { return part.Key == key })
}

// lookAgain works a batch's turns out again from the host as it is now. If that is not what the plan saw, it
// fails: nothing is enacted that nobody approved. Even with an error it returns the turns that may have noted
// something in the ledger.
func (x *executor) lookAgain(ctx context.Context, b *batch) ([]*port.Turn, error) {
	var turns []*port.Turn
	for _, planned := range b.planned {
		t, err := x.turnNow(ctx, b, planned)
		if t != nil && t.Step != nil { // else an earlier leaf's failure left nothing to do here
			turns = append(turns, t)
		}
		if err != nil {
			return turns, &stepError{keyOf(planned), err}
		}
		if x.sharing.standsIn(planned) {
			x.report.standIn(b.leaf, x.sharing.standIns[planned.Step], t)
		}
		if t.Step == nil && planned.Deferred != nil {
			x.report.reportNeedless(b.leaf, planned)
		}
	}
	if len(turns) == 0 {
		return nil, nil
	}
	if err := b.rec.PlanBatch(ctx, x.w, turns); err != nil {
		return turns, batchError(turns, err)
	}
	if now, ok := turns[0].BatchPlan.(port.Sight); ok && len(turns) == len(b.planned) && !slices.ContainsFunc(b.planned, isDeferred) {
		if approved := b.planned[0].BatchPlan; approved != nil && !now.Same(approved) && !x.isPlanned(now) {
			return turns, batchError(turns, fmt.Errorf("apply %s: %w", keyOf(turns[0]), swap.ErrMoved))
		}
	}
	for _, t := range turns { // a by-product was worked out for no leaf
		t.Step.Lineage, t.Step.Leaf = x.record.Lineage, b.leaf
		if err := checkApproved(t); err != nil {
			return turns, err
		}
		if err := reconcilers.NoteDependents(ctx, x.w, t); err != nil {
			return turns, &stepError{keyOf(t), err}
		}
	}
	return turns, nil
}

func isDeferred(t *port.Turn) bool { return t.Deferred != nil }

// turnNow works one turn out again.
func (x *executor) turnNow(ctx context.Context, b *batch, planned *port.Turn) (*port.Turn, error) {
	if planned.ByProduct() { // worked out once, and looked at again when it goes
		planned.Step.Leaf = b.leaf
		if err := b.rec.Prepare(x.w, planned); err != nil {
			return nil, err
		}
		return planned, nil
	}
	standsIn := x.sharing.standsIn(planned)
	if err := x.report.checkRequired(planned); err != nil && !standsIn {
		return nil, err
	}
	name := host.RecordKey(planned.Sort, planned.Resource)
	r := planned.Request
	r.Record, r.Previous, r.Planned = x.w.Records[name], x.staleness.previous[name], planned
	r.Leaf, r.Foreseen, r.NoDiff, r.Steady = b.leaf, nil, true, x.steady()
	t, err := b.rec.Turn(ctx, x.w, r)
	if err != nil {
		return t, err
	}
	if t == planned { // the reconciler saw that it still stands
		return t, b.rec.Prepare(x.w, t)
	}
	if r.Shares {
		x.staleness.previous[name] = t
	}
	if !standsIn && x.staleness.hostMoved(x.plan, planned, t) {
		return t, fmt.Errorf("apply %s: %w", keyOf(planned), swap.ErrMoved)
	}
	if leaf, blocked := x.blocked[name]; blocked {
		what := planned.Resource
		if !reconcilers.Shared(planned.Sort) {
			what = string(keyOf(planned))
		}
		return t, fmt.Errorf("%s is not as it was: what %s did to it could not be undone; the next run tries that again", what, leaf)
	}
	return t, b.rec.Prepare(x.w, t)
}

// isPlanned says whether all that a batch does together is in the plan, though in the turn of a leaf that
// failed. That is not this leaf's failure.
func (x *executor) isPlanned(now port.Sight) bool {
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
