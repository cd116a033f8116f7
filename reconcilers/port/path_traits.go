package port

import (
	"encoding/json"
	"slices"

	"golem/reconcilers/host"
	"golem/scrolls"
	"golem/state"
)

// A PathChange is the way in which a glyph changes the path that its key begins with.
type PathChange int

// The key of a kind without a Change counts like that of ChangesOtherwise.
const (
	// NoPath means that the key names no path, even if it begins with a slash.
	NoPath PathChange = iota + 1
	// WritesFile means that the glyph writes a whole file.
	WritesFile
	// WritesLink means that the glyph writes the target of a link.
	WritesLink
	// EditsFile means that the glyph changes a part of a file. The key of that file fires for the glyph, too.
	EditsFile
	// WritesTree means that the glyph writes files anywhere beneath the path.
	WritesTree
	// ChangesOtherwise covers all other changes, like those of a directory, an ACL or a mount.
	ChangesOtherwise
)

// A PathTraits relates a kind's glyphs to the paths in triggers (docs/design/triggers.md).
type PathTraits struct {
	Change PathChange
	// File, if set, is the path that every glyph changes, whatever its key says.
	File string
	// ReachesDown, if set, reports whether a glyph may change paths beneath its own. attrs is nil if only the key is known.
	// WritesTree needs none.
	ReachesDown func(key scrolls.Key, attrs scrolls.Attrs) bool
	// Changed, if set, lists the real paths that a step changes. Without that list, each step changes all of the glyph's tree,
	// and all files of Claims.Writes. CompareStates makes such a function.
	Changed func(s *state.Step) (paths []string, isKnown bool)
}

// HasTree reports whether a glyph may change paths beneath its own. attrs is nil if only the key is known.
func (p PathTraits) HasTree(key scrolls.Key, attrs scrolls.Attrs) bool {
	return p.Change == WritesTree || (p.ReachesDown != nil && p.ReachesDown(key, attrs))
}

// ChangedBy calls Changed, if the kind has it.
func (p PathTraits) ChangedBy(s *state.Step) (paths []string, isKnown bool) {
	if p.Changed == nil {
		return nil, false
	}
	return p.Changed(s)
}

// CompareStates returns a Path.Changed for a kind of package single, whose state has the type S. files returns the nodes in a
// state by their paths, and may leave out the absent ones. A path has changed if its content has.
func CompareStates[S any](files func(resource string, s S) map[string]host.Node) func(*state.Step) ([]string, bool) {
	return func(s *state.Step) (paths []string, isKnown bool) {
		var from, to S
		if json.Unmarshal(s.Inverse, &from) != nil || json.Unmarshal(s.Expect, &to) != nil {
			return nil, false
		}
		before, after := files(s.Resource, from), files(s.Resource, to)
		for _, nodes := range []map[string]host.Node{before, after} {
			for file := range nodes {
				if !orNothing(before[file]).SameContent(orNothing(after[file])) {
					paths = append(paths, file)
				}
			}
		}
		return slices.Compact(slices.Sorted(slices.Values(paths))), true
	}
}

func orNothing(n host.Node) host.Node {
	if n.Type == "" {
		return host.Nothing()
	}
	return n
}
