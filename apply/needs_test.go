package apply

import (
	"fmt"
	"slices"
	"testing"

	"golem/plan"
)

// layeredLeaves returns blocks of leaves, each of which needs all leaves of the block before.
func layeredLeaves(blocks, width int) (p *plan.Plan, last []string) {
	p = &plan.Plan{}
	for block := range blocks {
		var paths []string
		for i := range width {
			leaf := &plan.Leaf{Path: fmt.Sprintf("b%d/l%d", block, i), Needs: last}
			p.Leaves, paths = append(p.Leaves, leaf), append(paths, leaf.Path)
		}
		last = paths
	}
	return p, last
}

func TestLayeredNeedsVisitEachLeafOnce(t *testing.T) {
	p, last := layeredLeaves(8, 15)
	visits := 0
	newNeedsGraph(p).walk(last, func(string) bool { visits++; return true })
	if visits != len(p.Leaves) {
		t.Errorf("%d leaves get %d visits", len(p.Leaves), visits)
	}

	r := &Report{}
	r.setPlan(p)
	failed := r.leaf("b0/l3")
	failed.hasEnded, failed.Outcome = true, RolledBack
	if got := r.failedNeeds(last); !slices.Equal(got, []string{"b0/l3"}) {
		t.Errorf("the failed needs are %q", got)
	}
}
