package plan

import (
	"fmt"
	"slices"
	"strings"
)

// A NeedsError reports that a leaf is skipped because leaves that it needs have failed or could not be planned.
type NeedsError struct {
	Leaves []string
	Why    string // completes "it needs X, which ...", like "failed"
}

func (e *NeedsError) Error() string {
	return fmt.Sprintf("it needs %s, which %s", Printable(strings.Join(e.Leaves, " and ")), e.Why)
}

// A LeafNeeds lists the leaves that one leaf depends on.
type LeafNeeds struct {
	Leaf  string   `json:"leaf"`
	Needs []string `json:"needs"`
}

// leafNeeds lists the leaves that need others, in the order of the run.
func (p *Plan) leafNeeds() []LeafNeeds {
	var all []LeafNeeds
	for _, leaf := range p.Leaves {
		if len(leaf.Needs) > 0 && !slices.ContainsFunc(all, func(n LeafNeeds) bool { return n.Leaf == leaf.Path }) {
			all = append(all, LeafNeeds{leaf.Path, leaf.Needs})
		}
	}
	return all
}

// addDependentLeaves extends lacking, the map of leaves that cannot be planned, with a NeedsError for each leaf that
// depends on one of them. It considers only the leaf paths listed in run, which has the declared ones first and in order.
func (p Part) addDependentLeaves(lacking map[string]error, run []string) {
	needsOf := p.needsByLeaf()
	for _, leaf := range run { // one pass suffices: a leaf depends only on earlier leaves
		needs := slices.DeleteFunc(slices.Clone(needsOf[leaf]), func(need string) bool { return lacking[need] == nil })
		if len(needs) > 0 && lacking[leaf] == nil {
			lacking[leaf] = &NeedsError{needs, "cannot be planned now"}
		}
	}
}
