package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/facts"
	"golem/reconcilers/upgrade"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
	"golem/state"
)

// A Rebooter manages the reboot after a run (--reboot). Each of its steps ends in one commit, and is safe to repeat:
//
//  1. Note records that the host needs a reboot.
//  2. Arm records the passing checks, installs a unit for the next boot, and has GRUB try a new kernel once.
//  3. Finish, called by that unit, runs the checks again. If one fails, it rolls the run back with Return, and asks for
//     a second reboot.
//
// The caller performs each reboot, after closing the journal.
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

func rebootUnitName(journal string) string {
	return strings.Replace(rollbackUnitName(journal), "return", "reboot", 1)
}

func (r *Rebooter) save() error { return r.Journal.Do(r.log.write) }

// RebootReasons returns the reasons why the host needs a reboot now, if any.
func RebootReasons(h *host.Host) (why []string, err error) {
	if wants := facts.WantsReboot(h); wants != nil && len(wants.Packages) > 0 {
		why = append(why, "it is required for "+port.SomeNames(wants.Packages))
	} else if wants != nil {
		why = append(why, "/run/reboot-required exists")
	}
	kernels, err := facts.NewKernels(h, checks.Uptime(h))
	if len(kernels) > 0 {
		why = append(why, "kernel "+phrases.AndList(kernels)+" was installed since it booted")
	}
	return why, err
}

// Reasons is like RebootReasons, but also counts a reboot that is still pending from an earlier run.
func (r *Rebooter) Reasons() (why []string, err error) {
	why, err = RebootReasons(r.Host)
	pending, pendingErr := r.pendingReboot()
	if pending != nil && len(why) == 0 {
		why = pending.Why
	}
	return why, errors.Join(err, pendingErr)
}

// pendingReboot returns the reboot that was requested during this boot and has not happened yet. It returns nil if
// there is none, or if another run has followed.
func (r *Rebooter) pendingReboot() (*rebootEntry, error) {
	reboot := r.log.unfinished()
	if reboot == nil || reboot.Boot != r.Host.BootID() {
		return nil, nil
	}
	if reboot.Outcome != RebootDue && reboot.Outcome != Rebooting {
		return nil, nil
	}
	if rev, err := r.revisionIfNewest(reboot.Run); err != nil || (rev == nil && reboot.Run != 0) {
		return nil, err
	}
	return reboot, nil
}

// revisionIfNewest returns the revision of a run, if no scroll has a later one; nil otherwise.
func (r *Rebooter) revisionIfNewest(run int64) (*state.Revision, error) {
	all, err := r.Journal.Revisions("")
	if n := len(all); err == nil && n > 0 && all[n-1].Run.ID == run {
		return all[n-1], nil
	}
	return nil, err
}

// UnbootedUpgrade returns the host's newest revision if it is an upgrade made since the last boot, or nil. When a
// --reboot run changes nothing itself, a failed check after the reboot rolls back that upgrade.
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
	upgrade, err := upgrade.ReadStep(steps[0])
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

