package systemd

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// RereadFiles runs daemon-reload if golem has changed unit files, or if any of the given units needs it. Call it before
// starting or enabling units, but never before stopping one: a unit must stop with the settings that started it.
func RereadFiles(ctx context.Context, w *port.World, units ...*Unit) error {
	stale := w.Host.UnitFilesChanged
	for _, u := range units {
		stale = stale || (u != nil && u.NeedReload)
	}
	if !stale {
		return nil
	}
	if w.Host.Systemd() {
		if err := System.Reread(ctx, w, w.Host.UnitFiles...); err != nil {
			return err
		}
	}
	w.Host.UnitFilesChanged = false
	return nil
}

// Reread runs daemon-reload after golem wrote the given unit files. It restarts an active timer whose file was invalid
// and is now valid, because systemd schedules a timer only when it starts. A timer with a new calendar waits for its next time.
func (m *Manager) Reread(ctx context.Context, w *port.World, changed ...string) error {
	if m.Offline {
		return nil
	}
	timers := slices.DeleteFunc(UnitsOf(changed), func(id string) bool { return Suffix(id) != "timer" })
	before, err := m.showActivity(ctx, w.Host, timers)
	if err != nil {
		return err
	}
	if m == System && w.Host.IsUp() {
		if err := noteBindings(ctx, w, changed); err != nil {
			return err
		}
	}
	if w.Host.IsUp() {
		if err := m.holdRescheduledJobs(ctx, w, before); err != nil {
			return err
		}
	}
	sockets, err := m.recordSockets(ctx, w, changed)
	if err != nil {
		return err
	}
	if err := m.Change(ctx, w, "daemon-reload"); err != nil {
		return fmt.Errorf("have %s read its units again: %w", m, err)
	}
	for _, was := range before {
		if !was.Broken() || !was.Running() {
			continue
		}
		u, err := m.Find(ctx, w, was.ID)
		if err == nil && u.Running() && !u.Broken() {
			err = m.Act(ctx, w, "restart", u.ID)
		}
		if err != nil {
			return err
		}
	}
	return m.reopenRestoredSockets(ctx, w, sockets)
}

// UnitsOf returns the units that the given unit files and drop-ins belong to.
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

// IsRewritten reports whether this run writes a unit's file or drop-ins.
func IsRewritten(w *port.World, id string) bool {
	isOfUnit := func(p string) bool {
		if !host.HoldsUnits(p) {
			return false
		}
		dir, name := host.Split(p)
		return name == id || name == TemplateOf(id) || strings.HasSuffix(dir, "/"+id+".d")
	}
	for p := range w.Overlay {
		if isOfUnit(p) {
			return true
		}
	}
	return slices.ContainsFunc(overwritten(w), isOfUnit)
}
