package systemd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// Stop stops units with one command, and looks whether they did.
func Stop(ctx context.Context, w *port.World, ids ...string) error {
	if len(ids) == 0 {
		return nil
	}
	w.Started.Drop(ids...)
	if err := Change(ctx, w, append([]string{"stop", "--"}, ids...)...); err != nil {
		return fmt.Errorf("stop %s: %w", strings.Join(ids, ", "), err)
	}
	found, err := FindAll(ctx, w, ids...)
	if err != nil {
		return err
	}
	for _, id := range ids {
		if u := found[id]; u.Running() {
			return fmt.Errorf("stop %s: systemd said that it is done, but the unit is %s; something may have started it again%s",
				id, u.Active, perhapsBy(u))
		}
	}
	return nil
}

// Start starts a unit unless it runs. A unit that failed may refuse to start until systemd
// forgets the failure.
func Start(ctx context.Context, w *port.World, id string) error {
	u, err := Find(ctx, w, id)
	if err != nil || u.Running() {
		return err
	}
	if u.Active == "failed" || u.Loops() {
		if err := ResetFailed(ctx, w, id); err != nil {
			return err
		}
	}
	if u.Loops() { // a start would wait for systemd's next try
		return Act(ctx, w, "restart", id)
	}
	return Act(ctx, w, "start", id)
}

// Restart restarts a unit, or starts it if it does not run.
func Restart(ctx context.Context, w *port.World, id string) error { return Act(ctx, w, "restart", id) }

// Act starts, restarts or reloads a unit. An error has the unit's log. If golem gives up, it cancels systemd's
// job, so that the job cannot run later.
func Act(ctx context.Context, w *port.World, verb, id string) error {
	if err := checkDeadlock(ctx, w, id); err != nil {
		return err
	}
	err := Change(ctx, w, verb, "--", id)
	if err == nil {
		return nil
	}
	err = Explain(ctx, w, verb, id, err)
	ctx = context.WithoutCancel(ctx)
	if u, lookErr := Find(ctx, w, id); lookErr != nil || u.Job == "" {
		return errors.Join(err, lookErr)
	} else if cancelErr := Change(ctx, w, "cancel", u.Job); cancelErr != nil && !saysOneOf(cancelErr, []string{"does not exist"}) {
		return errors.Join(err, fmt.Errorf("have systemd give up %s: %w", id, cancelErr))
	}
	return err
}

// ForgetFailure has systemd forget that a unit failed when golem stopped it. before is the
// unit's ActiveState before that: an older failure stays.
func ForgetFailure(ctx context.Context, w *port.World, before, id string) error {
	u, err := Find(ctx, w, id)
	if err != nil || u.Active != "failed" || before == "failed" {
		return err
	}
	return ResetFailed(ctx, w, id)
}

// ResetFailed has systemd forget that a unit failed.
func ResetFailed(ctx context.Context, w *port.World, id string) error {
	if err := Change(ctx, w, "reset-failed", "--", id); err != nil {
		return fmt.Errorf("reset the failure of %s: %w", id, err)
	}
	return nil
}

// CanRead reports whether systemd understands a time. sort is "calendar" or "timespan".
func CanRead(ctx context.Context, w *port.World, sort, text string) bool {
	_, err := w.Host.Run(ctx, host.QueryTimeout, "systemd-analyze", sort, "--", text)
	var failed *host.CommandError
	return !errors.As(err, &failed) || !strings.Contains(failed.Message, "Failed to parse") // any other error will show when the timer starts
}