// Note journals that a reboot is due after a successful run, and returns the reasons, or none if the host needs no
// reboot. The planned reasons, which the plan showed, are used if it finds no others.
func (r *Rebooter) Note(report *Report, planned []string) (why []string, err error) {
	if why, err = r.Reasons(); err != nil {
		return nil, err
	}
	for _, reason := range report.rebootReasons {
		if !slices.Contains(why, reason) {
			why = append(why, reason)
		}
	}
	if len(why) == 0 {
		why = planned
	}
	if len(why) == 0 {
		return nil, ClearStepLogs(r.Journal, r.Host)
	}
	if pending, err := r.pendingReboot(); err != nil || pending != nil {
		return why, err // reuse the pending reboot: this run changed nothing, so a failed check undoes the earlier run
	}
	if reboot := r.log.unfinished(); reboot != nil {
		if err := r.saveOutcome(reboot, RebootDropped); err != nil {
			return nil, err
		}
	}
	due := &rebootEntry{Reboot: Reboot{At: formatTime(r.Now()), Why: why, Lineage: report.Name, Outcome: RebootDue}, Boot: r.Host.BootID()}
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

// Arm records the host's health, and has the next boot run a copy of program with args. That process must call Finish.
func (r *Rebooter) Arm(ctx context.Context, program string, args ...string) error {
	snap, err := r.Journal.Outline()
	if err == nil {
		err = CheckNonePending(snap)
	}
	if err != nil {
		return err
	}
	due, err := r.pendingReboot()
	if err != nil {
		return err
	}
	if due == nil {
		return phrases.WithHint("reboot: another run came between this one and its reboot", "run the command again")
	}
	if due.Before, err = r.healthBeforeReboot(ctx, due); err != nil {
		return fmt.Errorf("run the checks before the reboot: %w", err)
	}
	pinned, err := r.Journal.Pin(program)
	if err == nil {
		err = checks.Arm(ctx, r.Host, checks.Rollback{Name: rebootUnitName(r.Journal.Path()), Argv: append([]string{pinned}, args...), AfterBoot: true})
	}
	if err != nil {
		return errors.Join(err, r.Disarm(ctx))
	}
	loader := checks.ReadBootLoader(r.Host)
	due.Kernel, due.IsTrial = loader.Next()
	due.Outcome, due.At = Rebooting, formatTime(r.Now())
	if err := r.save(); err != nil {
		return err
	}
	if err := loader.Prepare(); err != nil { // after save, so that GRUB never tries a kernel that goes unchecked
		return errors.Join(err, r.Disarm(ctx))
	}
	return nil
}

// Disarm reverts Arm when the host did not reboot. The reboot stays due.
func (r *Rebooter) Disarm(ctx context.Context) error {
	if reboot := r.log.unfinished(); reboot != nil && reboot.Outcome == Rebooting {
		if err := r.saveOutcome(reboot, RebootDue); err != nil {
			return err
		}
	}
	return r.removeUnit(ctx, true)
}

func (r *Rebooter) removeUnit(ctx context.Context, waiting bool) error {
	return removeRollbackUnit(context.WithoutCancel(ctx), r.Journal, r.Host, rebootUnitName(r.Journal.Path()), waiting)
}

// Finish runs the checks after a boot, and rolls the run back if they fail. It returns nil if no reboot awaits its
// checks. If the outcome is RebootingAgain, the caller must reboot the host. After an error, the systemd unit that Arm
// installed calls Finish again.
func (r *Rebooter) Finish(ctx context.Context) (*Reboot, error) {
	if !r.log.isArmed() {
		return nil, r.removeUnit(ctx, false)
	}
	reboot := r.log.unfinished()
	var err error
	switch hasBooted := reboot.Boot != r.Host.BootID(); {
	case reboot.Outcome == Rebooting && !hasBooted:
		return nil, nil // somebody started the unit by hand before the reboot
	case reboot.Outcome == Rebooting:
		err = r.checkFirstBoot(ctx, reboot)
	case reboot.Outcome == RebootingAgain && hasBooted:
		err = r.checkSecondBoot(ctx, reboot)
	}
	if err == nil && reboot.Outcome == RebootUndoing {
		err = r.rollBack(ctx, reboot)
	}
	if err == nil && reboot.IsOver() {
		err = r.removeUnit(ctx, false)
	}
	return &reboot.Reboot, err
}

// healthBeforeReboot returns the checks that pass just before a reboot. It also includes the units that were set to
// start at boot before the run.
func (r *Rebooter) healthBeforeReboot(ctx context.Context, due *rebootEntry) (passedChecks, error) {
	all, err := listChecks(r.Journal, r.Host, "")
	if err != nil {
		return passedChecks{}, err
	}
	now := healthChecker{host: r.Host}.passingChecks(ctx, all, checks.Scope{All: true, Ignore: due.Ignore})
	earlier, err := readBaseline(r.Journal, due.Run)
	if earlier != nil {
		now.BuiltIn.Merge(earlier.Before.BuiltIn, earlier.Expected)
	}
	return now, errors.Join(err, ctx.Err())
}

// brokenChecks runs the checks after a boot. It returns the failures, and the number of the scrolls' checks that
// passed. Failures while the host shuts down count as an interrupt.
func (r *Rebooter) brokenChecks(ctx context.Context, before passedChecks) (failures []checks.Failure, passed int, err error) {
	snap, err := r.Journal.Snapshot()
	if err != nil {
		return nil, 0, err
	}
	plan.LearnSecrets(&r.Host.Secrets, nil, snap, nil)
	c := healthChecker{host: r.Host, upTime: scrolls.BuiltinPolicy.UpTime(), warmUp: warmUpTime, starts: unrecordedServers(0, before.BuiltIn.Running())}
	expected := checks.Expected{CleanStopCounts: true, Rebooted: true}
	builtIn, _ := c.brokenChecks(ctx, passedChecks{BuiltIn: before.BuiltIn}, expected) // discard the remarks: no user watches a boot
	own, _ := c.brokenChecks(ctx, passedChecks{Checks: before.Checks}, expected)
	failures = slices.Concat(builtIn, own)
	if len(failures) > 0 && checks.IsShuttingDown(ctx, r.Host) {
		return nil, 0, context.Canceled
	}
	return failures, len(before.Checks) - len(own), ctx.Err()
}

// checkFirstBoot runs the checks after the first reboot. If the run must be rolled back, it journals the run as pending
// with an expired deadline.
func (r *Rebooter) checkFirstBoot(ctx context.Context, reboot *rebootEntry) error {
	failures, passed, err := r.brokenChecks(ctx, reboot.Before)
	if err != nil {
		return err
	}
	reboot.Failures, reboot.FailedChecks, reboot.Checks = failureLines(failures), checkNames(failures), passed
	reboot.Services = reboot.Before.BuiltIn.Services()
	switch wasSkipped, err := r.checkKernel(reboot); {
	case err != nil:
		return err
	case len(reboot.Failures) == 0:
		return errors.Join(r.saveOutcome(reboot, RebootPassed), ClearStepLogs(r.Journal, r.Host))
	case len(reboot.Failures) == 1 && wasSkipped:
		reboot.NotUndone = "GRUB did not begin the trial, so the next reboot boots the new kernel without one"
		return r.saveOutcome(reboot, Failed)
	}
	rev, err := r.revisionIfNewest(reboot.Run)
	if err == nil {
		reboot.NotUndone, err = r.whyNoRollback(reboot, rev)
	}
	if err != nil {
		return err
	}
	if reboot.NotUndone != "" {
		return errors.Join(r.saveOutcome(reboot, Failed), r.rememberBreaks(reboot, failures))
	}
	reboot.Outcome, reboot.Lineage = RebootUndoing, rev.Lineage
	pending := &plan.Pending{
		Lineage: rev.Lineage, Command: rev.Run.Command, Revision: rev.Number, Unit: rollbackUnitName(r.Journal.Path()), Until: r.Now(),
		Failed: strings.Join(reboot.Failures, "\n"),
	}
	return r.Journal.Do(func(tx *state.Tx) error { return errors.Join(setPending(tx, reboot.Run, pending), r.log.write(tx)) })
}

// whyNoRollback returns the reason why the run cannot be rolled back automatically, or "" if it can. rev is the run's
// revision, or nil if that is no longer the newest.
func (r *Rebooter) whyNoRollback(reboot *rebootEntry, rev *state.Revision) (string, error) {
	snap, err := r.Journal.Outline()
	switch {
	case err != nil:
		return "", err
	case reboot.Run == 0:
		return "the run had changed nothing", nil
	case rev == nil || snap.Dead != nil || snap.Pending != nil:
		return "another run came after it", nil
	}
	steps, err := r.Journal.StepsOf(reboot.Run)
	if why := whyIrreversible(steps); why != nil {
		return why.Error() + "; " + phrases.HintOf(why), nil
	}
	return "", err
}

// rollBack rolls the run back, unless another golem process already has, or somebody has confirmed the run.
func (r *Rebooter) rollBack(ctx context.Context, reboot *rebootEntry) error {
	if _, err := Return(ctx, r.Options, true); err != nil {
		reboot.NotUndone = r.Host.Secrets.RedactMessage(err.Error())
		return errors.Join(err, r.save())
	}
	next, err := r.Journal.Revision(reboot.Lineage, reboot.Revision+1)
	switch {
	case err != nil && !errors.Is(err, state.ErrMissing):
		return err
	case err != nil || next.Run.Command != state.CommandReturn:
		reboot.Outcome, reboot.NotUndone = Failed, "somebody confirmed the run"
	case slices.ContainsFunc(next.Leaves, func(l state.LeafOutcome) bool { return l.UndoComplete != nil && !*l.UndoComplete }):
		reboot.Outcome, reboot.NotUndone = Failed, fmt.Sprintf("golem show %s@%d says why", next.Lineage, next.Number)
	default:
		reboot.Outcome, reboot.NotUndone, reboot.RolledBackAs, reboot.Boot = RebootingAgain, "", next.Number, r.Host.BootID()
	}
	return r.saveOutcome(reboot, reboot.Outcome)
}

// checkSecondBoot runs the checks after the reboot that follows a rollback, and only records their result.
func (r *Rebooter) checkSecondBoot(ctx context.Context, reboot *rebootEntry) error {
	earlier, err := readBaseline(r.Journal, reboot.Run)
	if err != nil {
		return err
	}
	if earlier != nil { // the undone run may have added units and checks
		reboot.Before = earlier.Before
	}
	failures, passed, err := r.brokenChecks(ctx, reboot.Before)
	if err != nil {
		return err
	}
	reboot.StillFailing, reboot.StillFailingChecks, reboot.Checks = failureLines(failures), checkNames(failures), passed
	reboot.Outcome = RolledBack
	return errors.Join(r.save(), r.rememberBreaks(reboot, failures), ClearStepLogs(r.Journal, r.Host))
}

// rememberBreaks journals the checks that stay broken after the reboot of a run.
func (r *Rebooter) rememberBreaks(reboot *rebootEntry, failures []checks.Failure) error {
	if reboot.Run == 0 || len(failures) == 0 {
		return nil
	}
	rev := &state.Revision{Lineage: reboot.Lineage, Number: reboot.Revision}
	return r.Journal.Do(func(tx *state.Tx) error {
		return rememberBreaks(tx, r.Journal, rev, &baseline{Boot: reboot.Boot, Before: reboot.Before}, failures)
	})
}

// A RebootingError means that a run must wait for a reboot, or for the checks after it.
type RebootingError struct{ Unit string }

func (*RebootingError) Error() string {
	return "not applied: golem is rebooting this host, and the checks after the boot have not ended"
}

// Hint explains how to wait for the checks or cancel them.
func (e *RebootingError) Hint() string {
	return "try again when golem history shows their result; systemctl stop " + e.Unit + " gives them up"
}

// CheckNoReboot returns a RebootingError while golem is rebooting the host or running the checks after the boot.
func CheckNoReboot(ctx context.Context, j *state.Journal, h *host.Host) error {
	log, err := readRebootLog(j)
	if err != nil || !log.isArmed() || checks.CanReboot(h) != nil {
		return err
	}
	unit := rebootUnitName(j.Path())
	isAtWork, err := checks.IsAtWork(ctx, h, unit)
	if err == nil && (isAtWork || checks.IsShuttingDown(ctx, h)) {
		return &RebootingError{unit}
	}
	return err
}

// cancelAbandonedReboot cancels an unfinished reboot that no process is handling, before another run changes the host.
func cancelAbandonedReboot(ctx context.Context, o Options) error {
	r, err := NewRebooter(o)
	if err != nil || r.log.unfinished() == nil {
		return err
	}
	wasArmed := r.log.isArmed()
	if err := r.saveOutcome(r.log.unfinished(), RebootDropped); err != nil || !wasArmed || checks.CanReboot(o.Host) != nil {
		return err
	}
	return r.removeUnit(ctx, true)
}
