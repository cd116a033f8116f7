package plan

import (
	"math"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// firstObstructedLeaf returns the index of the first leaf that cannot be applied until the existing object at r is
// removed, or math.MaxInt if there is none. For example, a file must not be edited through a symlink that will be
// removed, and nothing can be created beneath a non-directory.
func (pl *planner) firstObstructedLeaf(r *resource, objectType host.Type) int {
	first := math.MaxInt
	if objectType != host.File {
		first = r.firstDeclaringLeaf()
	}
	if objectType == host.Dir || r.sort != port.PathSort {
		return first
	}
	if pl.firstLeafInDir == nil {
		pl.firstLeafInDir = map[string]int{}
		for _, other := range pl.resources {
			leaf := other.firstDeclaringLeaf()
			if other.sort != port.PathSort || leaf == math.MaxInt {
				continue
			}
			for _, dir := range host.Ancestors(other.name) {
				if was, ok := pl.firstLeafInDir[dir]; !ok || leaf < was {
					pl.firstLeafInDir[dir] = leaf
				}
			}
		}
	}
	if leaf, ok := pl.firstLeafInDir[r.name]; ok {
		first = min(first, leaf)
	}
	return first
}

// firstDeclaringLeaf returns the index of the first leaf that declares a glyph on the resource, or math.MaxInt.
func (r *resource) firstDeclaringLeaf() int {
	if i := slices.IndexFunc(r.tasks, func(task *leafTask) bool { return len(task.Set) > 0 }); i >= 0 {
		return r.tasks[i].leafIndex
	}
	return math.MaxInt
}
