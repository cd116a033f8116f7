package upgrade

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"syscall"

	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/undo/changeset"
	"golem/reconcilers/undo/watch"
)

// This file works out which files to restore, from the log of an upgrade or rollback and the host's current state.

// readLists reads the packages' old file lists from the log, and finds the paths that other packages have taken over since.
func (r *restorer) readLists() error {
	r.lists, r.taken = map[string][]string{}, map[string]string{}
	for _, c := range slices.Concat(r.log.Changes, r.log.Others) {
		name := r.db.OwnerOf(c.Path)
		if !r.back[name] || path.Ext(c.Path) != ".list" || r.lists[name] != nil {
			continue
		}
		list, err := textOf(c.Before)
		if err != nil {
			return err
		}
		r.lists[name] = strings.Split(strings.TrimSuffix(list, "\n"), "\n")
	}
	for _, c := range slices.Concat(r.log.Changes, r.log.Others) {
		isNewer := func(name string) bool {
			return !r.back[name] && r.status.before.Package(name).Version != r.db.State(name).Version
		}
		if at := slices.IndexFunc(r.shipment.Shippers[c.Path], isNewer); at >= 0 && c.Ahead {
			r.taken[c.Path] = r.shipment.Shippers[c.Path][at]
		}
	}
	return nil
}

// takenFrom maps each path of a package's old version that another package now owns to that owner.
func (r *restorer) takenFrom(name string) map[string]string {
	all := map[string]string{}
	for i := 0; i < len(r.lists[name]) && len(r.taken) > 0; i++ {
		listed := r.lists[name][i]
		other := r.taken[dpkg.RealPath(r.w.Host, listed)]
		if own, _ := r.db.Split(name); other != "" && r.db.Packages[other].Name != own { // architectures share files
			all[listed] = other
		}
	}
	return all
}

// sortPaths fills r.shipped with the paths of the packages to roll back, and r.left with those of the skipped packages.
func (r *restorer) sortPaths() error {
	r.shipped, r.left = map[string]bool{}, map[string]bool{}
	for _, c := range slices.Concat(r.log.Changes, r.log.Others) {
		if c.Ahead {
			r.shipped[c.Path] = true
		}
	}
	infos, err := infoFiles(r.w.Host, r.db, slices.Collect(maps.Keys(r.back)))
	for _, at := range infos {
		r.shipped[at] = true
	}
	for name := range r.stay {
		for _, at := range slices.Concat(r.shipment.Paths[name], r.lists[name]) {
			r.left[dpkg.RealPath(r.w.Host, at)] = true
		}
	}
	for name := range r.back {
		for _, at := range r.shipment.Paths[name] {
			r.shipped[at] = true
		}
	}
	for name := range r.back {
		for _, at := range slices.Concat(r.status.before.Package(name).ConffilePaths(), r.status.now.Package(name).ConffilePaths()) {
			delete(r.shipped, dpkg.RealPath(r.w.Host, at))
		}
	}
	return err
}

// changeSet returns the file changes to undo. For shipped files, After is the current content, so that they are restored even
// if edited.
func (r *restorer) changeSet() ([]changeset.Path, error) {
	h := r.w.Host
	changes, err := r.loggedChanges()
	if err != nil {
		return nil, err
	}
	dirs := h.NewDirs()
	defer dirs.Close()
	set := changeset.ComposeAll(h, r.w.Blobs, changes)
	firstName := map[string]host.Bytes{}
	r.backups, r.heldBack, r.lostEdits = nil, nil, nil
	for i := range set {
		p, at := &set[i], string(set[i].Path)
		if was := p.Before; was.Type == host.File && was.Links > 1 && r.shipped[at] {
			file := fmt.Sprint(was.Hash, was.Mtime, was.Mode, was.Links)
			if p.LinkBefore = firstName[file]; p.LinkBefore == "" {
				firstName[file] = p.Path
			}
		}
		if err := r.followGlyphs(p); err != nil {
			return nil, err
		}
		r.keepLaterChanges(p)
		if !r.shipped[at] || r.leaves(p) || r.isAsLeft(dirs, p) {
			continue
		}
		now, err := changeset.Look(h, dirs, at)
		if err != nil {
			return nil, err
		}
		if now.Type == host.Dir || now.Type == host.Special {
			continue
		}
		isEdited := now.Type == host.File && !now.SameContent(p.After) && !now.SameContent(p.Before)
		if isEdited && !replace.Exempt(at, now) && !host.Beneath(at, dpkg.Dir) {
			r.backups = append(r.backups, backup{changeset.Path{Path: p.Path, Before: now}, "changed since the upgrade"})
		}
		p.After = now
	}
	return set, nil
}

