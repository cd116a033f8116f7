package reconcilers

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"golem/reconcilers/kinds/compose"
	"golem/reconcilers/kinds/git"
	"golem/reconcilers/port"
	"golem/state"
)

// A RedoneError means that a step stays applied, because a compose project or a package does not work without it (ADR 0151, 0178).
type RedoneError struct{ Err error }

func (e *RedoneError) Error() string { return e.Err.Error() }

func (e *RedoneError) Unwrap() error { return e.Err }

// redos holds the projects that an undo may have to start again in their new version.
type redos struct {
	prepared []*compose.Redo
	// unprepared has the reason why a project's new version could not be saved. Its undo goes on all the same.
	unprepared map[*state.Step]error
}

func prepareRedos(ctx context.Context, w *port.World, store port.Store, steps []*state.Step) redos {
	all := redos{unprepared: map[*state.Step]error{}}
	for _, s := range steps {
		if redo, err := compose.PrepareRedo(ctx, w, store, s, steps, git.Reconciler); err != nil {
			all.unprepared[s] = err
		} else if redo != nil {
			all.prepared = append(all.prepared, redo)
		}
	}
	return all
}

// await reports whether a step is undone only after the projects.
func (r redos) await(s *state.Step) bool {
	return slices.ContainsFunc(r.prepared, func(redo *compose.Redo) bool { return redo.Awaits(s) })
}

// collect moves the projects that were started again out of the failed undos. It returns a RedoneError for each of them, and
// for each step that they need.
func (r redos) collect(stuck map[*state.Step]error) map[*state.Step]error {
	for s, err := range r.unprepared {
		if s.NotRestored {
			s.Stays = port.JoinReasons(s.Stays, "golem cannot start the new version again: "+err.Error())
		}
	}
	redone := map[*state.Step]error{}
	for project, err := range stuck {
		result, ok := errors.AsType[*compose.RedoneError](err)
		if !ok {
			continue
		}
		for _, s := range result.Steps {
			redone[s] = &RedoneError{fmt.Errorf("it stays, because the project %s needs it", project.Resource)}
		}
		redone[project] = &RedoneError{result}
	}
	maps.DeleteFunc(stuck, func(s *state.Step, _ error) bool { return redone[s] != nil })
	return redone
}

// IsKeepable reports whether a failed step has recorded its partial result, so that on_exhaust = "keep" need not undo it.
func IsKeepable(failure error) bool { return compose.IsKeepable(failure) }

// NeedsImagesAhead reports whether a planned change stops services, so that its leaf should first have all its images.
func NeedsImagesAhead(planned *port.Turn) bool { return compose.StopsServices(planned) }

// PullAhead pulls the images for a later change of a leaf. NeedsImagesAhead must be true of the current change.
func PullAhead(ctx context.Context, w *port.World, current, later *port.Turn) error {
	return compose.PullAhead(ctx, w, current, later)
}
