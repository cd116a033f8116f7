package scripts

import (
	"fmt"
	"maps"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/system/passwd"
	"golem/reconcilers/undo/changeset"
)

// When a rollback reinstalls a package that golem removed, it restores the package's accounts, files and data before the
// scripts run, as if apt remove had left them. The restores are logged as the package's changes, so its next removal
// undoes them.

// A comeback holds the files, data and accounts that a rollback restores when it reinstalls a removed package.
type comeback struct {
	*removal
	effect txn.Effect
	// paths and trees are the files and data directories to restore. Their locations are free, and the journal has their content.
	paths []changeset.Path
	trees []tree
	// absent are the paths that were missing before the removal and still are. They are deleted if the installation
	// creates them.
	absent []changeset.Path
	// lost holds a message for each path that cannot be restored.
	lost []string
	// renumbered maps old user and group IDs to new ones, for accounts that cannot keep their ID.
	renumbered map[passwd.ID]int
}

// comebacks returns the files and accounts to restore for the packages that effects install. It never plans to overwrite a file.
func (v view) comebacks(effects []txn.Effect) (all []*comeback, err error) {
	removals, err := removalsOf(v.w)
	if err != nil {
		return nil, err
	}
	seen := map[host.Bytes]bool{} // packages share directories and data
	for _, e := range effects {
		if e.From.Installed() || (!e.To.Installed() && !e.RestoresFound) {
			continue
		}
		if saved, err := savedPurge(v.w, e.Resource); err != nil {
			return nil, err
		} else if saved != nil {
			removals[e.Resource] = saved
		}
		own := removals[e.Resource]
		if own == nil {
			continue
		}
		for _, resource := range slices.Sorted(maps.Keys(removals)) {
			r := removals[resource]
			isPredecessor := r.WasGone && r.Began != 0 && r.firstBegan() == own.firstBegan()
			if r != own && !isPredecessor {
				continue
			}
			delete(removals, resource)
			c := &comeback{removal: r, effect: e}
			if err := c.findPlaces(v, seen); err != nil {
				return nil, err
			}
			all = append(all, c)
		}
	}
	return all, nil
}

const (
	placeTaken    = "something else is in its place"
	backupDeleted = "its backup was deleted"
)

func (c *comeback) lose(at host.Bytes, why string) {
	c.lost = append(c.lost, host.Quoted(string(at))+" does not come back, because "+why)
}

func (c *comeback) findPlaces(v view, seen map[host.Bytes]bool) error {
	_, renumbered, err := changeset.AccountsBack(v.w, c.AccountFiles, c.Accounts)
	if err != nil {
		return err
	}
	c.renumbered = renumbered
	var data []string
	for _, t := range c.Trees {
		data = append(data, string(t.Path))
		if seen[t.Path] {
			continue
		}
		seen[t.Path] = true
		switch taken, err := v.isTaken(string(t.Path), len(c.renumbered) > 0); {
		case err != nil:
			return err
		case taken, t.Node.Type == host.Link && v.isDir(string(t.Path)):
			c.lose(t.Path, placeTaken+"; it stays in the backups")
		case t.Node.Type != host.Link && !v.hasBlob(t.Backup):
			c.lose(t.Path, backupDeleted)
		default:
			c.trees = append(c.trees, t)
		}
	}
	for _, p := range c.Deleted.Paths {
		if seen[p.Path] || changeset.Within(string(p.Path), data...) {
			continue
		}
		seen[p.Path] = true
		now, err := changeset.Look(v.w.Host, v.w.Dirs, string(p.Path))
		switch {
		case err != nil:
			return err
		case now.SameContent(p.Before):
		case now.Type != host.Absent:
			c.lose(p.Path, placeTaken)
		case p.Before.Type == host.File && !v.hasBlob(p.Before.Hash):
			c.lose(p.Path, backupDeleted)
		default:
			p.Before, p.Temp = c.withNewOwner(host.Stored(p.Before)), replace.TempName()
			c.paths = append(c.paths, p)
		}
	}
	return c.findAbsent(v)
}

