package command

import (
	"context"

	"golem/reconcilers/internal/checkpoint"
	"golem/reconcilers/port"
	"golem/reconcilers/single"
	"golem/scrolls"
)

// DataOf implements port.Checkpointer. The engine takes the checkpoint before it journals the step, so that a failed copy
// does not count as a run.
func (reconciler) DataOf(_ context.Context, w *port.World, t *port.Turn) (port.DataSet, bool, error) {
	work, hasWork := t.Work.(*single.Work[State])
	if !hasWork {
		return dataSetOf(w, t.Set[0]), false, nil
	}
	to := work.Change.To
	return dataSetOf(w, t.Set[0]), t.Acts && to.runs && to.way != restoring, nil
}

// dataSetOf returns the data that a command names. The engine adds the services of its leaf.
func dataSetOf(w *port.World, g *scrolls.Glyph) port.DataSet {
	set := port.DataSet{Key: g.Key}
	for _, e := range checkpoint.ListOf(g.Attrs, "") {
		e.Add(&set, e.Path)
	}
	for _, r := range w.RecordsOf(port.PathSort) {
		for _, layer := range r.Layers {
			if kind := layer.Key.Kind(); kind == "file" || kind == "link" {
				set.Declared = append(set.Declared, r.Resource)
			}
		}
	}
	return set
}

// takeCheckpoint is for a command that a trigger runs.
func takeCheckpoint(ctx context.Context, w *port.World, g *scrolls.Glyph) error {
	if w.Checkpoint == nil || !checkpoint.IsWanted(w, g) {
		return nil
	}
	return w.Checkpoint(ctx, dataSetOf(w, g))
}
