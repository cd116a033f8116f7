package service

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"golem/internal/lists"
	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
	"golem/reconcilers/system/systemd"
)

// Want returns the target state of a user's unit.
func (userUnits) Want(ctx context.Context, w *port.World, v userUnitView) (userUnitTarget, error) {
	now := v.Now
	user, name := argumentsOf(v.Glyph.Attrs).user, declaredName(v.Glyph)
	t := userUnitTarget{To: now, RunsPrograms: true, SawBeyond: true, Volatile: now.Unknown}
	if _, err := passwd.UserID(w, v.Glyph, "user", user); err != nil {
		return t, err
	}
	want := wishOf(v.Glyph)
	startsAtBoot := want.state == "running" && !w.Host.IsUp()
	if !w.Host.IsUp() {
		want.state = ""
	}
	t.To.declare(want)
	if startsAtBoot { // the boot's start counts as golem's if golem enables the unit
		t.To.Started = now.Started || (t.To.Enabled && !now.Enabled)
	}
	if v.Found.up() && wishOf(v.Old).state == "running" { // a repair: the unit ran before golem, so an undo leaves it running
		t.To.Started = t.To.Started && now.Started
	}
	t.To.planOthers(w, now, want.state)
	relinks := t.To.Enabled != now.Enabled || t.To.Masked != now.Masked
	waits := now.Unknown && waitsForSystemd(w, user, now, want.state)
	t.To.Unknown = now.Unknown && !waits
	switch {
	case waits:
		why := fmt.Errorf("the systemd of %s runs only while that user is logged in. Declare user %[1]q { linger = true } before this glyph", user)
		if lingers, _ := w.Lstat(systemd.LingerDir + "/" + user); lingers.Type == host.File && now.manager != nil { // an error only affects the wording
			why = fmt.Errorf("%s lingers, but somebody stopped that user's systemd, or it failed. Run: systemctl start %s", user, systemd.UserUnitOf(now.manager.UID))
		}
		t.Unknown = &port.Unknown{
			Subject: "state", Err: &port.UnavailableError{Err: &port.AttrError{Attr: "user", Summary: "The user's systemd does not run", Err: why}},
			From: func(earlier *port.Turn) bool {
				createsUser := earlier.Sort == port.UserSort && now.manager == nil && want.state != "running"
				return createsUser || (earlier.RunsPrograms && len(earlier.Set) > 0)
			},
		}
	case now.unit == nil: // the state is predicted from a pending crash recovery, so there is no unit to check
	case !now.unit.Known() && now.unit.File == "" && !t.To.Masked:
		t.Missing = refusal("unit", "No such unit",
			"the systemd of %s has no %s. Declare its file in ~%[1]s/.config/systemd/user before this glyph", user, name)
	case now.unit.File == "static" && t.To.Enabled: // no [Install] section yet, but this run may rewrite the unit's file
		t.Missing = refusal("enabled", "Unit cannot be enabled",
			"%s has no section [Install]. Add one with WantedBy=default.target, or remove enabled", name)
	case t.To.Masked && t.To.Running && !now.Running:
		return t, refusal("state", "Unit is masked", "a masked unit cannot start. Write masked = false")
	case t.To.Masked && t.To.Enabled && !now.Enabled:
		return t, refusal("enabled", "Unit is masked", "a masked unit cannot be enabled. Write masked = false")
	case relinks && now.unit.File != "":
		also, err := now.manager.Also(ctx, w, now.unit)
		if err != nil {
			return t, err
		}
		t.To.Family = append(also, now.unit.ID)
	}
	if t.Missing == nil && now.unit != nil && !now.unit.NeedReload {
		t.Missing = refuseState(now.unit, want.state)
	}
	if relinks && now.unfollowed != nil {
		return t, now.unfollowed
	}
	if relinks {
		t.To.Family = allOf(now.Family, t.To.Family, []string{name})
		if t.To.Original == nil {
			t.To.Original = originalLinks(v)
		}
	}
	t.Effect, t.Reason = describeUserUnit(now, t.To)
	t.ReadsChanges = t.To.Running && !now.Running
	return t, nil
}

// waitsForSystemd reports whether planning a glyph needs the user's systemd to be running. Changing links does not,
// unless an alias must be resolved, or this run enables lingering, which may start the unit.
func waitsForSystemd(w *port.World, user string, now userUnit, state string) bool {
	if state == "running" || now.unit == nil || now.unit.File == "alias" {
		return true
	}
	return !w.Applying && w.Host.IsUp() && accountArgumentsOf(w.Declares(port.UserSort, user)).linger
}

// declare sets the declared values in u. Values that are no longer declared return to their originals.
func (u *userUnit) declare(want wish) {
	u.declareState(want.state)
	enabled := u.Enabled
	u.Unknown = false
	if u.Original != nil {
		u.Enabled, u.Masked = u.Original.Enabled, u.Original.Masked
	}
	if want.masked != nil {
		u.Masked = *want.masked
	}
	if want.enabled != nil {
		u.Enabled = *want.enabled
	} else if u.Masked { // nothing enables a masked unit
		u.Enabled = u.Enabled && enabled
	}
}

