package systemd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/port/due"
	"golem/reconcilers/port/readback"
	"golem/reconcilers/system/configtest"
)

// Stop stops units with one command, and verifies that they have stopped, except those that forbid it.
func Stop(ctx context.Context, w *port.World, ids ...string) error {
	if len(ids) == 0 {
		return nil
	}
	w.Started.Drop(ids...)
	for _, id := range ids {
		w.Due.Forget(id)
	}
	if err := Change(ctx, w, append([]string{"stop", "--"}, ids...)...); err != nil {
		return fmt.Errorf("stop %s: %w", strings.Join(ids, ", "), err)
	}
	found, err := FindAll(ctx, w, ids...)
	if err != nil {
		return err
	}
	for _, id := range ids {
		if u := found[id]; u.Running() && !u.RefuseStop {
			return &readback.IgnoredError{Err: fmt.Errorf("stop %s: systemd said that it is done, but the unit is %s; something may have started it again%s",
				id, u.Active, perhapsBy(u))}
		}
	}
	return nil
}

// Start starts a unit unless it is running.
func Start(ctx context.Context, w *port.World, id string) error {
	u, err := Find(ctx, w, id)
	if err != nil || u.Running() {
		return err
	}
	if u.Loops() { // a start would wait for systemd's next try
		return Act(ctx, w, "restart", id)
	}
	return Act(ctx, w, "start", id)
}

// Restart restarts a unit, or starts it if it does not run.
func Restart(ctx context.Context, w *port.World, id string) error { return Act(ctx, w, "restart", id) }

// Act starts, restarts or reloads a system unit.
func Act(ctx context.Context, w *port.World, verb, id string) error {
	return System.Act(ctx, w, verb, id)
}

// Act starts, restarts or reloads a unit. An error includes the unit's log. If golem stops waiting for a system unit, it
// cancels systemd's job, so that the job cannot run later. A socket restarts together with its service.
func (m *Manager) Act(ctx context.Context, w *port.World, verb, id string) error {
	if !w.Host.IsUp() { // as in the undo of a step from before the shutdown
		return nil
	}
	if verb == due.Reload {
		return m.act(ctx, w, verb, id)
	}
	if verb == due.Restart && IsSocket(id) {
		return m.restartSocket(ctx, w, id)
	}
	socket, err := m.deafSocketOf(ctx, w, id)
	if err != nil {
		return err
	}
	if socket != "" { // the service would get no listener
		if err := m.restartSocket(ctx, w, socket); err != nil {
			return err
		}
		if u, err := m.Find(ctx, w, id); err != nil || u.Running() {
			return err
		}
	}
	return m.act(ctx, w, verb, id)
}

// act is Act for just one unit, with options for systemctl.
func (m *Manager) act(ctx context.Context, w *port.World, verb, id string, options ...string) error {
	isStart, args := verb != due.Reload, slices.Concat([]string{verb}, options, []string{"--", id})
	if m != System {
		if isStart {
			if err := m.clearStartLimit(ctx, w, id); err != nil {
				return err
			}
		}
		if err := m.Change(ctx, w, args...); err != nil {
			return m.Explain(ctx, w, verb, id, err)
		}
		return nil
	}
	if err := checkDeadlock(ctx, w, id); err != nil {
		return err
	}
	if err := CheckConfig(ctx, w, verb, id); err != nil {
		return err
	}
	finishing := context.WithoutCancel(ctx) // an interrupt lets the current step finish
	if isStart {
		if err := m.clearStartLimit(finishing, w, id); err != nil {
			return err
		}
	}
	a, err := beginAction(finishing, w, verb, id)
	if err != nil {
		return err
	}
	before := w.Host.ChangeCount()
	if err := m.Change(ctx, w, args...); err != nil {
		return errors.Join(m.Explain(ctx, w, verb, id, err), cancelJob(finishing, w, id), a.end(finishing, w, false))
	}
	if verb == "reload" {
		configtest.KeepPass(w.Host, id, before)
	}
	return a.end(finishing, w, true)
}

// cancelJob cancels the pending job of a unit, if it has one.
func cancelJob(ctx context.Context, w *port.World, id string) error {
	u, err := Find(ctx, w, id)
	if err != nil || u.Job == "" {
		return err
	}
	if err := Change(ctx, w, "cancel", u.Job); err != nil && !messageContains(err, []string{"does not exist"}) {
		return fmt.Errorf("have systemd give up %s: %w", id, err)
	}
	return nil
}

// ForgetFailure clears the "failed" state of a unit that failed while golem stopped it. It takes the unit's ActiveState
// from before the stop, and does nothing if the unit had failed already.
func ForgetFailure(ctx context.Context, w *port.World, before, id string) error {
	w.Due.Forget(id)
	u, err := Find(ctx, w, id)
	if err != nil || u.Active != "failed" || before == "failed" {
		return err
	}
	return System.ResetFailed(ctx, w, id)
}

// ResetFailed runs systemctl reset-failed for the units.
func (m *Manager) ResetFailed(ctx context.Context, w *port.World, ids ...string) error {
	if len(ids) == 0 {
		return nil
	}
	if err := m.Change(ctx, w, append([]string{"reset-failed", "--"}, ids...)...); err != nil {
		return fmt.Errorf("reset the failure of %s: %w", m.Label(phrases.AndList(ids)), err)
	}
	return nil
}

// CanRead reports whether systemd can parse a time specification. sort is "calendar" or "timespan".
func CanRead(ctx context.Context, w *port.World, sort, text string) bool {
	_, err := w.Host.Query(ctx, host.QueryTimeout, "systemd-analyze", sort, "--", text)
	var failed *host.CommandError
	return !errors.As(err, &failed) || !strings.Contains(failed.Message, "Failed to parse") // any other error will show when the timer starts
}
