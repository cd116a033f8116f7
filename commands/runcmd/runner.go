package runcmd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"

	"golem/apply"
	"golem/commands/command"
	"golem/commands/display"
	"golem/commands/fleet"
	"golem/commands/secrets"
	"golem/plan"
	"golem/reconcilers/backup/interlock"
	"golem/reconcilers/system/facts"
	"golem/reconcilers/verify/checks"
	"golem/state"
)

// A runner carries out one CLI command that changes the host, such as golem apply.
type runner struct {
	env     *command.Env
	opts    *runOptions
	planner *planner
	cache   *planCache

	interlock interlock.Run
	isHeldOff bool // a backup or restore is at work, so the run must not change the host; see interlock.go

	goal            goal           // zero until execute is called
	isPlainRollback bool           // a rollback for which the user gave no --to
	report          *apply.Report  // nil if the run ended before apply.Run
	outdated        string         // see approval.whyOutdated
	shared          secrets.Shared // what this host has from its image; empty after the first run
	hasToldOfUnits  bool           // see notifyFailedUnits
}

func newRunner(env *command.Env, opts *runOptions) *runner {
	pl := newPlanner(env, &opts.plannerOptions)
	pl.isUnreviewed = opts.autoApprove && opts.planFile == ""
	pl.loader.IsUnattended = pl.isUnreviewed
	return &runner{env: env, opts: opts, planner: pl, cache: newPlanCache(pl)}
}

// supervise passes the given function to runUnlessPaused. It then records the result for golem status, and reports an
// unattended failure to the on_failure hook. Both steps are skipped if a pause stopped the run.
func (r *runner) supervise(ctx context.Context, run func(context.Context) error) error {
	err := r.runUnlessPaused(ctx, run)
	if errors.Is(err, errOtherScrollUnread) { // that scroll's step reports the failure
		return err
	}
	_ = r.env.UI.WarnIfPrintFailed(r.printErrorLine(err))
	if !errors.As(err, new(command.PausedError)) {
		r.writeStamp(ctx, err)
		r.notifyFailureHook(ctx, err)
	}
	return err
}

// printErrorLine ends the output of --json with an errorLine, if a pause has refused the run or it has failed without a report.
// golem report would otherwise find nothing, or an earlier scroll's success.
func (r *runner) printErrorLine(err error) error {
	printsLines := r.env.UI.JSON && r.env.Job == nil
	if err == nil || !printsLines || errors.As(err, new(*command.UsageError)) {
		return nil
	}
	line := newErrorLine(r.env, err)
	if paused, ok := errors.AsType[command.PausedError](err); ok {
		line.Paused = paused.Pause
	} else if r.report != nil && r.report.Plan != nil {
		return nil
	}
	if r.opts.step != nil {
		line.Name = r.opts.step.name()
	}
	return plan.WriteJSONLine(r.env.UI.Stdout, line)
}