// declareState sets whether the unit runs. With no state, a unit that golem started stops, unless a declared unit needs it.
func (u *userUnit) declareState(state string) {
	switch {
	case state == "running":
		u.Started, u.Running, u.Loops = u.Started || !u.up(), true, false
	case state == "stopped" || (u.Started && !u.needed):
		u.Started, u.Running, u.Loops = false, false, false
	}
}

// Undeclare stops a unit that golem started, and restores its links. It starts nothing.
func (userUnits) Undeclare(_ context.Context, w *port.World, v userUnitView) (userUnitTarget, error) {
	now := v.Now
	t := userUnitTarget{To: now, RunsPrograms: true, SawBeyond: true}
	if now.Original != nil && now.unfollowed != nil {
		return t, now.unfollowed
	}
	t.To.declareState("")
	t.To.planOthers(w, now, "")
	if was := now.Original; was != nil && !slices.EqualFunc(familyLinks(was.Links, now.Family), familyLinks(now.Links, now.Family), sameLink) {
		t.To.Restores, t.To.Enabled, t.To.Masked, t.To.Links, t.To.Dirs = true, was.Enabled, was.Masked, was.Links, was.Dirs
	}
	t.Effect, t.Reason = describeUserUnit(now, t.To)
	stopped, err := stoppedSince(w)
	_, startsAgain := stopped[v.Resource]
	switch {
	case t.Reason == "" && startsAgain && !now.Running:
		t.Reason = "the rollback starts it again"
	case t.To.Restores && t.Reason == "":
		t.Effect, t.Reason = port.EffectRestore, "its links are restored"
	case t.Reason == "" && v.Found.up() && !now.up():
		t.Reason = "stays stopped; start it yourself if you need it"
	}
	return t, err
}

// familyLinks returns the links that enable, alias or mask some units.
func familyLinks(links []systemd.Link, family []string) []systemd.Link {
	return slices.DeleteFunc(slices.Clone(links), func(l systemd.Link) bool {
		return !slices.Contains(family, path.Base(l.Path)) && !slices.Contains(family, path.Base(string(l.Node.Target)))
	})
}

func sameLink(a, b systemd.Link) bool { return a.Path == b.Path && a.Node.Target == b.Node.Target }

// describeUserUnit returns the plan's text for a change, like "enabled; stopped → running", and its last action, like "start".
func describeUserUnit(now, to userUnit) (effect port.Effect, reason string) {
	var facts []string
	for _, fact := range []struct {
		holds        bool
		effect, text string
	}{
		{now.Masked && !to.Masked, "unmask", "unmasked"},
		{!now.Masked && to.Masked, "mask", "masked"},
		{!now.Enabled && to.Enabled, "enable", "enabled"},
		{now.Enabled && !to.Enabled, "disable", "disabled"},
		{!now.Running && to.Running, "start", "stopped → running"},
		{now.up() && !to.up(), "stop", "running → stopped"},
		{!now.up() && len(lists.Without(now.Others, to.Others)) > 0 && !to.Running, "stop", "stops " + phrases.AndList(lists.Without(now.Others, to.Others))},
		{now.Running && len(lists.Without(to.Others, now.Others)) > 0, "start", "starts " + phrases.AndList(lists.Without(to.Others, now.Others))},
	} {
		if fact.holds {
			facts, effect = append(facts, fact.text), port.Effect(fact.effect)
		}
	}
	return cmp.Or(effect, port.EffectWrite), strings.Join(facts, "; ")
}

// Prepare checks the change's links, and adds the units that it starts and stops to the plan.
func (userUnits) Prepare(ctx context.Context, w *port.World, t *port.Turn, c single.Change[userUnit]) error {
	if c.To.Restores && !w.Applying {
		if err := planLinkRemoval(w, c); err != nil {
			return err
		}
	}
	if err := cmp.Or(refuseLinks(w, c), refuseUserStop(c)); err != nil {
		return err
	}
	user, name := splitResource(c.Resource)
	for _, id := range allOf(c.From.running(name), c.To.running(name)) {
		if runs := slices.Contains(c.To.running(name), id); runs != slices.Contains(c.From.running(name), id) {
			systemd.SetPlanned(w, runs, user+"/"+id)
		}
	}
	if c.Glyph == nil { // Sweep has already listed the unit
		return nil
	}
	t.Units = listOthers(c)
	if c.From.Running == c.To.Running && c.From.Loops == c.To.Loops {
		return nil
	}
	effect := port.UnitEffect{Do: "start", Unit: shownName(t.Resource), Key: c.Glyph.Key, Reason: "declared running"}
	if !c.To.Running {
		effect.Do, effect.Reason = "stop", "golem started it"
		if wishOf(c.Glyph).state == "stopped" {
			effect.Reason = "declared stopped"
		}
	}
	t.Units = slices.Insert(t.Units, 0, effect)
	return nil
}

// planLinkRemoval marks the links that c removes, and .wants directories that become empty, as gone for the rest of the plan.
func planLinkRemoval(w *port.World, c single.Change[userUnit]) error {
	for _, l := range without(familyLinks(c.From.Links, c.From.Family), c.To.Links...) {
		w.SetPlanned(l.Path, host.Nothing())
		dir := path.Dir(l.Path)
		left, err := w.Names(dir)
		if err != nil {
			return err
		}
		if len(left) == 0 && !hasPath(c.To.Dirs, systemd.Link{Path: dir}) {
			w.SetPlanned(dir, host.Nothing())
		}
	}
	return nil
}
