package fleet

import (
	"context"
	"sync"

	"golem/internal/phrases"
)

// A sudoTrial tests the sudo password on one host before sending it to any other. A password that fails this test is
// never sent again, because repeated failures could lock a centrally managed account.
type sudoTrial struct {
	logins sync.Map // maps *Host to *firstLogin

	mu        sync.Mutex // held while one host tests the password
	accepted  bool
	refusedBy *Host
}

// A firstLogin signals when a host's first login has passed sudo or has failed.
type firstLogin struct {
	done     chan struct{}
	markDone func()
}

// registerLogin marks h's first login as in progress, so that awaitEarlierLogins can wait for it. The returned function
// marks that login as finished. Both functions may be called repeatedly for the same host.
func (t *sudoTrial) registerLogin(h *Host) (end func()) {
	over := make(chan struct{})
	login, _ := t.logins.LoadOrStore(h, &firstLogin{done: over, markDone: sync.OnceFunc(func() { close(over) })})
	return login.(*firstLogin).markDone
}

// answerSudo sends the password if sudo prompts for it during the login.
func (d *dialer) answerSudo(ctx context.Context, h *Host, c *conn) {
	defer d.sudoTrial.registerLogin(h)()
	select {
	case <-c.exited:
		return
	case <-c.scriptStarted:
		return
	case <-c.stderr.prompts:
	}
	c.isLoggedIn.Store(true)
	c.idleTimer.Stop() // the user may take a while to type the password
	if err := d.sendPassword(ctx, h, c); err != nil {
		c.abort(err)
	}
}

func (d *dialer) sendPassword(ctx context.Context, h *Host, c *conn) error {
	d.awaitEarlierLogins(h, c)
	password, err := d.password(ctx, h)
	if err != nil {
		return err
	}
	t := &d.sudoTrial
	t.mu.Lock()
	isTrial, refusedBy := !t.accepted, t.refusedBy
	if isTrial {
		defer t.mu.Unlock()
	} else {
		t.mu.Unlock()
	}
	const hint = "golem uses one password for all hosts: that of the user who logs in"
	if refusedBy != nil {
		return phrases.WithHint("sudo on "+refusedBy.Name+" refused the password, so golem did not send it again", hint)
	}
	c.idleTimer.Reset(loginTimeout)
	if err := c.write([]byte(password + "\n")); err != nil {
		return err
	}
	select {
	case <-c.exited:
	case <-c.scriptStarted:
		if isTrial {
			t.accepted = true
		}
	case <-c.stderr.prompts: // a second prompt means that the password was wrong
		if isTrial {
			t.refusedBy = h
		}
		return phrases.WithHint("sudo refused the password", hint)
	}
	return nil
}

// awaitEarlierLogins waits for the logins of the hosts before h in d.hosts, so that the sudo password is tested on the
// earliest host. It returns early once the password is accepted or rejected.
func (d *dialer) awaitEarlierLogins(h *Host, own *conn) {
	for _, earlier := range d.hosts {
		if earlier == h || d.sudoTrial.isDecided() {
			return
		}
		if login, logsIn := d.sudoTrial.logins.Load(earlier); logsIn && earlier.Sudo {
			select {
			case <-login.(*firstLogin).done:
			case <-own.exited:
			}
		}
	}
}

func (t *sudoTrial) isDecided() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.accepted || t.refusedBy != nil
}
