package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golem/reconcilers"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/state"
)

// An undo is the undoing of some steps without a plan (ADR 0097). The caller describes it, and undoSteps adds the result.
type undo struct {
	steps   []*state.Step // oldest first
	cause   undoCause
	failure error // the leaf's error, if the cause is within a leaf
	// finished counts the leading steps that ran to their end, though the journal may not say so yet.
	finished int
	// hasBooted reports that the host booted after the run died.
	hasBooted bool

	// A step is in at most one of these maps. Any other step is undone exactly.
	pending  map[*state.Step]error // the undo failed, and is tried again later
	standing map[*state.Step]error // the step stays done for good
	remains  map[*state.Step]error // the step is undone, except for something that has no undo
}

// An undoer undoes steps. The executor uses it for a failed leaf, and the recoverer for earlier runs.
type undoer struct {
	w       *port.World
	store   *store
	writer  *journalWriter
	retrier *retrier
}

// undoSteps undoes steps, newest first, and queues the result for the caller's next commit. Only a recovery heeds an interrupt:
// it queues nothing then, and the next recovery begins anew.
func (d *undoer) undoSteps(ctx context.Context, u *undo) error {
	if u.cause != runDied && u.cause != stillOwed {
		ctx = context.WithoutCancel(ctx)
	}
	u.pending, u.standing, u.remains = map[*state.Step]error{}, map[*state.Step]error{}, map[*state.Step]error{}
	if len(u.steps) == 0 {
		return ctx.Err()
	}
	defer markUnsynced(d.w.Host)() // even an undo with nothing to do may see the unsynced work of a killed run
	for i, s := range u.steps {
		if why := reconcilers.WhyItStays(s); why != nil && u.isFinished(i) {
			u.standing[s] = why
		}
	}
	errs := reconcilers.TakeBack(ctx, d.w, d.store, u.undone(), func(s *state.Step, act func() error) error { return d.tryUndo(ctx, u, s, act) })
	if err := ctx.Err(); err != nil {
		return err
	}
	u.classify(errs)
	err := d.keepByProducts(u.undone())
	d.restoreRecords(u)
	d.writer.enqueue(u.journalUndone)
	return err
}

func (u *undo) isFinished(i int) bool { return i < u.finished || u.steps[i].Status == state.Done }

// tryUndo runs act, a part of the undo of a step, as often as the cause allows.
func (d *undoer) tryUndo(ctx context.Context, u *undo, s *state.Step, act func() error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if u.cause == stillOwed {
		return act() // each run is another try
	}
	d.retrier.firstFailure = time.Time{} // each undo gets the full retry time, however long the leaf took
	if _, err := d.retrier.do(ctx, s.Leaf, keyOfStep(s), act); err != nil || !u.hasBooted {
		return err
	}
	return reconcilers.AfterReboot(ctx, d.w, d.store, s)
}

// classify sorts the steps by the errors of their undo.
//
// A removed command may need things that other leaves have removed since, so that it cannot run again. Its step stands then,
// unless the step was unfinished: half a step is always tried again.
func (u *undo) classify(errs map[*state.Step]error) {
	for i, s := range u.steps {
		err := errs[s]
		stands, cannotComeBack := errors.AsType[*port.StandsError](err)
		switch {
		case u.standing[s] != nil:
		case cannotComeBack && !u.isFinished(i):
			u.pending[s] = &undoError{s, stands.Err}
		case cannotComeBack && !u.cause.keepsWaiting():
			u.standing[s] = &stepError{keyOfStep(s), fmt.Errorf("%s stays undone: %s", keyOfStep(s), err.Error())}
		case err != nil:
			u.pending[s] = &undoError{s, err}
		default:
			ranWhole := u.isFinished(i) || (u.cause.isWithinLeaf() && keyOfStep(s) != failedKey(u.failure))
			if stays := reconcilers.Stays(s, ranWhole); stays != "" {
				u.remains[s] = &stepError{keyOfStep(s), errors.New(stays)}
			}
		}
	}
}

// undone lists the steps that were undone.
func (u *undo) undone() []*state.Step {
	return slices.DeleteFunc(slices.Clone(u.steps), func(s *state.Step) bool { return u.pending[s] != nil || u.standing[s] != nil })
}

