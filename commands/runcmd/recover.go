package runcmd

import (
	"context"
	"errors"

	"github.com/urfave/cli/v3"

	"golem/apply"
	"golem/commands/command"
	"golem/commands/display"
	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/system/systemd"
	"golem/state"
)

type recoverOptions struct{ unconfirmed bool }

// RecoverCommand defines golem recover.
func RecoverCommand() *command.Spec {
	var opts recoverOptions
	return &command.Spec{
		Name: "recover", Usage: "undo what an interrupted run left; apply does this first, too",
		Flags: []cli.Flag{
			command.JSONFlag(),
			command.BoolFlag(&opts.unconfirmed, "unconfirmed", "roll back a run that is waiting for confirmation"),
		},
		CheckArgs: command.NoArgs, OnForgottenSudo: command.Warn, Run: opts.run,
	}
}

// run undoes an interrupted run's unfinished changes or, with --unconfirmed, the run that awaits golem confirm. It
// takes no lock if there is nothing to do.
func (opts *recoverOptions) run(ctx context.Context, env *command.Env) error {
	if opts.unconfirmed {
		journal, err := lockPendingRun(ctx, env)
		if err != nil {
			return err
		}
		if err := interruptBackup(ctx, env, env.Global.LockTimeout.Value); err != nil {
			return errors.Join(err, journal.Close())
		}
		return rollBackPending(ctx, env, journal, false)
	}
	var snap *state.Snapshot
	pinned := false
	if err := env.WithReader(func(r *state.Reader) (err error) {
		snap, err = r.Snapshot()
		pinned = r.Pinned()
		return err
	}); err != nil {
		return err
	}
	queued, err := systemd.Queued(ctx, env.Host)
	if err != nil {
		return err
	}
	isUnsettled := snap.Unsettled() || checkpoint.StoreOn(env.Host).HasPending()
	hasWork := isUnsettled || pinned || snap.Pending != nil || len(queued) > 0
	if !hasWork {
		return printRecovered(env, nil)
	}
	journal, err := env.OpenJournal(ctx)
	if err != nil {
		return err
	}
	defer journal.Close()
	if isUnsettled || snap.Pending != nil {
		if err := interruptBackup(ctx, env, env.Global.LockTimeout.Value); err != nil {
			return err
		}
	}
	o, done := quietOptions(env, journal, "recover")
	r, err := apply.Recover(ctx, o)
	done()
	if err != nil {
		return err
	}
	if err := printRecovered(env, r); err != nil || !r.NeedsAttention() {
		return err
	}
	return command.ExitPartial
}

func printRecovered(env *command.Env, r *apply.Recovered) error {
	if r == nil {
		return env.UI.PrintResult("recovered", r, display.SentencePrinter("Nothing to recover: no run was interrupted."))
	}
	return env.UI.WarnIfPrintFailed(env.UI.PrintResult("recovered", r, display.SentencePrinter(r.Sentence())))
}
