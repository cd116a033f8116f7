package service

import (
	"cmp"
	"context"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
	"golem/state"
)

// This file has the rules for a socket and its service. Package systemd restarts them together.

// foretellSocket completes the effect of a trigger on a socket that will be running. A socket that loses its file only stops.
func foretellSocket(ctx context.Context, w *port.World, socket *systemd.Unit, effect *port.UnitEffect) (*port.UnitEffect, error) {
	g, err := systemd.System.GroupOf(ctx, w, socket)
	effect.Along = slices.DeleteFunc(g.Units(), func(id string) bool {
		running, isPlanned := systemd.Planned(w, id)
		return isPlanned && !running
	})
	if willLackFile(w, socket) {
		effect.Do, effect.Reason = "stop", "its file goes"
	}
	return effect, err
}

// willLackFile reports whether the planned changes leave a unit without any file.
func willLackFile(w *port.World, u *systemd.Unit) bool {
	return removedFileOf(w, u) != "" && !slices.ContainsFunc(host.UnitDirs, func(dir string) bool {
		n, err := w.Look(dir + "/" + cmp.Or(systemd.TemplateOf(u.ID), u.ID))
		return err == nil && n.Type != host.Absent
	})
}

// restartSocket restarts a socket with its service, and watches both. It reports false for a socket without a file, which only stops.
func restartSocket(ctx context.Context, w *port.World, key scrolls.Key, id string) (did bool, err error) {
	if err := systemd.Restart(ctx, w, id); err != nil {
		return false, err
	}
	if socket, err := systemd.Find(ctx, w, id); err != nil || !socket.Known() {
		return false, err
	}
	services, err := systemd.ServicesToStart(ctx, w, id)
	if err != nil {
		return false, err
	}
	watch := []port.StartedUnit{{Key: key, Unit: id}}
	for _, service := range services {
		if owner := w.Due.Unit(service); owner.StartError != nil { // unlike a dependent, the service fails the trigger
			err, owner.StartError = owner.StartError, nil
			return false, err
		}
		watch = append(watch, port.StartedUnit{Key: key, Unit: service, Follows: id})
	}
	_, err = systemd.Watch(ctx, w, watch...)
	return err == nil, err
}

// activated lists the running services that stop when golem undoes its start of a socket, because the file of either unit goes.
// A packaged service under a packaged socket keeps running, since it may have served before the socket did.
func (t *turn) activated() []string {
	if !t.does("stop") || t.want.state != "" {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(t.now.Serves), func(id string) bool {
		service := t.serves[id]
		losesAFile := service != nil && (losesFile(t.w, t.unit) || losesFile(t.w, service))
		return !losesAFile || declaredState(t.w, id) == "running"
	})
}

// losesFile reports whether this run removes the glyph that has written a unit's file, before or after the unit's own turn.
func losesFile(w *port.World, u *systemd.Unit) bool {
	if !u.Known() || removedFileOf(w, u) != "" {
		return true
	}
	record := w.Record(port.PathSort, u.Fragment)
	return record != nil && w.Declares(port.PathSort, u.Fragment) == nil &&
		slices.ContainsFunc(record.Layers, func(l state.Layer) bool { return l.Key.Kind() == "file" })
}

// reloadsSocket reports whether a trigger asks for the reload of a socket, which systemd lacks. The journal may have such a trigger.
func reloadsSocket(unit, action string) bool { return action == "reload" && systemd.IsSocket(unit) }

// refuseReloadOfSocket returns an error for a reload_on of a socket.
func (t *turn) refuseReloadOfSocket() error {
	if !systemd.IsSocket(t.unit.ID) || len(argumentsOf(t.glyph.Attrs).reloadOn) == 0 {
		return nil
	}
	return refusal("reload_on", "Unit cannot reload", "%s is a socket, which systemd cannot reload; write restart_on instead", t.unit.ID)
}
