package recursive

import (
	"fmt"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/access"
	"golem/reconcilers/port"
)

// decide plans the new owner, group and mode of one path, and the values that the journal keeps for its undo.
func (t *turn) decide(v visit) error {
	old := t.entryOf(v)
	if err := t.observe(&v, old); err != nil {
		return err
	}
	original, err := t.originalOf(v, old)
	if err != nil {
		return err
	}
	want := t.wanted(v, old)
	change := entry{path: v.path, typ: v.typ, inode: v.inode, links: v.links, from: v.meta, to: v.meta}
	kept := entry{path: v.path, typ: v.typ, inode: v.inode, from: original.from, lost: original.lost}
	yields := t.yields(v)
	setsMode := want[mode] != host.Any && !yields.has(mode)
	for a := range attrCount {
		isRecorded, isDeclared := old != nil && old.attrs.has(a), want[a] != host.Any
		switch {
		case isDeclared && !yields.has(a):
			change.to[a], kept.to[a] = want[a], want[a]
			kept.attrs |= 1 << a
		case isRecorded && (isDeclared || v.claims.recorded.has(a)):
			kept.to[a] = old.to[a]
			kept.attrs |= 1 << a
		case isRecorded && v.meta[a] == old.to[a]:
			change.to[a] = old.from[a]
		case isRecorded && v.meta[a] != old.from[a] && old.from[a] != old.to[a]:
			t.tally.changedSince.add(t.relative(v.path))
		}
	}
	if v.typ == regular {
		if err := t.decidePrivileges(v, setsMode, &change, &kept); err != nil {
			return err
		}
	}
	if kept.attrs != 0 {
		t.keep(&kept)
	}
	t.tally.count(t.relative(v.path), v.typ, want, yields)
	if change.from == change.to && change.lost == nil && change.gained == nil {
		return nil
	}
	t.changes.add(&change)
	t.tally.changed.add(t.relative(v.path))
	t.movesOthers = t.movesOthers || t.w.Owners(v.path).Any(port.ByGlyph|port.ByArchive|port.ByCheckout) || len(t.w.Claims(v.path)) > 0
	return t.refuse(v, change)
}

// entryOf returns the recorded entry of a path, or nil. It finds a renamed file by its inode.
func (t *turn) entryOf(v visit) *entry {
	e := t.recorded.at(v.path)
	if e != nil && e.typ != v.typ {
		e = nil
	}
	if (e != nil && e.inode == v.inode) || v.inode.born == 0 {
		return e
	}
	if t.byInode == nil {
		t.byInode = make(map[inode]*entry, len(t.recorded))
		for i := range t.recorded {
			t.byInode[t.recorded[i].inode] = &t.recorded[i]
		}
	}
	if moved := t.byInode[v.inode]; moved != nil && moved.typ == v.typ {
		return moved
	}
	return e
}

// observe sets v's owner and mode to their values after the run's earlier changes, and without golem's ACL entries.
func (t *turn) observe(v *visit, old *entry) error {
	grants, err := access.On(t.w, v.path)
	if err != nil {
		return err
	}
	if len(grants.Access) > 0 {
		likely := []int{t.wanted(*v, old)[mode]}
		if old != nil && old.attrs.has(mode) {
			likely = append(likely, old.to[mode])
		}
		err = t.inspect(*v, func(o *object) error {
			_, err := o.readGrants(t.w, likely...)
			v.meta[mode] = o.meta[mode]
			return err
		})
	}
	for _, changes := range t.foreseen {
		if e := changes.at(v.path); e != nil {
			v.meta = e.to
			if e.lost != nil {
				v.bits = 0
			}
		}
	}
	return err
}

// inspect opens a path that the walk found, and passes it to the callback. It skips a path that was removed or replaced
// since.
func (t *turn) inspect(v visit, do func(*object) error) error {
	o, err := openObject(t.w, v.path)
	if o == nil {
		return err
	}
	defer o.close()
	if o.inode != v.inode || o.typ != v.typ {
		return nil
	}
	return do(o)
}

// wanted returns the owner, group and mode that the glyph declares for a path.
func (t *turn) wanted(v visit, old *entry) meta {
	own := v.meta[mode]
	isLeft := old != nil && old.attrs.has(mode) && own == old.to[mode]
	if isLeft && t.before.AllExecutable {
		own = old.from[mode]
	}
	return t.want.on(v.typ, own&0o111 != 0)
}

// yields returns the attrs that golem does not set on a path, because other glyphs do.
func (t *turn) yields(v visit) attrSet {
	set := v.claims.declared
	if t.w.Applying {
		set |= v.claims.recorded // a glyph that is being removed still counts until it is undone
	}
	if set.has(mode) && v.bits != 0 {
		return allAttrs // a chown would clear the setuid or setgid bit that the other glyph declares
	}
	return set
}

