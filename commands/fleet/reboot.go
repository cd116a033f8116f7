package fleet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"golem/apply"
	"golem/internal/phrases"
	"golem/plan"
	"golem/state"
)

// This file reboots a host after its run, and waits for the result of the checks there.

// A rebootStatus is the known state of a host's reboot. Its methods accept a nil receiver, meaning no reboot.
type rebootStatus struct {
	result   *apply.Reboot // the host's latest report, or nil
	err      error         // the reason why the final result is unknown
	timedOut bool
}

const (
	// Polling backs off, because a firewall may rate-limit logins.
	minPollInterval, maxPollInterval = 500 * time.Millisecond, 5 * time.Second
	// checksTimeout limits the wait for a host that is reachable, but still running its checks or its rollback.
	checksTimeout = time.Hour
	// unlockTimeout limits the wait for the golem of the checks to end, since another run may take the journal after it.
	unlockTimeout = time.Minute
)

// rebootIfRequested reboots a host if the run's outcome asks for it, and waits for the result. It returns false if the
// reboot could not be started.
func (r scrollRunner) rebootIfRequested(ctx context.Context, t *target, run *Outcome) bool {
	if run == nil || run.Code != exitOK || run.Reboots == nil {
		return true
	}
	if ctx.Err() != nil {
		t.postRunErrors = append(t.postRunErrors, phrases.WithHint("not rebooted, because golem was interrupted", "run the command again"))
		return false
	}
	r.fleet.progress.reportActivity(t.Host, "rebooting")
	o, err := r.fleet.runRemote(ctx, t, t.command.withOtherCommand("begin-reboot"), JobOptions{}, "rebooting")
	if err == nil && len(o.Faults) > 0 {
		err = &remoteError{o}
	}
	if err != nil && !errors.As(err, new(*connLostError)) { // the host may shut down before it responds
		t.postRunErrors = append(t.postRunErrors, phrases.WrapWithHint(fmt.Errorf("not rebooted: %w", err), "run the command again"))
		return false
	}
	t.reboot = &rebootStatus{}
	t.reboot.err = r.awaitReboot(ctx, t)
	return true
}

// awaitReboot polls a host until its reboot has a result. A second reboot, after a rollback, gets a new RebootTimeout.
func (r scrollRunner) awaitReboot(ctx context.Context, t *target) error {
	hint := "the host goes on by itself; golem --on " + t.Name + " history shows the result"
	reboot, activity := t.reboot, "rebooting"
	began := time.Now()
	deadline := began.Add(r.fleet.RebootTimeout)
	var why error // why the last poll found the reboot unfinished, for the timeout error
	for pause := minPollInterval; time.Now().Before(deadline); {
		r.fleet.progress.setActivity(t.Host, activity)
		select {
		case <-ctx.Done():
			return phrases.WithHint("golem was interrupted while the host rebooted", hint)
		case <-time.After(min(pause, time.Until(deadline)/2)):
		}
		progress, err := r.queryRebootProgress(ctx, t, deadline)
		if err != nil {
			why, pause = cmp.Or(ignoreTimeout(err), why), min(2*pause, maxPollInterval)
			continue
		}
		reboot.result, pause = progress.Last, minPollInterval
		isAtWork := progress.Booted || reboot.result.Outcome == apply.RebootUndoing
		switch {
		case reboot.result.IsOver() || reboot.result.NotUndone != "":
			r.awaitUnlock(ctx, t)
			return nil
		case progress.Booted && reboot.result.Outcome == apply.RebootDue:
			return phrases.WithHint("the host rebooted before golem had set up its checks", "golem --on "+t.Name+" check runs them")
		case isAtWork && time.Since(began) > checksTimeout:
			return phrases.WithHint("the checks after the reboot have not ended within "+plan.Lasting(checksTimeout), hint)
		case isAtWork:
			deadline = time.Now().Add(r.fleet.RebootTimeout)
		}
		why = errors.New("it still runs the same boot")
		if now := rebootActivity(progress); now != activity {
			activity = now
			r.fleet.progress.reportActivity(t.Host, activity)
		}
	}
	reboot.timedOut = true
	text := fmt.Sprintf("not back within %s after its reboot", plan.Lasting(r.fleet.RebootTimeout))
	if why != nil {
		text += ": " + why.Error()
	}
	return phrases.WithHint(text, "look at its console; if it comes back, golem --on "+t.Name+" history shows the result of its checks")
}

