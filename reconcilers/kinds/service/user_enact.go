package service

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"golem/internal/lists"
	"golem/internal/phrases"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
	"golem/state"
)

// UserReconciler manages the units of `systemctl --user`. A service glyph declares one by setting "user".
var UserReconciler = userReconciler{single.New[userUnit](&userForm, userUnits{})}

type userReconciler struct{ single.Reconciler[userUnit] }

// UnitOf is a part of the port.ResourceType.
func (userReconciler) UnitOf(resource string) string { return shownName(resource) }

// Halt is a part of the port.ResourceType. It stops the units that a step started and restores the links, while the unit's file exists.
func (r userReconciler) Halt(ctx context.Context, w *port.World, _ port.Store, s *state.Step) error {
	c, acts, err := r.Inverse(s)
	if err != nil || !acts {
		return err
	}
	defer w.Forget()
	c.To.Running, c.To.Loops = c.To.Running && c.From.Running, c.To.Loops && c.From.Loops
	c.To.Others = lists.Without(c.To.Others, lists.Without(c.To.Others, c.From.Others))
	return userUnits{}.Enact(ctx, w, nil, c)
}

// Enact applies a change to a user's unit: it stops units, changes links and starts units, in that order.
func (userUnits) Enact(ctx context.Context, w *port.World, _ port.Store, c single.Change[userUnit]) error {
	w.Forget()
	w.Host.ForgetNames()
	now, err := userUnits{}.Look(ctx, w, c.Resource)
	if err != nil {
		return err
	}
	m := now.manager
	if m == nil && c.Reverse { // the user was removed, along with the units
		return nil
	}
	needsSystemd := c.To.Running || m == nil
	if now.Unknown && needsSystemd && !c.Reverse {
		return fmt.Errorf("change %s: the user's systemd does not run", shownName(c.Resource))
	}
	_, name := unitOf(c)
	stops := lists.Without(c.From.Others, c.To.Others)
	if c.From.up() && !c.To.up() {
		stops = append(stops, name)
	}
	if !now.Unknown {
		if err := stopUserUnits(ctx, w, m, stops); err != nil {
			return err
		}
	}
	if c.Undo || c.To.Restores {
		err = restoreUserLinks(ctx, w, m, now, c)
	} else {
		err = relinkUserUnit(ctx, w, m, now, c.To)
	}
	switch {
	case err != nil:
		return err
	case now.Unknown && c.To.Running && !c.From.Running:
		return &port.GoneError{What: "start " + shownName(c.Resource)}
	case now.Unknown:
		return nil
	}
	if err := startUserUnits(ctx, w, m, c); err != nil {
		return err
	}
	sameUnitsRun := c.From.up() == c.To.up() && slices.Equal(c.From.Others, c.To.Others)
	if !c.Undo || sameUnitsRun {
		return nil
	}
	pulled, err := unneededDependencies(lookupOf(ctx, w, m), c.To.Idle)
	if err != nil {
		return err
	}
	return stopUserUnits(ctx, w, m, pulled)
}