func (c *comeback) findAbsent(v view) error {
	missing, restored := slices.Clone(c.Missing), changeset.Index(c.paths)
	for _, p := range c.paths {
		if p.Before.Type == host.File { // dpkg and ucf treat a restored file as the user's, and write their own version beside it
			missing = append(missing, p.Path+DistSuffix, p.Path+".ucf-dist")
		}
	}
	for _, at := range missing {
		now, err := v.w.Lstat(string(at))
		if err != nil {
			return err
		}
		if now.Type == host.Absent && restored[string(at)] == nil {
			c.absent = append(c.absent, changeset.Path{Path: at, Before: now})
		}
	}
	return nil
}

func (c *comeback) withNewOwner(n host.Node) host.Node {
	if id, changes := c.renumbered[passwd.ID{Number: n.UID}]; changes {
		n.UID = id
	}
	if id, changes := c.renumbered[passwd.ID{Group: true, Number: n.GID}]; changes {
		n.GID = id
	}
	return n
}

func (v view) hasBlob(hash string) bool {
	src, _, err := v.w.Blobs.OpenBlob(hash)
	return err == nil && src.Close() == nil
}

// isTaken reports whether the given directory contains a file that no glyph manages. With mustBeEmpty, any entry counts.
func (v view) isTaken(top string, mustBeEmpty bool) (taken bool, err error) {
	if mustBeEmpty && v.isDir(top) {
		names, err := v.w.Host.ReadDir(top)
		return len(names) > 0, err
	}
	err = walkFiles(v.w, top, func(at string) error {
		taken = taken || !v.w.HasPathRecord(at)
		return nil
	})
	return taken, err
}

// reportComebacks adds to the plan the files that a rollback restores with reinstalled packages, and those that it cannot.
func (f *forecaster) reportComebacks(v view) error {
	all, err := v.comebacks(f.Tx.Effects)
	for _, c := range all {
		if slices.Contains(f.Turns, c.effect.Resource) {
			c.report(f.detailsOf(c.effect.Resource))
		} else {
			c.report(f.detailsOf(f.Leader))
		}
	}
	return err
}

func (c *comeback) report(n *Details) {
	var files []string
	for _, p := range c.paths {
		if p.Before.Type == host.File && !pathclass.ToolNotes.Has(string(p.Path)) {
			files = append(files, string(p.Path))
		}
	}
	if len(files) > 0 {
		n.Reason += "; restores " + quotedList(files)
	}
	for _, t := range c.trees {
		n.Reason += "; its data comes back: " + t.text()
	}
	if len(c.lost) > maxListed {
		c.lost = append(c.lost[:maxListed], fmt.Sprintf("%d more files do not come back", len(c.lost)-maxListed))
	}
	n.Irreversible = append(n.Irreversible, c.lost...)
}

func (t tree) text() string {
	return dataText(changeset.Data{Path: string(t.Path), Size: t.Size, LeadsTo: string(t.Node.Target)})
}

// TakenPlaces returns a message for each purged data directory that a rollback does not restore, because its package was
// reinstalled meanwhile. Such a package is unchanged, so it has no plan entry to carry the message.
func TakenPlaces(w *port.World, db *dpkg.Database) (notes []string, err error) {
	removals, err := removalsOf(w)
	seen := map[host.Bytes]bool{}
	for _, resource := range slices.Sorted(maps.Keys(removals)) {
		if h := historyOf(w, resource); h != nil && h.Continues == removals[resource].firstBegan() {
			continue // an earlier rollback brought the data back
		}
		for _, t := range removals[resource].Trees {
			if db.State(resource).Installed() && !seen[t.Path] && (view{w: w}).hasBlob(t.Backup) {
				seen[t.Path] = true
				notes = append(notes, fmt.Sprintf("The purged data of %s stays in the backups, because the package was installed again: %s. "+
					"golem backups lists it.", resource, t.text()))
			}
		}
	}
	return notes, err
}

