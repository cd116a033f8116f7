package service

import (
	"cmp"
	"context"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
)

// Adopt is a part of the port.ResourceType. It declares whether a unit runs, and whether it is enabled or masked.
func (Reconciler) Adopt(ctx context.Context, w *port.World, _, name string) (scrolls.Attrs, error) {
	if err := port.RefuseTree(w); err != nil {
		return nil, err
	}
	unit, user, hasColon := strings.CutLast(name, ":")
	namesUser := hasColon && systemd.Suffix(unit) != "" && systemd.Suffix(name) == ""
	if namesUser && w.Host.Systemd() {
		return adoptUserUnit(ctx, w, unit, user)
	}
	if err := port.RefuseFirst(systemd.CheckName("unit", name)); err != nil {
		return nil, err
	}
	if !w.Host.Systemd() {
		return nil, port.Refuse("systemd does not run here")
	}
	u, err := systemd.Find(ctx, w, systemd.FullName(name))
	if err != nil {
		return nil, err
	}
	if !u.Known() {
		return nil, port.Refuse("systemd knows no such unit")
	}
	var wakers []string // sockets, timers and paths that run, and start the unit when it is needed
	for _, id := range u.TriggeredBy {
		by, err := systemd.Find(ctx, w, id)
		if err != nil {
			return nil, err
		}
		if by.Running() {
			wakers = append(wakers, id)
		}
	}
	a := scrolls.Attrs{"unit": systemd.FullName(name)}
	switch {
	case u.File == "masked":
		if MaskedHere(w, u.ID) {
			a["masked"] = true
		}
	case u.Running():
		a["state"] = "running"
	case u.Active == "inactive" && u.Type != "oneshot" && len(wakers) == 0: // nothing would start it
		a["state"] = "stopped"
	}
	if u.File == "enabled" || u.File == "disabled" {
		a["enabled"] = u.File == "enabled"
	}
	switch {
	case len(a) > 1:
		return a, nil
	case u.File == "masked":
		return nil, port.Refuse("it is masked by its package, not by anybody here")
	case len(wakers) > 0:
		return nil, port.Refuse("it waits for %s to start it; adopt that", phrases.AndList(wakers))
	}
	return nil, port.Refuse("it is %s, and %s: there is nothing of it to declare", u.Active, cmp.Or(u.File, "without a file"))
}

// MaskedHere reports whether a unit was masked by an administrator, rather than by its package.
func MaskedHere(w *port.World, unit string) bool {
	n, err := w.Look("/etc/systemd/system/" + unit)
	return err == nil && n.Type == host.Link && string(n.Target) == "/dev/null"
}
