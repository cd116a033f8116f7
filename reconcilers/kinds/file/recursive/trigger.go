package recursive

import (
	"context"
	"strings"

	"golem/reconcilers/port"
	"golem/scrolls"
)

// Other glyphs may add paths to a recursive directory after golem has walked it. Their changes trigger another walk, so
// that one apply is enough.

// Triggers returns the trigger that checks a recursive directory's contents again. It returns nil for other directory
// glyphs.
func Triggers(g *scrolls.Glyph) []port.Trigger {
	if !IsForm(g.Attrs) || !isRecursive(g) {
		return nil
	}
	path := argumentsOf(g.Attrs).path
	// Escaping turns the path into a pattern. Unlike a literal key, a pattern may match no glyph without causing an error.
	exactly := strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`, `/`, `\/`).Replace(path)
	on := []string{"command:*", "apt:*", "dnf:*"}
	for _, kind := range []string{"file", "directory", "link", "line", "region", "entry", "archive", "git"} {
		on = append(on, kind+":"+exactly, kind+":"+path+"/**")
	}
	return []port.Trigger{{Action: "check", On: on}}
}

// Foretell is a part of the port.ResourceType. It announces in the plan that the directory will be checked again for new paths.
func (Reconciler) Foretell(context.Context, *port.World, *scrolls.Glyph, string, string) (*port.UnitEffect, error) {
	return &port.UnitEffect{Do: "check", Reason: "new paths beneath it get its owner and modes"}, nil
}

// Fire is a part of the port.ResourceType. It does nothing, because the trigger runs through TriggerTurn.
func (Reconciler) Fire(context.Context, *port.World, *scrolls.Glyph, string, string) (bool, error) {
	return false, nil
}

// FiresAsStep is a part of the port.ResourceType.
func (Reconciler) FiresAsStep(*scrolls.Glyph) bool { return true }

// TriggerTurn is a part of the port.ResourceType. It plans another walk with the most recently applied glyph.
func (Reconciler) TriggerTurn(ctx context.Context, w *port.World, _ *scrolls.Glyph, resource string) (*port.Turn, error) {
	rec := w.Record(Sort, resource)
	if glyphOf(rec) == nil {
		return nil, nil
	}
	w.Forget()
	t := &port.Turn{Request: port.Request{Sort: Sort, Resource: resource, Record: rec}}
	k, err := workOut(ctx, w, t.Request, glyphOf(rec))
	if err != nil || k.expect.Paths == 0 {
		return nil, err
	}
	k.begin(t)
	layer := rec.Layers[0]
	layer.Changed = true
	k.beginStep(t)
	t.Step.After = t.NewRecord(nil, k.after, layer)
	return t, nil
}
