package layout

import (
	"path"
	"slices"
)

// ElideInnerPaths shortens a long, sorted list: "…" replaces the paths whose parent and child are both listed.
// Otherwise the parents of one deep path fill a screen.
func ElideInnerPaths(names []string) []string {
	const shortList = 8
	if len(names) <= shortList {
		return names
	}
	hasChild := map[string]bool{}
	for _, name := range names {
		hasChild[path.Dir(name)] = true
	}
	shown := slices.Clone(names)
	for i, name := range names {
		if _, hasParent := slices.BinarySearch(names, path.Dir(name)); hasParent && hasChild[name] {
			shown[i] = "…"
		}
	}
	return slices.Compact(shown)
}
