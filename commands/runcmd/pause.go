package runcmd

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"golem/apply"
	"golem/commands/command"
	"golem/commands/status"
	"golem/plan"
	"golem/scrolls"
	"golem/state"
)

type pauseOptions struct{ duration command.Optional[string] }

// PauseCommand defines golem pause.
func PauseCommand() *command.Spec {
	var opts pauseOptions
	return &command.Spec{
		Name: "pause", Usage: "stop unattended runs on this host", ArgsUsage: "REASON",
		Description: "Until golem resume, a run with --auto-approve or a saved plan changes nothing,\nprints the reason and exits 4. " +
			"A typed \"yes\" still applies, and rollback, recover\nand confirm always work.",
		Flags:           []cli.Flag{command.JSONFlag(), command.OptionalFlag(&opts.duration, "for", "end the pause after `TIME`, like 2h or 3d")},
		OnForgottenSudo: command.Refuse, Run: opts.run,
	}
}

// ResumeCommand defines golem resume.
func ResumeCommand() *command.Spec {
	return &command.Spec{
		Name: "resume", Usage: "allow unattended runs again", Flags: []cli.Flag{command.JSONFlag()},
		CheckArgs: command.NoArgs, OnForgottenSudo: command.Refuse, Run: resume,
	}
}

// maxReasonBytes limits the reason for a pause, which appears in every plan and in a metrics label.
const maxReasonBytes = 500

func (opts *pauseOptions) run(_ context.Context, env *command.Env) error {
	p := plan.Pause{Reason: strings.TrimSpace(strings.Join(env.Args.Slice(), " ")), By: env.UserOf(env.NewRun("", nil)), At: status.NormalizeTime(command.Now())}
	switch length, ok := scrolls.ParseAge(opts.duration.Value); {
	case p.Reason == "":
		return env.Usagef(`it needs a reason for your colleagues: golem pause "hotfix in nginx.conf"`)
	case len(p.Reason) > maxReasonBytes:
		return env.Usagef("the reason is longer than %d bytes", maxReasonBytes)
	case !opts.duration.IsSet:
	case !ok || length < time.Second:
		return env.Usagef("--for %q: write a duration of at least a second, like 2h or 3d", opts.duration.Value)
	default:
		p.Until = p.At.Add(length)
	}
	earlier := env.CurrentPause()
	if err := status.WritePause(env.JournalPath, env.Host, p); err != nil {
		return fmt.Errorf("pause: %w", err)
	}
	if earlier != nil {
		env.UI.Warn("note: ", "this replaces another pause: "+plan.Printable(earlier.Sentence()))
	}
	if snap, err := env.Snapshot(); err == nil && snap.Busy != nil { // a damaged journal must not prevent a pause
		env.UI.Warn("note: ", fmt.Sprintf("golem is running as process %d. If it has begun its changes, it goes on.", snap.Busy.PID))
	}
	return env.UI.PrintResult("paused", p, func(out *plan.Printer) error {
		if p.Until.IsZero() {
			return out.Say("Unattended runs are paused until golem resume.")
		}
		return out.Say("Unattended runs are paused until %s. The first one after that repairs changes by hand.", plan.Minute(p.Until))
	})
}

func resume(_ context.Context, env *command.Env) error {
	ended := env.CurrentPause()
	if err := status.RemovePause(env.JournalPath); err != nil {
		return fmt.Errorf("resume: %w", err)
	}
	return env.UI.PrintResult("resumed", ended, func(out *plan.Printer) error {
		if ended == nil {
			return out.Say("This host is not paused.")
		}
		return errors.Join(out.Say("%s", plan.Printable(ended.Sentence())), out.Say("Resumed. The next apply repairs changes by hand."))
	})
}

// isRollback is also true for the destroy with which a rollback undoes a scroll's first apply.
func (opts *plannerOptions) isRollback(env *command.Env) bool {
	return opts.rollback || env.Origin.Undoes != ""
}

// effectivePause returns the host's pause, or nil if there is none or this run is a rollback.
func (opts *plannerOptions) effectivePause(env *command.Env) *plan.Pause {
	if opts.isRollback(env) {
		return nil
	}
	return env.CurrentPause()
}

// runUnlessPaused returns a PausedError if the host is paused and golem is unattended; it then does not even recover an
// interrupted run. Otherwise it passes the given function to runBetweenBackups.
func (r *runner) runUnlessPaused(ctx context.Context, run func(context.Context) error) (err error) {
	if p := r.opts.effectivePause(r.env); p != nil && r.opts.isUnattended() {
		err = command.PausedError{Pause: p}
		if blocksErr := r.reportBlocksWhilePaused(ctx); blocksErr != nil {
			r.env.UI.PrintError(fmt.Errorf("find the changes that were rolled back here: %w", blocksErr))
		}
	} else {
		err = r.runBetweenBackups(ctx, run)
	}
	if paused, ok := errors.AsType[command.PausedError](err); ok && r.env.Job != nil {
		r.env.Job.Outcome.Paused = paused.Pause
	}
	return err
}

// reportBlocksWhilePaused sends the controller the rolled-back changes that the other hosts must skip (apply.Blocks). A
// paused host must still report these, because people often pause a host right after a rollback. The host is only read.
func (r *runner) reportBlocksWhilePaused(ctx context.Context) error {
	isPlannedHere := r.env.Job != nil && r.opts.appliesScroll() && r.opts.planFile == ""
	if !isPlannedHere || r.opts.again {
		return nil
	}
	if !r.opts.noRepeat && r.env.Job.Clone.Commit == "" {
		return nil
	}
	g, err := r.planner.loadGoal(ctx)
	if err != nil {
		return err
	}
	p, err := r.planner.plan(ctx, g)
	if err != nil {
		return err
	}
	return r.env.WithReader(func(journal *state.Reader) (err error) {
		r.env.Job.Outcome.Scroll, p.Checkout = g.lineage, r.env.Job.Clone.Checkout
		r.env.Job.Outcome.Blocks, err = apply.FindBlocks(journal, g.scroll, p, r.opts.noRepeat, command.Now())
		return err
	})
}
