package units

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/passwd"
	"golem/reconcilers/internal/systemd"
	"golem/reconcilers/port"
	"golem/reconcilers/single"
	"golem/scrolls"
)

// userSort is how the journal sorts the units of users. A resource is USER/UNIT.
const userSort = "user unit"

// userForm is the kind of a service with a user.
var userForm = port.Kind{Sort: userSort, Kind: words, Triggers: triggers}

// A userUnit is a user's unit as a step finds it or leaves it. The journal holds it.
type userUnit struct {
	// Unknown reports that the user's systemd does not run. Links are known all the same.
	Unknown bool `json:"unknown,omitempty"`
	Running bool `json:"running,omitempty"`
	Enabled bool `json:"enabled,omitempty"`
	Masked  bool `json:"masked,omitempty"`
	// Links and Dirs are what the user's directory of units has. A step that enables or masks cannot know its links beforehand.
	Links []systemd.Link `json:"links,omitempty"`
	Dirs  []systemd.Link `json:"dirs,omitempty"`
	// Restores reports that the step that leads here puts Links back, and does not ask systemd to enable or mask.
	Restores bool `json:"restores,omitempty"`
	userUnitNotes

	unit *systemd.Unit // nil if Unknown, and in a state from the journal
}

// userUnitNotes record what golem did to a user's unit.
type userUnitNotes struct {
	Started bool `json:"started,omitempty"`
	// Original is the unit before golem first enabled, disabled or masked it, and Family has the names of its links.
	Original *userUnit `json:"original,omitempty"`
	Family   []string  `json:"family,omitempty"`
}

// userUnits implements single.Resource.
type userUnits struct{}

type (
	userUnitView   = single.View[userUnit]
	userUnitTarget = single.Target[userUnit]
)

func (userUnits) Name(g *scrolls.Glyph) string {
	return port.Str(g.Attrs, "user") + "/" + declaredName(g)
}

// shownName is how a plan names a user's unit among the system's.
func shownName(resource string) string {
	user, unit := path.Split(resource)
	return unit + " of " + strings.TrimSuffix(user, "/")
}

func (userUnits) Preload(_ context.Context, w *port.World, glyphs []*scrolls.Glyph, _ []string) ([]port.Mistake, error) {
	if len(glyphs) == 0 || w.Host.Systemd() {
		return nil, nil
	}
	_, mistakes, err := noSystemd(w.Host, glyphs, nil)
	return mistakes, err
}

// managerOf returns the systemd of a resource's user, and the unit's name. It is nil if there is no such user.
func managerOf(ctx context.Context, w *port.World, resource string) (m *systemd.UserManager, unit string, err error) {
	name, unit, _ := strings.Cut(resource, "/")
	uid, unknown := w.Host.UserID(name)
	if unknown != nil {
		return nil, unit, nil //nolint:nilerr // Want says what is wrong with that
	}
	m = &systemd.UserManager{Name: name, UID: uid}
	var env []string
	if m.As, env, err = passwd.RunAs(ctx, w, name); err != nil {
		return nil, unit, err
	}
	home, err := w.Resolve(strings.TrimPrefix(env[0], "HOME="), true)
	m.Home = home.Real
	return m, unit, err
}

func (userUnits) Look(ctx context.Context, w *port.World, resource string) (userUnit, error) {
	now := userUnit{Unknown: true}
	m, name, err := managerOf(ctx, w, resource)
	if m == nil || err != nil {
		return now, err
	}
	if err := now.readLinks(w, m); err != nil {
		return now, err
	}
	if runs, err := m.Runs(ctx, w); err != nil || !runs {
		return now, err
	}
	if now.unit, err = m.Show(ctx, w, name); err != nil {
		return now, err
	}
	now.Unknown, now.Running = false, now.unit.Running()
	now.Enabled, now.Masked = now.unit.File == "enabled", strings.HasPrefix(now.unit.File, "masked")
	return now, nil
}

// readLinks reads the links of all the user's units, and the directories that enabling would otherwise create.
func (u *userUnit) readLinks(w *port.World, m *systemd.UserManager) error {
	for dir := m.Dir(); host.Beneath(dir, m.Home); dir = path.Dir(dir) {
		n, err := w.Lstat(dir)
		if err != nil {
			return err
		}
		if n.Type == host.Link {
			return &port.AttrError{Attr: "user", Summary: "Link in a home", Err: fmt.Errorf("%s is a link, and golem follows none in a user's home. Make it a directory", host.Quoted(dir))}
		}
		if n.Size = 0; n.Type == host.Dir {
			u.Dirs = append(u.Dirs, systemd.Link{Path: dir, Node: n})
		}
	}
	links, err := m.Links(w.Host)
	if err != nil {
		return err
	}
	u.Links, u.Dirs = links.Select(func(l systemd.Link) bool { return l.Node.Type == host.Link }), append(u.Dirs, links.WantDirs()...)
	return nil
}

