package fleet

import (
	"context"
	"errors"
	"strings"
	"time"
)

// A dialer opens the connections of one CLI command. login.go starts golem on a host, and sudo.go answers sudo.
type dialer struct {
	hosts           []*Host
	version         string // golem's version
	statePath, root string
	screen          Screen
	progress        *progressView

	programs  binaryCache
	sudo      sudoPassword
	sudoTrial sudoTrial
}

func newDialer(f *Fleet) *dialer {
	d := &dialer{hosts: f.Hosts, version: f.Version, statePath: f.StatePath, root: f.Root, screen: f.Screen, progress: f.progress}
	d.programs.version = f.Version
	return d
}

// connect logs in to a host, unless its connection is open.
func (d *dialer) connect(ctx context.Context, t *target, fresh bool) (err error) {
	if t.conn != nil && t.conn.isAlive() {
		return nil
	}
	t.disconnect()
	t.conn, err = d.login(ctx, t.Host, fresh)
	t.wasReached = t.wasReached || err == nil
	return err
}

// reconnectDelays are the pauses between attempts to reconnect, since sshd or the network may be restarting.
var reconnectDelays = []time.Duration{time.Second, 2 * time.Second, 4 * time.Second, 8 * time.Second}

// reconnect opens a new connection. If the host is unreachable, it retries for at most the given duration.
func (d *dialer) reconnect(ctx context.Context, t *target, within time.Duration) (err error) {
	t.disconnect()
	deadline := time.Now().Add(within)
	for try := 0; ; try++ {
		t.conn, err = d.login(ctx, t.Host, true)
		// Do not retry a rejected ssh key: it would fail again, and could get the user banned.
		isTemporary := errors.As(err, new(unreachableError)) && !strings.Contains(err.Error(), "Permission denied")
		if !isTemporary || try == len(reconnectDelays) || time.Until(deadline) < reconnectDelays[try] {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(reconnectDelays[try]):
		}
	}
}

func (h *hostRun) disconnect() {
	if h.conn == nil {
		return
	}
	if h.conn.isAlive() {
		_ = h.conn.send(frameBye, nil) // best effort: lets the host delete its stored job outcomes now
	}
	h.conn.close()
	h.conn = nil
}
