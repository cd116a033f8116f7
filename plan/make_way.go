package plan

import (
	"math"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// needsGone returns the first leaf that declares something which cannot be while an object of this type stands at
// a path: a file is not edited through a link that goes, and nothing is put into what is no directory. Without such
// a leaf it returns math.MaxInt.
func (m *maker) needsGone(r *resource, is host.Type) int {
	first := math.MaxInt
	if is != host.File {
		first = r.firstSet()
	}
	if is == host.Dir || r.sort != port.PathSort {
		return first
	}
	if m.within == nil {
		m.within = map[string]int{}
		for _, other := range m.resources {
			leaf := other.firstSet()
			if other.sort != port.PathSort || leaf == math.MaxInt {
				continue
			}
			for _, dir := range host.Ancestors(other.name) {
				if was, ok := m.within[dir]; !ok || leaf < was {
					m.within[dir] = leaf
				}
			}
		}
	}
	if leaf, ok := m.within[r.name]; ok {
		first = min(first, leaf)
	}
	return first
}

// firstSet returns the first leaf that declares something of the resource; math.MaxInt for none.
func (r *resource) firstSet() int {
	if i := slices.IndexFunc(r.wants, func(w *want) bool { return len(w.Set) > 0 }); i >= 0 {
		return r.wants[i].leaf
	}
	return math.MaxInt
}
