package runcmd

import (
	"context"
	"errors"
	"strings"
	"time"

	"golem/apply"
	"golem/commands/command"
	"golem/plan"
	"golem/reconcilers/backup/interlock"
	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/port"
	"golem/reconcilers/system/stopped"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
	"golem/state"
)

// errHeldOff ends a run before its first change, because a backup or a restore is at work.
var errHeldOff = errors.New("a backup or restore holds the run off")

// runBetweenBackups calls run, and keeps backups from dumping and stopping units meanwhile. If a backup is doing so already,
// run may only find that there is nothing to do. Otherwise the runner waits, without the journal's lock, and calls run again.
func (r *runner) runBetweenBackups(ctx context.Context, run func(context.Context) error) (err error) {
	defer func() {
		if closeErr := r.interlock.Close(); closeErr != nil {
			r.env.UI.PrintError(closeErr) // the exit releases the lock, too
		}
	}()
	if err := r.interlock.Announce(r.env.Host); err != nil {
		return err
	}
	if r.isHeldOff = r.interlock.IsHeldOff(r.env.Host); !r.isHeldOff {
		return run(ctx)
	}
	if r.env.Job == nil && r.env.Global.Identity != "" {
		if err := r.planner.loader.BufferPipes(); err != nil {
			return err
		}
	}
	if err := run(ctx); !r.mustWait(err) {
		return err
	}
	r.cache.stopTracing()
	r.isHeldOff, r.report = false, nil
	if err := waitForBackup(ctx, r.env, &r.interlock, r.opts.isRollback(r.env), r.env.Global.LockTimeout.Value); err != nil {
		return err
	}
	if err := r.env.ReopenHost(); err != nil { // another run may have changed the host meanwhile
		return err
	}
	return run(ctx)
}

// mustWait reports whether a run that was held off has ended because of that. A data block or a glyph may need a stopped
// service. A person sees that error and tries again, but a timer's run would fail each night.
func (r *runner) mustWait(err error) bool {
	if errors.Is(err, errHeldOff) {
		return true
	}
	mayNeedService := errors.As(err, new(*scrolls.Diagnostics)) || errors.As(err, new(*port.UnavailableError))
	return mayNeedService && !plan.IsRefusal(err) && r.opts.isUnattended() && r.hasSeenStop()
}

// hasSeenStop reports whether a backup has units stopped, or may have had while the run was planning.
func (r *runner) hasSeenStop() bool {
	_, stopped := stopped.ByBackup(r.env.Host)
	return stopped != "" || !r.interlock.IsHeldOff(r.env.Host)
}

// applyHeldOff is reboot.runApply for a run that must not change the host. It returns errHeldOff unless there is nothing to do.
func (r *runner) applyHeldOff(ctx context.Context, reboot *reboot, o apply.Options) (*apply.Report, error) {
	snap, err := o.Journal.Snapshot()
	if err != nil {
		return &apply.Report{}, err
	}
	pending, err := plan.ReadPending(snap.Pending)
	if err != nil {
		return &apply.Report{}, err
	}
	const planningTime = time.Minute
	rollsBack := pending != nil && (pending.Worse || pending.Boot != o.Host.BootID() || pending.Due < checks.Uptime(o.Host)+planningTime)
	isUnsettled := snap.Unsettled() || checkpoint.StoreOn(o.Host).HasPending()
	if isUnsettled || rollsBack || o.Try { // apply.Run would change the host, or run the command, before it asks
		return &apply.Report{}, errHeldOff
	}
	o.Approve = func(*plan.Plan) (bool, error) { return false, errHeldOff }
	report, err := reboot.runApply(ctx, o)
	if err == nil && mayLackServer(report.Plan) && r.hasSeenStop() { // the server of a database may be stopped
		err = errHeldOff
	}
	return report, err
}

// mayLackServer reports whether a leaf was left out for another reason than a refusal.
func mayLackServer(p *plan.Plan) bool { return p.Lacks() != nil && !plan.IsRefusal(p.Lacks()) }

// announceAtEachLeaf wraps a run's listener. The run that sets up the module restic can only announce itself afterwards.
func (r *runner) announceAtEachLeaf(tell func(apply.Event)) func(apply.Event) {
	return func(ev apply.Event) {
		if ev.Type == "leaf_started" {
			if err := r.interlock.Announce(r.env.Host); err != nil {
				r.env.UI.PrintError(err)
			}
		}
		tell(ev)
	}
}

// interruptBackup is for a recovery, an automatic rollback, and the steps of a reboot, which are all urgent. It keeps backups
// off until the host is closed. lockTimeout limits the wait for a restore by hand.
func interruptBackup(ctx context.Context, env *command.Env, lockTimeout time.Duration) error {
	lock := &interlock.Run{}
	env.Host.AtClose = append(env.Host.AtClose, lock.Close)
	if err := lock.Announce(env.Host); err != nil {
		return err
	}
	return waitForBackup(ctx, env, lock, true, lockTimeout)
}

// waitForBackup says why the run waits, even with --quiet. Under --on, the controller shows that beside the host's name.
func waitForBackup(ctx context.Context, env *command.Env, lock *interlock.Run, isUrgent bool, lockTimeout time.Duration) error {
	return lock.Wait(ctx, env.Host, interlock.WaitOptions{IsUrgent: isUrgent, LockTimeout: lockTimeout, Say: func(text string) {
		job := env.Job
		sendsToController := job != nil && (job.SendProgress || job.SendEventLog)
		if sendsToController && !job.StreamStdout {
			job.SendActivity(apply.Activity{What: strings.TrimSuffix(text, ".")})
			job.LogLine(text)
			return
		}
		env.UI.Warn("golem: ", text)
	}})
}

// openJournalForRollback returns the journal once the deadline of the pending run has passed, and no backup is in the way.
func openJournalForRollback(ctx context.Context, env *command.Env) (*state.Journal, error) {
	open := func() (*state.Journal, error) { return env.OpenJournalWithin(ctx, time.Hour) }
	journal, err := apply.Wait(ctx, env.Host, open)
	if err != nil {
		return nil, err
	}
	snap, err := journal.Outline()
	if err == nil && snap.Pending == nil {
		return journal, nil
	}
	if err := errors.Join(err, journal.Close()); err != nil { // golem confirm must work during the wait
		return nil, err
	}
	if err := interruptBackup(ctx, env, time.Hour); err != nil {
		return nil, err
	}
	return apply.Wait(ctx, env.Host, open)
}