// awaitUnlock waits for the golem that has run the checks to free the journal, which it does after it has recorded their result.
// The host's next scroll or command would otherwise be refused. That command also reports any lasting error.
func (r scrollRunner) awaitUnlock(ctx context.Context, t *target) {
	for deadline := time.Now().Add(unlockTimeout); time.Now().Before(deadline); {
		if a, err := r.fleet.query(ctx, t, request{QueryReboot: true}); err != nil || !a.IsLocked {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(minPollInterval):
		}
	}
}

// readReboot answers request.QueryReboot on the host.
func readReboot(journal *state.Reader) (progress *apply.RebootProgress, isLocked bool, err error) {
	progress, err = apply.ReadRebootProgress(journal)
	if err != nil || progress.Last == nil || !progress.Last.IsOver() {
		return progress, false, err
	}
	snap, err := journal.Snapshot()
	return progress, err == nil && snap.Busy != nil, err
}

func ignoreTimeout(err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return nil
	}
	return err
}

func rebootActivity(progress *apply.RebootProgress) string {
	switch outcome := progress.Last.Outcome; {
	case outcome == apply.RebootUndoing:
		return "a check failed; rolling back"
	case progress.Booted:
		return "back; running the checks"
	case outcome == apply.RebootingAgain:
		return "rolled back; rebooting once more"
	}
	return "rebooting"
}

// queryRebootProgress asks a host for the state of its reboot. Any new login bypasses ssh multiplexing, because the
// shared connection may date from before the reboot.
func (r scrollRunner) queryRebootProgress(ctx context.Context, t *target, deadline time.Time) (*apply.RebootProgress, error) {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	if err := r.fleet.dialer.connect(ctx, t, true); err != nil {
		return nil, cmp.Or(ctx.Err(), err)
	}
	c := t.conn
	defer context.AfterFunc(ctx, func() { c.abort(ctx.Err()) })()
	a, err := r.fleet.query(ctx, t, request{QueryReboot: true})
	if err == nil && (a.Reboot == nil || a.Reboot.Last == nil) {
		err = errors.New("its journal knows of no reboot")
	}
	if err != nil {
		t.disconnect()
		return nil, err
	}
	return a.Reboot, nil
}

func (r *rebootStatus) hasFailed() bool {
	return r != nil && (r.err != nil || r.result.Outcome != apply.RebootPassed)
}

// isHealthy reports whether there was no reboot, or the host passed its checks after the reboot or after rolling back.
func (r *rebootStatus) isHealthy() bool {
	return !r.hasFailed() || (r.err == nil && r.result.Outcome == apply.RolledBack && len(r.result.StillFailing) == 0)
}

func (r *rebootStatus) failures() []apply.HostFailure {
	switch {
	case !r.hasFailed():
		return nil
	case r.err != nil:
		return []apply.HostFailure{{Cause: r.err.Error(), Hint: phrases.HintOf(r.err)}}
	}
	return r.result.HostFailures()
}

// updateSummary adds the reboot's result to the summary of a host's run.
func (r *rebootStatus) updateSummary(run *apply.HostRun) {
	if r == nil {
		return
	}
	run.Unchanged, run.Failures = false, append(run.Failures, r.failures()...)
	switch {
	case r.timedOut:
		run.Outcome = outcomeNotBack
	case r.err != nil:
		run.Outcome = outcomeCutShort
	case r.result.Outcome == apply.RolledBack:
		run.Outcome, run.Revision, run.Changes = apply.RolledBack, r.result.RolledBackAs, 0
	case r.hasFailed() && run.Changes == 0:
		run.Outcome = outcomeFailed
	case r.hasFailed():
		run.Outcome = "partial"
	}
}

func showRebooted(out *plan.Printer, targets []*target) error {
	passed := filter(targets, func(t *target) bool { return t.reboot != nil && !t.reboot.hasFailed() })
	if len(passed) == 0 {
		return nil
	}
	return errors.Join(out.Say("Rebooted, and the checks passed: %s.", joinNames(passed)), out.Printf("\n"))
}
