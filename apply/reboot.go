package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/checks"
	"golem/reconcilers/facts"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A Rebooter reboots a host after a run of any lineage (--reboot). Each of its steps ends in one commit, and may be repeated:
//
//	Note    the run is done, and the host wants a reboot: due
//	Arm     the checks' results are noted, a unit will start at the next boot, and GRUB will try a new kernel once: rebooting
//	Finish  that unit runs the checks: passed, or failed; or rolling_back, rebooting_again, and after the next boot rolled_back
//
// The run is undone as an unconfirmed one is, by return.go. The caller reboots the host, once it has closed the journal.
type Rebooter struct {
	Options
	log rebootLog
}

// NewRebooter reads the journal's reboots. o needs only the journal, the host and the run.
func NewRebooter(o Options) (*Rebooter, error) {
	log, err := readRebootLog(o.Journal)
	o.Now = o.clock()
	return &Rebooter{o, log}, err
}

func rebootUnit(journal string) string {
	return strings.Replace(pendingUnit(journal), "return", "reboot", 1)
}

func (r *Rebooter) save() error { return r.Journal.Do(r.log.write) }

// RebootReasons says why a host wants a reboot now; none if it does not.
func RebootReasons(h *host.Host) (why []string, err error) {
	if wants := facts.WantsReboot(h); wants != nil && len(wants.Packages) > 0 {
		why = append(why, "it is required for "+port.SomeNames(wants.Packages))
	} else if wants != nil {
		why = append(why, "/run/reboot-required exists")
	}
	kernels, err := facts.NewKernels(h, checks.Uptime(h))
	if len(kernels) > 0 {
		why = append(why, "kernel "+port.AndList(kernels)+" was installed since it booted")
	}
	return why, err
}

// Reasons is RebootReasons. A reboot that golem owes since an earlier run counts, too.
func (r *Rebooter) Reasons() (why []string, err error) {
	why, err = RebootReasons(r.Host)
	owed, owedErr := r.owed()
	if owed != nil && len(why) == 0 {
		why = owed.Why
	}
	return why, errors.Join(err, owedErr)
}

// owed returns the reboot that an earlier golem was to begin in this boot, if its run is still the newest; nil for none.
func (r *Rebooter) owed() (*loggedReboot, error) {
	open := r.log.open()
	if open == nil || open.Boot != r.Host.BootID() {
		return nil, nil
	}
	if open.Outcome != RebootDue && open.Outcome != Rebooting {
		return nil, nil
	}
	if rev, err := r.newestRevision(open.Run); err != nil || (rev == nil && open.Run != 0) {
		return nil, err
	}
	return open, nil
}

// newestRevision returns the revision of a run, if no scroll has a later one; nil otherwise.
func (r *Rebooter) newestRevision(run int64) (*state.Revision, error) {
	all, err := r.Journal.Revisions("")
	if n := len(all); err == nil && n > 0 && all[n-1].Run.ID == run {
		return all[n-1], nil
	}
	return nil, err
}

// UnbootedUpgrade returns the host's newest revision if that is an upgrade of this boot; nil otherwise.
// If a run changes nothing, its reboot is judged as that upgrade's.
func (r *Rebooter) UnbootedUpgrade() (*state.Revision, error) {
	all, err := r.Journal.Revisions("")
	if err != nil || len(all) == 0 || all[len(all)-1].Lineage != port.UpgradeLineage {
		return nil, err
	}
	newest := all[len(all)-1]
	steps, err := r.Journal.StepsOf(newest.Run.ID)
	if err != nil || len(steps) != 1 || steps[0].Status != state.Done {
		return nil, err
	}
	upgrade, err := reconcilers.ReadUpgrade(steps[0])
	if upgrade == nil || upgrade.Back || upgrade.Boot != r.Host.BootID() {
		return nil, err
	}
	return newest, nil
}

// RebootsFor lists why the turns of a plan will need a reboot.
func RebootsFor(p *plan.Plan) (why []string) {
	for _, leaf := range p.Leaves {
		for _, t := range leaf.Turns {
			if t.Reboot != "" {
				why = append(why, t.Reboot)
			}
		}
	}
	return why
}

