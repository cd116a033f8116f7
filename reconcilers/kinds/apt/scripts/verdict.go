package scripts

import (
	"maps"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/apt/purge"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/undo/changeset"
)

// A verdict lists the data of the packages to remove, and whether each directory is kept or backed up.
type verdict struct {
	// The field found lists all data directories that the search found. Of the removed packages' directories, "stays"
	// lists those left in place, and "evicts" those moved to the backups.
	found, stays, evicts []changeset.Data
	// links are the symlinks that somebody left in place of a package's directory after moving it, e.g. to another disk.
	links []string
	// held maps each package that must not be purged to the data that prevents it.
	held map[string][]changeset.Data
	// waits holds the purged packages whose script changes are kept for now, because a remaining package shares their data.
	waits map[string][]changeset.Data
	// owners maps each data directory to its packages.
	owners map[string][]string
	// freed are the packages that golem removed earlier, and whose data is now moved to the backups.
	freed []string
	// serviceOwners maps each state directory that was found only by name, like /var/lib/docker, to its packages.
	serviceOwners map[string][]string
}

// judge searches for the user data of the packages to remove, like a database, and decides by their purge modes whether
// it stays in place. A package's data includes the data of the dependencies that it pulled in. In a plan, earlier has the removals
// that the run will have finished by then, so that the plan judges the host that the run will find.
func (s *survey) judge(going map[string]purge.Mode, earlier *reported) (*verdict, error) {
	v := &verdict{held: map[string][]changeset.Data{}, waits: map[string][]changeset.Data{}, owners: map[string][]string{}}
	group, needs := map[string]bool{}, map[string]map[string]bool{}
	for resource := range going {
		needs[resource] = s.pulledIn(resource, depends)
		maps.Copy(group, needs[resource])
	}
	find, concerned := s.finderFor(group), slices.Sorted(maps.Keys(group))
	for resource, h := range s.histories {
		if h.Origin && (h.Removed || earlier.removals[resource]) {
			group[resource] = true
		}
	}
	set, err := s.setOf(group)
	if err != nil {
		return nil, err
	}
	found, err := find(s.w, set, s.rules(group, s.began(group)))
	if err != nil {
		return nil, err
	}
	v.found = append(found.Data, s.leftConffiles(going, found.DataPaths())...)
	ofServices, serviceOwners, err := s.findServiceData(concerned, dataPaths(slices.Concat(found.Data, found.Elsewhere)))
	if err != nil {
		return nil, err
	}
	v.found, v.serviceOwners = append(v.found, ofServices...), serviceOwners
	for _, d := range v.found {
		owners := append(s.ownersOf(d.Path, group), serviceOwners[d.Path]...)
		v.owners[d.Path] = slices.Clone(owners)
		evicts, err := s.mayEvict(d, owners, going, earlier, found.Elsewhere)
		if err != nil {
			return nil, err
		}
		if evicts {
			v.evicts = append(v.evicts, d)
			v.freed = append(v.freed, slices.DeleteFunc(owners, s.isKnownToDpkg)...)
			continue
		}
		shared := slices.ContainsFunc(owners, func(o string) bool { return !going[o].TakesData() && s.isInstalled(o) && !earlier.removals[o] })
		v.keep(d, going, needs, shared)
	}
	for _, d := range found.Elsewhere {
		v.found, v.owners[d.Path] = append(v.found, d), s.ownersElsewhere(d, group)
		v.keep(d, going, needs, false)
	}
	v.links = changeset.Names(found.Links)
	s.holdAccounts(v, going)
	return v, nil
}

// finderFor returns the function that searches for the given packages' data. If they created an account, it also scans
// the disks, because the account may own files anywhere.
func (s *survey) finderFor(group map[string]bool) func(*port.World, []changeset.Path, changeset.Rules) (*changeset.Return, error) {
	var earlierUsers []string
	var created []changeset.Account
	for resource := range group {
		h := s.histories[resource]
		earlierUsers, created = append(earlierUsers, h.Users...), append(created, accountsOf(s.w, pathsOf(h.Layers))...)
	}
	if len(earlierUsers)+len(created) == 0 {
		return changeset.FindData
	}
	return func(w *port.World, set []changeset.Path, rules changeset.Rules) (*changeset.Return, error) {
		return changeset.FindAllData(w, set, rules, earlierUsers)
	}
}

// leftConffiles returns the removed packages' files in /etc that must stay because their glyph had
// on_undeclare = "leave". It omits files inside the given data directories.
func (s *survey) leftConffiles(going map[string]purge.Mode, data []string) (left []changeset.Data) {
	for _, resource := range slices.Sorted(maps.Keys(going)) {
		for _, at := range s.shipped.Paths[resource] {
			if !host.Beneath(at, "/etc") || !changeset.IsLeft(s.w, at) || changeset.Within(at, data...) {
				continue
			}
			if n, err := s.w.Lstat(at); err == nil && n.Type == host.File {
				left = append(left, changeset.Data{Path: at, Size: n.Size})
			}
		}
	}
	return left
}

