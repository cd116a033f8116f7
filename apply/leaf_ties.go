package apply

import (
	"maps"
	"slices"

	"golem/internal/lists"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// leafTies decides whether golem may undo a leaf that has ended, because it may have broken a unit or a check. The journal
// stores it, so that a recovery decides alike.
type leafTies struct {
	OnWorse string   `json:"on_worse,omitempty"`
	Keeps   []string `json:"keeps,omitempty"` // the leaves with on_exhaust = "keep"
	// GoesBack is set for a rollback or a destroy, which undoes none of its own leaves to mend another.
	GoesBack bool `json:"goes_back,omitempty"`
	// Needs also has the earlier leaves that change a key which a leaf declares, too.
	Needs needsGraph `json:"needs,omitempty"`
}

func newLeafTies(p *plan.Plan, policy scrolls.Policy) *leafTies {
	ties := &leafTies{OnWorse: policy.OnWorse, Needs: newNeedsGraph(p)}
	for _, leaf := range p.Leaves {
		if leaf.GoesOn {
			continue
		}
		if leaf.Policy.OnExhaust == "keep" {
			ties.Keeps = append(ties.Keeps, leaf.Path)
		}
		for _, s := range p.SharesOf(leaf.Path) {
			if s.AtRest() {
				continue
			}
			for _, earlier := range s.Earlier() {
				if earlier.Turn != nil && earlier.Turn.Step != nil {
					ties.Needs[leaf.Path] = lists.Union(ties.Needs[leaf.Path], []string{earlier.Leaf})
				}
			}
		}
	}
	return ties
}

const whyKept = `its on_exhaust is "keep"`

// whyStays returns why a leaf must not be undone, or "". applied has the steps of each leaf whose changes are on the host.
func (t *leafTies) whyStays(leaf string, applied map[string][]*state.Step) string {
	switch {
	case t.OnWorse == reportOnWorse || t.OnWorse == ignoreWorse:
		return `on_worse is "` + t.OnWorse + `"`
	case t.GoesBack:
		return "this run is itself an undo"
	case slices.Contains(t.Keeps, leaf):
		return whyKept
	case whyIrreversible(applied[leaf]) != nil:
		return "its changes cannot be undone"
	}
	for _, other := range slices.Sorted(maps.Keys(applied)) {
		if why := t.reliance(other, leaf, applied); why != "" {
			return why
		}
	}
	return ""
}

// reliance describes how one leaf rests on the changes of another, or returns "".
func (t *leafTies) reliance(leaf, earlier string, applied map[string][]*state.Step) string {
	if leaf == earlier {
		return ""
	}
	if t.Needs.all(t.Needs[leaf])[earlier] {
		return leaf + " needs it"
	}
	for _, s := range applied[leaf] {
		if slices.ContainsFunc(applied[earlier], func(before *state.Step) bool { return restsOn(s, before) }) {
			return plan.LeafName(leaf) + " has changed " + host.Quoted(s.Resource) + " since"
		}
	}
	return ""
}

// restsOn reports whether a step must be undone before an earlier one. The cleanup removes the parents and dependencies
// that the earlier step's undo would need.
func restsOn(s, before *state.Step) bool {
	if s.ID < before.ID || s.Sort != before.Sort {
		return false
	}
	removesByProduct := s.Leaf == plan.WaveLeaf && before.After == nil
	isNeeded := s.Sort != port.PathSort || host.Beneath(before.Resource, s.Resource)
	return s.Resource == before.Resource || (removesByProduct && isNeeded)
}

// A leafHistory lists the finished leaves whose changes are still applied. A failed trigger or check may undo one of them.
type leafHistory struct {
	ties     *leafTies
	finished map[string]*leafRun
	// isCleared marks a unit and a suspect if a search has ended without a working unit. No later search tries that suspect again.
	isCleared map[[2]string]bool
	undos     int              // counts the suspects that were undone
	loaded    []*plan.Unproven // the changes of earlier runs that this run has brought to their units
}

func newLeafHistory(ties *leafTies) leafHistory {
	return leafHistory{ties: ties, finished: map[string]*leafRun{}, isCleared: map[[2]string]bool{}}
}

func (h *leafHistory) add(run *leafRun) { h.finished[run.leaf.Path] = run }
