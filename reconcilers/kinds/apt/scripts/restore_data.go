package scripts

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/undo/changeset"
	"golem/reconcilers/undo/watch"
)

// A removal must delete no data that the plan did not list. This file restores data and accounts that a script deleted anyway.

// watchMovedDirs enables logging for shipped directories that somebody replaced with a symlink. dpkg deletes those like files.
func (t *transaction) watchMovedDirs() error {
	t.movedDirs = slices.Clone(t.verdict.links)
	for _, e := range t.tx.Effects {
		for _, at := range t.before.Paths[e.Resource] {
			if !e.To.Installed() && !t.w.HasPathRecord(at) && changeset.IsMovedDir(t.w, at, t.before.Has) {
				t.movedDirs = append(t.movedDirs, at)
			}
		}
	}
	t.options.SkipFiles = slices.DeleteFunc(t.options.SkipFiles, func(at string) bool { return slices.Contains(t.movedDirs, at) })
	return nil
}

func isDeletion(c watch.Change) bool {
	return c.After.Type == host.Absent && c.Before.Type != host.Absent && c.Before.Type != host.Special
}

// deletesContent reports whether a change deletes a file that may hold data.
func deletesContent(c watch.Change) bool {
	hadContent := c.Before.Type == host.File && c.Before.Size > 0
	return isDeletion(c) && hadContent && isWorthRestoring(c.Path, c.Before)
}

// isSystems reports whether a path is in a system directory for configuration or programs, like /etc or /usr.
func isSystems(at string) bool {
	return changeset.Within(at, "/etc", "/usr", "/boot", "/lib", "/bin", "/sbin") && !host.Beneath(at, "/usr/local")
}

// restoreData restores deleted data that the plan promised to keep or did not list, with its parent directories and symlinks.
func (t *transaction) restoreData(log *watch.Log, by byPackage) error {
	dirs, going := dataPaths(t.verdict.stays), map[string]bool{}
	for _, e := range t.tx.Effects {
		if !e.To.Installed() {
			going[e.Resource], dirs = true, append(dirs, t.deletedData(e, by[e.Resource])...)
		}
	}
	dirs = append(dirs, t.unplannedData(by, dirs)...)
	deleted, above := by.of(going), map[string]bool{}
	isData := func(c watch.Change) bool {
		isInData := changeset.Within(c.Path, dirs...) && !isSystems(c.Path)
		return isDeletion(c) && (above[c.Path] || isInData)
	}
	links := slices.DeleteFunc(slices.Clone(log.Changes), func(c watch.Change) bool { return !slices.Contains(t.movedDirs, c.Path) })
	for _, c := range links {
		above[c.Path] = true
	}
	for _, c := range t.deletedGlyphFiles(by) {
		above[c.Path] = true
	}
	deleted = inOrderOnce(append(deleted, links...))
	for _, c := range deleted {
		if isData(c) {
			for _, dir := range host.Ancestors(c.Path) {
				above[dir] = true
			}
		}
	}
	if deleted = slices.DeleteFunc(deleted, func(c watch.Change) bool { return !isData(c) }); len(deleted) == 0 {
		return nil
	}
	for resource := range going {
		by[resource] = slices.DeleteFunc(by[resource], isData)
	}
	set, err := t.load("", deleted)
	if err != nil {
		return err
	}
	t.reportRestored(dirs, deleted)
	return t.revert(t.w, set)
}

// reportRestored adds to the report the directories whose data golem restored, except those that a later purge will remove.
func (t *transaction) reportRestored(dirs []string, deleted []watch.Change) {
	reported := dataPaths(slices.Concat(slices.Collect(maps.Values(t.verdict.waits))...))
	for _, dir := range slices.Sorted(slices.Values(dirs)) {
		i := slices.IndexFunc(deleted, func(c watch.Change) bool { return deletesContent(c) && changeset.Within(c.Path, dir) })
		if i >= 0 && !changeset.Within(dir, reported...) {
			reported = append(reported, dir)
			t.remains(dir, "the removal script of "+deleted[i].Author+" deleted data there, and golem restored it")
		}
	}
}

