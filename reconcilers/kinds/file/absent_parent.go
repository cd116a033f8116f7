package file

import (
	"golem/reconcilers/host"
	"golem/state"
)

// A scroll may declare a file or link absent, and declare other glyphs beneath its path. The path then becomes a
// directory, which golem creates and cleans up like any other parent directory. The absent glyph ignores that
// directory.

// hideParent treats the path as missing if a file or link is declared absent there, and only a directory exists.
func (o *observer) hideParent() {
	o.hidesParent = o.current.Type == host.Dir && o.ignoresDirectory()
	if o.hidesParent {
		o.current = host.Nothing()
	}
}

// ignoresDirectory reports whether a directory may stay at the path, although the path is, or was, declared absent.
func (o *observer) ignoresDirectory() bool {
	was, is := o.recorded.base, o.base
	switch {
	case forbidsFile(was) && forbidsFile(is):
		return true // a directory is neither a file nor a link, whoever created it
	case !o.isMadeParent():
		return false
	case was == nil:
		return forbidsFile(is)
	case is != nil:
		return isNothing(was.Glyph) && is.Glyph.Kind != DirectoryKind.Name
	}
	return isNothing(was.Glyph) && !o.originalNeedsPlace()
}

// forbidsFile reports whether l is a file or link with ensure = "absent". l may be nil.
func forbidsFile(l *state.Layer) bool {
	return l != nil && isNothing(l.Glyph) && l.Glyph.Kind != DirectoryKind.Name
}

// originalNeedsPlace reports whether the path's last glyph is being undone, and the path must be cleared to restore the
// file, link or non-empty directory from before golem. Restoring an empty directory needs no clearing: the directory
// that is there now just gets the old mode and owner.
func (s *stack) originalNeedsPlace() bool {
	under := s.recorded.beforeBase
	if !s.leavesNoLayers() || s.recorded.base == nil || !s.recorded.base.Changed {
		return false
	}
	return under.Type != host.Absent && (under.Type != host.Dir || under.Aside != "")
}

// waitsForParent reports whether restoring the original must wait for the cleanup at the end of the run, which removes
// the parent directory that golem created at the same path.
func (o *observed) waitsForParent() bool {
	if o.LastWave || o.current.Type != host.Dir || !o.originalNeedsPlace() {
		return false
	}
	return o.isMadeParent() && !o.w.Needed(o.Resource) && !onLeavingMount(o.w, o.Resource)
}

// withParent returns the given desired state, with one exception. If that state is "absent" and the path has a directory
// that may stay (see ignoresDirectory), it returns that directory, so that it is not deleted.
func (o *observed) withParent(want host.Node) host.Node {
	if o.hidesParent && want.Type == host.Absent {
		return o.onHost
	}
	return want
}