// execute brings the host to a goal. apply.Run does the work: it plans, calls approval.approve, and makes the changes.
func (r *runner) execute(ctx context.Context, g goal) error {
	if err := cmp.Or(r.opts.checkJSONApproval(r.env), r.opts.checkRebootFlags(r.env)); err != nil {
		return err
	}
	reboot, err := r.newReboot()
	if err != nil {
		return err
	}
	confirm, confirmErr := r.opts.confirmSettings(r.env)
	if confirmErr != nil && !r.canSkipConfirm(ctx, g, confirmErr) {
		return confirmErr
	}
	events := r.newDisplay()
	defer events.Close()
	events.SharesTerminal = g.isTry
	if err := r.planner.checkLineage(ctx, g); err != nil {
		return err
	}
	if err := r.stopIfWaiting(ctx, g, events.ShowPlan); err != nil {
		return err
	}
	r.goal = g
	a := &approval{env: r.env, opts: r.opts, planner: r.planner, goal: g, events: events, reboot: reboot, confirmErr: confirmErr}
	if err := a.checkTerminal(ctx); err != nil {
		return err
	}

	journal, err := r.env.OpenJournal(ctx)
	if err != nil {
		return err
	}
	defer journal.Close()
	if g.destroy && g.scroll != nil { // a destroy needs the glyphs only to read the journal faster
		journal.Expect(g.scroll.Glyphs())
		g.scroll.Leaves, g.scroll.Files = nil, nil
	}
	o := r.applyOptions(g, journal, events, confirm)
	o.Commit = func() (string, error) {
		_, clone, err := r.planner.readCheckout(ctx, journal, g)
		return clone.Commit, err
	}
	o.ConfirmFor = func(p *plan.Plan) (*apply.Confirm, error) { return r.planner.guardLogin(ctx, journal, g, p) }
	if o.Unattended {
		o.Head = r.planner.head(ctx, g)
	}
	o.Approve = func(p *plan.Plan) (bool, error) {
		r.endPlanning(g)
		return a.approve(ctx, journal, p)
	}
	stopWatching := events.WatchInterrupt(ctx)
	if r.isHeldOff {
		r.report, err = r.applyHeldOff(ctx, reboot, o)
	} else {
		r.report, err = reboot.runApply(ctx, o) // apply.Run, plus the bookkeeping of --reboot
	}
	stopWatching()
	if r.isHeldOff && r.mustWait(err) {
		return errHeldOff
	}
	if r.report.Ran() && !g.destroy {
		r.outdated = a.whyOutdated()
	}

	if err == nil {
		err = r.recordInputs(ctx, journal, g)
	}
	err = cmp.Or(r.reportToJob(events, err), err)
	if r.report.Ran() {
		applyRetention(r.env, journal)
	}
	if err := r.printReport(events, errors.Join(err, r.report.Closed(journal.Close()))); err != nil {
		return err
	}
	r.cache.update(ctx, g.desiredScroll(), r.report)
	return r.finish(ctx, reboot)
}

func (r *runner) newDisplay() *display.Run {
	events := r.env.UI.NewDisplay(r.env.UI.Quiet, r.env.UI.JSON)
	if s := r.opts.step; s != nil && s.shown != nil {
		events.MarkPlanShown()
	}
	return events
}

// canSkipConfirm reports whether err, from setting up --confirm-within, can be ignored. That is the case if the host
// lacks systemd for the timed rollback, but the plan is empty anyway.
func (r *runner) canSkipConfirm(ctx context.Context, g goal, err error) bool {
	if !errors.As(err, new(*checks.NoSystemdError)) {
		return false
	}
	p, err := r.planner.plan(ctx, g)
	return err == nil && p.Empty()
}

// applyOptions returns the options for apply.Run, except for Head and the callbacks that need a context.
func (r *runner) applyOptions(g goal, journal *state.Journal, events *display.Run, confirm *apply.Confirm) apply.Options {
	o := apply.Options{
		Journal: journal, Host: r.env.Host, HostName: facts.Hostname(r.env.Host), Run: r.env.NewRun(g.command, g.scroll),
		Scroll: g.desiredScroll(), Policies: g.policies, Lineage: g.lineage, Back: g.rollbackTo, Destroy: g.destroy,
		NoObserve: r.opts.noObserve, Choice: r.opts.choice(), Unattended: r.opts.autoApprove, Confirm: confirm,
		NoRepeat: r.opts.noRepeat, Again: r.opts.again, Try: g.isTry, Refreshed: r.env.Job != nil && r.env.Job.ApprovedPlan != nil,
		Tell: r.announceAtEachLeaf(events.ShowEvent), Watch: events.SetActivity, Loaded: paceGCForScroll,
	}
	o.HasLaterScroll, o.FollowsChanges = r.planner.hasLaterScroll(), r.opts.step != nil && r.opts.step.followsChanges
	o.FollowsPlans, o.UndoOrder = r.env.Job != nil && r.env.Job.FollowsPlans, r.planner.undoOrder()
	if r.env.Job != nil {
		o.Blocked = r.env.Job.Blocked
	}
	if g.saved != nil { // a person has seen this plan, and its flags were saved with it
		o.Saved, o.NoObserve, o.Choice, o.Unattended = g.expected, g.saved.Body.NoObserve, g.saved.Body.Choice, false
		o.Run.Source, o.Run.Digest = g.saved.Head.Source, g.saved.Body.Digest
	}
	return o
}

// endPlanning stops tracing for the plan cache, and frees the memory that only planning needed.
func (r *runner) endPlanning(g goal) {
	r.cache.stopTracing()
	if g.saved != nil {
		g.saved.Body.Prints, g.expected.Prints = nil, nil
	} else if g.scroll != nil {
		g.scroll.Files = nil // the source text, for snippets in diagnostics
	}
}

