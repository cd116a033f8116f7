package scripts

import (
	"maps"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/undo/changeset"
	"golem/reconcilers/undo/watch"
)

// A survey is a snapshot of which files each package ships, and which its scripts have changed.
type survey struct {
	view
	histories map[string]*history
	shipped   *shipment
	graph     *dpkg.Graph
	// changed holds every path with a recorded change, and made the directories that packages created.
	changed, made map[string]bool
	// sets caches each package's file changes, including the paths that its services created (see straysOf).
	sets map[string][]changeset.Path
}

// survey reads the recorded script changes and dpkg's file lists of all packages. If the given effects delete leftover
// conffiles that dpkg has forgotten, it adds those to their package's file list.
func (v view) survey(effects []txn.Effect) (*survey, error) {
	s := &survey{
		view: v, graph: dpkg.NewGraph(v.db.Packages),
		changed: map[string]bool{}, made: map[string]bool{}, sets: map[string][]changeset.Path{},
	}
	var err error
	if s.histories, err = openHistories(v.w); err != nil {
		return nil, err
	}
	for _, h := range s.histories {
		s.addPaths(pathsOf(h.Layers))
	}
	s.shipped, err = v.shipmentWith(effects)
	return s, err
}

// shipmentWith returns the file lists of all packages, with the effects' leftover conffiles. The surveys of a plan share
// one copy if there are no leftovers, because dpkg's lists do not change during a plan.
func (v view) shipmentWith(effects []txn.Effect) (*shipment, error) {
	hasOrphans := slices.ContainsFunc(effects, func(e txn.Effect) bool { return len(e.Orphans()) > 0 })
	isPlanning := v.w.Located && !v.w.Applying
	if isPlanning && !hasOrphans {
		return once(v.w, "files of all packages", func() (*shipment, error) { return v.readShipment(nil) })
	}
	shipped, err := v.readShipment(nil)
	if err != nil {
		return nil, err
	}
	for _, e := range effects {
		for _, at := range e.Orphans() {
			shipped.Add(e.Resource, at)
		}
	}
	return shipped, nil
}

// afterwards returns a copy of the survey with a freshly read dpkg database and file lists.
func (s survey) afterwards() (_ *survey, err error) {
	if s.view, err = s.again(); err != nil {
		return nil, err
	}
	s.shipped, err = s.readShipment(nil)
	return &s, err
}

func (s *survey) addPaths(paths []changeset.Path) {
	for _, p := range paths {
		s.changed[string(p.Path)] = true
		if p.Before.Type != host.Dir && p.After.Type == host.Dir {
			s.made[string(p.Path)] = true
		}
	}
}

// setOf returns the net file changes of the packages in group, including the paths that their services created.
func (s *survey) setOf(group map[string]bool) ([]changeset.Path, error) {
	var all []changeset.Path
	for _, resource := range slices.Sorted(maps.Keys(group)) {
		if _, known := s.sets[resource]; !known {
			strays, err := s.straysOf(resource)
			if err != nil {
				return nil, err
			}
			s.addPaths(strays)
			s.sets[resource] = append(pathsOf(s.histories[resource].Layers), strays...)
		}
		all = append(all, s.sets[resource]...)
	}
	made, seen := map[string]bool{}, map[host.Bytes]bool{}
	for _, p := range inOrder(all) {
		if !seen[p.Path] && p.Made() && p.After.Type == host.Dir { // a script may have deleted it since
			made[string(p.Path)] = true
		}
		seen[p.Path] = true
	}
	// Nothing inside a directory that the packages created can predate them, so the undo must not restore files there.
	return slices.DeleteFunc(compose(s.w, all), func(p changeset.Path) bool {
		return p.Before.Type != host.Absent && isUnder(string(p.Path), made)
	}), nil
}

// isUnder reports whether any ancestor of a path is in dirs.
func isUnder(at string, dirs map[string]bool) bool {
	return slices.ContainsFunc(host.Ancestors(at), func(dir string) bool { return dirs[dir] })
}

// inMade reports whether a path is at or below a directory that a package created.
func (s *survey) inMade(at string) bool { return s.made[at] || isUnder(at, s.made) }

// rules returns the rules for undoing the changes of the packages in group. began is the time of their first change.
func (s *survey) rules(group map[string]bool, began int64) changeset.Rules {
	r := changeset.Rules{Mode: changeset.Remove, Since: began, KeepsNewer: true, SharedParents: promiseOf(s.w.Host).parents}
	for resource := range group {
		for _, at := range s.shipped.Paths[resource] {
			isTheirs := !host.Protected[at] && !s.shipped.ByOthers(at, group)
			if isTheirs && !s.made[at] && (s.isDir(at) || s.wasMovedSince(at, began)) {
				r.Dirs = append(r.Dirs, at)
			}
		}
	}
	for _, resource := range slices.Sorted(maps.Keys(s.histories)) {
		switch h := s.histories[resource]; {
		case group[resource]:
			r.Data = append(r.Data, h.Data...)
		case len(h.Layers) > 0:
			r.Others = append(r.Others, changeset.Other{Owner: resource, Paths: compose(s.w, pathsOf(h.Layers))})
		}
	}
	r.Explains = func(at string) bool { return s.shipped.Has(at) || s.isToolFile(at) }
	return r
}

// wasMovedSince reports whether a shipped directory was replaced by a symlink after the given time.
func (s *survey) wasMovedSince(at string, since int64) bool {
	return changeset.IsMovedDir(s.w, at, s.shipped.Has) && watch.Born(s.w.Host, at) >= since
}

// began returns when golem first changed any package in group.
func (s *survey) began(group map[string]bool) int64 {
	var layers []layer
	for resource := range group {
		layers = append(layers, s.histories[resource].Layers...)
	}
	return beganOf(layers)
}

func depends(p *dpkg.Package) [][]dpkg.Relation { return p.Depends }

// Wants returns the dependencies and recommendations of a package.
func Wants(p *dpkg.Package) [][]dpkg.Relation { return slices.Concat(p.Depends, p.Recommends) }

// pulledIn returns the given package and the undeclared dependencies that golem installed for it, even those that an
// upgrade has since replaced. The callback selects the relations to follow, like Depends or Recommends.
func (s *survey) pulledIn(resource string, relations func(*dpkg.Package) [][]dpkg.Relation) map[string]bool {
	roots := []string{resource}
	for other, h := range s.histories {
		isReplaced := h.Origin && !h.Removed && !s.isInstalled(other)
		if isReplaced && !s.isDeclared(other) && h.cameWith(resource, s.histories[resource]) {
			roots = append(roots, other)
		}
	}
	return s.graph.Reach(roots, relations, func(_, other string, _ dpkg.Relation) bool {
		return s.histories[other].isOrigin() && !s.isDeclared(other)
	})
}

// holdsOnlyNew reports whether all files in dir were created after the given time, ignoring files that packages ship.
func (s *survey) holdsOnlyNew(dir string, since int64) (bool, error) {
	older := false
	err := walkFiles(s.w, dir, func(at string) error {
		older = older || (!s.shipped.Has(at) && watch.Born(s.w.Host, at) < since)
		return nil
	})
	return !older, err
}
