package runcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/urfave/cli/v3"

	"golem/apply"
	"golem/commands/command"
	"golem/commands/display"
	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/verify/checks"
	"golem/state"
)

// A run with --confirm-within stays pending until golem confirm keeps it, or until golem recover --unconfirmed or a
// systemd unit rolls it back.

func (opts *runOptions) checkConfirmWithin(env *command.Env) error {
	if within := opts.confirmWithin.Value; within != 0 && within < time.Second {
		return env.Usagef("--confirm-within %s: write a duration of at least a second, like 5m, or 0", within)
	}
	return nil
}

// mustBeConfirmed reports whether --confirm-within asks for a confirmation of any change.
func (opts *runOptions) mustBeConfirmed() bool { return opts.confirmWithin.Value != 0 }

// confirmSettings returns the automatic rollback that --confirm-within asks for, or nil.
func (opts *runOptions) confirmSettings(env *command.Env) (*apply.Confirm, error) {
	if err := opts.checkConfirmWithin(env); err != nil || !opts.mustBeConfirmed() {
		return nil, err
	}
	return newConfirm(env, opts.confirmWithin.Value)
}

func newConfirm(env *command.Env, within time.Duration) (*apply.Confirm, error) {
	if err := checks.CanRollBack(env.Host); err != nil {
		return nil, err
	}
	program, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find golem itself: %w", err)
	}
	return &apply.Confirm{Within: within, Program: program, Args: []string{"return", "--state", env.JournalPath}}, nil
}

// ConfirmCommand defines golem confirm.
func ConfirmCommand() *command.Spec {
	return &command.Spec{
		Name: "confirm", Usage: "keep the changes of a run with --confirm-within",
		Description: "Without it, golem rolls the run back when the time is over, or at the next boot.\n" +
			"Run it from a new login: only that shows that you can still get in.\nExits 1 if no run is waiting for confirmation.",
		Flags: []cli.Flag{command.JSONFlag()}, CheckArgs: command.NoArgs, OnForgottenSudo: command.Warn, Run: confirmRun,
	}
}

func confirmRun(ctx context.Context, env *command.Env) error {
	journal, err := lockPendingRun(ctx, env)
	if err != nil {
		return err
	}
	confirmed, err := apply.ConfirmRun(ctx, apply.Options{Journal: journal, Host: env.Host, Run: env.NewRun("confirm", nil)})
	if err = errors.Join(err, journal.Close()); err != nil {
		return err
	}
	return env.UI.WarnIfPrintFailed(env.UI.PrintResult("confirmed", confirmed, func(out *plan.Printer) error {
		lineage := plan.Printable(confirmed.Lineage)
		if r := confirmed.Recovered; r != nil {
			if err := out.Printf("%s\n", plan.Printable(r.Sentence())); err != nil {
				return err
			}
		}
		if confirmed.Part != 0 {
			return out.Printf("Confirmed what is left of revision %d of %s. A part was rolled back already; revision %d has the rest.\n",
				confirmed.Revision, lineage, confirmed.Part)
		}
		return out.Printf("Confirmed: revision %d of %s stays.\n", confirmed.Revision, lineage)
	}))
}

// AutoRollbackCommand defines the hidden command that the systemd units of a pending run call. It waits for the
// deadline, and rolls the run back unless it was confirmed.
func AutoRollbackCommand() *command.Spec {
	return &command.Spec{
		Name: "return", Hidden: true, Usage: "roll back an unconfirmed run; systemd runs this when the time is over",
		RunRemote: command.LocalOnly,
		Run: func(ctx context.Context, env *command.Env) error {
			journal, err := openJournalForRollback(ctx, env)
			if err != nil {
				return err
			}
			return rollBackPending(ctx, env, journal, true)
		},
	}
}