// recordInputs journals the scroll's secrets and the host's inventory name after apply.Run has succeeded. It also
// reports the data blocks that fell back to their default but now read a different value.
func (r *runner) recordInputs(ctx context.Context, journal *state.Journal, g goal) error {
	if r.report.Plan != nil && r.report.Plan.Empty() { // approval.approve records the secrets of a non-empty plan
		if err := secrets.Record(journal, g.desiredScroll()); err != nil {
			return err
		}
	}
	if len(r.shared) > 0 {
		if err := secrets.ForgetBuild(journal); err != nil {
			return err
		}
	}
	r.planner.loader.ReportOutdatedDefaults(ctx, g.desiredScroll(), r.report)
	return recordEntryAfterRun(r.env, journal, g, r.report)
}

// rollsBackToNothing reports whether a plan, which may be nil, returns to a revision that had destroyed the scroll.
func rollsBackToNothing(p *plan.Plan) bool {
	isWholeRollback := p != nil && p.Back != 0 && p.LeftOut == nil
	return isWholeRollback && !slices.ContainsFunc(p.Leaves, func(l *plan.Leaf) bool { return !l.Gone })
}

// reportToJob passes the report to the controller of --on. Call it before printing the report. err is the run's error.
func (r *runner) reportToJob(events *display.Run, err error) error {
	if r.env.Job == nil {
		return nil
	}
	r.env.Job.Outcome.IsDestroy = r.goal.destroy || rollsBackToNothing(r.report.Plan)
	held := errors.Is(err, fleet.ErrAwaitingApproval)
	jobErr := r.env.Job.RecordReport(r.report, held)
	if held && events.JSON {
		var doc bytes.Buffer
		jobErr = errors.Join(jobErr, r.report.Plan.JSON(&doc))
		r.env.Job.ResultJSON = doc.Bytes()
	}
	if r.env.Job.Outcome.AwaitsConfirmation && !events.JSON {
		r.report.Pending = nil // the controller confirms the run and reports the result
	}
	return jobErr
}

// printReport prints the report. Given the run's error, it returns the error or ExitCode that golem should exit with.
func (r *runner) printReport(events *display.Run, err error) error {
	if !r.report.Ran() && (r.report.Plan == nil || !events.JSON) { // no report names them
		for _, sentence := range r.report.Deletions {
			r.env.UI.Warn("golem: ", plan.Printable(sentence))
		}
	}
	if r.report.Plan == nil {
		return err
	}
	printErr := events.ShowReport(r.report)
	if r.report.Ran() || r.report.Recovered != nil {
		printErr = r.env.UI.WarnIfPrintFailed(printErr)
	}
	err = cmp.Or(err, printErr)
	if err == nil && r.report.Partial() {
		return command.ExitPartial
	}
	if !r.report.Ran() || !apply.Interrupted(err) || errors.As(err, new(*apply.TouchedError)) {
		return err
	}
	if !events.Quiet {
		r.env.UI.Warn("golem: ", display.DescribeInterrupt(r.report))
	}
	return command.ExitInterrupted
}

// reportNoChanges ends an apply whose empty plan came from the cache.
func (r *runner) reportNoChanges(p *plan.Plan) error {
	events := r.newDisplay()
	defer events.Close()
	r.report = apply.Nothing(p)
	return errors.Join(r.reportToJob(events, nil), events.ShowReport(r.report))
}

// finish runs the last steps of a successful run, after the report is printed and the journal closed.
func (r *runner) finish(ctx context.Context, reboot *reboot) error {
	isIdle := r.report.Plan.Empty() && r.report.Plan.Pending == nil && r.report.Reboots == nil
	printsLastText := !r.env.UI.Quiet && !r.env.UI.JSON && !r.planner.hasLaterScroll()
	if r.opts.mustBeConfirmed() && isIdle && printsLastText {
		return r.env.UI.Printer().Printf("There is nothing to confirm.\n")
	}
	if r.report.LacksOnlySources() {
		return r.finishIncompleteUpgrade(ctx, reboot)
	}
	if len(reboot.reasons) > 0 {
		r.notifyFailureHook(ctx, nil) // the shutdown would end the hook, and after the boot no unit counts as failed
	}
	return reboot.startIfDue(ctx)
}
