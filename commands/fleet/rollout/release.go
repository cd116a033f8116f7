package rollout

import (
	"cmp"
	"slices"

	"golem/apply/revisions"
)

// This file lets a rollback undo one run in all scrolls of a host (docs/design/lists.md).

// A History has the past runs of one scroll on one host, or those of all its scrolls if the inventory lists none.
type History struct {
	Host   string
	Scroll string
	Past   *revisions.PastRuns // nil if the host was not reached
}

// SplitHistory returns a History for each scroll in a host's journal, in the order of a rollback. listed has the names in the
// inventory's order. The journal's other scrolls come first, since they may need the listed ones. For the same reason, the
// scrolls that have left the list come back last, in their old order.
func SplitHistory(host string, past *revisions.PastRuns, listed []string) (all []History) {
	for _, run := range slices.Concat(past.Newest, past.Undoable) {
		if slices.ContainsFunc(all, func(h History) bool { return h.Scroll == run.Lineage }) {
			continue
		}
		isOther := func(other revisions.PastRun) bool { return other.Lineage != run.Lineage }
		own := *past
		own.Undoable, own.OfCommit = slices.DeleteFunc(slices.Clone(past.Undoable), isOther), slices.DeleteFunc(slices.Clone(past.OfCommit), isOther)
		all = append(all, History{Host: host, Scroll: run.Lineage, Past: &own})
	}
	rank := func(h History) int {
		if at := slices.Index(listed, h.Scroll); at >= 0 {
			return at
		}
		if at := slices.IndexFunc(past.Newest, func(run revisions.PastRun) bool { return run.Lineage == h.Scroll && run.HasLeft }); at >= 0 {
			return -1 - past.Newest[at].Position
		}
		return len(listed)
	}
	slices.SortStableFunc(all, func(a, b History) int { return rank(b) - rank(a) })
	return all
}

// ChooseRelease is like selection.Choose, with results by the index of the history. The release is whole: with one scroll of a
// host, it has each other scroll that the same run has changed there, and that scroll's release on the other hosts.
func ChooseRelease(selection revisions.Selection, all []History, isAncestor func(older, newer string) bool) (revisions.Rollback, error) {
	s := releaseSearch{all: all, isAncestor: isAncestor}
	choice, err := selection.Choose(s.pastsOf(func(History) bool { return true }), isAncestor)
	if err != nil || choice.Release == nil || selection.Commit != "" {
		return choice, err
	}
	s.chosen = choice.Release
	for hasGrown := true; hasGrown; {
		hasGrown = s.addSiblings()
		hasGrown = s.addPeers() || hasGrown
	}
	return choice, nil
}

// A releaseSearch adds the missing scrolls to a chosen release.
type releaseSearch struct {
	all        []History
	chosen     []*revisions.PastRun
	isAncestor func(older, newer string) bool
}

// pastsOf returns the past runs of the wanted histories, and nil for the others.
func (s releaseSearch) pastsOf(isWanted func(History) bool) []*revisions.PastRuns {
	pasts := make([]*revisions.PastRuns, len(s.all))
	for i, h := range s.all {
		if isWanted(h) {
			pasts[i] = h.Past
		}
	}
	return pasts
}

// addSiblings adds each scroll whose newest release came with the run of a chosen scroll of its host.
func (s releaseSearch) addSiblings() (hasGrown bool) {
	chosenRuns := map[[2]string]bool{}
	for i, run := range s.chosen {
		if run != nil && run.Origin.Run != "" {
			chosenRuns[[2]string{s.all[i].Host, run.Origin.Run}] = true
		}
	}
	for i, h := range s.all {
		if s.chosen[i] != nil || h.Scroll == "" {
			continue
		}
		own := cmp.Or(revisions.ChooseRollback([]*revisions.PastRuns{h.Past}, nil).Release...)
		if own != nil && chosenRuns[[2]string{h.Host, own.Origin.Run}] {
			s.chosen[i], hasGrown = own, true
		}
	}
	return hasGrown
}

// addPeers adds the hosts that got the release of a chosen scroll from another run, as a canary does.
func (s releaseSearch) addPeers() (hasGrown bool) {
	isSearched := map[string]bool{"": true}
	for i, h := range s.all {
		if s.chosen[i] == nil || isSearched[h.Scroll] {
			continue
		}
		isSearched[h.Scroll] = true
		peers := revisions.ChooseRollback(s.pastsOf(func(other History) bool { return other.Scroll == h.Scroll }), s.isAncestor).Release
		if peers == nil || peers[i] == nil {
			continue
		}
		for j, run := range peers {
			if run != nil && s.chosen[j] == nil {
				s.chosen[j], hasGrown = run, true
			}
		}
	}
	return hasGrown
}
