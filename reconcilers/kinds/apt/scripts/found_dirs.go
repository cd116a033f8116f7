package scripts

import (
	"maps"
	"path"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/changeset"
	"golem/reconcilers/undo/watch"
)

// dpkg removes an empty directory with the last package that ships it, also one that was there before that package. golem
// restores such a directory: reversal.go after a purge, and this file after any other removal.

// isFoundDir reports whether a shipped directory existed before golem installed its package. born is the directory's
// creation time.
func isFoundDir(h *history, e txn.Effect, made map[string]bool, dir string, born int64) bool {
	if made[dir] || isUnder(dir, made) {
		return false
	}
	// A directory's creation time is unreliable. But if golem installed the current version and did not see dpkg create
	// the directory, the directory must be older than the package.
	isAsLeft := slices.ContainsFunc(h.Layers, func(l layer) bool { return l.To == e.From.Version })
	return isAsLeft || (born > 0 && born < beganOf(h.Layers))
}

// isGolems reports whether a glyph manages a directory, or golem created it as a parent.
func (v view) isGolems(dir string) bool { return v.w.Owners(dir)&^port.AsFoundParent != 0 }

// madeDirs returns the directories that golem's packages created.
func (t *transaction) madeDirs() map[string]bool {
	all := survey{changed: map[string]bool{}, made: map[string]bool{}}
	for _, h := range t.histories {
		all.addPaths(pathsOf(h.Layers))
	}
	return all.made
}

func isRemovedDir(c watch.Change) bool {
	return c.Author == "" && c.Before.Type == host.Dir && c.After.Type == host.Absent
}

// restoreFoundDirs recreates empty directories that existed before golem, and that dpkg removed with a package. It handles
// the packages whose script changes are not undone, including replacements that an upgrade installed.
func (t *transaction) restoreFoundDirs(_ *watch.Log, by byPackage) error {
	found := t.foundDirsOfSuccessors(by)
	var made map[string]bool
	for _, e := range t.tx.Effects {
		h := t.histories[e.Resource]
		isRecorded := h.isOrigin() && len(h.Layers) > 0
		if !e.Leaves() || !isRecorded || t.undoes(e.Resource) {
			continue
		}
		if made == nil {
			made = t.madeDirs()
		}
		by[e.Resource] = slices.DeleteFunc(by[e.Resource], func(c watch.Change) bool {
			isFound := isRemovedDir(c) && !t.isGolems(c.Path) && isFoundDir(h, e, made, c.Path, c.Born)
			if isFound {
				found = append(found, c)
			}
			return isFound
		})
	}
	if len(found) == 0 {
		return nil
	}
	set, err := t.load("", inOrderOnce(found))
	if err != nil {
		return err
	}
	return t.revert(t.w, set)
}

// foundDirsOfSuccessors returns the changes in which dpkg deleted a directory that predates golem's packages. It looks
// only at removed packages that golem did not install itself, such as a replacement that an upgrade brought.
func (t *transaction) foundDirsOfSuccessors(by byPackage) []watch.Change {
	if t.reversal == nil || !t.reversal.purges {
		return nil
	}
	successors := map[string]bool{}
	for _, e := range t.tx.Effects {
		if e.Leaves() && !e.Own && !t.histories[e.Resource].isOrigin() {
			successors[e.Resource] = true
		}
	}
	parents := map[string]bool{} // the upgrade may have recreated these, so their creation time is meaningless
	for dir := range t.reversal.made {
		parents[path.Dir(dir)] = true
	}
	return slices.DeleteFunc(by.of(successors), func(c watch.Change) bool {
		isOlder := c.Born > 0 && c.Born < t.reversal.since
		wasFound := host.Protected[c.Path] || parents[c.Path] || isOlder
		return !isRemovedDir(c) || !wasFound || t.reversal.inMade(c.Path)
	})
}

// reportFoundDirs adds to the plan the preexisting empty directories that golem keeps, although apt would remove them.
func (f *forecaster) reportFoundDirs() error {
	going, seen, reported := map[string]bool{}, map[string]bool{}, map[string][]string{}
	for resource := range f.going {
		if !f.reported.removals[resource] && f.isInstalled(resource) {
			going[resource] = true
		}
	}
	gone := f.goneWith(going)
	for _, resource := range slices.Sorted(maps.Keys(going)) {
		h, e := f.histories[resource], txn.Effect{From: f.db.State(resource)}
		for _, at := range f.shipped.Paths[resource] {
			isOnlyTheirs := !seen[at] && !f.shipped.ByOthers(at, gone)
			if !isOnlyTheirs || host.Protected[at] || !f.isDir(at) {
				continue
			}
			if f.isGolems(at) || !isFoundDir(h, e, f.made, at, watch.Born(f.w.Host, at)) {
				continue
			}
			names, err := f.w.Names(at)
			if err != nil {
				return err
			}
			isOthers := func(name string) bool { return !f.shipped.Has(path.Join(at, name)) && !f.changed[path.Join(at, name)] }
			seen[at] = true
			if !slices.ContainsFunc(names, isOthers) && !changeset.Within(at, dataPaths(f.verdict.found)...) {
				reporter := f.reporter([]string{resource})
				reported[reporter] = append(reported[reporter], at)
			}
		}
	}
	for reporter, dirs := range reported {
		f.detailsOf(reporter).Reason += "; directories from before golem stay: " + quotedList(dirs)
	}
	return nil
}
