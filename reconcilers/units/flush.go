package units

import (
	"context"
	"errors"
	"slices"

	"golem/reconcilers/internal/systemd"
	"golem/reconcilers/port"
)

// Flush implements port.Flusher. It fails if systemd cannot load a unit any more whose file golem has
// written, and which is in use.
func (Reconciler) Flush(ctx context.Context, w *port.World) error {
	if err := systemd.RereadFiles(ctx, w); err != nil {
		return err
	}
	files := w.Host.UnitFiles
	w.Host.UnitFiles = nil
	if !w.Applying || !w.Host.Systemd() {
		return nil
	}
	id, err := brokenInUse(w, ofSystem(ctx, w), files, func(id string) bool { return w.Declares(Sort, id) != nil })
	if err != nil || id == "" {
		return err
	}
	return systemd.Explain(ctx, w, "load", id, errUnreadable)
}

var errUnreadable = systemd.Final(errors.New("systemd cannot read its file"))

// brokenInUse returns a unit of some files that systemd cannot load, and that runs, has a running trigger or is declared; "" for none.
func brokenInUse(w *port.World, find lookup, files []string, declared func(id string) bool) (string, error) {
	files = slices.DeleteFunc(slices.Clone(files), func(p string) bool { // golem does not check original files
		rec := w.Record(port.PathSort, p)
		return rec == nil || len(rec.Layers) == 0
	})
	ids := systemd.UnitsOf(files)
	found, err := find(ids...)
	if err != nil {
		return "", err
	}
	for _, id := range ids {
		u := found[id]
		if !u.Broken() {
			continue
		}
		triggers, err := runningOf(find, u.TriggeredBy)
		if err != nil || u.Running() || len(triggers) > 0 || declared(id) {
			return id, err
		}
	}
	return "", nil
}