// keepLaterChanges carries later changes into the content to restore: a new owner or mode, and for a dpkg file list, the
// removal of paths that another package took over.
func (r *restorer) keepLaterChanges(p *changeset.Path) {
	at := string(p.Path)
	if name := r.db.OwnerOf(at); name != "" && path.Ext(at) == ".list" {
		if taken := r.takenFrom(name); len(taken) > 0 {
			list := slices.DeleteFunc(slices.Clone(r.lists[name]), func(listed string) bool { return taken[listed] != "" })
			p.Before, p.Packed = host.WithContent(p.Before, []byte(strings.Join(list, "\n")+"\n")), false
		}
	}
	st, err := lstat(r.w.Host, at)
	isReplacedFile := p.Before.Type == host.File && p.After.Type == host.File
	if err != nil || !st.Mode().IsRegular() || !isReplacedFile {
		return
	}
	const modeBits = 0o7777
	now := st.Sys().(*syscall.Stat_t)
	if mode := int(now.Mode) & modeBits; mode != p.After.Mode {
		if int(now.Uid) != p.Before.UID && now.Uid != 0 { // the file's present owner may have set these bits
			mode &^= changeset.SetID &^ p.Before.Mode
		}
		p.Before.Mode = mode
	}
	if int(now.Uid) != p.After.UID || int(now.Gid) != p.After.GID {
		p.Before.UID, p.Before.GID = int(now.Uid), int(now.Gid)
	}
}

// isAsLeft reports whether a path still has the size and mtime that the log last recorded. This is only a shortcut:
// planning the undo compares the content anyway.
func (r *restorer) isAsLeft(dirs *host.Dirs, p *changeset.Path) bool {
	st, err := lstat(r.w.Host, string(p.Path))
	if err != nil {
		n, err := dirs.Look(string(p.Path))
		return err == nil && n.Type == host.Absent && p.After.Type == host.Absent
	}
	return st.Mode().IsRegular() && st.Size() == p.After.Size && st.ModTime().UnixNano() == p.After.Mtime
}

// loggedChanges returns the logged file changes. For an interrupted upgrade, it adds the shipped files that dpkg may have
// replaced or created without a complete log entry.
func (r *restorer) loggedChanges() (all []changeset.Path, err error) {
	diverted, err := r.divertedSince()
	add := func(c watch.Change) {
		if to := diverted[c.Path]; to != "" && (c.Ahead || r.shipped[to]) {
			c.Path, r.shipped[to] = to, true
		}
		all = append(all, changeset.Path{
			Path: host.Bytes(c.Path), Before: c.Before, After: c.After, Packed: c.Before.Src != nil, Temp: replace.TempNameOf(c.Path),
			Package: txn.KindName, // any package name turns off changeset's backups of configuration; restorer.generated selects them instead
		})
	}
	logged := map[string]bool{dpkg.StatusFile: true}
	for _, c := range r.log.Changes {
		logged[c.Path] = true
		if c.Path != dpkg.StatusFile && !r.isLogOrRuntimeChange(c) && !pathclass.IsEtcHistory(c.Path) {
			add(c)
		}
	}
	if r.isWhole || r.Back {
		return all, err
	}
	for _, c := range r.log.Others {
		if !logged[c.Path] && r.shipped[c.Path] {
			add(c)
		}
		logged[c.Path] = true
	}
	for at := range r.shipped {
		if !logged[at] && isFile(r.w.Host, at) && !r.shipment.ByOthers(at, r.back) {
			add(watch.Change{Path: at, Before: host.Nothing(), After: host.Nothing()})
		}
	}
	return all, err
}

// isLogOrRuntimeChange reports whether an undo skips a change because it affects an existing log file, or a file in /run
// that may be in use. The exceptions in /run are the upgrade's own lock files and /run/reboot-required.
func (r *restorer) isLogOrRuntimeChange(c watch.Change) bool {
	if !host.Beneath(c.Path, "/run") {
		return pathclass.IsLog(c.Path) && c.Before.Type == host.File && !r.shipped[c.Path]
	}
	isLock := r.Back || (c.Before.Type == host.Absent && c.After.Type == host.File && c.After.Size == 0) // a new empty file counts as a lock; a rollback (r.Back) removes only locks
	return r.hasBooted || (!isLock && !strings.HasPrefix(c.Path, rebootFlag))
}

// divertedSince returns the new location of each path that somebody moved with dpkg-divert after the run being undone.
func (r *restorer) divertedSince() (map[string]string, error) {
	all, err := dpkg.ReadDiversions(r.w.Host)
	places := map[string]string{}
	for _, d := range all {
		isOfTheStep := r.back[d.By] || r.stay[d.By]
		isLater := !d.IsLocal() && r.status.before[d.By] == ""
		if r.isWhole {
			isLater = !slices.Contains(r.Diverted, d.Path)
		}
		if isLater && !isOfTheStep {
			places[dpkg.RealPath(r.w.Host, d.Path)] = dpkg.RealPath(r.w.Host, d.To)
		}
	}
	return places, err
}

// leaves reports whether the undo skips a path: it belongs to a skipped or later package, a scroll manages it, or a user
// has deleted it.
func (r *restorer) leaves(p *changeset.Path) bool {
	at := string(p.Path)
	isDir := p.Before.Type == host.Dir || p.After.Type == host.Dir
	isLeft := r.stay[r.db.OwnerOf(at)] || (r.left[at] && !isDir)
	cameLater := func(name string) bool { return !r.back[name] && r.status.before[name] == "" }
	isTaken := r.taken[at] != "" || (!isDir && slices.ContainsFunc(r.shipment.Shippers[at], cameLater))
	if isLeft || isTaken || changeset.Within(at, bootLoaderDirs()...) {
		return true
	}
	if p.Made() && isDir {
		return r.shipment.ByOthers(at, r.back)
	}
	if !r.isWhole || p.After.Type == host.Absent || r.shipped[at] {
		return false
	}
	_, err := lstat(r.w.Host, at)
	return host.NoDir(err)
}
