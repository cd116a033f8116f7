package recursive

import (
	"cmp"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// If a glyph beneath a recursive directory sets a mode, owner or group, its value takes precedence over the directory's.

// claims records which of a path's mode, owner and group are set by other glyphs.
type claims struct {
	// declared holds the attributes that other glyphs will set after this run. recorded holds those that other glyphs have
	// already applied, and whose values from before golem they have saved.
	declared, recorded attrSet
}

func (c *claims) add(other claims) {
	c.declared, c.recorded = c.declared|other.declared, c.recorded|other.recorded
}

// inherited records which attributes a nested recursive directory or git checkout controls for all paths inside it.
type inherited struct{ dirs, files claims }

// attrsOf returns which of owner, group and mode a glyph sets. modeAttr is the name of the argument for the mode.
func attrsOf(g *scrolls.Glyph, modeAttr string) (set attrSet) {
	for a, name := range [attrCount]string{uid: "owner", gid: "group", mode: modeAttr} {
		if g.Attrs[name] != nil {
			set |= 1 << a
		}
	}
	return set
}

// claimsAt returns the attributes that other glyphs set on a path, and on the paths beneath it.
func (t *turn) claimsAt(path string, typ fileType, above inherited) (own claims, below inherited) {
	own, below = above.files, above
	if typ == directory {
		own = above.dirs
	}
	for _, key := range t.w.Claims(path) {
		g := t.w.InForce(key)
		if g == nil || !isLayer(g) {
			own.add(claims{allAttrs, allAttrs}) // glyphs like process and repository control all attributes of their files
			continue
		}
		own.declared |= attrsOf(g, "mode")
		if isRecursive(g) {
			below.dirs.declared |= attrsOf(g, "mode")
			below.files.declared |= attrsOf(g, "file_mode")
		}
	}
	if rec := t.w.Record(port.PathSort, path); rec != nil {
		for _, l := range rec.Layers {
			own.recorded |= attrsOf(l.Glyph, "mode")
		}
	}
	for _, h := range t.w.HoldersOf(path) {
		if h.Entry.Type != host.Dir || t.w.Owners(path).Any(port.AsMadeParent) {
			set := attrsOf(h.Layer.Glyph, "") | 1<<mode
			own.add(claims{set, set})
		}
	}
	if typ != directory {
		return own, below
	}
	for _, other := range t.others {
		if other.Root == host.Bytes(path) && isRecursive(other.glyph) {
			below.dirs.recorded |= attrsOf(other.glyph, "mode")
			below.files.recorded |= attrsOf(other.glyph, "file_mode")
		}
	}
	checkout := t.checkoutAt(path)
	own.add(checkout.dirs)
	below.dirs.add(checkout.dirs)
	below.files.add(checkout.files)
	return own, below
}

// isLayer reports whether a glyph manages a path, or part of a file, directly. Package paths implements those kinds.
func isLayer(g *scrolls.Glyph) bool {
	kind := port.KindOf(g.Kind)
	return kind != nil && kind.Sort == port.PathSort
}

// checkoutAt exempts the files in dir from chown if dir is a git checkout of a user other than the declared owner. git
// refuses to work in files that another user owns. A checkout without a `user` goes to the owner of its own path.
func (t *turn) checkoutAt(dir string) inherited {
	g := t.w.Declares("git", dir)
	if g == nil || (dir == t.root && g.Attrs["user"] == nil) {
		return inherited{}
	}
	user := cmp.Or(port.Str(g.Attrs, "user"), t.w.Host.UserName(t.w.Host.UID))
	id, err := t.w.Host.UserID(user)
	sameID := err == nil && id == t.want.uid
	sameName := t.glyph != nil && user == argumentsOf(t.glyph.Attrs).owner
	if sameID || sameName {
		return inherited{}
	}
	owner := claims{declared: 1 << uid}
	return inherited{owner, owner}
}
