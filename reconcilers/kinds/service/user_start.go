package service

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path"
	"slices"

	"golem/internal/lists"
	"golem/internal/phrases"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
)

// stopUserUnits stops units with one command, and resets any that are left in the failed state.
func stopUserUnits(ctx context.Context, w *port.World, m *systemd.Manager, ids []string) error {
	found, err := m.FindAll(ctx, w, ids...)
	if err != nil {
		return err
	}
	if busy := slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return !isBusy(found[id]) }); len(busy) > 0 {
		if err := m.Change(ctx, w, append([]string{"stop", "--"}, busy...)...); err != nil {
			return fmt.Errorf("stop %s: %w", m.Label(phrases.AndList(busy)), err)
		}
		if found, err = m.FindAll(ctx, w, ids...); err != nil {
			return err
		}
	}
	failed := slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return found[id].Active != "failed" })
	return m.ResetFailed(ctx, w, failed...)
}

// startUserUnits starts the units of a change. An undo temporarily unmasks a unit that was running although masked.
func startUserUnits(ctx context.Context, w *port.World, m *systemd.Manager, c single.Change[userUnit]) error {
	_, name := unitOf(c)
	ids := lists.Without(c.To.running(name), c.From.running(name))
	if c.To.Loops && !c.From.Loops { // the unit will fail again, so do not wait for it
		if err := m.Change(ctx, w, "restart", "--no-block", "--", name); err != nil {
			return fmt.Errorf("start again %s: %w", shownName(c.Resource), err)
		}
	}
	var masks []systemd.Link
	if c.Undo && len(ids) > 0 {
		ids = c.To.running(name) // all that should run: a failed attempt may have stopped a service to start its socket
		masks = slices.DeleteFunc(slices.Clone(c.To.Links), func(l systemd.Link) bool {
			return string(l.Node.Target) != os.DevNull || !slices.Contains(ids, path.Base(l.Path))
		})
	}
	running, err := m.RunningOf(ctx, w, ids)
	if err == nil && len(running) < len(ids) {
		if err := changeLinks(ctx, w, m, masks, nil, nil); err != nil {
			return err
		}
		err = startInOrderFor(ctx, w, m, ids, name, c.Reverse)
	}
	if err != nil && !port.IsGone(err) {
		return err
	}
	return cmp.Or(changeLinks(ctx, w, m, nil, masks, c.To.Dirs), err)
}

// startInOrderFor starts a user's units: first sockets, timers and paths, then the named unit, then its dependents.
// When it restores an earlier state (reverse is true), it starts the other units before it reports a missing one.
func startInOrderFor(ctx context.Context, w *port.World, m *systemd.Manager, ids []string, name string, reverse bool) (gone error) {
	find := lookupOf(ctx, w, m)
	found, err := find(ids...)
	if err != nil {
		return err
	}
	for _, u := range found {
		if u.Running() {
			continue
		}
		busy, err := servedBy(find, u) // a socket cannot start while its service is running
		if err == nil {
			err = stopUserUnits(ctx, w, m, busy)
		}
		if err != nil {
			return err
		}
		ids = allOf(ids, busy)
	}
	for _, id := range startOrder(ids, name) {
		u, err := m.Inspect(ctx, w, id)
		if err != nil {
			return err
		}
		isMissing := u.File == "" && !u.Known()
		switch {
		case u.Running():
		case isMissing && (reverse || id != name):
			if reverse {
				gone = &port.GoneError{What: "start " + m.Label(id)}
			}
		default:
			verb := "start"
			if u.Changing() { // a start would wait while systemd retries a unit that fails
				verb = "restart"
			}
			if err := actOnUserUnit(ctx, w, m, verb, u); err != nil {
				return err
			}
		}
	}
	return gone
}

// actOnUserUnit starts, restarts or reloads a unit, after a daemon-reload if needed, and verifies that it stays up.
func actOnUserUnit(ctx context.Context, w *port.World, m *systemd.Manager, verb string, u *systemd.Unit) (err error) {
	if u.NeedReload || !u.Known() {
		err = m.Reread(ctx, w, changedFilesOf(w, m)...)
	}
	if err == nil {
		err = m.Act(ctx, w, verb, u.Name)
	}
	if err == nil {
		_, err = m.StaysUp(ctx, w, verb, u.Name)
	}
	return err
}

// changeLinks calls writeLinks, and then runs daemon-reload for the user.
func changeLinks(ctx context.Context, w *port.World, m *systemd.Manager, take, put, dirs []systemd.Link) error {
	if len(take)+len(put) == 0 {
		return nil
	}
	if err := writeLinks(w, take, put, dirs); err != nil {
		return err
	}
	return m.Reread(ctx, w, changedFilesOf(w, m)...)
}

// writeLinks removes links of a user's units and restores others.
func writeLinks(w *port.World, take, put, dirs []systemd.Link) error {
	defer func(was bool) { w.Host.UnitFilesChanged = was }(w.Host.UnitFilesChanged) // users' links need no system daemon-reload
	for _, l := range take {
		if err := systemd.RemoveLink(w.Host, l); err != nil {
			return err
		}
	}
	return restoreLinks(w, put, dirs)
}
