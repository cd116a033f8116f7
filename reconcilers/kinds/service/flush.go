package service

import (
	"context"
	"errors"
	"slices"

	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
)

// Flush is a part of the port.ResourceType. It runs daemon-reload, and fails if a file that golem wrote has broken a unit in use.
// It starts the units that the daemon-reload has stopped.
func (Reconciler) Flush(ctx context.Context, w *port.World) error {
	if err := systemd.RereadFiles(ctx, w); err != nil {
		return err
	}
	files := w.Host.UnitFiles
	w.Host.UnitFiles = nil
	if w.Applying && w.Host.Systemd() {
		if err := checkLoads(ctx, w, systemd.System, files, func(id string) bool { return w.Declares(Sort, id) != nil }); err != nil {
			return err
		}
	}
	isDeclaredStopped := func(id string) bool { return declaredState(w, id) == "stopped" }
	return systemd.StartUnbound(ctx, w, func(u *systemd.Unit) bool {
		return isDeclaredStopped(u.ID) || slices.ContainsFunc(u.Pulls, isDeclaredStopped)
	})
}

// checkLoads returns an error if systemd cannot load a unit that the files belong to. It checks only units that are
// running, are declared, or have an active socket, timer or path.
func checkLoads(ctx context.Context, w *port.World, m *systemd.Manager, files []string, declared func(string) bool) error {
	files = slices.DeleteFunc(slices.Clone(files), func(p string) bool { // skip files that no glyph manages, like those just restored
		rec := w.Record(port.PathSort, p)
		return rec == nil || len(rec.Layers) == 0
	})
	ids := systemd.UnitsOf(files)
	found, err := m.FindAll(ctx, w, ids...)
	if err != nil {
		return err
	}
	for _, id := range ids {
		u := found[id]
		if !u.Broken() {
			continue
		}
		triggers, err := m.RunningOf(ctx, w, u.TriggeredBy)
		if err != nil {
			return err
		}
		if u.Running() || len(triggers) > 0 || declared(id) {
			return m.Explain(ctx, w, "load", id, systemd.Final(errors.New("systemd cannot read its file")))
		}
	}
	return nil
}