// Note journals that a reboot is due after a run that is done, and returns why; none if the host wants no reboot. planned are the
// reasons that the plan showed.
func (r *Rebooter) Note(report *Report, planned []string) (why []string, err error) {
	if why, err = r.Reasons(); err != nil {
		return nil, err
	}
	for _, reason := range report.rebootFor {
		if !slices.Contains(why, reason) {
			why = append(why, reason)
		}
	}
	if len(why) == 0 {
		why = planned
	}
	if len(why) == 0 {
		return nil, clearStepLogs(r.Journal, r.Host)
	}
	if owed, err := r.owed(); err != nil || owed != nil {
		return why, err // this run changed nothing, and the checks may still undo the one before it
	}
	if open := r.log.open(); open != nil {
		if err := r.conclude(open, RebootDropped); err != nil {
			return nil, err
		}
	}
	due := &loggedReboot{Reboot: Reboot{At: clockText(r.Now()), Why: why, Lineage: report.Name, Outcome: RebootDue}, Boot: r.Host.BootID()}
	policy, err := runPolicy(r.Options, report.Plan)
	if err != nil {
		return nil, err
	}
	due.Ignore = policy.IgnoredChecks()
	var rev *state.Revision
	if report.HostRun().Changes > 0 {
		rev, err = r.Journal.Revision(report.Name, report.Revision)
	} else {
		rev, err = r.UnbootedUpgrade()
	}
	if err != nil {
		return nil, err
	}
	if rev != nil {
		due.Lineage, due.Revision, due.Run = rev.Lineage, rev.Number, rev.Run.ID
	}
	r.log = append(r.log, due)
	return why, r.save()
}

// Arm notes how well the host is, and has systemd start a copy of program with args at the next boot. That is to call Finish.
func (r *Rebooter) Arm(ctx context.Context, program string, args ...string) error {
	snap, err := r.Journal.Outline()
	if err == nil {
		err = checkPending(snap)
	}
	if err != nil {
		return err
	}
	due, err := r.owed()
	if err != nil {
		return err
	}
	if due == nil {
		return port.WithHint("reboot: another run came between this one and its reboot", "run the command again")
	}
	if due.Before, err = r.look(ctx, due); err != nil {
		return fmt.Errorf("run the checks before the reboot: %w", err)
	}
	pinned, err := r.Journal.Pin(program)
	if err == nil {
		err = checks.Arm(ctx, r.Host, checks.Rollback{Name: rebootUnit(r.Journal.Path()), Argv: append([]string{pinned}, args...), AfterBoot: true})
	}
	if err != nil {
		return errors.Join(err, r.Disarm(ctx))
	}
	loader := checks.ReadBootLoader(r.Host)
	due.Kernel, due.IsTrial = loader.Next()
	due.Outcome, due.At = Rebooting, clockText(r.Now())
	if err := r.save(); err != nil {
		return err
	}
	if err := loader.Prepare(); err != nil { // after the commit, so that no trial goes unjudged
		return errors.Join(err, r.Disarm(ctx))
	}
	return nil
}

// Disarm takes Arm back, if the host did not reboot. The reboot stays due.
func (r *Rebooter) Disarm(ctx context.Context) error {
	if open := r.log.open(); open != nil && open.Outcome == Rebooting {
		if err := r.conclude(open, RebootDue); err != nil {
			return err
		}
	}
	return r.removeUnit(ctx, true)
}

// removeUnit removes the unit and the copy of golem. waiting is that of checks.Disarm.
func (r *Rebooter) removeUnit(ctx context.Context, waiting bool) error {
	return disarm(context.WithoutCancel(ctx), r.Journal, r.Host, rebootUnit(r.Journal.Path()), waiting)
}

