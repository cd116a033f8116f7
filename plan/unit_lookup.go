package plan

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
)

// mayLiftMask reports whether the scroll or an earlier run declares the argument masked for a unit.
func mayLiftMask(w *port.World, unit string) bool {
	id, _, _ := strings.Cut(unit, " of ")
	declaresMask := func(g *scrolls.Glyph) bool {
		return g != nil && g.Attrs["masked"] != nil && strings.HasSuffix(string(g.Key), id)
	}
	if record := w.Record(port.UnitSort, id); record != nil {
		for _, layer := range record.Layers {
			if declaresMask(layer.Glyph) {
				return true
			}
		}
	}
	return slices.ContainsFunc(w.Glyphs, declaresMask)
}

// findPlannedUnit looks up the unit of a plan's entry, like "web.service" or "web.service of ada". It returns no unit if
// no running systemd has it.
func findPlannedUnit(ctx context.Context, w *port.World, label string) (*systemd.Manager, *systemd.Unit, error) {
	id, user, isOfUser := strings.Cut(label, " of ")
	if !w.Host.Systemd() || systemd.CheckName("", id) != nil {
		return nil, nil, nil
	}
	m := systemd.System
	if isOfUser {
		var err error
		if m, err = passwd.ManagerOf(ctx, w, user); err != nil || m == nil {
			return nil, nil, err
		}
		if runs, err := m.Runs(ctx, w); err != nil || !runs {
			return nil, nil, err
		}
	}
	u, err := m.Find(ctx, w, id)
	return m, u, err
}

// whyQueued explains why a planned stop or restart would kill golem, like "golem runs in ci.service". It returns ""
// for any other action.
func whyQueued(ctx context.Context, w *port.World, effect port.UnitEffect) (string, error) {
	if systemd.System.OwnService(w.Host) == "" { // a user's service is inside a service of the system, too
		return "", nil
	}
	m, u, err := findPlannedUnit(ctx, w, effect.Unit)
	if err != nil || u == nil {
		return "", err
	}
	v, err := m.Judge(ctx, w.Host, effect.Do, u)
	if err != nil || v.Kills == "" {
		return "", err
	}
	return v.WhyKills(), nil
}

// checkRestart returns a *UnavailableError if a unit forbids the restart that a trigger plans.
func checkRestart(ctx context.Context, w *port.World, unit string) error {
	m, u, err := findPlannedUnit(ctx, w, unit)
	if err != nil || u == nil {
		return err
	}
	for _, id := range u.Services() { // the restart of a socket stops its service
		service, err := m.Find(ctx, w, id)
		if err == nil && service.Running() && !systemd.IsRewritten(w, id) {
			err = m.Refusal("stop", service).Refused("restart_on")
		}
		if err != nil {
			return err
		}
	}
	if u.NeedReload || systemd.IsRewritten(w, u.ID) { // the new files may allow the restart
		return nil
	}
	if u.Load == "masked" && u.Running() && !mayLiftMask(w, unit) {
		return &port.UnavailableError{Err: &port.AttrError{Attr: "restart_on", Summary: "Unit is masked", Err: fmt.Errorf(
			"%s is masked and cannot be restarted; write masked = false to lift the mask, or run: systemctl unmask %s", unit, u.ID)}}
	}
	return m.Refusal("restart", u).Refused("restart_on")
}
