package fleet

import (
	"context"
	"sync"

	"golem/reconcilers/port"
)

// A sudoTrial lets one host try the password before the others get it. Each wrong attempt counts against an account that
// is kept centrally, so a password that the first host refuses is not sent again.
type sudoTrial struct {
	logins sync.Map // the *firstLogin of each *Host

	mu        sync.Mutex // held during the trial
	accepted  bool
	refusedBy *Host
}

// A firstLogin is over when its host has passed sudo, or has failed.
type firstLogin struct {
	over chan struct{}
	end  func()
}

// expect registers the first login of h. Later hosts do not send sudo's password until end is called.
// All calls for one host return the same end, which may be called more than once.
func (t *sudoTrial) expect(h *Host) (end func()) {
	over := make(chan struct{})
	login, _ := t.logins.LoadOrStore(h, &firstLogin{over: over, end: sync.OnceFunc(func() { close(over) })})
	return login.(*firstLogin).end
}

// answerSudo gives sudo the password if it asks.
func (f *Fleet) answerSudo(ctx context.Context, h *Host, c *conn) {
	defer f.trial.expect(h)()
	select {
	case <-c.ended:
		return
	case <-c.greeted:
		return
	case <-c.said.prompts:
	}
	c.reached.Store(true)
	c.silence.Stop() // a person may take long
	if err := f.sendPassword(ctx, h, c); err != nil {
		c.abort(err)
	}
}

func (f *Fleet) sendPassword(ctx context.Context, h *Host, c *conn) error {
	f.awaitEarlierLogins(h, c)
	password, err := f.password(ctx, h)
	if err != nil {
		return err
	}
	t := &f.trial
	t.mu.Lock()
	isTrial, refusedBy := !t.accepted, t.refusedBy
	if isTrial {
		defer t.mu.Unlock()
	} else {
		t.mu.Unlock()
	}
	const hint = "golem uses one password for all hosts: that of the user who logs in"
	if refusedBy != nil {
		return port.WithHint("sudo on "+refusedBy.Name+" refused the password, so golem did not send it again", hint)
	}
	c.silence.Reset(loginTime)
	if err := c.write([]byte(password + "\n")); err != nil {
		return err
	}
	select {
	case <-c.ended:
	case <-c.greeted:
		if isTrial {
			t.accepted = true
		}
	case <-c.said.prompts: // it asks again
		if isTrial {
			t.refusedBy = h
		}
		return port.WithHint("sudo refused the password", hint)
	}
	return nil
}

// awaitEarlierLogins waits for the hosts that stand before this one, so that the first host in the order has the trial.
// It ends early when the trial is over.
func (f *Fleet) awaitEarlierLogins(h *Host, own *conn) {
	for _, earlier := range f.Hosts {
		if earlier == h || f.trial.isOver() {
			return
		}
		if login, logsIn := f.trial.logins.Load(earlier); logsIn && earlier.Sudo {
			select {
			case <-login.(*firstLogin).over:
			case <-own.ended:
			}
		}
	}
}

func (t *sudoTrial) isOver() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.accepted || t.refusedBy != nil
}
