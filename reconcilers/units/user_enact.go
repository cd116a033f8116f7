package units

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"golem/reconcilers/internal/systemd"
	"golem/reconcilers/port"
	"golem/reconcilers/single"
	"golem/scrolls"
	"golem/state"
)

// UserReconciler keeps the units of users: the services with a user.
var UserReconciler = userReconciler{single.New[userUnit](&userForm, userUnits{})}

type userReconciler struct{ single.Reconciler[userUnit] }

// Kinds implements port.Reconciler. Its glyphs are a form of the kind service.
func (userReconciler) Kinds() []*port.Kind { return nil }

// UnitOf implements port.UnitNamer.
func (userReconciler) UnitOf(resource string) string { return shownName(resource) }

// Halt implements port.Halter: it stops what a step started and restores the links, while the unit's file is still there.
func (r userReconciler) Halt(ctx context.Context, w *port.World, s *state.Step) error {
	c, acts, err := r.Inverse(s)
	if err != nil || !acts {
		return err
	}
	defer w.Forget()
	c.To.Running = c.To.Running && c.From.Running
	return userUnits{}.Enact(ctx, w, nil, c)
}

// Enact stops the unit, changes its links, and starts it, as far as two states differ in that.
func (userUnits) Enact(ctx context.Context, w *port.World, _ port.Store, c single.Change[userUnit]) error {
	w.Forget()
	w.Host.ForgetNames()
	now, err := userUnits{}.Look(ctx, w, c.Resource)
	if err != nil {
		return err
	}
	m, name, err := managerOf(ctx, w, c.Resource)
	if err != nil || m == nil && c.Reverse { // its units went with the user
		return err
	}
	if now.Unknown && !c.Reverse {
		return fmt.Errorf("change %s: the user's systemd does not run", shownName(c.Resource))
	}
	if c.From.Running && !c.To.Running && !now.Unknown {
		if err := stopUserUnit(ctx, w, m, now.unit); err != nil {
			return fmt.Errorf("stop %s: %w", shownName(c.Resource), err)
		}
	}
	if c.Undo || c.To.Restores {
		err = restoreUserLinks(ctx, w, m, now, c)
	} else {
		err = relinkUserUnit(ctx, w, m, now, c.To)
	}
	if err != nil || c.From.Running || !c.To.Running || now.Running {
		return err
	}
	if now.Unknown {
		return &port.GoneError{What: "start " + shownName(c.Resource)}
	}
	return actOnUserUnit(ctx, w, m, "restart", name) // a start would wait while systemd retries a unit that fails
}

// stopUserUnit stops a unit, and leaves no failure behind.
func stopUserUnit(ctx context.Context, w *port.World, m *systemd.UserManager, u *systemd.Unit) (err error) {
	if u.Active != "inactive" && u.Active != "failed" {
		if err = m.Change(ctx, w, "stop", "--", u.Name); err == nil {
			u, err = m.Show(ctx, w, u.Name)
		}
	}
	if err != nil || u.Active != "failed" {
		return err
	}
	return m.Change(ctx, w, "reset-failed", "--", u.Name)
}

// actOnUserUnit restarts or reloads a unit by its present files.
func actOnUserUnit(ctx context.Context, w *port.World, m *systemd.UserManager, verb, name string) error {
	u, err := m.Show(ctx, w, name)
	if err == nil && (u.NeedReload || !u.Known()) {
		err = m.Change(ctx, w, "daemon-reload")
	}
	if err == nil && u.Active == "failed" {
		err = m.Change(ctx, w, "reset-failed", "--", name)
	}
	if err != nil {
		return fmt.Errorf("%s %s of %s: %w", verb, name, m.Name, err)
	}
	return m.Act(ctx, w, verb, name)
}

// relinkUserUnit has the user's systemd enable, disable, mask or unmask a unit.
func relinkUserUnit(ctx context.Context, w *port.World, m *systemd.UserManager, now, to userUnit) error {
	var verbs []string
	if now.Masked && !to.Masked {
		verbs = append(verbs, "unmask")
	}
	if now.Enabled != to.Enabled {
		verbs = append(verbs, map[bool]string{true: "enable", false: "disable"}[to.Enabled])
	}
	if !now.Masked && to.Masked {
		verbs = append(verbs, "mask")
	}
	name := now.unit.Name
	for _, verb := range verbs {
		if err := m.Change(ctx, w, verb, "--", name); err != nil {
			return fmt.Errorf("%s %s of %s: %w", verb, name, m.Name, err)
		}
	}
	if len(verbs) == 0 {
		return nil
	}
	u, err := m.Show(ctx, w, name)
	if err == nil && now.Enabled != to.Enabled && (u.File == "enabled") != to.Enabled {
		err = port.WithHint(fmt.Sprintf("%s %s of %s: it is %s afterwards", verbs[len(verbs)-1], name, m.Name, cmp.Or(u.File, "without a file")),
			"a unit needs a section [Install] to be enabled; one that is enabled for all users can only be masked")
	}
	return err
}

