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
func (reconciler) DataOf(ctx context.Context, w *port.World, t *port.Turn) (port.DataSet, bool, error) {
	set, err := migratedData(ctx, w, t.Set[0])
	if set.FoundNothing {
		t.Harms = append(t.Harms, harmOfFindingNothing(w, t.Set[0])...)
	}
	work, hasWork := t.Work.(*single.Work[State])
	if err != nil || !hasWork {
		return set, false, err
	}
	to := work.Change.To
	return set, t.Acts && to.runs && to.way != restoring, nil
}

// takeCheckpoint is for a command that a trigger runs.
func takeCheckpoint(ctx context.Context, w *port.World, g *scrolls.Glyph) error {
	if w.Checkpoint == nil || !checkpoint.IsWanted(w, g) {
		return nil
	}
	set, err := migratedData(ctx, w, g)
	if err != nil {
		return err
	}
	return w.Checkpoint(ctx, set)
}