// ownersElsewhere returns the owners of data outside the packages' directories: the packages that created its user, or
// whose directory links to it.
func (s *survey) ownersElsewhere(d changeset.Data, group map[string]bool) []string {
	if d.User == "" {
		return s.ownersOf(d.Via, group)
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(group)), func(resource string) bool {
		created := slices.Contains(accountsOf(s.w, compose(s.w, s.sets[resource])), changeset.Account{Name: d.User})
		return !created && !slices.Contains(s.histories[resource].Users, d.User)
	})
}

func (s *survey) isKnownToDpkg(resource string) bool {
	return s.db.State(resource).Status != dpkg.NotInstalled
}

// keep records that the data directory d stays in place, and which packages therefore cannot be purged. The last
// argument is true if d also belongs to an installed package that is not being purged with its data.
func (v *verdict) keep(d changeset.Data, going map[string]purge.Mode, needs map[string]map[string]bool, shared bool) {
	concerns := false
	for resource, mode := range going {
		if !slices.ContainsFunc(v.owners[d.Path], func(o string) bool { return needs[resource][o] }) {
			continue
		}
		concerns = true
		if !mode.TakesData() {
			v.held[resource] = append(v.held[resource], d)
		} else if shared && v.owns(resource, d) {
			v.waits[resource] = append(v.waits[resource], d)
		}
	}
	if concerns {
		v.stays = append(v.stays, d)
	}
}

func (v *verdict) owns(resource string, d changeset.Data) bool {
	return slices.Contains(v.owners[d.Path], resource)
}

// purges reports whether a package with the given mode is purged, considering the data that was found.
func (v *verdict) purges(resource string, mode purge.Mode) bool {
	return purge.Package{Mode: mode, Recorded: true, HoldsData: len(v.held[resource]) > 0}.Purges()
}

// holdAccounts cancels the purge of a dependency that created an account, if the package that pulled it in leaves data
// behind. The user who owns that data may be in the dependency's group, as postgres is in ssl-cert. A reinstallation
// would not restore that membership, because scripts add it only at the first installation.
func (s *survey) holdAccounts(v *verdict, going map[string]purge.Mode) {
	held := maps.Clone(v.held)
	for resource, h := range s.histories {
		if h.Removed && h.Purge == purge.Auto {
			held[resource] = slices.DeleteFunc(slices.Clone(v.found), func(d changeset.Data) bool {
				return !v.owns(resource, d) || slices.Contains(v.evicts, d)
			})
		}
	}
	for _, resource := range slices.Sorted(maps.Keys(held)) {
		for other := range s.pulledIn(resource, depends) {
			wouldBePurged := going[other] == purge.Auto && len(v.held[other]) == 0
			if wouldBePurged && len(held[resource]) > 0 && len(accountsOf(s.w, s.sets[other])) > 0 {
				v.held[other] = held[resource]
			}
		}
	}
}

// ownersOf returns the packages of a group that ship a path, or changed it.
func (s *survey) ownersOf(at string, group map[string]bool) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(group)), func(resource string) bool {
		return !slices.Contains(s.shipped.Shippers[at], resource) && !slices.Contains(s.histories[resource].Data, at) &&
			!slices.ContainsFunc(s.sets[resource], func(p changeset.Path) bool { return string(p.Path) == at })
	})
}

// mayEvict reports whether data may be moved to the backups. All its owners must have purge = true or be purged already,
// and it must contain nothing unreadable or older than the packages.
func (s *survey) mayEvict(d changeset.Data, owners []string, going map[string]purge.Mode, earlier *reported, elsewhere []changeset.Data) (bool, error) {
	if d.IsElsewhere() || !isReadable(d, elsewhere) {
		return false, nil
	}
	purged, asked := map[string]bool{}, false
	for _, o := range owners {
		h := s.histories[o]
		isGone := earlier.purged[o] || (h.Removed && h.Purge.Purges() && !s.isKnownToDpkg(o))
		if !going[o].TakesData() && !isGone {
			return false, nil
		}
		purged[o], asked = true, asked || going[o].TakesData()
	}
	if !asked || s.shipped.ByOthers(d.Path, purged) {
		return false, nil
	}
	if s.made[d.Path] {
		if mounted, err := s.holdsMount(d.Path); err != nil || !mounted { // a volume may be older than the directory
			return err == nil, err
		}
	}
	return s.holdsOnlyNew(d.Path, s.began(purged))
}

// isReadable reports whether golem can read a whole data directory, which must not contain a mount that golem skips.
func isReadable(d changeset.Data, elsewhere []changeset.Data) bool {
	return d.Unseen == "" && !slices.ContainsFunc(elsewhere, func(mount changeset.Data) bool { return host.Beneath(mount.Path, d.Path) })
}

// holdsMount reports whether a file system is mounted on a directory, or beneath it.
func (s *survey) holdsMount(dir string) (mounted bool, err error) {
	dirs := s.w.Host.NewDirs()
	defer dirs.Close()
	err = host.Walk(dirs, dir, func(at string, n host.Node) error {
		if n.Type != host.Dir || mounted {
			return nil
		}
		n, err := changeset.Look(s.w.Host, dirs, at)
		mounted = n.Mount
		return err
	})
	return mounted, host.Wrap(err, "look for mounts in", dir)
}

func dataPaths(data []changeset.Data) []string { return (&changeset.Return{Data: data}).DataPaths() }

func dataText(data ...changeset.Data) string { return (&changeset.Return{Data: data}).DataText() }