// isWholeFor reports whether a step is undone, apart from the exceptions that plans name, like a command without an undo.
func (u *undo) isWholeFor(s *state.Step) bool {
	return u.pending[s] == nil && u.standing[s] == nil && !s.NotRestored
}

// isWhole is isWholeFor of all steps.
func (u *undo) isWhole() bool {
	return !slices.ContainsFunc(u.steps, func(s *state.Step) bool { return !u.isWholeFor(s) })
}

// whatStays tells which part of a step stays for good, with the next step if there is one; "" if nothing stays.
func (u *undo) whatStays(s *state.Step) string {
	switch why := u.standing[s]; {
	case why != nil && port.HintOf(why) != "":
		return why.Error() + "; " + port.HintOf(why)
	case why != nil:
		return why.Error()
	case u.remains[s] != nil:
		return string(keyOfStep(s)) + ": " + u.remains[s].Error()
	}
	return ""
}

// amend adds the result of a step's undo to the outcome of its leaf.
func (u *undo) amend(leaf *state.LeafOutcome, s *state.Step) {
	if leaf.UndoComplete == nil || *leaf.UndoComplete {
		leaf.UndoComplete = new(u.isWholeFor(s))
	}
	if u.standing[s] != nil && reconcilers.WhyItStays(s) != nil {
		leaf.Outcome = Kept
	}
	if err := u.pending[s]; err != nil {
		leaf.Failures = append(leaf.Failures, err.Error())
	} else if stays := u.whatStays(s); stays != "" {
		leaf.Failures = append(leaf.Failures, stays)
	}
}

// pendingError joins the errors of the steps whose undo failed, oldest first; nil if there are none.
func (u *undo) pendingError() error {
	var all []error
	for _, s := range u.steps {
		all = append(all, u.pending[s])
	}
	return errors.Join(all...)
}

// journalUndone journals the result.
func (u *undo) journalUndone(tx *state.Tx) error {
	detail := encodeCause(u.cause, u.failure)
	for _, s := range slices.Backward(u.steps) {
		var err error
		switch {
		case u.standing[s] != nil:
			err = tx.MarkIrreversible(s)
		case u.pending[s] == nil:
			err = tx.Reverse(s, detail)
		case !u.cause.keepsWaiting():
			err = tx.MarkUndoPending(s)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// whyTheyStay says why golem must not undo some finished steps unasked; nil if it may.
func whyTheyStay(finished []*state.Step) error {
	for _, s := range finished {
		if why := reconcilers.WhyItStays(s); why != nil {
			return why
		}
	}
	return nil
}

// keepByProducts lets the ledger keep what undone steps made beside their glyphs and what is still there:
// somebody else needs it by now.
func (d *undoer) keepByProducts(steps []*state.Step) error {
	for _, s := range steps {
		for i := range s.Ledger {
			c := &s.Ledger[i]
			rec, ok := reconcilers.Reconcilers[c.Sort].(port.Lasting)
			if !ok || c.Before != nil || c.After == nil {
				continue
			}
			there, err := rec.There(d.w, c.After)
			if err != nil {
				return fmt.Errorf("look whether %s is still there: %w", c.Resource, err)
			}
			if there {
				c.Before = c.After
			}
		}
	}
	return nil
}

// restoreRecords resets the live records of undone steps. If the undo of a step failed, the ledger keeps the step's
// by-products, and no later leaf may touch its resource.
func (d *undoer) restoreRecords(u *undo) {
	for _, s := range slices.Backward(u.steps) {
		switch {
		case u.standing[s] != nil:
		case u.pending[s] != nil:
			d.w.SetRecord(s, s.Before)
		default:
			restoreRecord(d.w, s)
		}
	}
}

// restoreRecord brings the live record and ledger back to what was before a step.
func restoreRecord(w *port.World, s *state.Step) {
	w.SetRecord(s, s.Before)
	for _, change := range slices.Backward(s.Ledger) { // a step may change an entry twice
		name := host.RecordKey(change.Sort, change.Resource)
		if change.Overtaken(w.Ledger[name]) {
			continue
		}
		if change.Before == nil {
			delete(w.Ledger, name)
		} else {
			w.Ledger[name] = change.Before
		}
	}
}
