package process

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
	"golem/state"
)

// Enact applies or undoes a step. It stops units, changes files, reloads systemd and starts units, in that order.
func (process) Enact(ctx context.Context, w *port.World, store port.Store, m single.Change[State]) error {
	restarts, err := changeFiles(ctx, w, store, m)
	if err != nil {
		return err
	}
	return startUnits(ctx, w, m, restarts)
}

// changeFiles stops the units that should not run, and then writes or restores the files. The returned function reports
// whether a running unit needs a restart.
func changeFiles(ctx context.Context, w *port.World, store port.Store, m single.Change[State]) (restarts func(unit string) bool, err error) {
	if err := stop(ctx, w, m.To); err != nil {
		return nil, err
	}
	if err := prepareNewSchedule(w, m); err != nil {
		return nil, err
	}
	size := len(m.To.Paths)
	if !m.Undo {
		size = len(m.To.turn.replacements)
	}
	b := replace.NewBatch(w.Host, w.Blobs, port.KeeperFor(store, m.Step), size)
	defer b.Close()
	if m.Undo {
		changed, err := undoPaths(ctx, w, b, m)
		return func(string) bool { return changed && !m.From.KeepsRunning }, err
	}
	_, err = b.Run(ctx, m.To.turn.replacements)
	return m.To.turn.restarts, err
}

// restarts reports whether the change restarts a unit.
func (t *turn) restarts(unit string) bool { return unit == t.restart }

// startUnits reloads systemd if a unit file has changed, and then starts or restarts the units that should run.
func startUnits(ctx context.Context, w *port.World, m single.Change[State], restarts func(unit string) bool) error {
	if err := systemd.RereadFiles(ctx, w); err != nil {
		return err
	}
	systemd.Invalidate(w)
	order := slices.Sorted(maps.Keys(m.To.Active))
	if _, err := systemd.FindAll(ctx, w, order...); err != nil { // fills the cache with one query
		return err
	}
	var gone error
	for _, unit := range order {
		err := start(ctx, w, unit, m, restarts(unit))
		if err != nil && !port.IsGone(err) {
			return err
		}
		gone = cmp.Or(gone, err)
	}
	return gone
}

// Halt is the first phase of an undo: it stops the units that s started, while their files still exist.
func (r reconciler) Halt(ctx context.Context, w *port.World, _ port.Store, s *state.Step) error {
	m, acts, err := r.Inverse(s)
	if err != nil || !acts {
		return err
	}
	defer w.Forget()
	w.Forget()
	return stop(ctx, w, m.To)
}

// stop stops the units that should not run. It stops the timer first, so that the timer cannot restart the service.
func stop(ctx context.Context, w *port.World, to State) error {
	order := slices.Sorted(maps.Keys(to.Active))
	if _, err := systemd.FindAll(ctx, w, order...); err != nil { // fills the cache with one query
		return err
	}
	for _, unit := range slices.Backward(order) {
		u, err := systemd.Find(ctx, w, unit)
		if err != nil {
			return err
		}
		isStopped := !isUp(u.Active) && u.Job == ""
		if isUp(to.Active[unit]) || isStopped {
			continue
		}
		if err := systemd.Stop(ctx, w, unit); err != nil {
			return err
		}
		if err := systemd.ForgetFailure(ctx, w, to.Active[unit], unit); err != nil {
			return err
		}
	}
	return nil
}

// start starts or restarts a unit that should run, and verifies that it stays up. For a unit that should not run, it
// clears systemd's "failed" state, unless the target state is "failed" too.
func start(ctx context.Context, w *port.World, unit string, m single.Change[State], restart bool) error {
	u, err := systemd.Find(ctx, w, unit)
	if err != nil {
		return err
	}
	switch {
	case !isUp(m.To.Active[unit]):
		return systemd.ForgetFailure(ctx, w, m.To.Active[unit], unit)
	case m.Undo && !u.Known() && !isUp(u.Active):
		return &port.GoneError{What: "start " + unit}
	case !isUp(u.Active) && !isUp(m.From.Active[unit]):
		err = systemd.Start(ctx, w, unit)
	case restart:
		err = systemd.Restart(ctx, w, unit)
	case !m.Undo && !isUp(m.From.Active[unit]): // an earlier process of the batch has pulled it in, so only watch it
	default:
		return nil // a service that its timer has started may end by itself
	}
	if err == nil {
		key := scrolls.MakeKey(Kind.Name, strings.TrimSuffix(unit, "."+systemd.Suffix(unit)))
		_, err = systemd.Watch(ctx, w, port.StartedUnit{Key: key, Unit: unit})
	}
	return err
}

// undoPaths restores all paths to their state before a step, and reports whether any of them changed.
func undoPaths(ctx context.Context, w *port.World, b *replace.Batch, m single.Change[State]) (changed bool, err error) {
	var all []replace.Reversal
	for _, before := range m.To.Paths {
		now, err := w.Host.Observe(w.Dirs, before.Path, 0)
		if err != nil {
			return changed, err
		}
		after := m.From.at(before.Path)
		if after == nil {
			return changed, fmt.Errorf("read the step on process %s: %s has no end", m.Resource, before.Path)
		}
		u := replace.Reversal{Path: before.Path, Before: before.Node, After: after.Node, Temp: cmp.Or(after.Temp, replace.TempPrefix+"none")}
		if before.Path == stampOf(m.Resource) {
			u.After = now // systemd rewrites this file each time the timer fires; do not back it up as a manual edit
		}
		changed = changed || host.Differs(now, before.Node) != ""
		all = append(all, u)
	}
	var made []string
	for _, up := range m.From.Made {
		made = append(made, string(up.Path))
	}
	b.Around = w.Around
	return changed, b.UndoAll(ctx, all, made, nil)
}
