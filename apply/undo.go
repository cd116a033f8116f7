package apply

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/apparmor"
	"golem/reconcilers/upgrade"
	"golem/reconcilers/verify/effect"
	"golem/state"
)

// An undoRequest is a request to undo steps without a plan (docs/design/undo.md). undoSteps fills in the result.
type undoRequest struct {
	steps   []*state.Step // oldest first
	cause   undoCause
	failure error // the leaf's error; set only if cause.isWithinLeaf()
	// finishedSteps counts the leading steps that ran to their end, though the journal may not say so yet.
	finishedSteps int
	// hasRebooted reports that the host booted after the run died.
	hasRebooted bool
	runBegan    time.Time // of the run that made the steps; zero if that is not known, or is the present run

	// A step is in at most one of these maps. Steps in none of them were undone.
	failed       undoFailures          // the undo failed, and is tried again later
	irreversible map[*state.Step]error // the step stays applied permanently
	leftovers    map[*state.Step]error // the step is undone, except for something that has no undo

	redone []*state.Step // those of the irreversible steps that the undo applied again, oldest first

	notInEffect    []effect.Finding // the removed commands that failed on the restored files, and the zones that BIND declines
	failedTriggers []failedTrigger

	watch *sharedWatch // of the units that the undo and its triggers have started
	times *restoredTimes
}

// An undoer undoes steps. The executor uses it for a failed leaf, and the recoverer for earlier runs.
type undoer struct {
	world   *port.World
	store   *store
	writer  *journalWriter
	retrier *retrier
	times   *restoredTimes
}

func newUndoer(w *port.World, store *store, writer *journalWriter, retrier *retrier) undoer {
	return undoer{w, store, writer, retrier, newRestoredTimes(w.Host, writer)}
}

// undoSteps undoes steps, newest first, and queues the result for the caller's next commit. To fire triggers within the
// same watch, call restoreSteps and finish instead.
func (d *undoer) undoSteps(ctx context.Context, u *undoRequest) error {
	err := d.restoreSteps(ctx, u)
	return cmp.Or(d.finish(ctx, u), err)
}

// finish waits until the restored units have stayed up, and queues the result. A cancelled recovery queues nothing, and
// the next one starts over.
func (d *undoer) finish(ctx context.Context, u *undoRequest) error {
	ctx = u.cause.context(ctx)
	u.watch.await(ctx)
	if !u.cause.isWithinLeaf() { // the executor restores the times at the end of its run
		d.times.restore(u.mayStayDue)
	}
	if ctx.Err() == nil && len(u.steps) > 0 {
		d.writer.enqueue(u.journalResult)
	}
	return ctx.Err()
}

// restoreSteps undoes steps, newest first, and leaves the units that it starts in u.watch.
func (d *undoer) restoreSteps(ctx context.Context, u *undoRequest) error {
	ctx, u.watch = u.cause.context(ctx), &sharedWatch{world: d.world, scheduler: d.retrier.scheduler}
	u.failed, u.irreversible, u.leftovers = map[*state.Step]error{}, map[*state.Step]error{}, map[*state.Step]error{}
	u.times = d.times
	if !u.cause.isWithinLeaf() {
		d.times.recover()
	}
	if len(u.steps) == 0 {
		return ctx.Err()
	}
	if err := apparmor.Of(d.world.Host).Look(); err != nil { // no reason to hold back an undo
		d.world.Host.Unanswered.AddNote("The undo unloads no AppArmor profile: %v.", err)
	}
	defer markUnsynced(d.world.Host)() // even a no-op undo must sync: a killed run may have left unsynced writes
	for i, s := range u.steps {
		if why := upgrade.WhyItStays(s); why != nil && u.isFinished(i) {
			u.irreversible[s] = why
		}
	}
	errs := takeBack(ctx, d.world, d.store, d.newLook(), u.undoneSteps(), func(s *state.Step, act func() error) error {
		return u.watch.do(ctx, d.watchedUndo(ctx, u, s, act))
	})
	if err := ctx.Err(); err != nil {
		return err
	}
	u.classify(errs)
	err := d.keepByProducts(u.undoneSteps())
	d.restoreRecords(u)
	return err
}

// watchedUndo returns the action for act(), one part of a step's undo. If its unit does not stay up, the undo has failed.
func (d *undoer) watchedUndo(ctx context.Context, u *undoRequest, s *state.Step, act func() error) *watchedAction {
	return &watchedAction{
		key: keyOfStep(s), sort: s.Sort, resource: s.Resource,
		run: func() error { return d.undoWithRetries(ctx, u, s, act) },
		retry: func(ctx context.Context, failure error) error {
			defer markUnsynced(d.world.Host)()
			return d.undoWithRetries(ctx, u, s, afterFailure(failure, act))
		},
		end: func(err error) {
			if err != nil && !port.IsGone(err) {
				u.failed[s] = &undoError{s, err}
				delete(u.leftovers, s)
			}
		},
	}
}

