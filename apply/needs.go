package apply

import (
	"slices"

	"golem/plan"
)

// A needsGraph maps each leaf to the leaves that it needs directly.
type needsGraph map[string][]string

func newNeedsGraph(p *plan.Plan) needsGraph {
	g := needsGraph{}
	for _, leaf := range p.Leaves {
		if len(leaf.Needs) > 0 {
			g[leaf.Path] = leaf.Needs
		}
	}
	return g
}

// walk visits the given leaves and those that they need, each once. It goes on below a leaf only if visit returns true.
func (g needsGraph) walk(leaves []string, visit func(leaf string) bool) (visited map[string]bool) {
	visited = map[string]bool{}
	var descend func(leaves []string)
	descend = func(leaves []string) {
		for _, leaf := range leaves {
			if visited[leaf] {
				continue
			}
			visited[leaf] = true
			if visit(leaf) {
				descend(g[leaf])
			}
		}
	}
	descend(leaves)
	return visited
}

// all returns the given leaves, and all leaves that they need, directly or not.
func (g needsGraph) all(leaves []string) map[string]bool {
	return g.walk(leaves, func(string) bool { return true })
}

// failedNeeds returns the leaves that failed, among the given leaves and their direct or indirect dependencies. The
// search stops at a failed leaf, but continues through one that was skipped because a dependency failed.
func (r *Report) failedNeeds(needs []string) (failed []string) {
	hasFailed := func(l *LeafReport) bool { return l.hasEnded && l.Outcome != Settled && len(l.UnmetNeeds) == 0 }
	if len(needs) == 0 || !slices.ContainsFunc(r.Leaves, hasFailed) {
		return nil
	}
	r.needs.walk(needs, func(leaf string) bool {
		if l := r.leafByPath[leaf]; l != nil && hasFailed(l) {
			failed = append(failed, leaf)
			return false
		}
		return true
	})
	slices.Sort(failed)
	return failed
}