// Carry puts golem's notes on what is seen.
func (userUnits) Carry(now, left userUnit) userUnit {
	now.userUnitNotes = left.userUnitNotes
	return now
}

// Compared returns what a glyph can declare of a unit.
func (userUnits) Compared(u userUnit) any {
	return []bool{u.Unknown, u.Running, u.Enabled, u.Masked, u.Restores}
}

func (userUnits) Show(u userUnit) map[string]any {
	if u.Unknown {
		return nil
	}
	shown := map[string]any{"state": "stopped", "enabled": "disabled"}
	if u.Running {
		shown["state"] = "running"
	}
	if u.Masked {
		shown["enabled"] = "masked"
	} else if u.Enabled {
		shown["enabled"] = "enabled"
	}
	return shown
}

// Want works out how a user's unit is to be.
func (userUnits) Want(ctx context.Context, w *port.World, v userUnitView) (userUnitTarget, error) {
	a, now := v.Glyph.Attrs, v.Now
	user, name := port.Str(a, "user"), declaredName(v.Glyph)
	t := userUnitTarget{To: now, RunsPrograms: true, SawBeyond: true, Volatile: now.Unknown}
	if _, err := passwd.UserID(w, v.Glyph, "user", user); err != nil {
		return t, err
	}
	t.To.declare(a)
	relinks := t.To.Enabled != now.Enabled || t.To.Masked != now.Masked
	switch {
	case now.Unknown:
		why := fmt.Errorf("the systemd of %s runs only while that user is logged in. Declare user %[1]q { linger = true } before this glyph", user)
		t.Unknown = &port.Unknown{
			Subject: "state", Err: &port.UnavailableError{Err: &port.AttrError{Attr: "user", Summary: "The user's systemd does not run", Err: why}},
			From: func(earlier *port.Turn) bool { return earlier.RunsPrograms && len(earlier.Set) > 0 },
		}
	case now.unit == nil: // a recovery comes first
	case !now.unit.Known() && now.unit.File == "" && !t.To.Masked:
		t.Missing = &port.AttrError{Attr: "unit", Summary: "No such unit", Err: fmt.Errorf(
			"the systemd of %s has no %s. Declare its file in ~%[1]s/.config/systemd/user before this glyph", user, name)}
	case now.unit.File == "static" && t.To.Enabled:
		return t, &port.AttrError{Attr: "enabled", Summary: "Unit cannot be enabled", Err: fmt.Errorf(
			"%s has no section [Install]. Add one with WantedBy=default.target, or remove enabled", name)}
	case t.To.Masked && t.To.Running && !now.Running:
		return t, &port.AttrError{Attr: "state", Summary: "Unit is masked", Err: errors.New("a masked unit cannot start. Write masked = false")}
	case relinks && !now.Masked && now.unit.File != "":
		m, _, err := managerOf(ctx, w, v.Resource)
		if err == nil {
			t.To.Family, err = m.Also(ctx, w, name)
		}
		if err != nil {
			return t, err
		}
	}
	if relinks {
		t.To.Family = slices.Compact(slices.Sorted(slices.Values(slices.Concat(now.Family, t.To.Family, []string{name}))))
		if t.To.Original == nil {
			t.To.Original = &userUnit{Enabled: now.Enabled, Masked: now.Masked, Links: now.Links, Dirs: now.Dirs}
		}
	}
	t.Effect, t.Reason = describeUserUnit(now, t.To)
	t.ReadsChanges = t.To.Running && !now.Running
	return t, nil
}

// declare changes a unit as a glyph says. What the glyph no longer says is as it was before golem.
func (u *userUnit) declare(a scrolls.Attrs) {
	state, enabled, masked := port.Str(a, "state"), port.Bool(a, "enabled"), port.Bool(a, "masked")
	if port.Absent(a) {
		state, enabled = "stopped", new(false)
	}
	switch {
	case state == "running":
		u.Started, u.Running = u.Started || !u.Running, true
	case state == "stopped" || u.Started:
		u.Started, u.Running = false, false
	}
	if u.Unknown = false; u.Original != nil {
		u.Enabled, u.Masked = u.Original.Enabled, u.Original.Masked
	}
	if enabled != nil {
		u.Enabled = *enabled
	}
	if masked != nil {
		u.Masked = *masked
	}
	u.Enabled = u.Enabled && !u.Masked
}

