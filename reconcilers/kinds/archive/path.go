package archive

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kit/place"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// file plans a path whose archive entry is a file or a link.
func (t *turn) file(p *plannedPath) error {
	if claims := t.w.Claims(p.abs); len(claims) > 0 {
		return t.declaredTwice(p.glyph, claims[0], p.abs)
	}
	if err := t.reach(p); err != nil {
		return t.wrong(p, err)
	}
	ours := p.old != nil && p.old.Type != host.Dir
	if err := t.refuse(p, ours); err != nil {
		return t.wrong(p, err)
	}
	found, err := t.original(p, ours)
	if err != nil {
		return err
	}
	p.found, p.isNew = found, !ours
	if p.to, err = t.wantedNode(p); err != nil {
		return err
	}
	wroteBefore := ours && p.old.Wrote
	p.wrote = wroteBefore || host.Differs(p.now, p.to) != "" || host.Differs(found, p.to) != ""
	if p.changes() && ours {
		t.keepChanged(p)
	}
	return nil
}

// wrong wraps an error about a path so that it points at the glyph's path argument.
func (t *turn) wrong(p *plannedPath, err error) error {
	return &port.AttrError{Glyph: p.glyph, Attr: "path", Summary: "Archive conflicts with an existing path", Err: err}
}

// refuse returns an error if the existing path must not be replaced by the archive's file or link.
func (t *turn) refuse(p *plannedPath, ours bool) error {
	at := host.Quoted(p.abs)
	wasArchiveDir := p.old != nil && p.old.Type == host.Dir
	hasHardLinks := p.now.Type == host.File && p.now.Links > 1
	switch {
	case inJournal(t.w, p.abs):
		return fmt.Errorf("%s is golem's own journal, and in the archive", at)
	case p.now.Type == host.Special:
		return fmt.Errorf("%s is a device, a socket or a pipe, and a %s in the archive; golem replaces none", at, p.want.Type)
	case p.now.Type == host.Dir && (!wasArchiveDir || !isOnlyParent(t.w, p.abs)):
		return fmt.Errorf("%s is a directory, and a %s in the archive; golem replaces no directory that was there", at, p.want.Type)
	case p.want.Type == host.Link && hasHardLinks && !ours:
		return fmt.Errorf("%s has %d names (hard links); a link in its place would part it from the others for good", at, p.now.Links)
	}
	return host.CheckFlags(p.abs, p.now)
}

// isOnlyParent reports whether golem made a directory, and no glyph declares it.
func isOnlyParent(w *port.World, dir string) bool {
	return w.Owners(dir)&(port.AsMadeParent|port.ByGlyph) == port.AsMadeParent
}

// reach checks that a path's parents are real directories, and that golem may replace an existing file at the path.
func (t *turn) reach(p *plannedPath) error {
	dir := path.Dir(p.abs)
	at, known := t.places[dir]
	if !known {
		for up := dir; host.Beneath(up, t.Resource); up = path.Dir(up) {
			over := t.paths[below(t.Resource, up)]
			if over != nil && over.now.Type != host.Dir && over.now.Type != host.Absent {
				if over.old != nil && over.old.Type != host.Dir {
					return nil // the old archive's file is replaced by a directory
				}
				return fmt.Errorf("%s cannot be: %s is a %s, not a directory", host.Quoted(p.abs), host.Quoted(up), over.now.Type)
			}
		}
		var err error
		if at, err = t.w.Resolve(path.Join(dir, replace.TempPrefix), false); err != nil {
			return err
		}
		t.places[dir] = at
	}
	if p.old != nil || p.now.Type == host.Absent {
		return nil
	}
	at.Real = p.abs
	return t.w.MayTouch(at)
}

// original returns a path's state before golem: the recorded state if an archive manages the path, else the current state.
func (t *turn) original(p *plannedPath, ours bool) (host.Node, error) {
	if ours {
		return originalNow(t.w, p.old.Beneath())
	}
	if p.now.Type == host.Dir || p.now.Type == host.Absent {
		return host.Nothing(), nil
	}
	n := p.now
	n.Provenance = place.Provenances(t.w)[p.abs]
	return n, nil
}

// originalNow returns the state that an undo should give a path, usually the saved state n. But n may have come with a
// package or user that golem added. If golem has since removed that package or user, the file must not come back, and
// the result is the path's state from before then.
func originalNow(w *port.World, n host.Node) (host.Node, error) {
	if n.Provenance == nil {
		return n, nil
	}
	there, err := place.BringerThere(w, place.Bringer(n.Provenance))
	if err != nil || there {
		return n, err
	}
	return n.Provenance.Before, nil
}

