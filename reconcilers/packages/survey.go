package packages

import (
	"maps"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/changeset"
	"golem/reconcilers/internal/dpkg"
	"golem/reconcilers/internal/watch"
)

// A survey is a look at the packages that golem installed, at their files and at their data.
type survey struct {
	view
	histories map[string]*history
	shipped   *shipment
	// changed has the paths of all histories, and made the directories that they created.
	changed, made map[string]bool
	// sets has the change set of each package that was looked at, with its strays.
	sets map[string][]changeset.Path
}

// survey reads the histories, and the lists of all packages. The orphans that some effects remove count as listed.
func (v view) survey(effects []effect) (*survey, error) {
	s := &survey{view: v, changed: map[string]bool{}, made: map[string]bool{}, sets: map[string][]changeset.Path{}}
	var err error
	if s.histories, err = openHistories(v.w); err != nil {
		return nil, err
	}
	for _, h := range s.histories {
		s.note(pathsOf(h.Layers))
	}
	if s.shipped, err = readShipment(v.w.Host, v.db, nil); err != nil {
		return nil, err
	}
	for _, e := range effects {
		for _, at := range e.orphans() {
			s.shipped.Add(e.Resource, at)
		}
	}
	return s, nil
}

func (s *survey) note(paths []changeset.Path) {
	for _, p := range paths {
		if s.changed[string(p.Path)] = true; p.Before.Type != host.Dir && p.After.Type == host.Dir {
			s.made[string(p.Path)] = true
		}
	}
}

// setOf returns the change set of some packages that golem installed, with their strays.
func (s *survey) setOf(group map[string]bool) ([]changeset.Path, error) {
	var all []changeset.Path
	for _, resource := range slices.Sorted(maps.Keys(group)) {
		if _, known := s.sets[resource]; !known {
			strays, err := s.straysOf(resource)
			if err != nil {
				return nil, err
			}
			s.note(strays)
			s.sets[resource] = append(pathsOf(s.histories[resource].Layers), strays...)
		}
		all = append(all, s.sets[resource]...)
	}
	// Nothing in a directory that the packages created was there before them. Whoever put it there, it is not theirs to restore.
	set, made := compose(s.w, all), map[string]bool{}
	seen := map[host.Bytes]bool{}
	for _, p := range slices.SortedStableFunc(slices.Values(all), func(a, b changeset.Path) int { return a.Seq - b.Seq }) {
		if !seen[p.Path] && p.Made() && p.After.Type == host.Dir { // a script may have deleted it since
			made[string(p.Path)] = true
		}
		seen[p.Path] = true
	}
	return slices.DeleteFunc(set, func(p changeset.Path) bool {
		return p.Before.Type != host.Absent && slices.ContainsFunc(host.Ancestors(string(p.Path)), func(dir string) bool { return made[dir] })
	}), nil
}

// rules returns how the change set of some packages is undone. began is when golem first changed one of them.
func (s *survey) rules(group map[string]bool, began int64) changeset.Rules {
	others := maps.Clone(s.histories)
	r := changeset.Rules{Mode: changeset.Remove, Since: began}
	for resource := range group {
		for _, at := range s.shipped.Paths[resource] {
			if !s.made[at] && !host.Protected[at] && !s.shipped.ByOthers(at, group) && isDir(s.w, at) {
				r.Dirs = append(r.Dirs, at)
			}
		}
		if h := others[resource]; h != nil {
			r.Data = append(r.Data, h.Data...)
		}
		delete(others, resource)
	}
	r.Others = othersOf(s.w, others)
	r.Explains = func(at string) bool { return s.shipped.Has(at) || isToolFile(s.w, at) }
	return r
}

// inMade reports whether a path is a directory that a package created, or lies in one.
func (s *survey) inMade(at string) bool {
	return s.made[at] || slices.ContainsFunc(host.Ancestors(at), func(dir string) bool { return s.made[dir] })
}

// A verdict says which of the packages that go have data, and what becomes of it.
type verdict struct {
	// found is all data. stays is the part that stays for the packages that go, and evicts the part that goes to the backups.
	found, stays, evicts []changeset.Data
	// held has the packages that are only removed, each with the data that it stays for.
	held map[string][]changeset.Data
	// waits has the purged packages whose changes stay for now, because a package that stays shares their data.
	waits map[string][]changeset.Data
	// owners has the packages of each directory of data.
	owners map[string][]string
	// freed are the packages that golem removed earlier, and whose data goes now.
	freed []string
}

