package apply

import (
	"cmp"
	"context"
	"errors"
	"time"

	"golem/apply/kernellog"
	"golem/apply/revisions"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/system/apparmor"
	"golem/reconcilers/verify/effect"
	"golem/scrolls"
	"golem/state"
)

// Options configure a run.
type Options struct {
	Journal  *state.Journal
	Host     *host.Host
	HostName string // shown in plans and reports
	// Scroll is the desired state. nil means the empty scroll.
	Scroll *scrolls.Scroll
	// Policies holds the policy for each leaf path. It is used if Scroll is nil.
	Policies  map[string]scrolls.Policy
	Lineage   string
	NoObserve bool            // --no-observe
	Choice    *plan.Choice    // --target and --exclude; nil selects the whole scroll
	Saved     *Saved          // if set, the new plan must match this saved plan
	Back      *revisions.Back // if set, an earlier revision is applied instead of Scroll
	Confirm   *Confirm        // if set, the run is rolled back unless somebody confirms it
	Destroy   bool
	// ConfirmFor chooses Confirm by the plan, ahead of Approve, if Confirm is nil. It may refuse the plan. It may be nil.
	ConfirmFor func(*plan.Plan) (*Confirm, error)
	// Reboots is true if a Rebooter may roll the run back after it has ended.
	Reboots bool
	// HasLaterScroll and FollowsChanges place the run among those of a host's several scrolls: another scroll comes next, or an
	// earlier one has changed the host.
	HasLaterScroll, FollowsChanges bool
	// FollowsPlans is true if the run only plans, and earlier scrolls have changes that they have not made yet.
	FollowsPlans bool
	// UndoOrder is revisions.Undo.Order, for a rollback or a destroy.
	UndoOrder []string
	// Try runs eligible commands in a sandbox while planning, so that the plan shows the files that they change.
	Try bool
	// Refreshed means that data like apt's package lists was already updated for this plan, and is not fetched again.
	Refreshed bool
	// Unattended is true if nobody reviews the plan (--auto-approve).
	Unattended bool
	// NoRepeat skips leaves that would repeat a rolled-back change. Again allows any repeat, even with NoRepeat.
	NoRepeat, Again bool
	// Blocked lists the leaves to skip because --no-repeat skips them on other hosts of the rollout.
	Blocked Blocks
	// Commit returns the scroll's git commit, or "". Only NoRepeat may call it. It may be nil.
	Commit func() (string, error)
	// Head is the git commit that is checked out, or "". An unattended run skips that commit if a person has rolled it back.
	Head string
	// Approve shows the plan and asks for approval. It is not called for an empty plan.
	Approve func(*plan.Plan) (bool, error)
	Tell    func(Event)    // receives each event; may be nil
	Watch   func(Activity) // receives the current activity whenever it changes; may be nil
	// Loaded receives the scroll that a rollback rebuilt from the journal. It may be nil.
	Loaded func(*scrolls.Scroll)
	Run    state.Run // the golem subcommand, user and scroll source to record in the journal
	Now    func() time.Time
}

func (o *Options) clock() func() time.Time {
	if o.Now == nil {
		return time.Now
	}
	return o.Now
}

// ErrDeclined is returned when the plan was shown and not approved.
var ErrDeclined = errors.New("not approved; nothing was changed")

// A TouchedError wraps an error that stopped a run after the host had changed. The next run recovers from it.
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
	e.sweeper().trimFullDisks()
	return e.run(ctx)
}

