package systemd

import (
	"context"
	"slices"
	"time"

	"golem/reconcilers/port"
)

// HasQueuedStart reports whether systemd has a job that starts the unit, as it has for most units during a boot.
func (u *Unit) HasQueuedStart() bool {
	return u.Job != "" && !u.Loops() && slices.Contains([]string{"inactive", "failed", "activating"}, u.Active)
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
