package service

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
)

// noHome is the home of users that have none. Debian's policy says that it never exists.
const noHome = "/nonexistent"

// Prepare implements port.Reconciler. It also refuses a glyph that needs no change, if the run removes its unit's file.
func (r userReconciler) Prepare(ctx context.Context, w *port.World, t *port.Turn) error {
	if k, ok := t.Work.(*single.Work[userUnit]); ok && len(t.Set) > 0 && !w.Applying {
		if err := cmp.Or(requireSystemctl(w, t), refuseLostFile(w, k.Change)); err != nil {
			return err
		}
	}
	return r.Reconciler.Prepare(ctx, w, t)
}

// refuseLostFile refuses a unit that is declared running or enabled, and has no file at this point of the run.
func refuseLostFile(w *port.World, c single.Change[userUnit]) error {
	u, want := c.From.unit, wishOf(c.Glyph)
	needsFile := want.state == "running" || (want.enabled != nil && *want.enabled)
	hasFile := u != nil && u.Fragment != ""
	if !hasFile || !needsFile || slices.ContainsFunc(w.Earlier, mayCreateFiles) {
		return nil
	}
	gone := removedFileOf(w, u)
	if gone == "" {
		return nil
	}
	for _, dir := range host.UserUnitDirs(c.From.manager.Home) {
		for _, name := range []string{u.ID, cmp.Or(systemd.TemplateOf(u.ID), u.ID)} {
			if n, err := w.Look(dir + "/" + name); err != nil || n.Type != host.Absent {
				return err
			}
		}
	}
	return &port.AttrError{Attr: "unit", Summary: "Unit is removed in this run", Err: fmt.Errorf(
		"this run removes %s, which is the file of %s. Keep that file, or remove this glyph, too", host.Quoted(gone), shownName(c.Resource))}
}

// refuseUserStop refuses to stop a unit that forbids it.
func refuseUserStop(c single.Change[userUnit]) error {
	u, stops := c.From.unit, c.From.Running && !c.To.Running
	if !stops || u == nil || u.NeedReload {
		return nil
	}
	return c.From.manager.Refusal("stop", u).Refused("state")
}

// refuseLinks refuses a change whose links systemctl could not create at this point of the run.
func refuseLinks(w *port.World, c single.Change[userUnit]) error {
	enables, masks := c.To.Enabled && !c.From.Enabled, c.To.Masked && !c.From.Masked
	user, id := unitOf(c)
	home := plannedHome(w, user, c.From.manager)
	linksNothing := c.Reverse || (!enables && !masks)
	if linksNothing || home == "" {
		return nil
	}
	attr, m := "enabled", systemd.Manager{Home: home}
	if masks {
		attr = "masked"
	}
	n, err := w.Look(home)
	if err != nil {
		return err
	}
	if n.Type == host.Absent && (home == noHome || !slices.ContainsFunc(w.Earlier, mayCreateFiles)) {
		return &port.AttrError{Attr: attr, Summary: "User has no home", Err: fmt.Errorf(
			"systemd keeps the links of a user's units in the home, and that of %s, %s, does not exist. Give the user a home, "+
				"and declare its directory before this glyph", user, host.Quoted(home))}
	}
	if !masks {
		return nil
	}
	at := m.Dir() + "/" + id
	if n, err = w.Look(at); err != nil || n.Type == host.Absent || string(n.Target) == os.DevNull {
		return err
	}
	return &port.AttrError{Attr: attr, Summary: "Unit cannot be masked", Err: fmt.Errorf(
		"a mask of %s would be a link at %s, where a %s is. Remove that first, or only disable the unit", id, host.Quoted(at), n.Type)}
}

// mayCreateFiles reports whether a planned change runs programs that may create files which the plan does not see.
func mayCreateFiles(t *port.Turn) bool {
	return t.RunsPrograms && t.Sort != userSort && t.Sort != port.LingerSort
}

// plannedHome returns a user's home directory at this point of the run, or "" if it is unknown.
func plannedHome(w *port.World, user string, m *systemd.Manager) string {
	g := w.Declares(port.UserSort, user)
	account := accountArgumentsOf(g)
	switch {
	case account.hasHome && !w.Applying:
		at, err := w.Resolve(account.home, true)
		if err != nil {
			return "" // planning the user reports the error
		}
		return at.Real
	case m != nil:
		return m.Home
	case g == nil:
		return ""
	case account.system:
		return noHome
	}
	return "/home/" + user
}
