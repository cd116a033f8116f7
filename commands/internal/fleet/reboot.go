package fleet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"golem/apply"
	"golem/plan"
	"golem/reconcilers/port"
)

// This file reboots a host after its run, and waits for the result of the checks there.

// A rebooted is what is known of a host's reboot. Its methods take nil for a host that had none.
type rebooted struct {
	result  *apply.Reboot // as the host last told it; nil if it never did
	err     error         // why golem does not know the end
	notBack bool
}

const (
	// A host is asked often at first, and then less: a firewall may count the logins.
	firstPause, longestPause = 500 * time.Millisecond, 5 * time.Second
	// checkingTime limits the wait for a host that answers, and is still at its checks or its rollback.
	checkingTime = time.Hour
)

// rebootIfDue reboots a host if the outcome of a run says so, and waits for the result. It returns false if that reboot could not begin.
func (f *Fleet) rebootIfDue(ctx context.Context, p *part, run *Outcome) bool {
	if run == nil || run.Code != codeDone || run.Reboots == nil {
		return true
	}
	if ctx.Err() != nil {
		p.after = append(p.after, port.WithHint("not rebooted, because golem was interrupted", "run the command again"))
		return false
	}
	f.tell(p, "rebooting")
	o, err := f.order(ctx, p, p.command.other("begin-reboot"), Order{}, "rebooting")
	if err == nil && len(o.Faults) > 0 {
		err = &refusedError{o}
	}
	if err != nil && !errors.As(err, new(*lostError)) { // the shutdown may be faster than the answer
		p.after = append(p.after, port.WrapWithHint(fmt.Errorf("not rebooted: %w", err), "run the command again"))
		return false
	}
	p.reboot = &rebooted{}
	p.reboot.err = f.awaitReboot(ctx, p)
	return true
}

// tell shows what a host is at.
func (f *Fleet) tell(p *part, activity string) {
	f.board.set(p.Host, activity)
	if f.logs() {
		f.board.log(plan.Printable(p.Name + ": " + activity))
	}
}

// awaitReboot asks a host until its reboot has a result. The host has RebootTimeout for each of its boots.
func (f *Fleet) awaitReboot(ctx context.Context, p *part) error {
	goesOn := "the host goes on by itself; golem --on " + p.Name + " history shows the result"
	r, activity := p.reboot, "rebooting"
	began := time.Now()
	deadline := began.Add(f.RebootTimeout)
	var why error // that the host has not answered from a new boot
	for pause := firstPause; time.Now().Before(deadline); {
		f.board.set(p.Host, activity)
		select {
		case <-ctx.Done():
			return port.WithHint("golem was interrupted while the host rebooted", goesOn)
		case <-time.After(min(pause, time.Until(deadline)/2)):
		}
		progress, err := f.askProgress(ctx, p, deadline)
		if err != nil {
			why, pause = cmp.Or(notTimeout(err), why), min(2*pause, longestPause)
			continue
		}
		r.result, pause = progress.Last, firstPause
		isAtWork := progress.Booted || r.result.Outcome == apply.RebootUndoing
		switch {
		case r.result.IsOver() || r.result.NotUndone != "":
			return nil
		case progress.Booted && r.result.Outcome == apply.RebootDue:
			return port.WithHint("the host rebooted before golem had set up its checks", "golem --on "+p.Name+" check runs them")
		case isAtWork && time.Since(began) > checkingTime:
			return port.WithHint("the checks after the reboot have not ended within "+plan.Lasting(checkingTime), goesOn)
		case isAtWork:
			deadline = time.Now().Add(f.RebootTimeout)
		}
		why = errors.New("it still runs the same boot")
		if now := rebootActivity(progress); now != activity {
			activity = now
			f.tell(p, activity)
		}
	}
	r.notBack = true
	text := fmt.Sprintf("not back within %s after its reboot", plan.Lasting(f.RebootTimeout))
	if why != nil {
		text += ": " + why.Error()
	}
	return port.WithHint(text, "look at its console; if it comes back, golem --on "+p.Name+" history shows the result of its checks")
}

func notTimeout(err error) error {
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

// askProgress asks a host how far its reboot is, by a new login if need be: a shared connection may be of the boot before.
func (f *Fleet) askProgress(ctx context.Context, p *part, deadline time.Time) (*apply.RebootProgress, error) {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	if p.conn == nil || !p.conn.alive() {
		p.hangUp()
		c, err := f.login(ctx, p.Host, true)
		if err != nil {
			return nil, cmp.Or(ctx.Err(), err)
		}
		p.conn = c
	}
	c := p.conn
	defer context.AfterFunc(ctx, func() { c.abort(ctx.Err()) })()
	a, err := f.ask(ctx, p, request{Reboot: true})
	if err == nil && (a.Reboot == nil || a.Reboot.Last == nil) {
		err = errors.New("its journal knows of no reboot")
	}
	if err != nil {
		p.hangUp()
		return nil, err
	}
	return a.Reboot, nil
}

func (r *rebooted) failed() bool {
	return r != nil && (r.err != nil || r.result.Outcome != apply.RebootPassed)
}

// isWhole reports whether the host passes its checks, with the run or without it.
func (r *rebooted) isWhole() bool {
	return !r.failed() || (r.err == nil && r.result.Outcome == apply.RolledBack && len(r.result.StillFailing) == 0)
}

// failures tells what went wrong. Of a service's log, it has the line that says why.
func (r *rebooted) failures() []apply.HostFailure {
	switch {
	case !r.failed():
		return nil
	case r.err != nil:
		return []apply.HostFailure{{Cause: r.err.Error(), Hint: port.HintOf(r.err)}}
	}
	return r.result.HostFailures()
}

// amend puts the reboot's result into the sum of a host's run.
func (r *rebooted) amend(run *apply.HostRun) {
	if r == nil {
		return
	}
	run.Unchanged, run.Failures = false, append(run.Failures, r.failures()...)
	switch {
	case r.notBack:
		run.Outcome = outcomeNotBack
	case r.err != nil:
		run.Outcome = outcomeCutShort
	case r.result.Outcome == apply.RolledBack:
		run.Outcome, run.Revision, run.Changes = apply.RolledBack, r.result.RolledBackAs, 0
	case r.failed() && run.Changes == 0:
		run.Outcome = outcomeFailed
	case r.failed():
		run.Outcome = "partial"
	}
}

// showRebooted names the hosts that came back well.
func (f *Fleet) showRebooted(out *plan.Printer) error {
	passed := f.those(func(p *part) bool { return p.reboot != nil && !p.reboot.failed() })
	if len(passed) == 0 {
		return nil
	}
	return errors.Join(out.Say("Rebooted, and the checks passed: %s.", names(passed)), out.Printf("\n"))
}
