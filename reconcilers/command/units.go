package command

import (
	"context"
	"slices"
	"strings"

	"golem/reconcilers/capture"
	"golem/reconcilers/internal/systemd"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// This file is about the systemd units that a captured command brings. Over its layers nothing starts.

// unitsToStart returns the units that a command wanted started. golem leaves that to a person, or to a service glyph.
func unitsToStart(g *scrolls.Glyph, out *capture.Outcome) []port.UnitEffect {
	var all []port.UnitEffect
	for _, call := range out.Units {
		words := strings.Fields(call)
		if !slices.Contains([]string{"start", "restart", "reload-or-restart", "try-restart"}, words[0]) {
			continue
		}
		for _, unit := range words[1:] {
			if !strings.Contains(unit, ".") {
				unit = port.ServiceOf(unit)
			}
			if !slices.ContainsFunc(all, func(e port.UnitEffect) bool { return e.Unit == unit }) {
				all = append(all, port.UnitEffect{
					Do: "start", Unit: unit, Key: g.Key, Todo: "the command asked for it; start it yourself: systemctl start " + unit,
					Done: "not started; start it yourself: systemctl start " + unit,
				})
			}
		}
	}
	return all
}

// stopEffects tells of the units that stop because their files go.
func stopEffects(key scrolls.Key, stops []string) []port.UnitEffect {
	var all []port.UnitEffect
	for _, unit := range stops {
		all = append(all, port.UnitEffect{Do: "stop", Unit: unit, Key: key, Reason: "its unit file goes"})
	}
	return all
}

// startAgain starts the units that a step stopped, and that have their files again.
func startAgain(ctx context.Context, w *port.World, stopped []string) error {
	if len(stopped) == 0 {
		return nil
	}
	if err := systemctl(ctx, w, "daemon-reload", nil); err != nil {
		return err
	}
	systemd.Invalidate(w)
	units, err := systemd.FindAll(ctx, w, stopped...)
	if err != nil {
		return err
	}
	return systemctl(ctx, w, "start", slices.DeleteFunc(slices.Clone(stopped), func(id string) bool { return !units[id].Known() }))
}

// systemctl has systemd do something to some units. Without any, only daemon-reload is something to do.
func systemctl(ctx context.Context, w *port.World, verb string, ids []string) error {
	if len(ids) == 0 && verb != "daemon-reload" {
		return nil
	}
	return systemd.ChangeHost(ctx, w.Host, w.Timeout, append([]string{verb}, ids...)...)
}
