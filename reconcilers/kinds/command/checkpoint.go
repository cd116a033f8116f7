package command

import (
	"context"

	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// DataOf is a part of the port.ResourceType. The engine takes the checkpoint before it journals the step, so that a failed copy
// does not count as a run.
func (reconciler) DataOf(_ context.Context, _ *port.World, t *port.Turn) (port.DataSet, bool, error) {
	work, hasWork := t.Work.(*single.Work[State])
	if !hasWork {
		return checkpoint.DataSetOf(t.Set[0]), false, nil
	}
	to := work.Change.To
	return checkpoint.DataSetOf(t.Set[0]), t.Acts && to.runs && to.way != restoring, nil
}

// takeCheckpoint is for a command that a trigger runs.
func takeCheckpoint(ctx context.Context, w *port.World, g *scrolls.Glyph) error {
	if w.Checkpoint == nil || !checkpoint.IsWanted(w, g) {
		return nil
	}
	return w.Checkpoint(ctx, checkpoint.DataSetOf(g))
}
