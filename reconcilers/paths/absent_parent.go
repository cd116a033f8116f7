package paths

import (
	"golem/reconcilers/host"
	"golem/state"
)

// A file or link may be declared absent with glyphs beneath its path: that turns it into a directory. golem creates
// the directory like any parent, and the last wave removes it like any parent. The glyph's layer does not see it.

// hideParent takes a directory that stands in the place of an absent path out of the turn's view.
func (t *turn) hideParent() {
	t.hidesParent = t.now.Type == host.Dir && t.ignoresDirectory()
	if t.hidesParent {
		t.now = host.Nothing()
	}
}

// ignoresDirectory reports whether the directory at the path is no concern of the layers.
func (t *turn) ignoresDirectory() bool {
	was, is := t.surface.base, t.base
	switch {
	case forbidsFile(was) && forbidsFile(is):
		return true // whoever keeps the directory, no file or link is there
	case !t.isMadeParent():
		return false
	case was == nil:
		return forbidsFile(is)
	case is != nil:
		return isNothing(was.Glyph) && is.Glyph.Kind != DirectoryKind.Name
	}
	return isNothing(was.Glyph) && !t.originalNeedsPlace()
}

// forbidsFile reports whether a layer declares a file or link absent.
func forbidsFile(l *state.Layer) bool {
	return l != nil && isNothing(l.Glyph) && l.Glyph.Kind != DirectoryKind.Name
}

// isMadeParent reports whether golem created the path as a parent directory.
func (t *turn) isMadeParent() bool {
	body, ok := t.w.MadeDir(t.Resource)
	return ok && body.Made
}

// originalNeedsPlace reports whether the last layer goes, and its original can return only where nothing stands. An
// empty directory does not need that: the parent gets its mode and owner.
func (t *turn) originalNeedsPlace() bool {
	under := t.surface.under
	if !t.bares() || t.surface.base == nil || !t.surface.base.Changed {
		return false
	}
	return under.Type != host.Absent && (under.Type != host.Dir || under.Aside != "")
}

// waitsForParent reports whether the original returns in the last wave, after golem has removed its parent directory.
func (t *turn) waitsForParent() bool {
	if t.LastWave || t.now.Type != host.Dir || !t.originalNeedsPlace() {
		return false
	}
	return t.isMadeParent() && !t.w.Needed(t.Resource) && !onLeavingMount(t.w, t.Resource)
}

// withParent returns the wanted node, or the hidden directory if nothing is to take its place.
func (t *turn) withParent(want host.Node) host.Node {
	if t.hidesParent && want.Type == host.Absent {
		return t.onHost
	}
	return want
}
