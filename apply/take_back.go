package apply

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/port/readback"
	"golem/reconcilers/undo/changeset"
	"golem/state"
)

// A redoneError means that a step stays applied, because a compose project or a package does not work without it.
type redoneError struct{ Err error }

func (e *redoneError) Error() string { return e.Err.Error() }

func (e *redoneError) Unwrap() error { return e.Err }

// takeBack undoes journaled changes, newest first with the exceptions of plan.SortUndos, and returns an error for each that
// it could not undo. After a failure, it skips the older changes to the same resource. Services and containers are
// stopped in that same order, but restored last. The callback runs each action, and may retry it. A resource that
// somebody has removed stays removed. The error of a step that was applied again is a redoneError. Each undo is read
// back with look, and one that has not taken effect has failed.
func takeBack(
	ctx context.Context, w *port.World, store port.Store, look *readback.Look, steps []*state.Step, try func(s *state.Step, act func() error) error,
) map[*state.Step]error {
	stuck := map[*state.Step]error{}
	held := map[string]error{}
	gone := map[*state.Step]error{}
	do := func(s *state.Step, act func() error) {
		name := host.RecordKey(s.Sort, s.Resource)
		err := held[name]
		if err == nil {
			err = try(s, act)
		}
		if port.IsGone(err) {
			gone[s] = err
			return
		}
		if err != nil {
			held[name], stuck[s] = err, err
		}
	}
	var runs []*state.Step // newest first
	guards := guardUndo(ctx, w, store, steps)
	order := slices.DeleteFunc(slices.Clone(steps), guards.keep)
	slices.Reverse(order)
	order = plan.SortUndos(order, undoOfStep)
	regenerated := map[*state.Step][]string{}
	for _, s := range order {
		rec := plan.TypeOfStep(s)
		if guards.await(s) {
			continue
		}
		if rec.Reconciler == nil {
			stuck[s] = fmt.Errorf("undo %s: this golem does not know how to undo a %q", s.Resource, s.Sort)
			continue
		}
		if rec.WhyNoTree != "" && !w.Host.Booted {
			do(s, func() error { return port.ErrOnTree })
			continue
		}
		if rec.Undoing.Halt != nil {
			runs = append(runs, s)
			do(s, func() error {
				if err := rec.Undoing.Halt(ctx, w, store, s); err != nil {
					return err
				}
				return look.Halted(ctx, rec, s)
			})
			continue
		}
		w.Host.Regenerated = nil
		rewritten := look.AroundScript(s, func() { do(s, func() error { return undoAndReadBack(ctx, w, store, look, s) }) })
		maps.Copy(stuck, rewritten)
		regenerated[s] = w.Host.Regenerated
	}
	for i, s := range order { // rebuild generated files again: later undos may have changed their inputs
		if files := regenerated[s]; len(files) > 0 && i < len(order)-1 {
			do(s, func() error { return changeset.RegenerateUnwatched(ctx, w, port.KeeperFor(store, s), files) })
		}
	}
	for _, s := range runs {
		do(s, func() error { return undoAndReadBack(ctx, w, store, look, s) })
	}
	redone := guards.finish(stuck)
	for _, s := range order {
		if guards.await(s) && redone[s] == nil {
			do(s, func() error { return undoAndReadBack(ctx, w, store, look, s) })
		}
	}
	if len(stuck) > 0 {
		maps.Copy(stuck, gone)
		addEnclosingDirs(stuck, steps)
	}
	maps.Copy(stuck, redone)
	return stuck
}

// addEnclosingDirs also marks a new directory's undo as failed, if the directory stayed because the undo of a path inside
// it failed. The next run then retries both.
func addEnclosingDirs(stuck map[*state.Step]error, steps []*state.Step) {
	for _, dir := range steps {
		isStuckInside := func(s *state.Step) bool { return stuck[s] != nil && host.Beneath(s.Resource, dir.Resource) }
		if dir.Sort != port.PathSort || dir.Stays == "" {
			continue
		}
		if i := slices.IndexFunc(steps, isStuckInside); i >= 0 {
			stuck[dir] = stuck[steps[i]]
		}
	}
}

// undoAndReadBack reverts one journaled change, and reads it back.
func undoAndReadBack(ctx context.Context, w *port.World, store port.Store, look *readback.Look, s *state.Step) error {
	rec := plan.TypeOfStep(s)
	if err := rec.Undo(ctx, w, store, s); err != nil {
		return err
	}
	return look.Step(ctx, rec, s)
}

func undoOfStep(s *state.Step) plan.Undo {
	u := plan.Undo{Sort: s.Sort, Resource: s.Resource}
	for _, part := range s.Glyphs {
		u.Glyphs = append(u.Glyphs, cmp.Or(part.New, part.Old))
	}
	return u
}

// undoGuards are the guards of all resource types for one undo.
type undoGuards []port.UndoGuard

func guardUndo(ctx context.Context, w *port.World, store port.Store, steps []*state.Step) (all undoGuards) {
	for _, t := range port.Types() {
		if t.Undoing.Guard != nil {
			all = append(all, t.Undoing.Guard(ctx, w, store, steps))
		}
	}
	return all
}

// keep reports whether a step must not be undone.
func (all undoGuards) keep(s *state.Step) bool {
	return slices.ContainsFunc(all, func(g port.UndoGuard) bool { return g.Staying[s] != nil })
}

// await reports whether a step is undone only after finish.
func (all undoGuards) await(s *state.Step) bool {
	return slices.ContainsFunc(all, func(g port.UndoGuard) bool { return g.Awaits != nil && g.Awaits(s) })
}

// finish returns a redoneError for each step that stays applied, and takes those steps out of the failed undos.
func (all undoGuards) finish(stuck map[*state.Step]error) map[*state.Step]error {
	redone := map[*state.Step]error{}
	for _, g := range slices.Backward(all) {
		for s, why := range g.Finish(stuck) {
			redone[s] = &redoneError{why}
			delete(stuck, s)
		}
	}
	return redone
}
