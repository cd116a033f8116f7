package dpkg

import (
	"maps"
	"slices"
)

// A Graph follows the dependencies among a set of packages.
type Graph struct {
	packages map[string]*Package
	// providers maps a package name, real or virtual, to the sorted keys of the packages that supply it.
	providers map[string][]string
}

// NewGraph indexes packages. The graph's methods identify each package by its key in the map.
func NewGraph(packages map[string]*Package) *Graph {
	g := &Graph{packages, map[string][]string{}}
	for _, key := range slices.Sorted(maps.Keys(packages)) {
		p := packages[key]
		g.providers[p.Name] = append(g.providers[p.Name], key)
		for _, r := range p.Provides {
			g.providers[r.Name] = append(g.providers[r.Name], key)
		}
	}
	return g
}

// Reach returns the root packages and all packages reachable from them, ignoring versions. The first callback selects a
// package's edges, like its Depends. The second can reject an edge by returning false.
func (g *Graph) Reach(
	roots []string, relations func(*Package) [][]Relation, follows func(from, to string, r Relation) bool,
) map[string]bool {
	reached := map[string]bool{}
	for _, root := range roots {
		reached[root] = true
	}
	for queue := slices.Clone(roots); len(queue) > 0; queue = queue[1:] {
		from := queue[0]
		if g.packages[from] == nil {
			continue
		}
		for _, r := range slices.Concat(relations(g.packages[from])...) {
			for _, to := range g.providers[r.Name] {
				if !reached[to] && follows(from, to, r) {
					reached[to] = true
					queue = append(queue, to)
				}
			}
		}
	}
	return reached
}

// Broken finds the packages that would break if the given packages were removed. It maps each to one dependency that it
// loses.
func (g *Graph) Broken(gone map[string]bool) map[string]string {
	broken := map[string]string{}
	for key, p := range g.packages {
		if gone[key] {
			continue
		}
		for _, alternatives := range p.Depends {
			if lost := g.lost(alternatives, gone); lost != "" {
				broken[key] = lost
				break
			}
		}
	}
	return broken
}

// lost returns the removed package that leaves a dependency unmet, or the first by key if there are several. It returns
// "" if the dependency is still met, or never was.
func (g *Graph) lost(alternatives []Relation, gone map[string]bool) string {
	lost := ""
	for _, r := range alternatives {
		for _, key := range g.providers[r.Name] {
			if !g.packages[key].Satisfies(r) {
				continue
			}
			if !gone[key] {
				return ""
			}
			if lost == "" || key < lost {
				lost = key
			}
		}
	}
	return lost
}