// run has the phases of Run after the recovery.
func (e *engine) run(ctx context.Context) (*Report, error) {
	err := e.makePlan(ctx)
	for e.sweeper().makeRoomForPlan(err) {
		err = e.makePlan(ctx)
	}
	if err != nil {
		return e.endEarly(err)
	}
	defer e.close(ctx)
	if e.plan.Empty() {
		if err := e.finishEmptyPlan(); err != nil {
			return e.endEarly(err)
		}
		return e.endEarly(e.reportBreaks(ctx))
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
	report, err := e.change(ctx)
	return report, e.endMove(ctx, err)
}

// change has the phases that change the host.
func (e *engine) change(ctx context.Context) (*Report, error) {
	undoesUpgrade := e.plan.Upgrade != nil && e.plan.Upgrade.Back
	if e.Back != nil || e.Destroy || undoesUpgrade {
		ctx = host.InUndo(ctx)
	}
	e.kernelLog = kernellog.Follow(e.Host)
	if err := apparmor.Of(e.Host).Look(); err != nil {
		return e.endEarly(err)
	}
	ctx, err := e.moveData(ctx)
	if err != nil {
		return e.endEarly(err)
	}
	if err := e.startMonitor(ctx); err != nil {
		return e.endEarly(err)
	}
	defer e.monitor.Close()
	if err := e.armRollback(ctx); err != nil {
		return e.endEarly(err)
	}
	if err := e.execute(ctx); err != nil {
		return e.end(ctx, err)
	}
	e.checkAfter(ctx)
	e.reportEffects(ctx)
	if err := e.commit(); err != nil {
		return e.end(ctx, err)
	}
	return e.end(ctx, e.reportBreaks(ctx))
}

// An engine holds the state that the phases of one Run share.
type engine struct {
	Options
	report *Report
	events *emitter
	store  *store
	writer *journalWriter

	savedPlanDiff   savedDiff // set by recover, as are failedUndos and overdueRollback
	failedUndos     undoFailures
	overdueRollback *Returned       // the rollback of an earlier run that nobody confirmed, or nil
	planResult                      // set by makePlan
	record          *runRecord      // set by start
	guard           *healthGuard    // set by checkBefore
	kernelLog       *kernellog.Tail // set by change
	mover           *dataMover      // set by moveData; nil unless data has moved
	monitor         *effect.Monitor // set by startMonitor
}

func newEngine(o Options) *engine {
	o.Now = o.clock()
	report := &Report{secrets: &o.Host.Secrets, unitActions: unitActions{}}
	return &engine{
		Options: o, report: report, events: newEmitter(o),
		store: &store{o.Journal, o.Host, &report.Kept}, writer: &journalWriter{journal: o.Journal, host: o.Host},
	}
}

// recover undoes the unfinished work of earlier runs, and rolls back a run whose confirmation is overdue. It first
// compares a saved plan with the journal, so that a stale plan changes nothing.
func (e *engine) recover(ctx context.Context) (err error) {
	if e.Scroll != nil {
		e.Journal.Expect(e.Scroll.Glyphs())
	}
	if e.Saved != nil {
		if e.savedPlanDiff, err = checkSaved(e.Journal, e.Lineage, e.Saved); err != nil {
			return err
		}
	}
	rc := newRecoverer(e.Options, e.events)
	if rc.isFollowed = true; !e.Destroy {
		rc.applying = e.Lineage
	}
	if e.report.Recovered, err = rc.recover(ctx); err != nil {
		return err
	}
	if e.report.Recovered, err = rc.finishMove(ctx, e.Options, e.report.Recovered); err != nil {
		return err
	}
	if e.overdueRollback, err = rc.rollBackOverdue(ctx); err != nil {
		return err
	}
	e.failedUndos, e.report.unitActions = rc.failedUndos, rc.unitActions
	return removeStaleUnits(ctx, e.Journal, e.Host)
}

// makePlan compares the scroll with the journal and the host. See planner.go.
func (e *engine) makePlan(ctx context.Context) error {
	if err := e.addUpgradeBlocks(); err != nil {
		return err
	}
	pl := newPlanner(e.Options, e.events, e.store, e.report, e.savedPlanDiff)
	err := pl.run(ctx)
	if err != nil && pl.world != nil {
		pl.world.Close()
	}
	e.planResult, e.Scroll, e.Run = pl.planResult, pl.Scroll, pl.Run
	return err
}

// approve asks Options.Approve whether to apply the plan. It fails without asking if an earlier run awaits
// confirmation, a reboot is under way, or an unattended run would exceed max_removes.
func (e *engine) approve(ctx context.Context) error {
	if e.plan.Pending != nil {
		return &PendingError{e.plan.Pending}
	}
	if err := errors.Join(e.checkMaxRemoves(), CheckNoReboot(ctx, e.Journal, e.Host)); err != nil {
		return err
	}
	if e.Confirm == nil && e.ConfirmFor != nil {
		var err error
		if e.Confirm, err = e.ConfirmFor(e.plan); err != nil {
			return err
		}
	}
	e.warnOfLastingCommands(ctx)
	yes, err := e.Approve(e.plan)
	e.report.Warnings = e.plan.Warnings // Approve may have added some
	if err == nil && !yes {
		return ErrDeclined
	}
	return err
}

// start records the approval time, prepares the runRecord, and journals the directories that somebody has moved.
func (e *engine) start() error {
	e.report.approvedAt = e.Now()
	policy, err := writtenPolicy(e.Options, e.plan)
	if err != nil {
		return err
	}
	ties := newLeafTies(e.plan, policy)
	ties.GoesBack = e.Back != nil || e.Destroy
	e.record = &runRecord{Run: e.Run, host: e.Host, now: e.Now, ties: ties, triggers: newTriggerLog(e.plan, ties)}
	e.record.Lineage, e.record.Checkout = e.Lineage, cmp.Or(e.Run.Checkout, e.plan.Checkout)
	if e.Scroll != nil && e.Scroll.Defaulted && e.plan.Revision == 0 {
		e.record.bindTo = e.Scroll
	}
	e.writer.beforeCommit = append(e.writer.beforeCommit, func() {
		if e.record.hasBegun {
			e.events.outputs.flush(e.writer, &e.record.Run)
		}
	})
	if err := e.journalList(); err != nil {
		return err
	}
	return e.journalMovedDirs()
}

// checkBefore records which checks pass before the first change. See guard.go.
func (e *engine) checkBefore(ctx context.Context) error {
	e.guard = &healthGuard{healthChecker: healthChecker{host: e.Host, plan: e.plan}, report: e.report, events: e.events}
	err := e.guard.recordBaseline(ctx, e.Options)
	e.record.baseline = e.guard.baseline
	return err
}

// execute changes the host (executor.go), and undoes each leaf that fails (leaf_undo.go).
func (e *engine) execute(ctx context.Context) error {
	leaders, err := e.undoneLeaders()
	if err != nil {
		return err
	}
	x := newExecutor(e.planResult, e.record, e.report, e.events, e.guard, e.store, e.writer)
	x.monitor, x.undoneLeaders = e.monitor, leaders
	e.report.NotInEffect = e.report.NotInEffect[:0] // the run's findings replace the plan's
	x.mayRollBack = e.record.pendingRollback != nil || e.Reboots || e.guard.onWorse() == rollBackOnWorse
	x.blockFailedUndos(e.failedUndos)
	if e.Scroll != nil {
		x.world.Migrate = migrationLog{e, x}.run
	}
	if err := x.journalQueue(); err != nil {
		return err
	}
	if err := e.useCheckpoints(x); err != nil {
		return err
	}
	if len(e.plan.HandOvers) > 0 { // they need a revision, even without a step
		if err := x.ensureBegun(); err != nil {
			return err
		}
	}
	err = x.run(ctx)
	x.undoer.times.restore(x.hasDueTrigger)
	return err
}

// checkAfter reports the checks that passed before the run and fail now.
func (e *engine) checkAfter(ctx context.Context) {
	if e.record.hasBegun {
		e.guard.checkAfterRun(ctx)
	}
}

// commit journals the run as a revision (commit.go). It then rolls the run back if the policy on_worse demands that.
func (e *engine) commit() error {
	err := e.commitRevision()
	if err == nil && e.guard.requiresRollback() {
		err = e.rollBackOwnRun()
	}
	if err == nil {
		e.reviewCheckpoints()
	}
	rebootMayUndo := e.Reboots && !e.report.Partial() // if so, the Rebooter clears the step logs later
	if err != nil || rebootMayUndo {
		return err
	}
	return ClearStepLogs(e.Journal, e.Host)
}

// endEarly returns Run's results when the plan was not executed. It wraps err in a TouchedError if an earlier run was
// recovered or rolled back, since that changed the host.
func (e *engine) endEarly(err error) (*Report, error) {
	if err != nil && (e.report.Recovered != nil || e.overdueRollback != nil) {
		err = &TouchedError{err}
	}
	return e.report, err
}

// end completes the report and returns Run's results, after all or part of the plan was executed.
func (e *engine) end(ctx context.Context, err error) (*Report, error) {
	if err == nil {
		err = ctx.Err()
	} else if e.record.hasBegun || e.report.Recovered != nil {
		err = &TouchedError{err}
	}
	reportUpgrade(ctx, e.world, e.report)
	return e.report, errors.Join(err, e.disarmIfUnchanged(ctx))
}

// close adds the final state of the systemd units to the report, and releases the view of the host.
func (e *engine) close(ctx context.Context) {
	e.report.UnitsDone = e.verifiedUnitReports(ctx)
	e.markQueuedUnits(ctx)
	e.world.Close()
	e.addClosingNotes()
}
