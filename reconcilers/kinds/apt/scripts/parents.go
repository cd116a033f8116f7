package scripts

import (
	"maps"
	"path"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/apt/purge"
	"golem/reconcilers/undo/changeset"
)

// A shared parent is a directory like /etc/suite, in which packages have only directories of their own, like /etc/suite/a and
// /etc/suite/b. The files that others put beside those are no package's data, whichever package happened to create the parent.
// A directory in /var never counts, since a service may keep its state anywhere in it.

// promiseSharedParents records the parents that the packages to remove share with another package. The plan decides that once,
// because the run may have purged the other package by the time it asks.
func (s *survey) promiseSharedParents(going map[string]purge.Mode) {
	children := map[string]map[string][]string{} // by parent, the packages of each entry
	for resource := range going {
		for _, at := range s.pathsOfPackage(resource) {
			if dir := path.Dir(at); children[dir] == nil && s.mayBeSharedParent(dir) {
				children[dir] = map[string][]string{}
			}
		}
	}
	if len(children) == 0 {
		return
	}
	for resource := range s.shipped.Paths {
		for _, at := range s.pathsOfPackage(resource) {
			if entries := children[path.Dir(at)]; entries != nil {
				entries[at] = append(entries[at], resource)
			}
		}
	}
	isGoing := func(resource string) bool { _, goes := going[resource]; return goes }
	for dir, entries := range children {
		names := slices.Collect(maps.Keys(entries))
		hasOthers := slices.ContainsFunc(names, func(at string) bool { return !slices.ContainsFunc(entries[at], isGoing) })
		if hasOthers && !slices.ContainsFunc(names, func(at string) bool { return !s.isDir(at) }) {
			promiseOf(s.w.Host).parents[dir] = true
		}
	}
}

// mayBeSharedParent reports whether a directory outside /var came with packages that golem installed.
func (s *survey) mayBeSharedParent(dir string) bool {
	shippers := s.shipped.Shippers[dir]
	isOlder := func(resource string) bool { return !s.histories[resource].isOrigin() }
	cameWithGolem := s.made[dir] || (len(shippers) > 0 && !slices.ContainsFunc(shippers, isOlder))
	return cameWithGolem && !host.Protected[dir] && !changeset.Within(dir, "/var")
}

// pathsOfPackage returns the paths that a package ships, and those that its scripts have created.
func (s *survey) pathsOfPackage(resource string) []string {
	all := slices.Clip(s.shipped.Paths[resource])
	if h := s.histories[resource]; h != nil {
		for _, p := range compose(s.w, pathsOf(h.Layers)) {
			if p.Made() {
				all = append(all, string(p.Path))
			}
		}
	}
	return all
}

// besidePackages returns the entries of the shared parents that no package has. A removal script must not delete them.
func (s *survey) besidePackages() (all []string, _ error) {
	for dir := range promiseOf(s.w.Host).parents {
		names, err := s.w.Host.ReadDir(dir)
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			if at := path.Join(dir, name); !s.shipped.Has(at) && !s.changed[at] {
				all = append(all, at)
			}
		}
	}
	return all, nil
}
