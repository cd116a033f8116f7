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
	files = slices.DeleteFunc(files, func(p string) bool { // golem does not check original files
		rec := w.Record(port.PathSort, p)
		return rec == nil || len(rec.Layers) == 0
	})
	for _, id := range systemd.UnitsOf(files) {
		u, err := systemd.Find(ctx, w, id)
		if err != nil {
			return err
		}
		if !u.Broken() {
			continue
		}
		triggers, err := systemd.RunningOf(ctx, w, u.TriggeredBy)
		if err != nil {
			return err
		}
		if u.Running() || len(triggers) > 0 || w.Declares(Sort, id) != nil {
			return systemd.Explain(ctx, w, "load", id, systemd.Final(errors.New("systemd cannot read its file")))
		}
	}
	return nil
}
