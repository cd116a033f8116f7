package fleet

import (
	"context"
	"encoding/json"
	"errors"

	"golem/apply"
	"golem/scrolls"
)

// A Session runs several commands on one host, for golem test. It has no rollout, so it runs no hook of the inventory.
type Session struct {
	fleet  *Fleet
	target *target
	// Close ends the session.
	Close func()
}

// HostOfAddress returns the host's name or IP address in an inventory's address, like "ssh://root@web1:2222". It returns ""
// for a wrong address.
func HostOfAddress(text string) string {
	a, _ := parseAddress(text)
	return a.host
}

// OpenSession returns a session with the first host. The first command connects.
func (f *Fleet) OpenSession() *Session {
	end := f.setUp()
	f.progress.stop()
	f.dialer.programs.isLocal = f.Hosts[0].Exec != nil
	return &Session{fleet: f, target: f.targets[0], Close: end}
}

// ShowProgress draws a status line on a terminal, until the returned function is called.
func (s *Session) ShowProgress(activity string) (stop func()) {
	s.fleet.progress.start(s.fleet.hosts)
	s.fleet.progress.setActivity(s.target.Host, activity)
	return s.fleet.progress.stop
}

// Disconnect closes the connection. The next command opens a new one.
func (s *Session) Disconnect() { s.target.disconnect() }

// A LoadFunc loads a scroll with the facts, files and data of a host.
type LoadFunc = func(context.Context, *Host, RemoteSource) (*scrolls.Scroll, error)

// Load loads a scroll for the host, without sending it.
func (s *Session) Load(ctx context.Context, load LoadFunc) (*scrolls.Scroll, error) {
	s.fleet.LoadScroll, s.target.command = load, s.fleet.Command.withOtherCommand("plan")
	return s.fleet.loadScroll(ctx, s.target)
}

// A Result is the result of one command of a Session.
type Result struct {
	Succeeded         bool
	NotInEffect       bool            // the run's report has a section "Not in effect"
	IsOnlyNotInEffect bool            // the run has failed for nothing else
	Run               apply.HostRun   // zero unless the command was a run
	Text              string          // the output, safe to print; of a run only the report
	JSON              json.RawMessage // replaces Text if the Fleet's command has that format
	Err               error           // the command's errors, or why it did not run
}

// Run runs a command of golem with the scroll that load returns. load is nil if the command needs no scroll.
// Without a terminal, it logs the progress of a run.
func (s *Session) Run(ctx context.Context, load LoadFunc, word string, flags ...string) Result {
	f, t := s.fleet, s.target
	f.LoadScroll, t.command, t.scroll, t.firstOutcome = load, f.Command.withOtherCommand(word, flags...), nil, nil
	if t.err = f.dialer.connect(ctx, t, false); t.err == nil {
		c := t.conn
		c.scrollOf = nil
		defer context.AfterFunc(ctx, func() { c.abort(ctx.Err()) })() // a throw-away host need not finish its step
		t.err = f.packScroll(ctx, t)
	}
	if t.err == nil {
		t.firstOutcome, t.err = f.runRemote(ctx, t, t.command, JobOptions{OmitPlan: true}, word)
	}
	r := Result{Err: errors.Join(f.errorsOf(t)...)}
	o := t.firstOutcome
	if o == nil {
		return r
	}
	r.Succeeded, r.NotInEffect, r.JSON = o.Code == exitOK, o.NotInEffect, o.jsonOutput()
	r.IsOnlyNotInEffect = o.OnlyNotInEffect
	if r.JSON == nil {
		r.Text = sanitizeOutput(o.Stdout)
	}
	if o.Run != nil {
		r.Run = *o.Run
	}
	return r
}
