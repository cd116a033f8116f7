package service

import (
	"context"
	"maps"
	"slices"

	"golem/internal/lists"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
)

// This file has the rules by which units start and stop together. They hold for the system's systemd and for a user's.

// A lookup queries units by name from one instance of systemd.
type lookup func(names ...string) (map[string]*systemd.Unit, error)

// lookupOf returns the lookup of the system's systemd, or of a user's.
func lookupOf(ctx context.Context, w *port.World, m *systemd.Manager) lookup {
	return func(names ...string) (map[string]*systemd.Unit, error) { return m.FindAll(ctx, w, names...) }
}

// isBusy reports whether a unit is running, is in a transitional state, or has a pending job.
func isBusy(u *systemd.Unit) bool { return u.Running() || u.Changing() || u.Job != "" }

// relatedUnits returns those of the named units that are running and, recursively, their running dependents. u's
// sockets, timers and paths count even if they are stopped.
func relatedUnits(find lookup, u *systemd.Unit, todo []string) (map[string]*systemd.Unit, error) {
	found := map[string]*systemd.Unit{}
	for len(todo) > 0 {
		look, err := find(todo...)
		if err != nil {
			return nil, err
		}
		todo = nil
		for _, o := range look {
			isVisited := o.ID == u.ID || found[o.ID] != nil
			isAffected := o.Running() || slices.Contains(u.TriggeredBy, o.ID)
			if isVisited || !isAffected {
				continue
			}
			found[o.ID] = o
			todo = append(todo, o.RequiredBy...)
		}
	}
	return found, nil
}

// pulledBy lists a unit's stopped dependencies, direct and indirect, which systemd may start with it.
func pulledBy(find lookup, u *systemd.Unit) ([]string, error) {
	seen := map[string]bool{u.ID: true}
	var down []string
	for todo := u.Pulls; len(todo) > 0; {
		look, err := find(todo...)
		if err != nil {
			return nil, err
		}
		todo = nil
		for _, o := range look {
			if seen[o.ID] || o.Running() || !o.Known() {
				continue // a running unit's dependencies have already started
			}
			seen[o.ID] = true
			down = append(down, o.ID)
			todo = append(todo, o.Pulls...)
		}
	}
	slices.Sort(down)
	return down, nil
}

// unneededDependencies returns those of the given units that have started, and that no running unit outside the list
// requires.
func unneededDependencies(find lookup, pulls []string) ([]string, error) {
	found, err := find(pulls...)
	if err != nil {
		return nil, err
	}
	var up []string
	for _, id := range pulls {
		u := found[id]
		if !isBusy(u) {
			continue
		}
		needs, err := relatedUnits(find, u, u.RequiredBy)
		if err != nil {
			return nil, err
		}
		if outside := lists.Without(slices.Collect(maps.Keys(needs)), pulls); len(outside) == 0 {
			up = append(up, id)
		}
	}
	return up, nil
}

// spareNeeded takes a map of units to stop, and deletes those that a unit which keeps running depends on. A dependent
// .target does not count, because it only selects the units to start at boot.
func spareNeeded(find lookup, unneeded map[string]*systemd.Unit, goesOn func(*systemd.Unit) bool) error {
	for changed := true; changed; {
		changed = false
		for id, u := range unneeded {
			by, err := find(u.PulledBy...)
			if err != nil {
				return err
			}
			needed := slices.ContainsFunc(u.PulledBy, func(other string) bool {
				o := by[other]
				onlyGroupsUnits := o.Suffix() == "target" || o.Suffix() == "slice"
				return !onlyGroupsUnits && unneeded[o.ID] == nil && goesOn(o)
			})
			if needed {
				delete(unneeded, id)
				changed = true
			}
		}
	}
	return nil
}

// isTrigger reports whether a unit is of a type that starts another unit on demand.
func isTrigger(id string) bool {
	return slices.Contains([]string{"socket", "timer", "path"}, systemd.Suffix(id))
}

// startOrder sorts units for starting: first sockets, timers and paths, then the unit named by id, then its dependents.
func startOrder(ids []string, id string) []string {
	rank := func(name string) int {
		switch {
		case name == id:
			return 1
		case isTrigger(name):
			return 0
		}
		return 2
	}
	slices.SortStableFunc(ids, func(a, b string) int { return rank(a) - rank(b) })
	return ids
}

// StopsWith lists the running units that systemd stops together with a unit.
func StopsWith(ctx context.Context, w *port.World, id string) ([]string, error) {
	if !w.Host.Systemd() || systemd.CheckName("", id) != nil { // skips users' units, whose display names ("x.service of ada") are invalid
		return nil, nil
	}
	u, err := systemd.Find(ctx, w, id)
	if err != nil {
		return nil, err
	}
	direct, err := systemd.StopsWith(ctx, w, u)
	if err != nil {
		return nil, err
	}
	found, err := relatedUnits(lookupOf(ctx, w, systemd.System), u, direct)
	maps.DeleteFunc(found, func(_ string, o *systemd.Unit) bool { return !o.Running() })
	return slices.Sorted(maps.Keys(found)), err
}