// mayStayDue reports whether a trigger may be left for the next run: it has failed, or a finished leaf of a crashed run may
// have requested it.
func (u *undoRequest) mayStayDue(trigger string) bool {
	return u.cause == causeCrash || slices.ContainsFunc(u.failedTriggers, func(f failedTrigger) bool { return f.id.Name == trigger })
}

func (u *undoRequest) isFinished(i int) bool {
	return i < u.finishedSteps || u.steps[i].Status == state.Done
}

// undoWithRetries retries act(), one part of a step's undo. An undo that failed in an earlier run gets one attempt.
func (d *undoer) undoWithRetries(ctx context.Context, u *undoRequest, s *state.Step, act func() error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if u.cause == causeEarlierUndoFailed {
		return act() // the next run retries it anyway
	}
	d.retrier.firstFailure = time.Time{} // each undo gets the full retry time, however long the leaf took
	if _, err := d.retrier.runForKey(ctx, s.Leaf, keyOfStep(s), act); err != nil || !u.hasRebooted {
		return err
	}
	return undoEffectsOfBoot(ctx, d.world, d.store, s)
}

// classify fills u.failed, u.irreversible and u.leftovers, given the error from each step's undo.
//
// Undoing the removal of a command glyph runs the command again. A port.StandsError means that this failed, perhaps
// because other leaves removed resources that the command needs. Such a step counts as irreversible. If it never
// finished, or the run stays pending, it counts as failed instead, so that the undo is retried.
func (u *undoRequest) classify(errs map[*state.Step]error) {
	for i, s := range u.steps {
		err := errs[s]
		stands, cannotComeBack := errors.AsType[*port.StandsError](err)
		switch {
		case u.irreversible[s] != nil, u.failed[s] != nil:
		case errors.As(err, new(*redoneError)):
			u.irreversible[s], u.redone = &stepError{keyOfStep(s), err}, append(u.redone, s)
		case cannotComeBack && !u.isFinished(i):
			u.failed[s] = &undoError{s, stands.Err}
		case cannotComeBack && !u.cause.keepsRunPending():
			u.irreversible[s] = &stepError{keyOfStep(s), fmt.Errorf("%s stays undone: %s", keyOfStep(s), err.Error())}
		case err != nil:
			u.failed[s] = &undoError{s, err}
		default:
			ranWhole := u.isFinished(i) || (u.cause.isWithinLeaf() && keyOfStep(s) != failedKey(u.failure))
			if stays := lastingEffects(s, ranWhole); stays != "" {
				u.leftovers[s] = &stepError{keyOfStep(s), errors.New(stays)}
			}
		}
	}
}

func (u *undoRequest) undoneSteps() []*state.Step {
	return slices.DeleteFunc(slices.Clone(u.steps), func(s *state.Step) bool { return u.failed[s] != nil || u.irreversible[s] != nil })
}

// isCompleteFor reports whether a step was undone, apart from exceptions that the plan announced, like a command glyph
// without an undo.
func (u *undoRequest) isCompleteFor(s *state.Step) bool {
	return u.failed[s] == nil && u.irreversible[s] == nil && !s.NotRestored
}

func (u *undoRequest) isComplete() bool {
	return !slices.ContainsFunc(u.steps, func(s *state.Step) bool { return !u.isCompleteFor(s) })
}

// describeLeftover describes the part of a step that can never be undone, with any hint, or returns "" if none.
func (u *undoRequest) describeLeftover(s *state.Step) string {
	switch why := u.irreversible[s]; {
	case slices.Contains(u.redone, s):
		return strings.TrimSuffix(string(keyOfStep(s))+": "+why.Error()+"; "+phrases.HintOf(why), "; ")
	case why != nil && phrases.HintOf(why) != "":
		return why.Error() + "; " + phrases.HintOf(why)
	case why != nil:
		return why.Error()
	case u.leftovers[s] != nil:
		return string(keyOfStep(s)) + ": " + u.leftovers[s].Error()
	}
	return ""
}

// addToOutcome adds the result of a step's undo to the outcome of its leaf.
func (u *undoRequest) addToOutcome(leaf *state.LeafOutcome, s *state.Step) {
	if leaf.UndoComplete == nil || *leaf.UndoComplete {
		leaf.UndoComplete = new(u.isCompleteFor(s))
	}
	if (u.irreversible[s] != nil && upgrade.WhyItStays(s) != nil) || slices.Contains(u.redone, s) {
		leaf.Outcome = Kept
	}
	if err := u.failed[s]; err != nil {
		leaf.Failures = append(leaf.Failures, err.Error())
	} else if stays := u.describeLeftover(s); stays != "" {
		leaf.Failures = append(leaf.Failures, stays)
	}
}

