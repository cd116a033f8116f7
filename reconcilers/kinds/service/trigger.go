package service

import (
	"context"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/port/triggers"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
)

// leaves reports whether this run removes a glyph from the scroll.
func leaves(w *port.World, g *scrolls.Glyph) bool {
	knowsScroll := w.Located || w.Applying
	return knowsScroll && w.InForce(g.Key) == nil && !triggers.IsInferred(g)
}

// Foretell is a part of the port.ResourceType. It plans a reload or restart only for a unit that will be running.
func (Reconciler) Foretell(ctx context.Context, w *port.World, g *scrolls.Glyph, resource, action string) (*port.UnitEffect, error) {
	if !w.Host.IsUp() || reloadsSocket(resource, action) {
		return nil, nil
	}
	mayBeUnseen := w.InForce(g.Key) == nil || systemd.IsSocket(resource) // another scroll may declare the socket
	if mayBeUnseen && w.Host.Systemd() {
		u, err := systemd.Find(ctx, w, resource) // the trigger is inferred, or an earlier run may have removed the glyph
		if err != nil || systemd.RemovedWith(w, u.ID) != "" {
			return nil, err
		}
	}
	return foretell(ctx, w, g, resource, action)
}

func foretell(ctx context.Context, w *port.World, g *scrolls.Glyph, resource, action string) (*port.UnitEffect, error) {
	u := systemd.Cached(w, resource)
	effect := &port.UnitEffect{Do: action, Unit: resource}
	if u != nil {
		effect.Unit = u.ID
	}
	running, planned := systemd.Planned(w, resource)
	switch {
	case planned && !running:
		return nil, nil
	case planned, u != nil && u.Running():
		if u != nil && u.Running() && systemd.IsSocket(u.ID) {
			return foretellSocket(ctx, w, u, effect)
		}
		var err error
		if u != nil {
			effect.Along, err = triggeredWith(ctx, w, u, action)
		}
		return effect, err
	case leaves(w, g):
		return nil, nil
	case u == nil || !u.Known() || isInFirstStart(u):
		effect.Reason = port.IfRunning
		return effect, nil
	case u.FailedOrRetries() && argumentsOf(g.Attrs).state == "running":
		effect.Do, effect.Reason = "restart", "it failed"
		return effect, nil
	}
	down, err := notedAndDown(ctx, w, u.ID)
	if err != nil || !slices.Contains(down, u.ID) {
		return nil, err
	}
	effect.Do, effect.Reason, effect.Along = "restart", "it went down in an earlier run", down[1:]
	return effect, nil
}

// isInFirstStart reports whether systemd is starting a unit that has not failed yet.
func isInFirstStart(u *systemd.Unit) bool { return u.HasQueuedStart() && !u.Retries() }

// triggeredWith lists the running services that systemd restarts or reloads together with a unit.
func triggeredWith(ctx context.Context, w *port.World, u *systemd.Unit, action string) (along []string, err error) {
	var ids []string
	if action == "reload" {
		ids, err = systemd.ReloadsWith(ctx, w, u)
	} else {
		var dependents []*systemd.Unit
		dependents, err = systemd.RunningDependents(ctx, w, u)
		for _, o := range dependents {
			ids = append(ids, o.ID)
		}
	}
	for _, id := range ids {
		if o := systemd.Cached(w, id); o != nil && o.Running() && o.Suffix() == "service" {
			along = append(along, o.ID)
		}
	}
	return along, err
}

// Fire reloads or restarts a unit for reload_on or restart_on, but skips a stopped unit. It restarts a failed unit that is
// declared running, or that ran until golem's previous action, because the changed files may have caused the failure.
func (Reconciler) Fire(ctx context.Context, w *port.World, g *scrolls.Glyph, resource, action string) (did bool, err error) {
	defer w.Forget()
	if !w.Host.Systemd() || reloadsSocket(resource, action) {
		return false, nil
	}
	systemd.Invalidate(w)
	u, err := systemd.Find(ctx, w, resource)
	if err == nil {
		u, err = systemd.AwaitStable(ctx, w, u)
	}
	if err == nil {
		u, err = systemd.AwaitStart(ctx, w, u)
	}
	if err != nil {
		return false, err
	}
	if !u.Running() {
		if starts, err := triggerStarts(ctx, w, g, u); !starts {
			return false, err
		}
		action = "restart"
	}
	if err := systemd.RereadFiles(ctx, w, u); err != nil {
		return false, err
	}
	if systemd.IsSocket(u.ID) {
		return restartSocket(ctx, w, g.Key, u.ID)
	}
	isUndoReload := action == "reload" && isUndo(ctx, w, g)
	systemd.SetUndoReload(w, u.ID, isUndoReload)
	watch, err := actWithFollowers(ctx, w, g.Key, action, u)
	if err == nil && isUndoReload {
		err = systemd.AwaitUndoReload(ctx, w)
	}
	if err != nil {
		return false, err
	}
	if action != "reload" || u.Suffix() == "service" {
		watch = append(watch, port.StartedUnit{Key: g.Key, Unit: u.ID})
	}
	_, err = systemd.Watch(ctx, w, watch...)
	return err == nil, err
}

// isUndo reports whether a trigger loads restored files: after a failure, in a rollback, or because its glyph leaves.
func isUndo(ctx context.Context, w *port.World, g *scrolls.Glyph) bool {
	return host.IsInUndo(ctx) || w.RollsBack || leaves(w, g)
}

// triggerStarts reports whether reload_on or restart_on should start a unit that is not running.
func triggerStarts(ctx context.Context, w *port.World, g *scrolls.Glyph, u *systemd.Unit) (bool, error) {
	_, hasActed := systemd.LastAction(w.Host, u.ID)
	startsNothing := leaves(w, g) && !w.RollsBack && !hasActed // a removal starts only a unit that golem has just taken down
	if startsNothing || !u.Startable() {                       // a rollback may have removed its package
		return false, nil
	}
	mustRun := argumentsOf(g.Attrs).state == "running" && !leaves(w, g)
	if mustRun && u.FailedOrRetries() {
		return true, nil
	}
	if u.Active == "failed" && !w.Applying { // this undoes an earlier run, which may have caused the failure
		return true, nil
	}
	down, err := notedAndDown(ctx, w, u.ID)
	return slices.Contains(down, u.ID), err
}

// notedAndDown returns the units that ran before golem's last action on a unit, and went down by themselves.
// If the unit itself is among them, it comes first.
func notedAndDown(ctx context.Context, w *port.World, id string) (ids []string, err error) {
	note := w.Due.Unit(id).Note()
	if note == nil {
		return nil, nil
	}
	down, _, err := systemd.WentDown(ctx, w, note)
	for _, u := range down {
		ids = append(ids, u.ID)
	}
	return ids, err
}

// mayKeepRunning is Triggers.FiresInRollback: a unit may outlive its glyph.
func mayKeepRunning(*scrolls.Glyph) bool { return true }