// wantedNode returns a path's target state: the entry's content and mode, and the declared owner. Other metadata stays.
func (t *turn) wantedNode(p *plannedPath) (host.Node, error) {
	var was *scrolls.Glyph
	if p.old != nil && p.old.Type != host.Dir {
		was = p.oldGlyph
	}
	n := host.Node{Type: p.want.Type, Mode: host.Any, UID: host.Any, GID: host.Any, Flags: host.Any, Size: p.want.Size, Hash: p.want.Hash, Target: p.want.Target}
	if n.Type == host.File && n.Size == 0 {
		n.Data = []byte{}
	}
	n, err := place.WithMetadata(t.w, n, p.glyph, was, p.found, p.now, p.want.Mode)
	if n.GID == host.Any {
		n.GID = groupIn(t.w, path.Dir(p.abs))
	}
	if n.Type == host.Link {
		n.Mode, n.Flags = host.Any, host.Any
	}
	if err != nil || n.Type == host.Link {
		return n, err
	}
	n.Mode = p.want.Mode
	if n.Xattrs != nil {
		n.Xattrs = host.WithMode(n.Xattrs, n.Mode)
	}
	if p.now.Type == host.File && (p.now.Links > 1 || p.now.Mount) {
		n.Links, n.Mount = p.now.Links, p.now.Mount // overwrite in place, because a rename would break the links or the mount
	}
	if p.now.Type != host.File || p.now.Hash != n.Hash {
		n.Mtime = t.times.timeFor(p) // only when the content changes, so that golem does not repair a mere touch(1)
	}
	return n, nil
}

// groupIn returns the group that the system gives to new files in a directory.
func groupIn(w *port.World, dir string) int {
	n, err := w.Look(dir)
	isSetgid := n.Mode != host.Any && n.Mode&0o2000 != 0
	if err == nil && n.Type == host.Dir && isSetgid {
		return n.GID
	}
	return w.Host.GID
}

// keepChanged requests a backup of a file that somebody edited by hand, before golem overwrites or removes it.
func (t *turn) keepChanged(p *plannedPath) {
	hasContent := p.now.Type == host.File || p.now.Type == host.Link
	if hasContent && !p.old.Left(p.now) && !place.IsOneOf(p.now, p.old.Beneath(), p.to) {
		t.Displaces = append(t.Displaces, port.KeptNote(p.abs, p.now, "changed by hand since golem wrote it"))
	}
}

// release plans a path that the archive no longer contains. Normally the path returns to its state from before golem.
func (t *turn) release(p *plannedPath) error {
	if len(t.w.Claims(p.abs)) > 0 {
		_, predicted := t.w.Planned(p.abs)
		if t.w.HasPathRecord(p.abs) || (t.prepared && predicted) {
			p.left, p.handedOver = true, true // the other glyph has already taken the path over
			return nil
		}
	}
	if !p.old.Wrote {
		p.left = true
		return nil
	}
	found, err := originalNow(t.w, p.old.Beneath())
	if err != nil {
		return err
	}
	why := ""
	switch p.now.Type {
	case host.Dir, host.Special:
		why = host.PlaceTaken(p.now.Type)
	case host.Absent:
		if off := place.MovedOff(t.w, p.abs); off != "" {
			why = place.NotRestored + off
		}
	}
	if why != "" {
		p.left = true
		if found.Type == host.File && found.Blob != "" {
			t.Displaces = append(t.Displaces, port.KeptNote(p.abs, found, why))
		}
		return nil
	}
	if err := host.CheckFlags(p.abs, p.now); err != nil {
		return err
	}
	p.found, p.to = found, found
	p.to.Provenance, p.to.Links, p.to.Mount = nil, 0, false
	mustWriteInPlace := p.now.Type == host.File && (p.now.Links > 1 || p.now.Mount)
	if mustWriteInPlace && found.Type == host.File {
		p.to.Links, p.to.Mount = p.now.Links, p.now.Mount
	}
	if p.changes() {
		t.keepChanged(p)
	}
	return nil
}

