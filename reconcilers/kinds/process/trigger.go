package process

import (
	"context"

	"golem/reconcilers/kinds/service"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// Foretell plans the restart for restart_on. Only a running program is restarted; a scheduled one reads its files at each start.
func (reconciler) Foretell(ctx context.Context, w *port.World, g *scrolls.Glyph, name, action string) (*port.UnitEffect, error) {
	return service.Reconciler{}.Foretell(ctx, w, asService(g), port.ServiceOf(name), action)
}

// Fire restarts the program after a glyph in its restart_on has changed.
func (reconciler) Fire(ctx context.Context, w *port.World, g *scrolls.Glyph, name, action string) (bool, error) {
	return service.Reconciler{}.Fire(ctx, w, asService(g), port.ServiceOf(name), action)
}

// asService converts a process glyph, so that it can reuse the restart_on code of service glyphs. The copy has state =
// "running" if the program should run permanently, and no state otherwise.
func asService(g *scrolls.Glyph) *scrolls.Glyph {
	own := *g
	own.Attrs = port.Without(g.Attrs, "state")
	if p := planOf(g); p.running && !p.timed {
		own.Attrs["state"] = "running"
	}
	return &own
}