// restoreUserLinks makes the links of a unit what a state has, and removes the empty directories that it does not have.
func restoreUserLinks(ctx context.Context, w *port.World, m *systemd.UserManager, now userUnit, c single.Change[userUnit]) error {
	if c.From.Enabled == c.To.Enabled && c.From.Masked == c.To.Masked && c.From.Restores == c.To.Restores {
		return nil
	}
	family := slices.Concat(c.From.Family, c.To.Family)
	want, have := familyLinks(c.To.Links, family), familyLinks(now.Links, family)
	if slices.EqualFunc(want, have, sameLink) && len(now.Dirs) == len(c.To.Dirs) {
		return nil
	}
	defer func(was bool) { w.Host.UnitFilesChanged = was }(w.Host.UnitFilesChanged) // the system's own systemd reads none of them
	for _, l := range have {
		if !slices.ContainsFunc(want, func(other systemd.Link) bool { return sameLink(l, other) }) {
			if err := systemd.RemoveLink(w.Host, l); err != nil {
				return err
			}
		}
	}
	for _, l := range want {
		if err := systemd.RestoreLink(w.Host, l, c.To.Dirs); err != nil {
			return err
		}
	}
	slices.SortFunc(now.Dirs, func(a, b systemd.Link) int { return cmp.Compare(b.Path, a.Path) }) // deepest first
	for _, dir := range now.Dirs {
		if !slices.ContainsFunc(c.To.Dirs, func(was systemd.Link) bool { return was.Path == dir.Path }) && !w.Needed(dir.Path) {
			if err := systemd.RemoveEmptyDir(w.Host, dir.Path); err != nil {
				return err
			}
		}
	}
	if now.Unknown {
		return nil
	}
	return m.Change(ctx, w, "daemon-reload")
}

// Foretell implements port.Firer. Only a unit that runs by then is reloaded or restarted.
func (userReconciler) Foretell(w *port.World, _ *scrolls.Glyph, resource, action string) (*port.UnitEffect, error) {
	running, planned := systemd.Planned(w, resource)
	if !planned {
		now, err := userUnits{}.Look(context.Background(), w, resource)
		if running = now.Running; err != nil {
			return nil, err
		}
	}
	if !running {
		return nil, nil
	}
	return &port.UnitEffect{Do: action, Unit: shownName(resource)}, nil
}

// Fire implements port.Firer. A unit that is declared running and has failed is restarted, since the change may have been why.
func (userReconciler) Fire(ctx context.Context, w *port.World, g *scrolls.Glyph, resource, action string) (bool, error) {
	w.Forget()
	defer w.Forget()
	now, err := userUnits{}.Look(ctx, w, resource)
	if err != nil || now.Unknown {
		return false, err
	}
	if !now.Running {
		if action = "restart"; port.Str(g.Attrs, "state") != "running" || now.unit.Active != "failed" && !now.unit.Loops() {
			return false, nil
		}
	}
	m, name, err := managerOf(ctx, w, resource)
	if err == nil {
		err = actOnUserUnit(ctx, w, m, action, name)
	}
	return err == nil, err
}

// adoptUserUnit declares whether a user's unit runs, and whether it is enabled or masked.
func adoptUserUnit(ctx context.Context, w *port.World, name, user string) (scrolls.Attrs, error) {
	name = systemd.FullName(name)
	now, err := userUnits{}.Look(ctx, w, user+"/"+name)
	switch {
	case err != nil:
		return nil, err
	case now.Unknown:
		return nil, port.Refuse("the systemd of %s does not run", user)
	case !now.unit.Known():
		return nil, port.Refuse("the systemd of %s knows no such unit", user)
	}
	a := scrolls.Attrs{"unit": name, "user": user}
	if now.Masked {
		a["masked"] = true
	} else if now.Running {
		a["state"] = "running"
	}
	if now.Enabled || now.unit.File == "disabled" {
		a["enabled"] = now.Enabled
	}
	return a, nil
}
