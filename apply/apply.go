package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"golem/plan"
	"golem/reconcilers/host"
	"golem/scrolls"
	"golem/state"
)

// Options say what to run, on what, and who is asked and told.
type Options struct {
	Journal  *state.Journal
	Host     *host.Host
	HostName string // for people
	// Scroll is what the host is brought to; nil is the empty scroll.
	Scroll *scrolls.Scroll
	// Policies hold where Scroll is nil, by the scrolls' paths.
	Policies  map[string]scrolls.Policy
	Lineage   string
	NoObserve bool         // --no-observe
	Choice    *plan.Choice // the part of the scroll that the run is about; nil: all of it
	Saved     *Saved       // the saved plan that the run must still have; nil: none
	Back      *Back        // the earlier revision that takes the scroll's place; nil: none
	Confirm   *Confirm     // undoes the run unless somebody confirms it; nil: it stands at once
	Destroy   bool
	// Reboots says that a Rebooter may undo the run after it has ended.
	Reboots bool
	// Try asks for what can be tried to be tried before the plan is shown, so that the plan has what came of it.
	Try bool
	// Refreshed says that the run which showed the plan has updated what it rests on, like apt's lists.
	Refreshed bool
	// Unattended says that nobody was there to see the plan (--auto-approve).
	Unattended bool
	// NoRepeat leaves out the leaves that would repeat a change that was rolled back. Again lifts that, and every other Bar.
	NoRepeat, Again bool
	// Approve shows the plan and asks. It is not called when there is nothing to do.
	Approve func(*plan.Plan) (bool, error)
	Tell    func(Event)    // is called for each event as it happens; may be nil
	Watch   func(Activity) // is called whenever the run begins or ends something; may be nil
	// Loaded gets the scroll that a rollback has read from the journal; nil if nobody asks.
	Loaded func(*scrolls.Scroll)
	Run    state.Run // who runs golem, from where and with what
	Now    func() time.Time

	// Deprecated: use NoObserve.
	Blind bool
}

func (o *Options) clock() func() time.Time {
	if o.Now == nil {
		return time.Now
	}
	return o.Now
}

// ErrDeclined says that the plan was shown and not approved.
var ErrDeclined = errors.New("not approved; nothing was changed")

// A TouchedError ends a run that has changed the host and could not come to its end. The next run settles it.
type TouchedError struct{ Err error }

func (e *TouchedError) Error() string { return e.Err.Error() }
func (e *TouchedError) Unwrap() error { return e.Err }

// Run brings the host to the state that the scroll declares. Even with an error, the report shows how far the run got.
func Run(ctx context.Context, o Options) (*Report, error) {
	e := newEngine(o)
	defer e.events.listen(o.Watch)()

	if err := e.recover(ctx); err != nil {
		return e.endEarly(err)
	}
	if err := e.makePlan(ctx); err != nil {
		return e.endEarly(err)
	}
	defer e.close(ctx)
	if e.plan.Empty() {
		return e.endEarly(e.finishEmptyPlan())
	}
	if err := e.approve(ctx); err != nil {
		return e.endEarly(err)
	}
	if err := e.start(); err != nil {
		return e.endEarly(err)
	}
	if err := e.checkBefore(ctx); err != nil {
		return e.endEarly(err)
	}
	if err := e.arm(ctx); err != nil {
		return e.endEarly(err)
	}
	if err := e.execute(ctx); err != nil {
		return e.end(ctx, err)
	}
	e.checkAfter(ctx)
	return e.end(ctx, e.commit())
}

// An engine holds the state that the phases of one Run share.
type engine struct {
	Options
	report *Report
	events *emitter
	store  *store
	writer *journalWriter

	saved      savedDiff // set by recover, like the next two
	notUndone  undoFailures
	overdue    *Returned    // the rollback of an earlier run that nobody confirmed, or nil
	planResult              // set by makePlan
	record     *runRecord   // set by start
	guard      *healthGuard // set by checkBefore
}

func newEngine(o Options) *engine {
	o.Now = o.clock()
	report := &Report{secrets: &o.Host.Secrets}
	return &engine{
		Options: o, report: report, events: newEmitter(o),
		store: &store{o.Journal, o.Host, &report.Kept}, writer: &journalWriter{journal: o.Journal, host: o.Host},
	}
}

// recover cleans up after earlier runs. A saved plan is checked first, so that a stale one changes nothing.
func (e *engine) recover(ctx context.Context) (err error) {
	if e.Scroll != nil {
		e.Journal.Expect(e.Scroll.Glyphs())
	}
	if e.Saved != nil {
		if e.saved, err = checkSaved(e.Journal, e.Lineage, e.Saved); err != nil {
			return err
		}
	}
	rc := newRecoverer(e.Options, e.events)
	if e.report.Recovered, err = rc.recover(ctx); err != nil {
		return err
	}
	if e.overdue, err = rc.returnOverdue(ctx); err != nil {
		return err
	}
	e.notUndone = rc.notUndone
	return disarmLeftover(ctx, e.Journal, e.Host)
}

// makePlan compares the scroll with the journal and the host. See planner.go.
func (e *engine) makePlan(ctx context.Context) error {
	pl := newPlanner(e.Options, e.events, e.store, e.report, e.saved)
	err := pl.run(ctx)
	if err != nil && pl.w != nil {
		pl.w.Close()
	}
	e.planResult, e.Scroll, e.Run = pl.planResult, pl.Scroll, pl.Run
	return err
}

