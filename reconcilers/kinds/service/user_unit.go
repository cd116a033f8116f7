package service

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
)

const userSort = port.UserUnitSort

// userForm is the variant of the "service" kind for units of `systemctl --user`.
var userForm = port.Kind{Sort: userSort, Kind: words, Triggers: triggersOf}

// A userUnit is the state of a user's unit before or after a step. The journal stores it.
type userUnit struct {
	// ID is the unit's primary name. It is set only if the glyph uses an alias.
	ID string `json:"id,omitempty"`
	// Unknown reports that the user's systemd is not running. Links, Enabled and Masked are still valid.
	Unknown bool `json:"unknown,omitempty"`
	Running bool `json:"running,omitempty"`
	// Loops reports that the unit is starting or in a restart loop.
	Loops   bool `json:"loops,omitempty"`
	Enabled bool `json:"enabled,omitempty"`
	Masked  bool `json:"masked,omitempty"`
	// Links and Dirs are the content of the user's unit directory. A planned state lacks the links that systemctl will create.
	Links []systemd.Link `json:"links,omitempty"`
	Dirs  []systemd.Link `json:"dirs,omitempty"`
	// Restores reports that golem reaches this state by writing Links itself, instead of running systemctl.
	Restores bool `json:"restores,omitempty"`
	// Others are the running units that start or stop with this unit. Idle are its stopped dependencies.
	Others []string `json:"others,omitempty"`
	Idle   []string `json:"idle,omitempty"`
	userUnitEffects

	// The following fields are not stored in the journal.
	related
	manager *systemd.Manager // nil if there is no such user
	unit    *systemd.Unit    // nil if there is no such user
	// unfollowed is set if the unit directory is behind a symlink. golem then neither reads nor changes Links.
	unfollowed error
}

// up reports whether the unit runs, or is about to.
func (u userUnit) up() bool { return u.Running || u.Loops }

// running lists the related units that are running, plus the given name if this unit itself is.
func (u userUnit) running(name string) []string {
	if u.Running {
		return allOf(u.Others, []string{name})
	}
	return u.Others
}

// userUnitEffects records golem's changes to a user's unit.
type userUnitEffects struct {
	Started bool `json:"started,omitempty"`
	// With are the units that golem stopped with this unit. Pulled are the dependencies that may have started with it.
	With   []string `json:"with,omitempty"`
	Pulled []string `json:"pulled,omitempty"`
	// Original is the unit's state before golem first enabled, disabled or masked it. Family has the unit names that
	// identify its symbolic links.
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
	return argumentsOf(g.Attrs).user + "/" + declaredName(g)
}

// shownName returns the plan's name for a user's unit, like "web.service of ada".
func shownName(resource string) string {
	user, unit := splitResource(resource)
	return unit + " of " + user
}

// unitOf returns the user and the unit's primary name for a change.
func unitOf(c single.Change[userUnit]) (user, id string) {
	user, name := splitResource(c.Resource)
	return user, cmp.Or(c.From.ID, name)
}

func splitResource(resource string) (user, unit string) {
	user, unit, _ = strings.Cut(resource, "/")
	return user, unit
}

func (userUnits) Preload(_ context.Context, w *port.World, glyphs []*scrolls.Glyph, _ []string) ([]port.Mistake, error) {
	if len(glyphs) == 0 || !lacksSystemd(w.Host) {
		return nil, nil
	}
	_, mistakes, err := noSystemd(w.Host, glyphs, nil)
	return mistakes, err
}

func (userUnits) Look(ctx context.Context, w *port.World, resource string) (userUnit, error) {
	now := userUnit{Unknown: true}
	user, name := splitResource(resource)
	m, err := passwd.ManagerOf(ctx, w, user)
	if m == nil || err != nil {
		return now, err
	}
	now.manager = m
	if err := now.readLinks(w, m); err != nil {
		return now, err
	}
	runs, err := m.Runs(ctx, w)
	if err != nil {
		return now, err
	}
	m.Offline = !runs
	if now.unit, err = m.Inspect(ctx, w, name); err != nil {
		return now, err
	}
	now.Unknown, now.Running, now.Loops = m.Offline, now.unit.Running(), now.unit.Active == "activating"
	if now.unit.ID != name {
		now.ID = now.unit.ID
	}
	now.Masked = strings.HasPrefix(now.unit.File, "masked")
	now.Enabled = now.unit.File == "enabled" || (now.Masked && len(now.enabling()) > 0)
	return now, nil
}

// enabling returns the .wants links and aliases of this unit and of the given units, except links in /run.
func (u userUnit) enabling(also ...string) []systemd.Link {
	family := allOf(also, []string{u.unit.ID})
	return slices.DeleteFunc(familyLinks(u.Links, family), func(l systemd.Link) bool {
		isUnit := path.Dir(l.Path) == u.manager.Dir() && slices.Contains(family, path.Base(l.Path))
		return l.IsRuntime() || isUnit
	})
}

// leadsToFileOf returns a predicate for the links that `systemctl link` creates for the given units.
func leadsToFileOf(family []string) func(systemd.Link) bool {
	return func(l systemd.Link) bool {
		dir, name := host.Split(l.Path)
		return slices.Contains(family, name) && !systemd.IsWantDir(dir) && string(l.Node.Target) != os.DevNull
	}
}

// readLinks reads the links of all the user's units. It also records which directories exist, like ~/.config/systemd,
// so that an undo can remove those that `systemctl enable` creates.
func (u *userUnit) readLinks(w *port.World, m *systemd.Manager) error {
	var dirs []string
	for dir := m.Dir(); host.Beneath(dir, m.Home); dir = path.Dir(dir) {
		dirs = append(dirs, dir)
	}
	for _, dir := range slices.Backward(dirs) {
		n, err := w.Lstat(dir)
		if err != nil {
			return err
		}
		if n.Type == host.Link {
			u.unfollowed = &port.AttrError{Attr: "user", Summary: "Symbolic link in a home directory", Err: fmt.Errorf(
				"%s is a link, and golem follows none in a user's home. Make it a directory, or declare only state", host.Quoted(dir))}
			return nil
		}
		n.Size = 0
		if n.Type == host.Dir {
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

// Carry copies the record of golem's changes from the stored state to the observed state.
func (userUnits) Carry(now, left userUnit) userUnit {
	now.userUnitEffects = left.userUnitEffects
	return now
}

// Compared returns the fields that decide whether two states are equal.
func (userUnits) Compared(u userUnit) any {
	return []any{u.Unknown, u.Running, u.Loops, u.Enabled, u.Masked, u.Restores, allOf(u.Others)}
}

// Resting treats a unit in a restart loop as running, since it alternates between the two states.
func (userUnits) Resting(u userUnit) userUnit {
	u.Running, u.Loops = u.up(), false
	return u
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