// Finish is the work of the unit, after a boot has ended. It returns the reboot, and nil if it had nothing to do. If the outcome is
// RebootingAgain, the caller reboots the host. After an error, the unit calls it again.
func (r *Rebooter) Finish(ctx context.Context) (*Reboot, error) {
	if !r.log.isArmed() {
		return nil, r.removeUnit(ctx, false)
	}
	open := r.log.open()
	var err error
	switch hasBooted := open.Boot != r.Host.BootID(); {
	case open.Outcome == Rebooting && !hasBooted:
		return nil, nil // somebody started the unit
	case open.Outcome == Rebooting:
		err = r.judge(ctx, open)
	case open.Outcome == RebootingAgain && hasBooted:
		err = r.judgeAgain(ctx, open)
	}
	if err == nil && open.Outcome == RebootUndoing {
		err = r.undo(ctx, open)
	}
	if err == nil && open.IsOver() {
		err = r.removeUnit(ctx, false)
	}
	return &open.Reboot, err
}

// look notes what works just before a reboot. A unit that a boot would have started before the run counts, too.
func (r *Rebooter) look(ctx context.Context, due *loggedReboot) (health, error) {
	all, err := listChecks(r.Journal, r.Host, "")
	if err != nil {
		return health{}, err
	}
	now := checkup{host: r.Host}.look(ctx, all, checks.Scope{All: true, Ignore: due.Ignore})
	earlier, err := readBaseline(r.Journal, due.Run)
	if earlier != nil {
		now.BuiltIn.Merge(earlier.Before.BuiltIn, earlier.Expected)
	}
	return now, errors.Join(err, ctx.Err())
}

// worse runs the checks after a boot, and counts the scrolls' checks that pass. A host that shuts down meanwhile has no result.
func (r *Rebooter) worse(ctx context.Context, before health) (failures []checks.Failure, passed int, err error) {
	snap, err := r.Journal.Snapshot()
	if err != nil {
		return nil, 0, err
	}
	plan.LearnSecrets(&r.Host.Secrets, nil, snap, nil)
	c := checkup{host: r.Host, upTime: scrolls.BuiltinPolicy.UpTime(), warmUp: warmUpTime}
	expected := checks.Expected{CleanStopCounts: true, Rebooted: true}
	builtIn, _ := c.worse(ctx, health{BuiltIn: before.BuiltIn}, expected) // nobody is there to read notes
	own, _ := c.worse(ctx, health{Checks: before.Checks}, expected)
	failures = slices.Concat(builtIn, own)
	if len(failures) > 0 && checks.IsShuttingDown(ctx, r.Host) {
		return nil, 0, context.Canceled
	}
	return failures, len(before.Checks) - len(own), ctx.Err()
}

// judge runs the checks after the first reboot. If the run is to be undone, the same commit makes it one whose time is over.
func (r *Rebooter) judge(ctx context.Context, open *loggedReboot) error {
	failures, passed, err := r.worse(ctx, open.Before)
	if err != nil {
		return err
	}
	open.Failures, open.FailedChecks, open.Checks = failureLines(failures), checkNames(failures), passed
	open.Services = open.Before.BuiltIn.Services()
	switch wasSkipped, err := r.judgeKernel(open); {
	case err != nil:
		return err
	case len(open.Failures) == 0:
		return errors.Join(r.conclude(open, RebootPassed), clearStepLogs(r.Journal, r.Host))
	case len(open.Failures) == 1 && wasSkipped:
		open.NotUndone = "GRUB did not begin the trial, so the next reboot boots the new kernel without one"
		return r.conclude(open, Failed)
	}
	rev, err := r.newestRevision(open.Run)
	if err == nil {
		open.NotUndone, err = r.whyItStays(open, rev)
	}
	if err != nil {
		return err
	}
	if open.NotUndone != "" {
		return r.conclude(open, Failed)
	}
	open.Outcome, open.Lineage = RebootUndoing, rev.Lineage
	pending := &plan.Pending{
		Lineage: rev.Lineage, Command: rev.Run.Command, Revision: rev.Number, Unit: pendingUnit(r.Journal.Path()), Until: r.Now(),
		Failed: strings.Join(open.Failures, "\n"),
	}
	return r.Journal.Do(func(tx *state.Tx) error { return errors.Join(setPending(tx, open.Run, pending), r.log.write(tx)) })
}

