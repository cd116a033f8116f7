package units

import (
	"context"
	"sync"

	"golem/internal/boot"
	"golem/reconcilers/host"
	"golem/reconcilers/internal/system/systemd"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// FiresLast marks that reload_on applies once more when its glyph is removed: a unit that keeps running must reload the
// restored files.
func (Reconciler) FiresLast() {}

// leaves reports whether this run removes a glyph from the scroll.
func leaves(w *port.World, g *scrolls.Glyph) bool {
	return (w.Located || w.Applying) && w.InForce(g.Key) == nil
}

// Foretell implements port.Firer. It plans a reload or restart only for a unit that will be running.
func (Reconciler) Foretell(w *port.World, g *scrolls.Glyph, resource, action string) (*port.UnitEffect, error) {
	if !boot.IsUp(w.Host) {
		return nil, nil
	}
	if leaves(w, g) && w.Host.Systemd() {
		u, err := systemd.Find(context.Background(), w, resource) // an earlier run may have removed the glyph
		if err != nil || systemd.RemovedWith(w, u.ID) != "" {
			return nil, err
		}
	}
	return foretell(w, g, resource, action)
}

func foretell(w *port.World, g *scrolls.Glyph, resource, action string) (*port.UnitEffect, error) {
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
		var err error
		if u != nil {
			effect.Along, err = triggeredWith(w, u, action)
		}
		return effect, err
	case leaves(w, g):
		return nil, nil
	case u == nil || !u.Known():
		effect.Reason = "if it is running then"
		return effect, nil
	case u.Active == "failed" && argumentsOf(g.Attrs).state == "running":
		effect.Do, effect.Reason = "restart", "it failed"
		return effect, nil
	}
	return nil, nil
}

// triggeredWith lists the running services that systemd restarts or reloads together with a unit.
func triggeredWith(w *port.World, u *systemd.Unit, action string) (along []string, err error) {
	ids := u.RequiredBy
	if action == "reload" {
		ids, err = systemd.ReloadsWith(context.Background(), w, u) // Foretell has no context; the query has a timeout
	}
	for _, id := range ids {
		if o := systemd.Cached(w, id); o != nil && o.Running() && o.Suffix() == "service" {
			along = append(along, o.ID)
		}
	}
	return along, err
}

// Fire reloads or restarts a unit for reload_on or restart_on, but skips a stopped unit. It restarts a failed unit that is
// declared running, or that ran until golem's previous attempt, because the changed files may have caused the failure.
func (Reconciler) Fire(ctx context.Context, w *port.World, g *scrolls.Glyph, resource, action string) (did bool, err error) {
	defer w.Forget()
	if !w.Host.Systemd() {
		return false, nil
	}
	systemd.Invalidate(w)
	u, err := systemd.Find(ctx, w, resource)
	if err == nil {
		u, err = systemd.AwaitStable(ctx, w, u)
	}
	if err != nil {
		return false, err
	}
	if !u.Running() {
		if !triggerStarts(w, g, u) {
			return false, nil
		}
		action = "restart"
	}
	triggeredUnits(w.Host).LoadOrStore(u.ID, "")
	if err := systemd.RereadFiles(ctx, w, u); err != nil {
		return false, err
	}
	if u.Active == "failed" {
		if err := systemd.System.ResetFailed(ctx, w, u.ID); err != nil {
			return false, err
		}
	}
	watch, err := actWithFollowers(ctx, w, g.Key, action, u)
	if err != nil {
		return false, err
	}
	if action != "reload" || u.Suffix() == "service" {
		watch = append(watch, port.StartedUnit{Key: g.Key, Unit: u.ID})
	}
	_, err = systemd.Watch(ctx, w, watch...)
	return err == nil, err
}

// triggerStarts reports whether reload_on or restart_on should start a unit that is not running.
func triggerStarts(w *port.World, g *scrolls.Glyph, u *systemd.Unit) bool {
	if (leaves(w, g) && !w.RollsBack) || !u.Startable() { // a rollback may have removed its package
		return false
	}
	if _, ran := triggeredUnits(w.Host).Load(u.ID); ran {
		return true
	}
	// When an earlier run is undone, that run may have caused the failure.
	mustRun := argumentsOf(g.Attrs).state == "running" && !leaves(w, g)
	return u.Active == "failed" && (!w.Applying || mustRun)
}

// triggeredUnits returns the units that were running when this process reloaded or restarted them, so that a retry or
// rollback can start them again if they fail. The value is the unit that each is part of, or "". The map is cached in h,
// because port.World's cache is cleared after each change.
func triggeredUnits(h *host.Host) *sync.Map {
	return host.Remember(&h.Cache, "units that were told to read their files", func() *sync.Map { return &sync.Map{} })
}
