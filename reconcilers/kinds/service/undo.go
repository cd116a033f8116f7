package service

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"golem/internal/lists"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/state"
)

// Halt is a part of the port.ResourceType. It stops the units that a step started, and restores all links but masks. So the undo
// of the unit's package finds the links as that package left them.
func (Reconciler) Halt(ctx context.Context, w *port.World, _ port.Store, s *state.Step) error {
	before, did, err := readStep(s)
	if err != nil || !did.touchesHost() {
		return err
	}
	return halt(ctx, w, s.Resource, before, did)
}

// Undo implements port.Reconciler. It restores the unit's state before the step, even if the step was interrupted.
// Unlike removing a glyph, it also starts the units that the step stopped.
func (Reconciler) Undo(ctx context.Context, w *port.World, _ port.Store, s *state.Step) error {
	before, did, err := readStep(s)
	if err != nil || !did.touchesHost() {
		return err
	}
	if err := halt(ctx, w, s.Resource, before, did); err != nil {
		return err
	}
	defer w.Forget()
	var gone error
	if did.Runs {
		gone = undoStop(ctx, w, s.Resource, before)
		if gone != nil && !port.IsGone(gone) {
			return gone
		}
	}
	if err := undoTaken(ctx, w, s.Resource, before, true); err != nil {
		return err
	}
	return cmp.Or(systemd.RereadFiles(ctx, w), gone)
}

// Foresee makes the plan assume that s is undone, so that the unit has the state that it had before s.
func (Reconciler) Foresee(ctx context.Context, w *port.World, s *state.Step) error {
	before, did, err := readStep(s)
	if err != nil || !did.touchesHost() {
		return err
	}
	c := recalledOf(w)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.recovered[s.Resource] = before
	return nil
}

func halt(ctx context.Context, w *port.World, id string, before unitState, did expect) error {
	defer w.Forget()
	systemd.Invalidate(w)
	if did.Runs && !before.running() {
		if err := undoStart(ctx, w, id, before, did); err != nil {
			return err
		}
	}
	if did.Runs {
		if err := undoFollowers(ctx, w, did.Followers); err != nil {
			return err
		}
	}
	if !did.Links {
		return nil
	}
	if err := undoMade(w, id, before); err != nil {
		return err
	}
	return undoTaken(ctx, w, id, before, false)
}

// undoStart stops the unit that a step started, and the units that started with it. That also cancels pending start jobs.
func undoStart(ctx context.Context, w *port.World, id string, before unitState, did expect) error {
	started, err := systemd.Find(ctx, w, id)
	if err != nil {
		return err
	}
	activated := lists.Without(started.Services(), before.Serves)
	var up []string
	for _, name := range slices.Concat(did.Again, []string{id}, activated, before.Pulls) {
		u, err := systemd.Find(ctx, w, name)
		if err != nil {
			return err
		}
		if name != id && before.Beside[name] == "active" {
			continue
		}
		w.Due.Forget(u.ID) // or the rollback's trigger would start it again
		if isBusy(u) {
			up = append(up, u.ID)
		}
	}
	if err := systemd.Stop(ctx, w, up...); err != nil {
		return err
	}
	return systemd.ForgetFailure(ctx, w, before.Active, id)
}

// undoMade removes the links that a step made.
func undoMade(w *port.World, id string, before unitState) error {
	if err := systemd.RemovePlaceholders(w); err != nil {
		return err
	}
	now, err := linksOf(w, id, effects{Made: before.Links})
	if err != nil {
		return err
	}
	defer systemd.Invalidate(w)
	for _, l := range notIn(withoutPackagesMask(w, id, before, now.Links), before.Links) {
		if err := systemd.RemoveLink(w.Host, l); err != nil {
			return err
		}
	}
	// An empty .wants directory has no effect, so it is safe to remove, whoever created it.
	for _, dir := range without(now.Dirs, before.Dirs...) {
		if err := systemd.RemoveEmptyDir(w.Host, dir.Path); err != nil {
			return err
		}
	}
	return nil
}

// undoTaken restores the links that a step removed. The masks must come last, since they would prevent a start.
func undoTaken(ctx context.Context, w *port.World, id string, before unitState, withMasks bool) error {
	now, err := linksOf(w, id, effects{Made: before.Links})
	if err != nil {
		return err
	}
	defer systemd.Invalidate(w)
	taken := slices.Concat(notIn(linksAfterUndo(w, id, before), now.Links), before.Masks)
	return restoreUnitLinks(ctx, w, id, slices.DeleteFunc(taken, func(l systemd.Link) bool { return l.IsMask() && !withMasks }), before.Dirs)
}

// linksAfterUndo returns the links that a unit has after the undo of a step. If the undo of an older step has removed the
// unit, as with its package, only the masks are left.
func linksAfterUndo(w *port.World, id string, before unitState) []systemd.Link {
	if !hasLostFile(w, id, before) {
		return before.Links
	}
	return slices.DeleteFunc(slices.Clone(before.Links), func(l systemd.Link) bool { return !l.IsMask() })
}