// whyItStays decides whether golem undoes a run unasked, after a check has failed. It says why not; "" if it does. rev is the run's
// revision, if that is still the newest.
func (r *Rebooter) whyItStays(open *loggedReboot, rev *state.Revision) (string, error) {
	snap, err := r.Journal.Outline()
	switch {
	case err != nil:
		return "", err
	case open.Run == 0:
		return "the run had changed nothing", nil
	case rev == nil || snap.Dead != nil || snap.Pending != nil:
		return "another run came after it", nil
	}
	steps, err := r.Journal.StepsOf(open.Run)
	if why := whyTheyStay(steps); why != nil {
		return why.Error() + "; " + port.HintOf(why), nil
	}
	return "", err
}

// undo undoes the run, unless another golem has done that, or somebody has confirmed what is left of it.
func (r *Rebooter) undo(ctx context.Context, open *loggedReboot) error {
	if _, err := Return(ctx, r.Options, true); err != nil {
		open.NotUndone = r.Host.Secrets.RedactMessage(err.Error())
		return errors.Join(err, r.save())
	}
	next, err := r.Journal.Revision(open.Lineage, open.Revision+1)
	switch {
	case err != nil && !errors.Is(err, state.ErrMissing):
		return err
	case err != nil || next.Run.Command != state.CommandReturn:
		open.Outcome, open.NotUndone = Failed, "somebody confirmed the run"
	case slices.ContainsFunc(next.Leaves, func(l state.LeafOutcome) bool { return l.UndoComplete != nil && !*l.UndoComplete }):
		open.Outcome, open.NotUndone = Failed, fmt.Sprintf("golem show %s@%d says why", next.Lineage, next.Number)
	default:
		open.Outcome, open.NotUndone, open.RolledBackAs, open.Boot = RebootingAgain, "", next.Number, r.Host.BootID()
	}
	return r.conclude(open, open.Outcome)
}

// judgeAgain runs the checks after the second reboot. Their result changes nothing.
func (r *Rebooter) judgeAgain(ctx context.Context, open *loggedReboot) error {
	earlier, err := readBaseline(r.Journal, open.Run)
	if err != nil {
		return err
	}
	if earlier != nil { // the undone run may have brought units and checks
		open.Before = earlier.Before
	}
	failures, passed, err := r.worse(ctx, open.Before)
	if err != nil {
		return err
	}
	open.StillFailing, open.StillFailingChecks, open.Checks = failureLines(failures), checkNames(failures), passed
	open.Outcome = RolledBack
	return errors.Join(r.save(), clearStepLogs(r.Journal, r.Host))
}

// A RebootingError says that a run has to wait for a reboot, or for the checks after it.
type RebootingError struct{ Unit string }

func (*RebootingError) Error() string {
	return "not applied: golem is rebooting this host, and the checks after the boot have not ended"
}

// Hint says how to see their end.
func (e *RebootingError) Hint() string {
	return "try again when golem history shows their result; systemctl stop " + e.Unit + " gives them up"
}

// CheckNoReboot refuses a run while the host goes down for a reboot of golem's, and until the checks after it have ended.
func CheckNoReboot(ctx context.Context, j *state.Journal, h *host.Host) error {
	log, err := readRebootLog(j)
	if err != nil || !log.isArmed() || checks.CanReboot(h) != nil {
		return err
	}
	unit := rebootUnit(j.Path())
	isAtWork, err := checks.IsAtWork(ctx, h, unit)
	if err == nil && (isAtWork || checks.IsShuttingDown(ctx, h)) {
		return &RebootingError{unit}
	}
	return err
}

// dropReboot gives up a reboot that nothing goes on with, before another run changes the host.
func dropReboot(ctx context.Context, o Options) error {
	r, err := NewRebooter(o)
	if err != nil || r.log.open() == nil {
		return err
	}
	wasArmed := r.log.isArmed()
	if err := r.conclude(r.log.open(), RebootDropped); err != nil || !wasArmed || checks.CanReboot(o.Host) != nil {
		return err
	}
	return r.removeUnit(ctx, true)
}