// rollBackPending rolls back the pending run and closes the journal. fromUnit means that the caller is the run's own
// systemd unit.
func rollBackPending(ctx context.Context, env *command.Env, journal *state.Journal, fromUnit bool) error {
	o, done := quietOptions(env, journal, state.CommandReturn)
	r, err := apply.Return(ctx, o, fromUnit)
	done()
	if err = errors.Join(err, journal.Close()); err != nil {
		return err
	}
	if r == nil {
		return env.UI.PrintResult("returned", r, display.SentencePrinter("Nothing to roll back: no run is waiting for confirmation."))
	}
	isClean := r.UndoComplete && len(r.Worse) == 0
	if err := env.UI.WarnIfPrintFailed(env.UI.PrintResult("returned", r, display.SentencePrinter(r.Sentence()))); err != nil || isClean {
		return err
	}
	if fromUnit { // exit 0, or systemd would restart the unit
		runFailureHook(ctx, env, nil, errors.New(r.Sentence()))
		return nil
	}
	return command.ExitPartial
}

// quietOptions returns apply.Options that print only the periodic heartbeat. Call the returned function to stop the
// heartbeat before printing anything else.
func quietOptions(env *command.Env, journal *state.Journal, name string) (o apply.Options, done func()) {
	events := env.UI.NewDisplay(env.UI.JSON, false)
	return apply.Options{Journal: journal, Host: env.Host, Run: env.NewRun(name, nil), Tell: events.ShowHeartbeat, Watch: events.SetActivity}, events.Close
}

// shortLockWait is how long a confirmation or a reboot waits for the journal's lock by default.
const shortLockWait = 30 * time.Second

// lockPendingRun opens the journal in order to confirm or roll back the pending run. It fails if that run is no longer
// pending once the lock is taken, so that the user's decision never hits another run.
func lockPendingRun(ctx context.Context, env *command.Env) (*state.Journal, error) {
	was, err := readPendingRun(env)
	if err != nil {
		return nil, err
	}
	journal, err := env.OpenJournal(ctx)
	locked, isLocked := errors.AsType[*state.LockedError](err)
	if isLocked && !env.Global.LockTimeout.IsSet && shouldWaitForLock(locked, was.Dead) {
		journal, err = env.OpenJournalWithin(ctx, shortLockWait)
	}
	if err != nil {
		return nil, err
	}
	now, err := journal.Outline()
	if err == nil && now.Pending != nil && now.Pending.Run == was.Pending.Run {
		return journal, nil
	}
	if err = errors.Join(err, journal.Close()); err != nil {
		return nil, err
	}
	if _, err := readPendingRun(env); err != nil {
		return nil, err
	}
	return nil, phrases.WithHint(env.Spec.Name+": another run is waiting for confirmation by now", "golem history shows what became of the first one")
}

// shouldWaitForLock reports whether to wait for the process holding the journal's lock, such as a cron job. It returns
// false if that process may be the unconfirmed run, still at work. Waiting would then confirm changes made after the
// user typed golem confirm, and those could lock the user out.
func shouldWaitForLock(locked *state.LockedError, unfinished *state.Dead) bool {
	return unfinished == nil || locked.PID != 0 && locked.PID != unfinished.Run.PID
}

// readPendingRun returns a journal snapshot, without glyphs, if a run awaits confirmation. It fails if there is no such
// run, or if --name names another scroll. It neither creates nor locks the journal.
func readPendingRun(env *command.Env) (*state.Snapshot, error) {
	snap, err := env.SnapshotWithoutGlyphs()
	if err != nil {
		return nil, err
	}
	p, err := plan.ReadPending(snap.Pending)
	switch name := env.Global.Name; {
	case err != nil:
		return nil, err
	case p == nil:
		return nil, env.WithReader(func(r *state.Reader) error { return nothingPendingError(env, r) })
	case name != "" && name != p.Lineage:
		return nil, fmt.Errorf("%s: a run of %s is waiting for confirmation, not one of %s", env.Spec.Name, p.Lineage, name)
	}
	return snap, nil
}

// nothingPendingError returns apply.ErrNothingPending, with details if the last revision undid an unconfirmed run.
func nothingPendingError(env *command.Env, r *state.Reader) error {
	all, err := r.Revisions(env.Global.Name)
	if err != nil {
		return err
	}
	if len(all) == 0 || all[len(all)-1].Run.Command != state.CommandReturn {
		return apply.ErrNothingPending
	}
	rev := all[len(all)-1]
	return fmt.Errorf("%w; the last one was rolled back at %s, as %s@%d", apply.ErrNothingPending,
		rev.At.UTC().Format("2006-01-02T15:04:05Z"), rev.Lineage, rev.Number)
}