// unplannedData returns the directories in which removal scripts deleted data, other than the given ones. For a package
// with purge = true, it omits a directory in /var/lib that is named like the package.
func (t *transaction) unplannedData(by byPackage, known []string) (dirs []string) {
	known = slices.Concat(known, dataPaths(t.verdict.evicts))
	for resource, mode := range t.tx.Modes {
		found := t.judged.foreignData(by[resource], func(c watch.Change) bool {
			dir := topDirOf(c.Path)
			isItsOwn := mode.TakesData() && path.Dir(dir) == "/var/lib" && strings.HasPrefix(resource, path.Base(dir))
			return !isItsOwn && !changeset.Within(c.Path, known...)
		})
		dirs, t.hasData[resource] = append(dirs, found...), len(found) > 0
	}
	return dirs
}

// foreignData returns the directories from which files that belong to no package were deleted. It considers only the
// changes that the given filter accepts.
func (s *survey) foreignData(changes []watch.Change, counts func(watch.Change) bool) []string {
	gone, dirs := map[string]bool{}, map[string]string{} // dirs maps a directory like /var/lib/app to the common ancestor of its deleted files
	for _, c := range changes {
		gone[c.Path] = isDeletion(c)
	}
	for _, c := range changes {
		if !deletesContent(c) || isSystems(c.Path) || !counts(c) {
			continue
		}
		top := topDirOf(c.Path)
		isToolState := path.Dir(top) == "/var/lib" && s.shipped.Has(top)
		isPackages := s.changed[c.Path] || s.inMade(c.Path) || s.shipped.Has(c.Path)
		if isToolState || isPackages || s.w.HasPathRecord(c.Path) {
			continue
		}
		if top == "" {
			dirs[c.Path] = c.Path
			continue
		}
		dir := cmp.Or(dirs[top], path.Dir(c.Path))
		for dir != top && (!host.Beneath(c.Path, dir) || gone[path.Dir(dir)]) {
			dir = path.Dir(dir)
		}
		dirs[top] = dir
	}
	return slices.Sorted(maps.Values(dirs))
}

// deletedData returns the data directories that a script deleted, if the installation was not recorded. A directory counts
// if it held a non-empty file, and was /var/lib/PACKAGE or not owned by root. In a purge, any other data counts too,
// unless it went to the backups.
func (t *transaction) deletedData(e txn.Effect, changes []watch.Change) (dirs []string) {
	_, judged := t.tx.Modes[e.Resource]
	isPlainRemoval := !judged && !e.Purge && e.Leaves()
	if !e.PurgesFound && !isPlainRemoval {
		return nil
	}
	if e.PurgesFound {
		changes = slices.DeleteFunc(slices.Clone(changes), func(c watch.Change) bool { return changeset.Within(c.Path, dataPaths(t.verdict.evicts)...) })
		dirs = t.judged.foreignData(changes, func(c watch.Change) bool { return !pathclass.IsLog(c.Path) })
	}
	name, _ := t.db.Split(e.Resource)
	isDeleted := func(c watch.Change) bool {
		return c.After.Type == host.Absent && changeset.ComesBack(c.Path) && !changeset.IsSystem(c.Path)
	}
	held := map[string]bool{}
	for _, c := range changes {
		if isDeleted(c) && c.Before.Type == host.File && c.Before.Size > 0 {
			for _, dir := range host.Ancestors(c.Path) {
				held[dir] = true
			}
		}
	}
	for _, c := range changes {
		isItsOwn := c.Before.UID != 0 || c.Path == "/var/lib/"+name
		if isDeleted(c) && held[c.Path] && isItsOwn {
			dirs = append(dirs, c.Path)
		}
	}
	t.hasData[e.Resource] = t.hasData[e.Resource] || len(dirs) > 0
	return dirs
}

// restoreAccounts restores the accounts that a removal script deleted although their data is kept. Otherwise the next
// new account would reuse the ID, and own the data.
func (t *transaction) restoreAccounts(_ *watch.Log, by byPackage) error {
	isAccounts := func(c watch.Change) bool { return changeset.IsAccounts(c.Path) }
	deletesAccount := func(p changeset.Path) bool {
		p.Before, p.After = p.After, p.Before
		return len(changeset.NewAccounts(t.w, &p)) > 0
	}
	for _, e := range slices.Backward(t.tx.Effects) {
		if t.undoes(e.Resource) || (len(t.verdict.held[e.Resource]) == 0 && !t.hasData[e.Resource]) {
			continue
		}
		set, err := t.load("", slices.DeleteFunc(slices.Clone(by[e.Resource]), func(c watch.Change) bool { return !isAccounts(c) }))
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(set, deletesAccount) {
			continue
		}
		by[e.Resource] = slices.DeleteFunc(by[e.Resource], isAccounts)
		if err := t.revert(t.w, set); err != nil {
			return err
		}
	}
	return nil
}