// withoutPackagesMask returns a unit's links, except for a mask that the removal of its package has made since a step.
func withoutPackagesMask(w *port.World, id string, before unitState, links []systemd.Link) []systemd.Link {
	if !slices.ContainsFunc(links, systemd.Link.IsMask) || !hasLostFile(w, id, before) {
		return links
	}
	if n, err := w.Lstat(systemd.PackageMasksDir + "/" + id); err != nil || n.Type != host.File {
		return links
	}
	return slices.DeleteFunc(slices.Clone(links), systemd.Link.IsMask)
}

// hasLostFile reports whether a unit had a file or an init script before a step, and has none now.
func hasLostFile(w *port.World, id string, before unitState) bool {
	hadScript := before.File == "generated" && slices.ContainsFunc(before.Links, systemd.Link.OfScript)
	hadFile := hadScript || slices.Contains([]string{"enabled", "enabled-runtime", "disabled", "static", "indirect"}, before.File)
	return hadFile && !systemd.HasFile(w, id)
}

// undoStop starts the units that a step stopped: the unit itself, and its related units.
func undoStop(ctx context.Context, w *port.World, id string, before unitState) error {
	down, socket, err := stoppedBeside(ctx, w, before)
	if err != nil {
		return err
	}
	u, err := systemd.Find(ctx, w, id)
	if err != nil {
		return err
	}
	var busy []string // running services and their dependents: a socket cannot start while its service runs
	var gone error
	if before.Sub == systemd.AutoRestart && !u.Known() && !u.Running() {
		gone = &port.GoneError{What: "start " + id}
	} else if before.Sub == systemd.AutoRestart {
		if err := startLoop(ctx, w, id); err != nil {
			return err
		}
	} else if before.running() && !u.Running() {
		down = append(down, id)
		if u.Suffix() == "socket" {
			if busy, err = systemd.RunningOf(ctx, w, u.Services()); err != nil {
				return err
			}
			down = append(down, busy...)
		}
	} else if socket && u.Running() {
		busy = []string{id}
		if before.running() {
			down = append(down, id)
		}
	}
	if err := systemd.Stop(ctx, w, busy...); err != nil {
		return err
	}
	if len(down) > 0 {
		if err := liftMasks(w, down, id, before); err != nil {
			return err
		}
		if err := systemd.RereadFiles(ctx, w, u); err != nil {
			return err
		}
		left, missing, err := dropGone(ctx, w, down)
		if err != nil {
			return err
		}
		down, gone = left, cmp.Or(gone, missing)
		if err := startInOrder(ctx, w, down, id); err != nil {
			return fmt.Errorf("start again what this run stopped: %w", err)
		}
	}
	return cmp.Or(undoPulls(ctx, w, before), gone)
}

// stoppedBeside lists the related units that ran before a step and are stopped now. socket is true if any is a socket.
func stoppedBeside(ctx context.Context, w *port.World, before unitState) (down []string, socket bool, err error) {
	ids := slices.Concat(before.up(), before.Rivals, before.Serves)
	found, err := systemd.FindAll(ctx, w, ids...)
	if err != nil {
		return nil, false, err
	}
	for _, id := range ids {
		if !found[id].Running() {
			down = append(down, id)
			socket = socket || systemd.Suffix(id) == "socket"
		}
	}
	return down, socket, nil
}

// liftMasks removes the masks of units that are about to start. undoTaken restores the masks.
func liftMasks(w *port.World, down []string, id string, before unitState) error {
	defer systemd.Invalidate(w)
	for _, l := range slices.Concat(before.masksOf(id), before.Masks) {
		if _, name := host.Split(l.Path); slices.Contains(down, name) {
			if err := systemd.RemoveLink(w.Host, l); err != nil {
				return err
			}
		}
	}
	return nil
}

// dropGone returns the units that still exist. If any are missing, the second result is a *port.GoneError.
func dropGone(ctx context.Context, w *port.World, ids []string) (left []string, gone, err error) {
	found, err := systemd.FindAll(ctx, w, ids...)
	for _, name := range ids {
		if u := found[name]; err == nil && !u.Known() && !u.Running() {
			gone = &port.GoneError{What: "start " + name}
		} else {
			left = append(left, name)
		}
	}
	return left, gone, err
}

// undoPulls stops the dependencies that the undo itself has started, if they did not run before and no other unit needs them.
func undoPulls(ctx context.Context, w *port.World, before unitState) error {
	up, err := unneededDependencies(lookupOf(ctx, w, systemd.System), before.Pulls)
	if err != nil {
		return err
	}
	return systemd.Stop(ctx, w, up...)
}

// startInOrder starts units: first sockets, timers and paths, then the unit named by id, then its dependents.
func startInOrder(ctx context.Context, w *port.World, ids []string, id string) error {
	for _, name := range startOrder(ids, id) {
		if err := systemd.Start(ctx, w, name); err != nil {
			return err
		}
	}
	return nil
}