// Undeclare stops a unit that golem started, and restores its links. It starts nothing.
func (userUnits) Undeclare(_ context.Context, _ *port.World, v userUnitView) (userUnitTarget, error) {
	now := v.Now
	t := userUnitTarget{To: now, RunsPrograms: true, SawBeyond: true}
	t.To.Running = now.Running && !now.Started
	if was := now.Original; was != nil && !slices.EqualFunc(familyLinks(was.Links, now.Family), familyLinks(now.Links, now.Family), sameLink) {
		t.To.Restores, t.To.Enabled, t.To.Masked, t.To.Links, t.To.Dirs = true, was.Enabled, was.Masked, was.Links, was.Dirs
	}
	t.Effect, t.Reason = describeUserUnit(now, t.To)
	switch {
	case t.To.Restores && t.Reason == "":
		t.Effect, t.Reason = port.EffectRestore, "its links are restored"
	case t.Reason == "" && v.Found.Running && !now.Running:
		t.Reason = "stays stopped; start it yourself if you need it"
	}
	return t, nil
}

// familyLinks returns the links that enable, alias or mask some units.
func familyLinks(links []systemd.Link, family []string) []systemd.Link {
	return slices.DeleteFunc(slices.Clone(links), func(l systemd.Link) bool {
		return !slices.Contains(family, path.Base(l.Path)) && !slices.Contains(family, path.Base(string(l.Node.Target)))
	})
}

func sameLink(a, b systemd.Link) bool { return a.Path == b.Path && a.Node.Target == b.Node.Target }

// describeUserUnit tells what becomes of a unit. The last fact names the effect.
func describeUserUnit(now, to userUnit) (effect port.Effect, reason string) {
	var facts []string
	for _, fact := range []struct {
		holds        bool
		effect, text string
	}{
		{now.Masked && !to.Masked, "unmask", "unmasked"},
		{!now.Masked && to.Masked, "mask", "masked"},
		{!now.Enabled && to.Enabled, "enable", "enabled"},
		{now.Enabled && !to.Enabled && !to.Masked, "disable", "disabled"},
		{!now.Running && to.Running, "start", "stopped → running"},
		{now.Running && !to.Running, "stop", "running → stopped"},
	} {
		if fact.holds {
			facts, effect = append(facts, fact.text), port.Effect(fact.effect)
		}
	}
	if effect == "" {
		effect = port.EffectWrite
	}
	return effect, strings.Join(facts, "; ")
}

// Prepare names the unit among those that the run starts and stops.
func (userUnits) Prepare(w *port.World, t *port.Turn, c single.Change[userUnit]) error {
	if c.To.Restores && !w.Applying {
		if err := planLinkRemoval(w, c); err != nil {
			return err
		}
	}
	if c.From.Running == c.To.Running {
		return nil
	}
	effect := port.UnitEffect{Do: "start", Unit: shownName(t.Resource), Key: c.Glyph.Key, Reason: "declared running"}
	if !c.To.Running {
		if effect.Do, effect.Reason = "stop", "golem started it"; port.Str(c.Glyph.Attrs, "state") == "stopped" {
			effect.Reason = "declared stopped"
		}
	}
	t.Units = []port.UnitEffect{effect}
	systemd.SetPlanned(w, c.To.Running, t.Resource)
	return nil
}

// planLinkRemoval notes the links that a removal takes away, and the directories of wants that this empties.
func planLinkRemoval(w *port.World, c single.Change[userUnit]) error {
	kept := func(all []systemd.Link, at string) bool {
		return slices.ContainsFunc(all, func(l systemd.Link) bool { return l.Path == at })
	}
	for _, l := range familyLinks(c.From.Links, c.From.Family) {
		if kept(c.To.Links, l.Path) {
			continue
		}
		w.SetPlanned(l.Path, host.Nothing())
		dir := path.Dir(l.Path)
		left, err := w.Names(dir)
		if err != nil {
			return err
		}
		if len(left) == 0 && !kept(c.To.Dirs, dir) {
			w.SetPlanned(dir, host.Nothing())
		}
	}
	return nil
}
