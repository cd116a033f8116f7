package systemd

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// RereadFiles has systemd read its files again if they changed after it last did, or if
// it says so of one of the given units. Call it before units are started or enabled. Never
// call it before a unit is stopped: a unit must stop by the file that it was started with.
func RereadFiles(ctx context.Context, w *port.World, units ...*Unit) error {
	stale := w.Host.UnitFilesChanged
	for _, u := range units {
		stale = stale || u != nil && u.NeedReload
	}
	if !stale {
		return nil
	}
	if w.Host.Systemd() {
		broken, err := brokenTimers(ctx, w)
		if err != nil {
			return err
		}
		if err := Change(ctx, w, "daemon-reload"); err != nil {
			return fmt.Errorf("have systemd read its units again: %w", err)
		}
		if err := wakeTimers(ctx, w, broken); err != nil {
			return err
		}
	}
	w.Host.UnitFilesChanged = false
	return nil
}

// brokenTimers lists the running timers whose files golem changed, and that systemd could not load
// before that. Such a timer never fires.
func brokenTimers(ctx context.Context, w *port.World) ([]string, error) {
	timers := slices.DeleteFunc(UnitsOf(w.Host.UnitFiles), func(id string) bool { return Suffix(id) != "timer" })
	if len(timers) == 0 {
		return nil, nil
	}
	found, err := Show(ctx, w.Host, timers)
	if err != nil {
		return nil, err
	}
	var broken []string
	for _, u := range found {
		if u.Broken() && u.Running() {
			broken = append(broken, u.ID)
		}
	}
	return broken, nil
}

// wakeTimers restarts timers that systemd can load again. It works out only then when they fire next.
func wakeTimers(ctx context.Context, w *port.World, broken []string) error {
	found, err := FindAll(ctx, w, broken...)
	if err != nil {
		return err
	}
	for _, id := range broken {
		if u := found[id]; u.Running() && !u.Broken() {
			if err := Restart(ctx, w, id); err != nil {
				return err
			}
		}
	}
	return nil
}

// UnitsOf lists the units that some files belong to: unit files and drop-ins.
func UnitsOf(files []string) []string {
	var ids []string
	for _, p := range files {
		dir, name := host.Split(p)
		if _, parent := host.Split(dir); strings.HasSuffix(parent, ".d") {
			name = strings.TrimSuffix(parent, ".d")
		} else if !host.IsUnitDir(dir) {
			continue // a link that enables a unit
		}
		if Suffix(name) != "" && !strings.Contains(name, "@.") && !slices.Contains(ids, name) {
			ids = append(ids, name)
		}
	}
	return ids
}
