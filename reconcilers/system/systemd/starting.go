package systemd

import (
	"context"
	"fmt"
	"slices"
	"time"

	"golem/reconcilers/port"
)

// HasQueuedStart reports whether systemd has a job that starts the unit, as it has for most units during a boot.
func (u *Unit) HasQueuedStart() bool {
	return u.Job != "" && !u.Loops() && slices.Contains([]string{"inactive", "failed", "activating"}, u.Active)
}

// Retries reports whether systemd is starting a unit again that has ended by itself. Unlike Loops, it holds during each new try too.
func (u *Unit) Retries() bool {
	isOnItsWayUp := !u.Running() && (u.Job != "" || u.Changing())
	return u.Loops() || (u.Restarts > 0 && isOnItsWayUp)
}

// FailedOrRetries reports whether a unit has failed, or is in a restart loop. With a long RestartSec, such a loop never ends in
// the state "failed".
func (u *Unit) FailedOrRetries() bool { return u.Active == "failed" || u.Retries() }

// AwaitStart waits until a daemon has ended the start that it is in, and returns its new state. That start may have read the files
// before golem changed them. AwaitStart does not wait for a unit in a restart loop, or for the unit that golem runs in.
func AwaitStart(ctx context.Context, w *port.World, u *Unit) (_ *Unit, err error) {
	isWorthWaiting := func() bool { return u.isStartingDaemon() && !u.Retries() && u.ID != System.OwnService(w.Host) }
	for waited := time.Duration(0); err == nil && isWorthWaiting(); {
		if waited >= w.Timeout {
			return nil, Final(Explain(ctx, w, "restart", u.ID, fmt.Errorf("it is still starting after %s", w.Timeout)))
		}
		if waited == 0 {
			defer w.Host.Waiting("until systemd has started " + u.ID)()
		}
		if err := pause(ctx, w, &waited, w.Timeout); err != nil {
			return nil, err
		}
		Invalidate(w)
		u, err = Find(ctx, w, u.Name)
	}
	return u, err
}

// isStartingDaemon reports whether a service that is meant to stay up has begun its start, and is not ready yet.
func (u *Unit) isStartingDaemon() bool {
	return u.Active == "activating" && u.Suffix() == "service" && u.Type != "oneshot"
}

// AwaitQueuedStart gives a unit with a queued start time to come up, so that the rest of a plan sees it running. All calls
// on a host share ChangeTime. It returns the unit's new state.
func AwaitQueuedStart(ctx context.Context, w *port.World, u *Unit) (*Unit, error) {
	if !u.HasQueuedStart() || w.Applying {
		return u, nil
	}
	spent := &actionLogOf(w.Host).awaitedStarts
	waited, err := AwaitQueuedStarts(ctx, w, ChangeTime-time.Duration(spent.Load()), u.Name)
	spent.Add(int64(waited))
	if err != nil {
		return u, err
	}
	return Find(ctx, w, u.Name)
}

// AwaitQueuedStarts waits up to a limit while one of some units has a queued start, and returns how long it has waited.
// It does not wait for a start that itself waits for golem.
func AwaitQueuedStarts(ctx context.Context, w *port.World, limit time.Duration, names ...string) (waited time.Duration, _ error) {
	for ; waited < limit; waited += LookEvery {
		found, err := FindAll(ctx, w, names...)
		if err != nil {
			return waited, err
		}
		isComing := func(name string) bool {
			return found[name].HasQueuedStart() && checkDeadlock(ctx, w, found[name].ID) == nil
		}
		at := slices.IndexFunc(names, isComing)
		if at < 0 {
			break
		}
		if waited == 0 {
			defer w.Host.Waiting("until systemd has started " + found[names[at]].ID)()
		}
		if err := w.Host.Wait(ctx, LookEvery); err != nil {
			return waited, err
		}
		Invalidate(w)
	}
	return waited, nil
}