// journalResult journals each step as undone, as irreversible, or as awaiting another undo.
func (u *undoRequest) journalResult(tx *state.Tx) error {
	detail := encodeCause(u.cause, u.failure)
	for _, s := range slices.Backward(u.steps) {
		var err error
		switch {
		case slices.Contains(u.redone, s):
		case u.irreversible[s] != nil:
			err = tx.MarkIrreversible(s)
		case u.failed[s] == nil:
			err = tx.Reverse(s, detail)
		case !u.cause.keepsRunPending():
			err = tx.MarkUndoPending(s)
		}
		if err != nil {
			return err
		}
	}
	for _, s := range u.redone {
		if err := tx.MarkIrreversible(s); err != nil {
			return err
		}
	}
	return nil
}

// whyIrreversible returns the reason why one of the finished steps must stay applied, or nil if golem may undo all.
func whyIrreversible(finished []*state.Step) error {
	for _, s := range finished {
		if why := upgrade.WhyItStays(s); why != nil {
			return why
		}
	}
	return nil
}

// keepByProducts keeps the ledger entries of by-products that survived the undo because something else needs them now.
func (d *undoer) keepByProducts(steps []*state.Step) error {
	for _, s := range steps {
		for i := range s.Ledger {
			c := &s.Ledger[i]
			isThere := port.TypeOf(c.Sort).ByProducts.There
			if isThere == nil || c.Before != nil || c.After == nil {
				continue
			}
			there, err := isThere(undoContext(), d.world, c.After)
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

// restoreRecords returns each reversible step's in-memory record to its value before the step. The step's ledger
// entries are restored too, unless its undo failed.
func (d *undoer) restoreRecords(u *undoRequest) {
	for _, s := range slices.Backward(u.steps) {
		switch {
		case u.irreversible[s] != nil:
		case u.failed[s] != nil:
			d.world.SetRecord(s, s.Before)
		default:
			restoreRecord(d.world, s)
		}
	}
	for _, s := range u.redone {
		d.world.SetRecord(s, s.After)
	}
}

// restoreRecord resets the in-memory record and ledger to their state before a step.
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

// An undoCause is the reason why golem undoes steps without a plan.
type undoCause int

const (
	causeLeafFailed undoCause = iota
	causeInterrupt
	causeCrash
	causeEarlierUndoFailed
	causeNotConfirmed
	causeFailedAfterReboot
	causeBrokenCheck
)

// storedCauses holds the journal's encoding of each cause, except those stored as a leafFailure. Released journals
// contain these texts, so they must never change.
var storedCauses = map[undoCause]string{
	causeCrash:             "the run was interrupted",
	causeEarlierUndoFailed: "an earlier run could not undo it",
	causeNotConfirmed:      "nobody confirmed the run",
	causeFailedAfterReboot: "a check failed after the reboot",
	causeBrokenCheck:       "the host got worse",
}

// A leafFailure is the Detail of a step that was undone because its leaf failed. The journal stores it as JSON.
type leafFailure struct {
	Interrupted bool   `json:"interrupted"`
	Error       string `json:"error"`
}

// encodeCause returns the Step.Detail for an undone step. It includes the leaf's error if cause.isWithinLeaf().
func encodeCause(cause undoCause, failure error) string {
	if cause.isWithinLeaf() {
		return string(host.Encode(leafFailure{Interrupted(failure), failure.Error()}))
	}
	return storedCauses[cause]
}

// decodeCause is the inverse of encodeCause.
func decodeCause(detail string) undoCause {
	for cause, text := range storedCauses {
		if text == detail {
			return cause
		}
	}
	var failure leafFailure
	if err := json.Unmarshal([]byte(detail), &failure); err != nil {
		failure = legacyLeafFailure(detail)
	}
	if failure.Interrupted {
		return causeInterrupt
	}
	return causeLeafFailed
}

// causeOfPending returns why a waiting run is rolled back.
func causeOfPending(p *plan.Pending) undoCause {
	switch {
	case p.Worse:
		return causeBrokenCheck
	case p.Failed != "":
		return causeFailedAfterReboot
	}
	return causeNotConfirmed
}

// causeOfAutoRollback returns the cause that rolledBackLeaves stored in the revision of an automatic rollback.
func causeOfAutoRollback(rev *state.Revision) undoCause {
	if len(rev.Leaves) == 0 || len(rev.Leaves[0].Failures) == 0 {
		return causeNotConfirmed
	}
	return decodeCause(rev.Leaves[0].Failures[0])
}

// context returns the context for an undo. Only a recovery may be cancelled.
func (c undoCause) context(ctx context.Context) context.Context {
	ctx = host.InUndo(ctx)
	if c == causeCrash || c == causeEarlierUndoFailed {
		return ctx
	}
	return context.WithoutCancel(ctx)
}

// isWithinLeaf reports whether the undo happens in the run that made the step, before the step's leaf ends.
func (c undoCause) isWithinLeaf() bool { return c == causeLeafFailed || c == causeInterrupt }

// keepsRunPending reports whether a failed undo leaves the whole run pending, for a systemd unit to retry.
func (c undoCause) keepsRunPending() bool {
	return c == causeNotConfirmed || c == causeFailedAfterReboot
}