// putBack restores the accounts, the files and the data of packages before their scripts run.
func (t *transaction) putBack() (err error) {
	if t.returning, err = t.comebacks(t.tx.Effects); err != nil {
		return err
	}
	for _, c := range t.returning { // restore all accounts first: one package's data may be owned by another's account
		author, _ := t.db.Split(c.effect.Resource)
		accounts, _, err := changeset.AccountsBack(t.w, c.AccountFiles, c.Accounts)
		if err != nil {
			return err
		}
		if err := t.revertAs(author, accounts); err != nil {
			return err
		}
		if err := t.restoreTimes(t.w, c.Times); err != nil {
			return err
		}
	}
	for _, c := range t.returning {
		author, _ := t.db.Split(c.effect.Resource)
		if err := t.revertAs(author, c.earlyPaths()); err != nil {
			return err
		}
		for _, data := range c.trees {
			restore := func() error { return t.restoreTree(data) }
			if err := t.logChange(author, []string{string(data.Path)}, restore); err != nil {
				return err
			}
		}
	}
	t.w.Forget()
	for _, c := range t.returning { // keep files that only seemed missing because their directory had been moved to the backups
		c.absent = slices.DeleteFunc(c.absent, func(p changeset.Path) bool {
			now, err := t.w.Lstat(string(p.Path))
			return err != nil || now.Type != host.Absent
		})
	}
	return nil
}

// earlyPaths returns the paths to restore before the scripts run. It omits the symlinks and empty directory trees that
// the scripts create, because a script may fail if those already exist.
func (c *comeback) earlyPaths() []changeset.Path {
	early, own := map[string]bool{}, changeset.Index(c.paths)
	add := func(at host.Bytes) {
		for _, p := range append(host.Ancestors(string(at)), string(at)) {
			early[p] = own[p] != nil
		}
	}
	for _, at := range c.Added {
		add(at)
	}
	for _, t := range c.trees {
		add(t.Path)
	}
	for _, p := range c.paths {
		if p.Before.Type == host.File {
			add(p.Path)
		}
	}
	return slices.DeleteFunc(slices.Clone(c.paths), func(p changeset.Path) bool {
		at := string(p.Path)
		isInRestoredDir := p.Before.Type == host.Dir && !isProgramDir(at) && isUnder(at, early)
		return !early[at] && !isInRestoredDir
	})
}

// isProgramDir reports whether a directory is under /usr, where another version of its package may ship a symlink instead.
func isProgramDir(dir string) bool { return host.Beneath(dir, "/usr") }

// recallData is called when a rollback reinstalls a package. It copies the earlier installation's start time, users and
// data symlinks into h. golem needs them to find files that the package's services wrote outside its directories.
func (t *transaction) recallData(h *history, resource string) {
	for _, c := range t.returning {
		if c.effect.Resource != resource {
			continue
		}
		if !c.WasGone {
			h.Continues = c.firstBegan()
		}
		h.Users = append(h.Users, c.Users...)
		for _, a := range c.Accounts {
			if !a.Group {
				h.Users = append(h.Users, a.Name)
			}
		}
		for _, data := range c.Trees {
			if data.Node.Type == host.Link {
				h.Data = append(h.Data, string(data.Path))
			}
		}
	}
	h.Users = slices.Compact(slices.Sorted(slices.Values(h.Users)))
}

// restoreTree restores a data directory from the backups. If the directory is missing or empty, file owners are looked
// up by name, not by numeric ID. Otherwise it already holds files of glyphs, and the backup is added to those.
func (v view) restoreTree(t tree) error {
	k := port.KeptNote(string(t.Path), t.Node, dataReason)
	k.Blob = t.Backup
	if names, err := v.w.Host.ReadDir(k.Path); err == nil && len(names) > 0 {
		return port.RefillTree(v.w.Host, v.w.Blobs, &k)
	}
	return port.RestoreKept(v.w.Host, v.w.Blobs, &k, k.Path)
}
