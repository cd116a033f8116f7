package compose

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"golem/reconcilers/port"
	"golem/state"
)

// redos holds the projects that an undo may have to start again in their new version.
type redos struct {
	prepared []*Redo
	// unprepared has the reason why a project's new version could not be saved. Its undo goes on all the same.
	unprepared map[*state.Step]error
}

// guardUndo is Undoing.Guard.
func guardUndo(ctx context.Context, w *port.World, store port.Store, steps []*state.Step) port.UndoGuard {
	all := redos{unprepared: map[*state.Step]error{}}
	for _, s := range steps {
		if redo, err := PrepareRedo(ctx, w, store, s, steps); err != nil {
			all.unprepared[s] = err
		} else if redo != nil {
			all.prepared = append(all.prepared, redo)
		}
	}
	return port.UndoGuard{Awaits: all.await, Finish: all.collect}
}

// await reports whether a step is undone only after the projects.
func (r redos) await(s *state.Step) bool {
	return slices.ContainsFunc(r.prepared, func(redo *Redo) bool { return redo.Awaits(s) })
}

// collect returns the projects among the failed undos that were started again, and the steps that those projects need.
func (r redos) collect(stuck map[*state.Step]error) map[*state.Step]error {
	for s, err := range r.unprepared {
		if s.NotRestored {
			s.Stays = port.JoinReasons(s.Stays, "golem cannot start the new version again: "+err.Error())
		}
	}
	redone := map[*state.Step]error{}
	for project, err := range stuck {
		result, ok := errors.AsType[*RedoneError](err)
		if !ok {
			continue
		}
		for _, s := range result.Steps {
			redone[s] = fmt.Errorf("it stays, because the project %s needs it", project.Resource)
		}
		redone[project] = result
	}
	return redone
}