// dir plans a path whose archive entry is a directory. A directory that existed before golem stays unchanged.
func (t *turn) dir(p *plannedPath) error {
	declared := t.w.HasPathRecord(p.abs)
	for _, key := range t.w.Claims(p.abs) {
		if g := t.w.InForce(key); g != nil && g.Kind != "directory" {
			return t.declaredTwice(p.glyph, key, p.abs)
		}
		declared = true
	}
	if err := t.reach(p); p.abs != t.Resource && err != nil {
		return t.wrong(p, err)
	}
	ours := p.old != nil && p.old.Type != host.Dir
	want, err := dirNode(t.w, p.glyph, p.abs, p.want.Mode)
	if err != nil {
		return err
	}
	switch p.now.Type {
	case host.Absent:
		p.to = want
		if body, ok := t.w.MadeDir(p.abs); ok && !body.Made {
			p.to = body.Node // recreate the original directory, which somebody removed
		}
	case host.Dir:
		if !declared && isOnlyParent(t.w, p.abs) && !t.isSecond(p) {
			p.to.Mode, p.to.UID, p.to.GID = want.Mode, want.UID, want.GID
			p.to.Xattrs, p.to.Flags, p.to.Mtime = nil, host.Any, 0
			if t.leavesToDirectory(p, "owner") {
				p.to.UID = p.now.UID
			}
			if t.leavesToDirectory(p, "group") {
				p.to.GID = p.now.GID
			}
		}
	default:
		if !ours {
			return t.wrong(p, fmt.Errorf("%s is a %s, and a directory in the archive", host.Quoted(p.abs), p.now.Type))
		}
		found, err := originalNow(t.w, p.old.Beneath())
		if err != nil {
			return err
		}
		if found.Type != host.Absent {
			return t.wrong(p, fmt.Errorf("%s was a %s before golem, and is a directory in the archive", host.Quoted(p.abs), found.Type))
		}
		p.to = want
		t.keepChanged(p)
	}
	return nil
}

// leavesToDirectory reports whether a path gets its "owner" or "group" (attr) from a directory glyph above it that has
// recursive = true. It is false if the archive's glyph sets that attribute itself.
func (t *turn) leavesToDirectory(p *plannedPath, attr string) bool {
	if p.glyph.Attrs[attr] != nil {
		return false
	}
	for _, dir := range host.Ancestors(p.abs) {
		for _, key := range t.w.Claims(dir) {
			if g := t.w.InForce(key); g != nil && port.IsTrue(g, "recursive") && g.Attrs[attr] != nil {
				return true
			}
		}
	}
	return false
}

// dirNode returns the target state of a directory in g's archive.
func dirNode(w *port.World, g *scrolls.Glyph, dir string, mode int) (host.Node, error) {
	n := host.Node{Type: host.Dir, Mode: mode, UID: w.Host.UID, GID: groupIn(w, path.Dir(dir)), Flags: host.Any}
	if w.Host.UID != 0 {
		n.UID, n.GID = host.Any, host.Any // only root can change owners
	}
	return n, place.SetOwner(w, &n, g)
}

// isSecond reports whether another archive with the same directory decides its mode and owner. The archive whose glyph key
// sorts first wins.
func (t *turn) isSecond(p *plannedPath) bool {
	for key, resource := range t.otherHolders(p) {
		if key < p.glyph.Key && !t.givesUp(key, below(resource, p.abs)) {
			return true
		}
	}
	return false
}

// givesUp reports whether an archive's new version no longer contains the named directory. It is false if the archive's
// entries are not cached: planning reads every changed archive, so this archive must be unchanged.
func (t *turn) givesUp(key scrolls.Key, name string) bool {
	list := cacheOf(t.w.Host).list(listIDOf(t.w.InForce(key)))
	if list == nil {
		return false
	}
	i, has := slices.BinarySearchFunc(list.Entries, name, func(e port.ArchiveEntry, name string) int {
		return strings.Compare(string(e.Path), name)
	})
	return !has || list.Entries[i].Type != host.Dir
}

// otherHolders returns the destination of each other archive that contains the same directory and is still declared.
func (t *turn) otherHolders(p *plannedPath) map[scrolls.Key]string {
	all := map[scrolls.Key]string{}
	add := func(key scrolls.Key, resource string) {
		if t.Drop[key] == nil && t.wants[key] == nil && t.w.InForce(key) != nil {
			all[key] = resource
		}
	}
	for key, held := range t.held {
		if slices.ContainsFunc(held.Entries, func(e port.HeldEntry) bool { return e.Type == host.Dir && string(e.Path) == below(t.Resource, p.abs) }) {
			add(key, t.Resource)
		}
	}
	for _, h := range t.w.HoldersOf(p.abs) {
		if h.Resource != t.Resource && h.Entry.Type == host.Dir {
			add(h.Layer.Key, h.Resource)
		}
	}
	return all
}
