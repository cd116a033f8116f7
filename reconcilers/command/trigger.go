package command

import (
	"context"
	"strings"

	"golem/reconcilers/port"
	"golem/scrolls"
)

// Foretell says what the trigger of a command will do.
func (reconciler) Foretell(_ *port.World, g *scrolls.Glyph, _, _ string) (*port.UnitEffect, error) {
	var more []string
	if len(port.Strings(g.Attrs, "onlyif")) > 0 {
		more = append(more, "if its `onlyif` succeeds then")
	}
	if !hasUndo(g) {
		more = append(more, "cannot be undone")
	}
	return &port.UnitEffect{Do: "run", Reason: strings.Join(more, "; ")}, nil
}

// Fire runs a command because something that it is triggered by has changed. It runs the version
// in force. If a rollback fires the trigger, that is the version from before.
func (reconciler) Fire(ctx context.Context, w *port.World, g *scrolls.Glyph, resource, _ string) (did bool, err error) {
	defer w.Forget()
	rec := w.Record(Sort, resource)
	if rec == nil || len(rec.Layers) == 0 {
		return false, nil
	}
	if was := rec.Layers[0].Glyph; Kind.CID(was) != Kind.CID(g) {
		g = was
	}
	if len(port.Strings(g.Attrs, "onlyif")) > 0 {
		if holds, err := askGuard(ctx, w, g, "onlyif"); err != nil || !holds {
			return false, err
		}
	}
	return true, runAndCheck(ctx, w, g)
}