// judge finds the data of the packages that go, each with its mode of purging. A package is judged with all that it pulled in.
func (s *survey) judge(going map[string]string) (*verdict, error) {
	v := &verdict{held: map[string][]changeset.Data{}, waits: map[string][]changeset.Data{}, owners: map[string][]string{}}
	group, needs := map[string]bool{}, map[string]map[string]bool{}
	for resource := range going {
		needs[resource] = s.pulledIn(resource, false)
		maps.Copy(group, needs[resource])
	}
	for resource, h := range s.histories {
		if h.Origin && h.Removed {
			group[resource] = true
		}
	}
	set, err := s.setOf(group)
	if err != nil {
		return nil, err
	}
	found, err := changeset.FindData(s.w, set, s.rules(group, s.began(group)))
	if err != nil {
		return nil, err
	}
	v.found = found.Data
	for _, d := range v.found {
		owners := s.ownersOf(d.Path, group)
		v.owners[d.Path] = slices.Clone(owners)
		if evicts, err := s.mayEvict(d, owners, going); err != nil {
			return nil, err
		} else if evicts {
			v.evicts = append(v.evicts, d)
			v.freed = append(v.freed, slices.DeleteFunc(owners, func(o string) bool { return s.db.State(o).Status != dpkg.NotInstalled })...)
			continue
		}
		v.keep(d, owners, going, needs, slices.ContainsFunc(owners, func(o string) bool { return going[o] != purgeTrue && s.onHost(o) != nil }))
	}
	s.holdAccounts(v, going)
	return v, nil
}

// holdAccounts holds the dependencies of held packages that created an account. The program of the data may be a member of
// that group, and a package's script arranges that only at its first installation.
func (s *survey) holdAccounts(v *verdict, going map[string]string) {
	held := maps.Clone(v.held)
	for resource, h := range s.histories {
		if h.Removed && h.Purge == purgeAuto {
			held[resource] = slices.DeleteFunc(slices.Clone(v.found), func(d changeset.Data) bool {
				return !slices.Contains(v.owners[d.Path], resource) || slices.Contains(v.evicts, d)
			})
		}
	}
	for _, resource := range slices.Sorted(maps.Keys(held)) {
		for other := range s.pulledIn(resource, false) {
			makesAccount := len(accountsOf(s.w, s.sets[other])) > 0
			if going[other] == purgeAuto && len(v.held[other]) == 0 && len(held[resource]) > 0 && makesAccount {
				v.held[other] = held[resource]
			}
		}
	}
}

// keep notes data that stays, and the packages that stay for it. shared reports that an owner is not purged now.
func (v *verdict) keep(d changeset.Data, owners []string, going map[string]string, needs map[string]map[string]bool, shared bool) {
	concerns := false
	for resource, mode := range going {
		if !slices.ContainsFunc(owners, func(o string) bool { return needs[resource][o] }) {
			continue
		}
		if concerns = true; mode != purgeTrue {
			v.held[resource] = append(v.held[resource], d)
		} else if shared && slices.Contains(owners, resource) {
			v.waits[resource] = append(v.waits[resource], d)
		}
	}
	if concerns {
		v.stays = append(v.stays, d)
	}
}

// began returns when golem first changed one of some packages.
func (s *survey) began(group map[string]bool) int64 {
	var layers []layer
	for resource := range group {
		layers = append(layers, s.histories[resource].Layers...)
	}
	return beganOf(layers)
}

// pulledIn returns a package with the dependencies that golem installed for it and that no glyph declares. With recommended,
// recommendations count as dependencies.
func (s *survey) pulledIn(resource string, recommended bool) map[string]bool {
	return s.closure(resource, recommended, func(other string) bool {
		h := s.histories[other]
		return h != nil && h.Origin && !isDeclared(s.w, other)
	})
}

// closure returns a package with its dependencies, as far as they count.
func (c *cache) closure(resource string, recommended bool, counts func(string) bool) map[string]bool {
	if c.graph == nil {
		c.graph = dpkg.NewGraph(c.db.Packages)
	}
	relations := func(p *dpkg.Package) [][]dpkg.Relation {
		if recommended {
			return slices.Concat(p.Depends, p.Recommends)
		}
		return p.Depends
	}
	return c.graph.Reach([]string{resource}, relations, func(_, to string, _ dpkg.Relation) bool { return counts(to) })
}

// ownersOf returns the packages of a group that ship a path, or changed it.
func (s *survey) ownersOf(at string, group map[string]bool) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(group)), func(resource string) bool {
		return !slices.Contains(s.shipped.Shippers[at], resource) && !slices.Contains(s.histories[resource].Data, at) &&
			!slices.ContainsFunc(s.sets[resource], func(p changeset.Path) bool { return string(p.Path) == at })
	})
}

// mayEvict reports whether data goes to the backups now: all its owners are purged by request, and it holds nothing that was
// there before them.
func (s *survey) mayEvict(d changeset.Data, owners []string, going map[string]string) (bool, error) {
	purged := map[string]bool{}
	for _, o := range owners {
		if h := s.histories[o]; going[o] != purgeTrue && (!h.Removed || h.Purge == purgeFalse || s.db.State(o).Status != dpkg.NotInstalled) {
			return false, nil
		}
		purged[o] = true
	}
	if !slices.ContainsFunc(owners, func(o string) bool { return going[o] == purgeTrue }) || s.shipped.ByOthers(d.Path, purged) {
		return false, nil
	}
	if s.made[d.Path] {
		return true, nil
	}
	return s.holdsOnlyNew(d.Path, s.began(purged))
}

// holdsOnlyNew reports whether all files in a directory are younger than a time, except those of packages.
func (s *survey) holdsOnlyNew(dir string, since int64) (bool, error) {
	older := false
	err := walk(s.w, dir, func(at string) error {
		older = older || !s.shipped.Has(at) && watch.Born(s.w.Host, at) < since
		return nil
	})
	return !older, err
}