// approve asks Options.Approve whether to apply the plan. It does not ask about a plan that must not run now.
func (e *engine) approve(ctx context.Context) error {
	if e.plan.Pending != nil {
		return &PendingError{e.plan.Pending}
	}
	if err := errors.Join(e.checkRemoves(), CheckNoReboot(ctx, e.Journal, e.Host)); err != nil {
		return err
	}
	yes, err := e.Approve(e.plan)
	e.report.Warnings = e.plan.Warnings // Approve may have added some
	if err == nil && !yes {
		return ErrDeclined
	}
	return err
}

// start starts the clock of an approved run, prepares its record, and journals the directories that have moved.
func (e *engine) start() error {
	e.report.began = e.Now()
	e.record = &runRecord{Run: e.Run, host: e.Host, now: e.Now}
	e.record.Lineage, e.record.Checkout = e.Lineage, cmp.Or(e.Run.Checkout, e.plan.Checkout)
	if e.Scroll != nil && e.Scroll.Defaulted && e.plan.Revision == 0 {
		e.record.bindTo = e.Scroll
	}
	return e.journalMovedDirs()
}

// checkBefore records which checks pass before the first change. See guard.go.
func (e *engine) checkBefore(ctx context.Context) error {
	e.guard = &healthGuard{checkup: checkup{host: e.Host, plan: e.plan}, report: e.report, events: e.events}
	err := e.guard.lookBefore(ctx, e.Options)
	e.record.baseline = e.guard.baseline
	return err
}

// execute changes the host (executor.go), and undoes each leaf that fails (leaf_undo.go).
func (e *engine) execute(ctx context.Context) error {
	x := newExecutor(e.planResult, e.record, e.report, e.events, e.guard, e.store, e.writer)
	x.mayRollBack = e.record.armed != nil || e.Reboots || e.guard.onWorse() == rollBackOnWorse
	x.blockNotUndone(e.notUndone)
	return x.run(ctx)
}

// checkAfter reports the checks that passed before the run and fail now.
func (e *engine) checkAfter(ctx context.Context) {
	if e.record.begun {
		e.guard.lookAfter(ctx)
	}
}

// commit journals the run as a revision (commit.go). It then rolls the run back if the policy on_worse demands that.
func (e *engine) commit() error {
	err := e.commitRevision()
	if err == nil && e.guard.returnsAsWorse() {
		err = e.returnOwnRun()
	}
	rebootMayUndo := e.Reboots && !e.report.Partial() // the Rebooter clears the logs then
	if err != nil || rebootMayUndo {
		return err
	}
	return clearStepLogs(e.Journal, e.Host)
}

// endEarly ends a run that has not executed its plan. The recovery may still have changed the host.
func (e *engine) endEarly(err error) (*Report, error) {
	if err != nil && (e.report.Recovered != nil || e.overdue != nil) {
		err = &TouchedError{err}
	}
	return e.report, err
}

// end ends a run that has executed all or part of its plan.
func (e *engine) end(ctx context.Context, err error) (*Report, error) {
	if err == nil {
		err = ctx.Err()
	} else if e.record.begun || e.report.Recovered != nil {
		err = &TouchedError{err}
	}
	reportUpgrade(ctx, e.w, e.report)
	return e.report, errors.Join(err, e.disarmIdle(ctx))
}

// close adds the final state of the systemd units to the report, and releases the view of the host.
func (e *engine) close(ctx context.Context) {
	e.report.UnitsDone = e.checkedUnits(ctx)
	e.w.Close()
}

// A ManyRemovesError says that an unattended run would remove too much.
type ManyRemovesError struct{ Removes, InForce int }

func (e *ManyRemovesError) Error() string {
	return fmt.Sprintf("apply: this would remove %d of %d glyphs, which needs a person or a policy to allow it", e.Removes, e.InForce)
}

// Hint says how to allow it.
func (e *ManyRemovesError) Hint() string {
	return fmt.Sprintf("if you want that, set policy { max_removes = %d }, run it at a terminal, or use golem destroy", e.Removes)
}

// checkRemoves stops an unattended run that would remove more than half of the lineage's glyphs and more than
// twenty. A destroy, a rollback and a declared empty scroll say what they mean; a scroll whose for_each
// leaves nothing does not.
func (e *engine) checkRemoves() error {
	isEmptyScroll := e.Scroll == nil || (len(e.Scroll.Glyphs()) == 0 && !e.Scroll.Written)
	isDeliberate := e.Destroy || e.Back != nil || isEmptyScroll
	if !e.Unattended || isDeliberate {
		return nil
	}
	s := e.plan.Summary()
	inForce := s.Remove + s.Replace + s.Repair + s.Unchanged + e.plan.LeftOut.StaysInForce()
	most := max(20, inForce/2)
	if policy, ok := e.Scroll.Policies[""]; ok && policy.MaxRemoves >= 0 {
		most = policy.MaxRemoves
	}
	if s.Remove > most {
		return &ManyRemovesError{s.Remove, inForce}
	}
	return nil
}

// writeUpdates journals what is written differently now, though it means the same.
func (e *engine) writeUpdates(tx *state.Tx) error {
	for _, u := range e.plan.Updates {
		if wasExecuted := e.record != nil; wasExecuted && e.plan.IsShared(u.Key) {
			continue // each leaf has journaled its share
		}
		if err := tx.UpdateGlyph(e.Lineage, u.Key, u.Leaf, u.Glyph); err != nil {
			return err
		}
	}
	return nil
}
