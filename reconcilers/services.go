package reconcilers

import (
	"context"
	"errors"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/port/due"
	"golem/reconcilers/system/systemd"
	"golem/reconcilers/verify/effect"
)

// Services answers the engine's questions about the units of services and processes.
var Services port.UnitManager = systemServices{}

type systemServices struct{}

func (systemServices) UnitOf(sort, resource string) string {
	if units := port.TraitsOfSort(sort).Units; units != nil {
		return units(resource, nil)[0]
	}
	return ""
}

func (systemServices) Related(ctx context.Context, w *port.World, units []string) (own, others []string, err error) {
	found, err := systemd.ShowActivity(ctx, w.Host, units)
	for _, u := range found {
		own, others = append(own, u.ID), slices.Concat(others, u.Pulls, u.RequiredBy, u.Parts, u.Triggers, u.Rivals())
	}
	return own, others, err
}

func (systemServices) ServerOf(h *host.Host, unit string) port.Server {
	return effect.ServerOf(h, unit)
}

func (systemServices) Look(ctx context.Context, w *port.World, groups ...[]port.StartedUnit) []port.DownUnit {
	defer w.Forget()
	all := make([]port.DownUnit, len(groups))
	systemd.LookAtGroups(ctx, w, groups, func(group int, unit port.StartedUnit, err error) {
		all[group] = port.DownUnit{Unit: unit, Err: err}
	})
	return all
}

func (systemServices) Watch(ctx context.Context, w *port.World, units []port.StartedUnit) port.DownUnit {
	defer w.Forget()
	systemd.Invalidate(w)
	for _, started := range units {
		u, err := systemd.Find(ctx, w, started.Unit)
		if err == nil && u.Known() {
			_, err = systemd.Watch(ctx, w, started)
		}
		if err != nil {
			return port.DownUnit{Unit: started, Err: err}
		}
	}
	return port.DownUnit{}
}

func (systemServices) StayDown(ctx context.Context, w *port.World, units ...string) (failed int, err error) {
	defer w.Forget()
	return systemd.StaysDown(ctx, w, units...)
}

func (systemServices) TestConfig(ctx context.Context, w *port.World, action, unit string) error {
	defer w.Forget()
	return systemd.CheckConfig(ctx, w, action, unit)
}

func (systemServices) StartNoted(ctx context.Context, w *port.World, note *due.Note) (left []string, err error) {
	defer w.Forget()
	return systemd.StartNoted(ctx, w, note)
}

func (systemServices) Announce(w *port.World) (end func()) {
	return systemd.System.AnnounceWatch(w, w.Started.Units)
}

func (systemServices) LostItsPort(err error) bool {
	failed, isOfUnit := errors.AsType[*systemd.Error](err)
	return isOfUnit && failed.LostItsPort()
}
