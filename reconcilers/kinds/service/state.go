package service

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
)

// A unitState holds all of a unit's state that an undo restores. The journal stores it.
type unitState struct {
	Active string         `json:"active"`
	Sub    string         `json:"sub"`
	File   string         `json:"file"`
	Links  []systemd.Link `json:"links,omitempty"`
	// Dirs are all .wants directories, each with its number of links. Enabling and disabling create and remove them.
	Dirs []systemd.Link `json:"dirs,omitempty"`
	// Beside are the states of the units that stop together with this one: the sockets,
	// timers and paths that would start it again, and the units that need it.
	Beside map[string]string `json:"beside,omitempty"`
	// Masks has the mask links of related units (Beside and Serves) that are running although masked. To start such a unit
	// again, an undo must first remove its mask.
	Masks []systemd.Link `json:"masks,omitempty"`
	// Serves are the running services that a socket has started.
	Serves []string `json:"serves,omitempty"`
	// Rivals are running units that stop when this one starts. Pulls are units that do not
	// run, and that systemd may start together with it.
	Rivals []string `json:"rivals,omitempty"`
	Pulls  []string `json:"pulls,omitempty"`
}

// running reports whether the unit is running or in a restart loop.
func (s *unitState) running() bool { return systemd.IsUp(s.Active) || s.Sub == systemd.AutoRestart }

// TellFound describes a unit's state before golem, like "running, enabled".
func (Reconciler) TellFound(found json.RawMessage) string {
	var s unitState
	if json.Unmarshal(found, &s) != nil {
		return string(found)
	}
	text := "stopped"
	if s.running() {
		text = "running"
	}
	if s.File != "" {
		text += ", " + s.File
	}
	return text
}

// masksOf returns the links that mask a unit.
func (s unitState) masksOf(id string) []systemd.Link {
	return slices.DeleteFunc(slices.Clone(s.Links), func(l systemd.Link) bool {
		_, name := host.Split(l.Path)
		return !l.IsMask() || name != id
	})
}

// up returns, sorted, the running units that stop together with this unit.
func (s unitState) up() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.Beside)), func(id string) bool { return !systemd.IsUp(s.Beside[id]) })
}

// stateOf reads a unit's state, including the links that golem has created or removed. Pass starts = true if the
// change or its undo may start the unit. stateOf then also reads the conflicting units and the stopped dependencies.
func stateOf(ctx context.Context, w *port.World, u *systemd.Unit, did effects, starts bool) (unitState, error) {
	s, err := linksOf(w, u.ID, did)
	if err != nil {
		return s, err
	}
	s.Active, s.Sub, s.File = u.Active, u.Sub, u.File
	beside, err := relatedUnits(lookupOf(ctx, w, systemd.System), u, slices.Concat(u.TriggeredBy, u.RequiredBy))
	if err != nil {
		return s, err
	}
	if len(beside) > 0 {
		s.Beside = map[string]string{}
	}
	for _, id := range slices.Sorted(maps.Keys(beside)) {
		s.Beside[id] = beside[id].Active
		if !strings.HasPrefix(beside[id].File, "masked") {
			continue
		}
		own, err := linksOf(w, id, effects{})
		if err != nil {
			return s, err
		}
		s.Masks = append(s.Masks, own.masksOf(id)...)
	}
	if u.Suffix() == "socket" {
		if s.Serves, err = systemd.RunningOf(ctx, w, u.Services()); err != nil {
			return s, err
		}
		for _, id := range s.Serves {
			own, err := linksOf(w, id, effects{})
			if err != nil {
				return s, err
			}
			s.Masks = append(s.Masks, own.masksOf(id)...)
		}
	}
	if !starts {
		return s, nil
	}
	rivals, err := relatedUnits(lookupOf(ctx, w, systemd.System), u, u.Rivals())
	if err != nil {
		return s, err
	}
	s.Rivals = slices.Sorted(maps.Keys(rivals))
	s.Pulls, err = pulledBy(lookupOf(ctx, w, systemd.System), u)
	return s, err
}

// linksOf reads the symbolic links that enable, alias or mask a unit. It includes the links that golem has changed,
// even if the unit's file no longer names them.
func linksOf(w *port.World, id string, did effects) (unitState, error) {
	all, err := systemd.Links(w)
	if err != nil {
		return unitState{}, err
	}
	f := familyOf(w, id)
	for _, l := range slices.Concat(did.Made, did.Taken) {
		f.paths[l.Path] = true
	}
	return unitState{Links: f.linksIn(all), Dirs: all.WantDirs()}, nil
}