// originalOf returns the owner, group, mode and privileges (like setuid) that an undo should give a path. These are its
// values from before golem. If somebody has replaced the file, its values that differ from golem's are used instead.
func (t *turn) originalOf(v visit, old *entry) (entry, error) {
	original := entry{from: v.meta}
	for _, other := range t.others {
		e, err := other.entryAt(t.w, v.path, v.typ)
		if err != nil {
			return original, err
		}
		if e != nil {
			original.takeOriginal(e, v.meta)
		}
	}
	if old == nil {
		return original, nil
	}
	original.takeOriginal(old, v.meta)
	for a := range attrCount {
		if old.attrs.has(a) && (old.inode == v.inode || v.claims.recorded.has(a)) {
			original.from[a] = old.from[a]
		}
	}
	return original, nil
}

// takeOriginal sets e.from to the owner, group and mode from before golem, skipping any that somebody has changed since.
func (e *entry) takeOriginal(recorded *entry, now meta) {
	for a := range attrCount {
		if recorded.attrs.has(a) && recorded.to[a] == now[a] {
			e.from[a] = recorded.from[a]
		}
	}
	if recorded.lost != nil {
		e.lost = recorded.lost
	}
}

// decidePrivileges records the setuid and setgid bits and capabilities that a change clears or restores.
func (t *turn) decidePrivileges(v visit, setsMode bool, change, kept *entry) error {
	chowns := !change.from.sameOwner(change.to)
	mayLose := chowns || (setsMode && v.bits != 0)
	if !mayLose && (kept.lost == nil || !kept.lost.ownedAs(change.to)) {
		return nil
	}
	return t.inspect(v, func(o *object) (err error) {
		has := privileges{Bits: v.bits, UID: v.meta[uid], GID: v.meta[gid]}
		if has.Capabilities, err = o.xattr(capabilityAttr); err != nil {
			return err
		}
		keepsCapabilities := !chowns && has.Capabilities != nil
		if !chowns {
			has.Capabilities = nil
		}
		loses := mayLose && (has.Bits != 0 || has.Capabilities != nil)
		back := missing(kept.lost, change.to, setsMode, keepsCapabilities)
		if !loses && back == nil {
			return nil
		}
		if has.Hash, err = o.hash(); err != nil {
			return err
		}
		if back != nil {
			t.restorePrivileges(back, has.Hash, change, kept)
		}
		if loses {
			change.lost, kept.lost = &has, withLost(kept.lost, has)
			t.tally.losePrivileges.add(t.relative(v.path))
		}
		return nil
	})
}

// missing returns the setuid and setgid bits and capabilities that an earlier chown cleared, and that can be restored
// now. It returns nil if there are none, or if the file will not have its former owner.
func missing(lost *privileges, owner meta, setsMode, hasCapabilities bool) *privileges {
	if lost == nil || !lost.ownedAs(owner) {
		return nil
	}
	back := *lost
	if setsMode {
		back.Bits = 0
	}
	if hasCapabilities {
		back.Capabilities = nil
	}
	if back.Bits == 0 && back.Capabilities == nil {
		return nil
	}
	return &back
}

// restorePrivileges plans to restore a file's privileges, unless its content has changed: another user may have had write access
// meanwhile.
func (t *turn) restorePrivileges(back *privileges, hash string, change, kept *entry) {
	if back.Hash != hash {
		kept.lost = nil
		t.tally.forfeit.add(t.relative(change.path))
		return
	}
	change.gained = back
	if back.Bits == kept.lost.Bits {
		kept.lost = nil
	}
}

// withLost combines the setuid and setgid bits and capabilities that a file lost in an earlier chown with those it loses
// now.
func withLost(original *privileges, more privileges) *privileges {
	if original == nil || original.Hash != more.Hash {
		return &more
	}
	both := *original
	if both.Capabilities == nil && both.UID == more.UID && both.GID == more.GID {
		both.Capabilities = more.Capabilities
	}
	return &both
}

// refuse returns an error if the change would fail: the file is immutable or append-only, or golem needs to be root.
func (t *turn) refuse(v visit, change entry) error {
	if err := host.CheckFlags(v.path, host.Node{Flags: v.flags}); err != nil {
		return err
	}
	if own := t.w.Host.UID; own != 0 && (change.from[uid] != own || change.to[uid] != own) {
		return fmt.Errorf("change %s: only root changes the files of others, or gives files to them. Run golem as root", host.Quoted(v.path))
	}
	return nil
}
