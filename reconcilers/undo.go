package reconcilers

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/apt"
	"golem/reconcilers/kinds/command"
	"golem/reconcilers/port"
	"golem/reconcilers/port/readback"
	"golem/reconcilers/undo/changeset"
	"golem/scrolls"
	"golem/state"
)

// TakeBackWith undoes journaled changes, newest first with the exceptions of SortUndos, and returns an error for each that
// it could not undo. After a failure, it skips the older changes to the same resource. Services and containers are
// stopped in that same order, but restored last. The callback runs each action, and may retry it. A resource that
// somebody has removed stays removed. The error of a step that was applied again is a RedoneError. Each undo is read
// back with look, and one that has not taken effect has failed (ADR 0211).
func TakeBackWith(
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
	staying, redoPackages := apt.GuardUndo(ctx, w, steps)
	order := slices.DeleteFunc(slices.Clone(steps), func(s *state.Step) bool { return staying[s] != nil })
	slices.Reverse(order)
	order = SortUndos(order, undoOfStep)
	regenerated := map[*state.Step][]string{}
	redos := prepareRedos(ctx, w, store, steps)
	for _, s := range order {
		rec := OfStep(s)
		if redos.await(s) {
			continue
		}
		if rec == nil {
			stuck[s] = fmt.Errorf("undo %s: this golem does not know how to undo a %q", s.Resource, s.Sort)
			continue
		}
		if needsRunningHost(rec) && !w.Host.Booted {
			do(s, func() error { return port.ErrOnTree })
			continue
		}
		if h, ok := rec.(port.Halter); ok {
			runs = append(runs, s)
			do(s, func() error {
				if err := h.Halt(ctx, w, s); err != nil {
					return err
				}
				return look.Halted(ctx, rec, s)
			})
			continue
		}
		w.Host.Regenerated = nil
		rewritten := look.AroundScript(s, func() { do(s, func() error { return undo(ctx, w, store, look, s) }) })
		maps.Copy(stuck, rewritten)
		regenerated[s] = w.Host.Regenerated
	}
	for i, s := range order { // rebuild generated files again: later undos may have changed their inputs
		if files := regenerated[s]; len(files) > 0 && i < len(order)-1 {
			do(s, func() error { return changeset.RegenerateUnwatched(ctx, w, port.KeeperFor(store, s), files) })
		}
	}
	for _, s := range runs {
		do(s, func() error { return undo(ctx, w, store, look, s) })
	}
	redone := redos.collect(stuck)
	maps.Copy(staying, redoPackages())
	for s, why := range staying {
		redone[s] = &RedoneError{why}
		delete(stuck, s)
	}
	for _, s := range order {
		if redos.await(s) && redone[s] == nil {
			do(s, func() error { return undo(ctx, w, store, look, s) })
		}
	}
	if len(stuck) > 0 {
		maps.Copy(stuck, gone)
		addEnclosingDirs(stuck, steps)
	}
	maps.Copy(stuck, redone)
	return stuck
}

func needsRunningHost(rec port.Reconciler) bool {
	own, ok := rec.(port.TreeRefuser)
	return ok && own.WhyNoTree() != ""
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

// undo reverts one journaled change, and reads it back.
func undo(ctx context.Context, w *port.World, store port.Store, look *readback.Look, s *state.Step) error {
	rec := OfStep(s)
	if err := rec.Undo(ctx, w, store, s); err != nil {
		return err
	}
	return look.Step(ctx, rec, s)
}

func undoOfStep(s *state.Step) Undo {
	u := Undo{Sort: s.Sort, Resource: s.Resource}
	for _, part := range s.Glyphs {
		u.Glyphs = append(u.Glyphs, cmp.Or(part.New, part.Old))
	}
	return u
}

// Stays describes the effects of a step that remain after its undo, or returns "".
func Stays(s *state.Step, whole bool) string {
	if own, ok := Reconcilers[s.Sort].(port.Stayer); ok {
		return own.Stays(s, whole)
	}
	return ""
}

// RerunReplacesUndo reports whether a command's pending undo can be skipped, because applying g runs the command again.
// g may be nil.
func RerunReplacesUndo(s *state.Step, g *scrolls.Glyph) bool {
	return HasUndoScript(s) && command.RerunReplacesUndo(s, g)
}

// HasUndoScript reports whether a step is undone by a script from the scroll, which may never succeed.
func HasUndoScript(s *state.Step) bool { return s.Sort == command.Sort }