// relinkUserUnit enables, disables, masks or unmasks a user's unit.
func relinkUserUnit(ctx context.Context, w *port.World, m *systemd.Manager, now, to userUnit) error {
	if now.Masked && to.Masked { // systemctl cannot disable a masked unit
		if to.Enabled {
			return nil
		}
		return changeLinks(ctx, w, m, now.enabling(), nil, nil)
	}
	id, verb := now.unit.ID, map[bool]string{true: "enable", false: "disable"}[to.Enabled]
	var calls [][]string
	if now.Masked {
		calls = append(calls, []string{"unmask"})
		if slices.ContainsFunc(familyLinks(now.Links, []string{id}), systemd.Link.IsRuntime) {
			calls = append(calls, []string{"unmask", "--runtime"})
		}
	}
	switch {
	case now.Enabled == to.Enabled:
	case !to.Enabled && slices.ContainsFunc(now.Links, leadsToFileOf(to.Family)): // `systemctl disable` would also undo `systemctl link`
		if err := changeLinks(ctx, w, m, now.enabling(to.Family...), nil, nil); err != nil {
			return err
		}
	default:
		calls = append(calls, []string{verb})
	}
	if to.Masked {
		calls = append(calls, []string{"mask"})
	}
	for _, args := range calls {
		if err := m.Change(ctx, w, append(args, "--", id)...); err != nil {
			return fmt.Errorf("%s %s: %w", args[0], m.Label(id), err)
		}
	}
	if now.Enabled == to.Enabled || to.Masked {
		return nil
	}
	u, err := m.Inspect(ctx, w, id)
	if err == nil && (u.File == "enabled") != to.Enabled {
		err = phrases.WithHint(fmt.Sprintf("%s %s: it is %s afterwards", verb, m.Label(id), cmp.Or(u.File, "without a file")),
			"a unit needs a section [Install] to be enabled; one that is enabled for all users can only be masked")
	}
	return err
}

// restoreUserLinks restores a unit's links to c.To, and removes the empty directories that c.To lacks.
func restoreUserLinks(ctx context.Context, w *port.World, m *systemd.Manager, now userUnit, c single.Change[userUnit]) error {
	if c.From.Enabled == c.To.Enabled && c.From.Masked == c.To.Masked && c.From.Restores == c.To.Restores {
		return nil
	}
	if now.unfollowed != nil {
		return now.unfollowed
	}
	family := slices.Concat(c.From.Family, c.To.Family)
	want, have := familyLinks(c.To.Links, family), familyLinks(now.Links, family)
	if slices.EqualFunc(want, have, sameLink) && len(now.Dirs) == len(c.To.Dirs) {
		return nil
	}
	if now.Unknown { // runtime links disappear when the user's systemd stops
		want = slices.DeleteFunc(want, systemd.Link.IsRuntime)
	}
	made := slices.DeleteFunc(notIn(have, want), func(l systemd.Link) bool { // keep links in /run, except those that the undone change restored
		return l.IsRuntime() && (!c.Undo || !hasPath(c.From.Links, l))
	})
	if err := writeLinks(w, made, want, c.To.Dirs); err != nil {
		return err
	}
	slices.SortFunc(now.Dirs, func(a, b systemd.Link) int { return cmp.Compare(b.Path, a.Path) }) // deepest first
	for _, dir := range now.Dirs {
		if !hasPath(c.To.Dirs, dir) && !w.Needed(dir.Path) {
			if err := systemd.RemoveEmptyDir(w.Host, dir.Path); err != nil {
				return err
			}
		}
	}
	if now.Unknown {
		return nil
	}
	return m.Reread(ctx, w, changedFilesOf(w, m)...)
}

// Foretell is a part of the port.ResourceType. It plans a reload or restart only for a unit that will be running.
func (userReconciler) Foretell(ctx context.Context, w *port.World, _ *scrolls.Glyph, resource, action string) (*port.UnitEffect, error) {
	running, planned := systemd.Planned(w, resource)
	if !planned {
		now, err := userUnits{}.Look(ctx, w, resource)
		if err != nil {
			return nil, err
		}
		running = now.Running
	}
	if !running {
		return nil, nil
	}
	return &port.UnitEffect{Do: action, Unit: shownName(resource)}, nil
}

// Fire is a part of the port.ResourceType. It also restarts a failed unit that is declared running, since the change may be the cause.
func (userReconciler) Fire(ctx context.Context, w *port.World, g *scrolls.Glyph, resource, action string) (bool, error) {
	w.Forget()
	defer w.Forget()
	now, err := userUnits{}.Look(ctx, w, resource)
	if err != nil || now.Unknown {
		return false, err
	}
	if !now.Running {
		if argumentsOf(g.Attrs).state != "running" || !now.unit.Failing() {
			return false, nil
		}
		action = "restart"
	}
	err = actOnUserUnit(ctx, w, now.manager, action, now.unit)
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
