package runcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/urfave/cli/v3"

	"golem/apply"
	"golem/commands/command"
	"golem/plan"
	"golem/reconcilers/backup/interlock"
	"golem/reconcilers/verify/checks"
	"golem/state"
)

type rebootOptions struct {
	enabled bool
	timeout time.Duration
}

func (opts *rebootOptions) flags() []cli.Flag {
	return []cli.Flag{
		command.BoolFlag(&opts.enabled, "reboot", "reboot if the host wants it, then run the checks"),
		&cli.DurationFlag{
			Name: "reboot-timeout", Usage: "with --on, wait `TIME` for a host, not 10m",
			Value: 10 * time.Minute, HideDefault: true, Destination: &opts.timeout,
		},
	}
}

func (opts *runOptions) checkRebootFlags(env *command.Env) error {
	withOn := env.IsRemote() || env.Job != nil
	switch {
	case !opts.reboot.enabled:
		return env.RejectFlags("--%s goes with --reboot", "reboot-timeout")
	case opts.reboot.timeout < time.Second:
		return env.Usagef("--reboot-timeout %s: write a duration of at least a second, like 5m", opts.reboot.timeout)
	case env.Global.Root != "":
		return env.Usagef("--reboot does not go with --root: a file tree does not boot")
	case opts.mustBeConfirmed() && !withOn:
		return env.Usagef("--reboot goes with --confirm-within only under --on: a reboot rolls back a run that is not confirmed")
	}
	return nil
}

// A reboot implements --reboot for one run. Without the flag it never announces or starts a reboot.
type reboot struct {
	env            *command.Env
	enabled        bool
	hasLaterScroll bool          // a later scroll of the run gets the reboot that needs no change
	followsReboot  bool          // an earlier scroll's reboot will end the host's present reasons for one
	applyOptions   apply.Options // set by runApply
	plannedReasons []string      // the reasons for a reboot that the plan showed
	reasons        []string      // the reasons after the run; empty if no reboot is due
}

func (r *runner) newReboot() (*reboot, error) {
	re := &reboot{env: r.env, enabled: r.opts.reboot.enabled, hasLaterScroll: r.planner.hasLaterScroll()}
	if !re.enabled {
		return re, nil
	}
	re.followsReboot = r.env.Job != nil && r.env.Job.FollowsReboot
	program, err := os.Executable()
	if err != nil {
		return re, fmt.Errorf("find golem itself: %w", err)
	}
	r.env.Host.Run.RebootProgram = program
	return re, checks.CanReboot(r.env.Host)
}

// runApply wraps apply.Run. First it prints any unreported check failures from an earlier reboot. With --reboot, it
// also records in the journal whether a reboot is due after a successful run.
func (r *reboot) runApply(ctx context.Context, o apply.Options) (*apply.Report, error) {
	if news, err := apply.RebootNews(o.Journal); err != nil {
		return &apply.Report{}, err
	} else if news != nil {
		r.env.UI.Warn("note: ", "golem rebooted this host at "+news.At+". "+news.Text())
	}
	if !r.enabled {
		return apply.Run(ctx, o)
	}
	o.Reboots = true
	r.applyOptions = o
	report, err := apply.Run(ctx, o)
	if err == nil && report.Plan.Empty() && !report.Partial() {
		err = r.approveRebootOnly(ctx, o, report.Plan)
	}
	if err != nil || report.Partial() {
		return report, err
	}
	rebooter, err := apply.NewRebooter(o)
	if err == nil && (report.Ran() || len(r.plannedReasons) > 0) {
		r.reasons, err = rebooter.Note(report, r.plannedReasons)
	}
	if err != nil {
		return report, &apply.TouchedError{Err: err}
	}
	if len(r.reasons) > 0 {
		report.Reboots = &plan.Reboots{Certain: true, Why: r.reasons}
	}
	return report, nil
}

// announce sets p.Reboots, if still nil, when --reboot will or may reboot the host after p is applied.
func (r *reboot) announce(p *plan.Plan) error {
	if !r.enabled || p.Reboots != nil {
		return nil
	}
	rebooter, err := apply.NewRebooter(r.applyOptions)
	if err != nil {
		return err
	}
	why, err := rebooter.Reasons()
	if err != nil {
		return err
	}
	if r.plannedReasons, err = r.addToPlan(p, why); err != nil || p.Reboots == nil || !p.Empty() {
		return err
	}
	upgrade, err := rebooter.UnbootedUpgrade()
	if upgrade != nil {
		p.Reboots.Notes = append(p.Reboots.Notes,
			fmt.Sprintf("This is the first reboot since the upgrade %s@%d, so a failed check may roll that back.", upgrade.Lineage, upgrade.Number))
	}
	return err
}

// announceInPreview is like announce, for a plan that no run has made. It does not read the journal.
func (r *reboot) announceInPreview(p *plan.Plan) error {
	if !r.enabled {
		return nil
	}
	why, err := apply.RebootReasons(r.env.Host)
	if err == nil {
		_, err = r.addToPlan(p, why)
	}
	return err
}

// addToPlan returns hostReasons plus p's own reasons for a reboot, and sets p.Reboots: certain if there is a reason,
// and otherwise just possible. An empty plan announces only a certain reboot, and only in the host's last scroll.
func (r *reboot) addToPlan(p *plan.Plan, hostReasons []string) ([]string, error) {
	if r.followsReboot {
		hostReasons = nil
	}
	why := slices.Concat(hostReasons, apply.RebootsFor(p))
	if p.Empty() && (len(why) == 0 || r.hasLaterScroll) {
		return nil, nil
	}
	notes, err := apply.KernelNotes(r.env.Host, p)
	if r.hasLaterScroll && r.env.Job == nil {
		notes = slices.Insert(notes, 0, "The reboot waits for the host's last scroll. A failed check then rolls back only the last scroll that has changed the host.")
	}
	p.Reboots = &plan.Reboots{Certain: len(why) > 0, Why: append([]string{}, why...), Notes: notes}
	return why, err
}

