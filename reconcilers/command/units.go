package command

import (
	"context"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/capture"
	"golem/reconcilers/host"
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

// unitsToStop returns the units that run and whose files go with what a command made.
func unitsToStop(ctx context.Context, w *port.World, held *Held) []string {
	var made []string
	for i := range held.Paths.Paths {
		p := &held.Paths.Paths[i]
		dir, name := path.Split(string(p.Path))
		own := p.Before.Type == host.Absent && p.After.Type == host.File && slices.Contains(host.UnitDirs, path.Clean(dir))
		if own && !strings.Contains(name, "@.") && slices.Contains([]string{".service", ".socket", ".timer", ".path"}, path.Ext(name)) {
			made = append(made, name)
		}
	}
	if len(made) == 0 || !w.Host.Systemd() {
		return nil
	}
	// It fails if one of them does not run, and tells of each all the same.
	said, _ := systemd.Query(ctx, w.Host, append([]string{"is-active", "--"}, made...)...)
	states := strings.Fields(string(said.Stdout))
	if len(states) != len(made) {
		return nil
	}
	var run []string
	for i, state := range states {
		if state == "active" || state == "activating" || state == "reloading" {
			run = append(run, made[i])
		}
	}
	return run
}

// systemctl has systemd do something to some units. Without any, only daemon-reload is something to do.
func systemctl(ctx context.Context, w *port.World, verb string, ids []string) error {
	if len(ids) == 0 && verb != "daemon-reload" {
		return nil
	}
	return systemd.ChangeHost(ctx, w.Host, w.Timeout, append([]string{verb}, ids...)...)
}