// approveRebootOnly gets approval for a reboot when the plan is empty, in which case apply.Run has not asked.
func (r *reboot) approveRebootOnly(ctx context.Context, o apply.Options, p *plan.Plan) error {
	if err := r.announce(p); err != nil || p.Reboots == nil {
		return err
	}
	if p.Pending != nil {
		return &apply.PendingError{Pending: p.Pending}
	}
	if err := apply.CheckNoReboot(ctx, o.Journal, o.Host); err != nil {
		return err
	}
	yes, err := o.Approve(p)
	if err == nil && !yes {
		err = apply.ErrDeclined
	}
	return err
}

// startIfDue reboots the host if the run found a reason to. Under --on it does nothing: the controller picks the time.
// A reboot ends golem, so the host's last scroll starts the reboot that an earlier one has journaled.
func (r *reboot) startIfDue(ctx context.Context) error {
	if !r.enabled || r.env.Job != nil || r.hasLaterScroll {
		return nil
	}
	say := func(text string) {
		if !r.env.UI.JSON {
			_ = r.env.UI.WarnIfPrintFailed(r.env.UI.PrintSentence(text)) // WarnIfPrintFailed always returns nil
		}
	}
	if len(r.reasons) == 0 {
		if !r.env.UI.Quiet {
			say("The host wants no reboot.")
		}
		return nil
	}
	say("Rebooting: " + strings.Join(r.reasons, "; ") + ". golem history will show the result of the checks.")
	if err := beginReboot(ctx, r.env); err != nil {
		return &apply.TouchedError{Err: err}
	}
	return nil
}

func withRebooter(ctx context.Context, env *command.Env, wait time.Duration, do func(*apply.Rebooter) error) error {
	journal, err := env.OpenJournalWithin(ctx, wait)
	if err != nil {
		return err
	}
	o, done := quietOptions(env, journal, state.CommandReturn)
	rebooter, err := apply.NewRebooter(o)
	if err == nil {
		err = do(rebooter)
	}
	done()
	return errors.Join(err, journal.Close())
}

// BeginRebootCommand defines the hidden command with which the controller reboots a host, once its run is confirmed.
func BeginRebootCommand() *command.Spec {
	return &command.Spec{
		Name: "begin-reboot", Hidden: true, Usage: "reboot after a run with --reboot; golem --on runs this",
		Flags: []cli.Flag{command.JSONFlag()}, RunRemote: command.LocalOnly,
		Run: func(ctx context.Context, env *command.Env) error {
			if env.Job == nil {
				return env.Usagef("only golem --on starts this")
			}
			if err := interruptBackup(ctx, env, max(env.Global.LockTimeout.Value, shortLockWait)); err != nil {
				return err
			}
			return beginReboot(ctx, env)
		},
	}
}

// beginReboot installs the unit that runs finish-reboot, and reboots. If the reboot fails, it removes the unit.
func beginReboot(ctx context.Context, env *command.Env) error {
	if err := checks.CanReboot(env.Host); err != nil {
		return err
	}
	program, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find golem itself: %w", err)
	}
	wait := max(env.Global.LockTimeout.Value, shortLockWait)
	err = withRebooter(ctx, env, wait, func(r *apply.Rebooter) error { return r.Arm(ctx, program, "finish-reboot", "--state", env.JournalPath) })
	if err != nil {
		return err
	}
	if err = cmp.Or(checks.RebootInhibited(ctx, env.Host), ctx.Err()); err == nil {
		// The shutdown sends golem SIGTERM and SIGHUP. Catch both until the exit, so that cron or CI gets the run's
		// exit code.
		signal.Notify(make(chan os.Signal, 1), syscall.SIGTERM, syscall.SIGHUP)
		err = checks.Reboot(ctx, env.Host)
	}
	if err != nil {
		ctx = context.WithoutCancel(ctx)
		return errors.Join(err, withRebooter(ctx, env, wait, func(r *apply.Rebooter) error { return r.Disarm(ctx) }))
	}
	return nil
}

// FinishRebootCommand defines the hidden command that a systemd unit runs after the reboot, to check the host.
func FinishRebootCommand() *command.Spec {
	return &command.Spec{
		Name: "finish-reboot", Hidden: true, Usage: "run the checks after a reboot; systemd runs this",
		RunRemote: command.LocalOnly,
		Run: func(ctx context.Context, env *command.Env) error {
			if err := errors.Join(checks.CanReboot(env.Host), checks.AwaitBoot(ctx, env.Host)); err != nil {
				return err
			}
			if err := interruptBackup(ctx, env, time.Hour); err != nil { // the timer makes up for a missed backup at boot
				return err
			}
			var result *apply.Reboot
			err := withRebooter(ctx, env, time.Hour, func(r *apply.Rebooter) (err error) {
				if result, err = r.Finish(ctx); err == nil {
					applyRetention(env, r.Journal) // the run did not prune the history while the reboot was pending
				}
				return err
			})
			if err != nil || result == nil {
				return err
			}
			env.UI.Warn("golem: ", result.Text())
			if result.Outcome == apply.RebootingAgain {
				return checks.Reboot(ctx, env.Host)
			}
			if len(result.Failures) > 0 {
				runFailureHook(ctx, env, nil, errors.New(result.Text()))
			}
			if err := interlock.ResumeBackup(ctx, env.Host); err != nil {
				env.UI.PrintError(fmt.Errorf("repeat the backup that the reboot has ended: %w", err)) // exit 0, or systemd would restart the unit
			}
			return nil
		},
	}
}
