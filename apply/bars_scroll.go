package apply

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// This file finds the versions of a scroll that were rolled back.

// returnBars bars the scrolls that nobody confirmed, and those whose checks failed after a reboot. A later run of the same scroll
// that stands ends the bar: somebody has approved it.
func returnBars(all []*state.Revision) (bars []Bar) {
	isDecided := map[string]bool{"": true}
	for _, rev := range slices.Backward(all) {
		digest, isReturn := rev.Run.Digest, rev.Run.Command == state.CommandReturn
		switch {
		case isDecided[digest], rev.Run.Command == "destroy":
		case isReturn && causeOfReturn(rev) == hostWorse: // barred for a time, like a failed leaf
		case isReturn:
			isDecided[digest], bars = true, append(bars, returnBar(rev))
		case rev.Outcome == Settled || rev.Outcome == partial:
			isDecided[digest] = true
		}
	}
	return bars
}

func returnBar(rev *state.Revision) Bar {
	refusal := &ReturnedError{rev}
	return Bar{
		Lineage: rev.Lineage, Revision: rev.Number, hint: refusal.Hint(), refusal: refusal,
		Reason: fmt.Sprintf("%s@%d was rolled back, because %s, so an unattended run does not repeat it",
			rev.Lineage, rev.Run.Target+1, storedCauses[causeOfReturn(rev)]),
		repeatedBy: func(pl *planner) ([]string, error) {
			canBeConfirmed := pl.Confirm != nil && causeOfReturn(rev) != failedAfterReboot
			if pl.Run.Digest != rev.Run.Digest || canBeConfirmed {
				return nil, nil
			}
			return actingLeaves(pl.plan), nil
		},
	}
}

// rollbackBars bars the revisions that golem rollback has undone.
func rollbackBars(j history, all []*state.Revision) (bars []Bar) {
	for i, back := range slices.Backward(all) {
		if back.Run.Command != state.CommandRollback || back.Outcome == RolledBack {
			continue
		}
		undone := slices.DeleteFunc(slices.Clone(all[:i]), func(rev *state.Revision) bool { return rev.Number <= back.Run.Target })
		ofScroll := Bar{
			Lineage: back.Lineage, Revision: back.Number,
			Reason: fmt.Sprintf("somebody rolled this version back at %s (%s@%d), so --no-repeat does not bring it back",
				clockText(back.At), back.Lineage, back.Number),
			hint: "revert or correct the change, or apply it with --again",
			repeatedBy: func(pl *planner) ([]string, error) {
				leaves := redeclaringLeaves(pl.plan)
				if len(leaves) == 0 {
					return nil, nil
				}
				if bringsBack, err := bringsBack(j, pl.Scroll, pl.Run.Digest, undone, all[i:]); bringsBack || err != nil {
					return leaves, err
				}
				uncorrected, err := uncorrectedLeaves(j, pl.Scroll, all[max(i-1, 0):])
				return slices.DeleteFunc(leaves, func(leaf string) bool { return !slices.Contains(uncorrected, leaf) }), err
			},
		}
		ofCommits := ofScroll
		ofCommits.repeatedBy = func(pl *planner) ([]string, error) { return leavesWithUndoneCommit(pl.plan, j, back) }
		bars = append(bars, ofScroll, ofCommits)
	}
	return bars
}

// leavesWithUndoneCommit lists the leaves in which a checkout would follow its branch to the commit that a rollback left.
func leavesWithUndoneCommit(p *plan.Plan, j history, back *state.Revision) (leaves []string, err error) {
	for c := range p.EachChange {
		if !c.FollowsSource {
			continue
		}
		steps, err := j.StepsOf(back.Run.ID)
		if err != nil {
			return nil, err
		}
		for _, s := range steps {
			if keyOfStep(s) != c.Key || len(s.Inverse) == 0 {
				continue
			}
			var undone struct{ Commit string }
			if err := json.Unmarshal(s.Inverse, &undone); err != nil {
				return nil, fmt.Errorf("read the rollback of %s: %w", c.Key, err)
			}
			if port.Fields(c.After)["commit"] == undone.Commit {
				leaves = append(leaves, c.Leaf)
			}
		}
	}
	return leaves, nil
}

// bringsBack reports whether a scroll is the version of an undone revision, and no revision since has had that version.
// The digest alone would not do: a new comment changes it, and makes no revision.
func bringsBack(j history, scroll *scrolls.Scroll, digest string, undone, since []*state.Revision) (bool, error) {
	wanted := map[scrolls.Key]scrolls.ContentID{}
	for _, g := range scroll.Glyphs() {
		wanted[g.Key] += reconcilers.CID(g)
	}
	declares := func(rev *state.Revision) bool { return maps.Equal(declaredIn(rev), wanted) }
	was, err := findRevision(j, undone, func(rev *state.Revision) bool { return (digest != "" && rev.Run.Digest == digest) || declares(rev) })
	if was == nil {
		return false, err
	}
	again, err := findRevision(j, since, func(rev *state.Revision) bool { return declares(rev) || maps.Equal(declaredIn(rev), declaredIn(was)) })
	return again == nil && err == nil, err
}

// uncorrectedLeaves returns the leaves that a rollback changed, if a scroll still declares all of them, and the leaves that they need,
// as before the rollback. So a commit about something else does not bring them back. revs are the revision before the rollback,
// the rollback, and all later ones.
func uncorrectedLeaves(j history, scroll *scrolls.Scroll, revs []*state.Revision) ([]string, error) {
	isPruned := len(revs) < 2 || revs[1].Run.Command != state.CommandRollback
	if isPruned || revs[0].Outcome != Settled { // the correction of a failed run is in a leaf that the rollback did not change
		return nil, nil
	}
	undone, err1 := readLeafVersions(j, revs[0])
	present, err2 := readLeafVersions(j, revs[1])
	if err := cmp.Or(err1, err2); err != nil {
		return nil, err
	}
	changed := slices.AppendSeq(slices.Collect(maps.Keys(undone)), maps.Keys(present))
	changed = slices.DeleteFunc(changed, func(leaf string) bool { return undone.agree(present, leaf) })
	wanted, counted := leafVersions{}, slices.Clone(changed)
	for _, leaf := range slices.Backward(scroll.Leaves) {
		if slices.Contains(counted, leaf.Path) {
			wanted.add(leaf.Path, leaf.Glyphs)
			counted = append(counted, leaf.Needs...)
		}
	}
	if len(changed) == 0 || !wanted.agree(undone, counted...) {
		return nil, nil
	}
	for _, rev := range revs[2:] {
		next, err := readLeafVersions(j, rev)
		if hasGoneOn := !rev.Run.GoesBack() && !next.agree(present, changed...); hasGoneOn || err != nil {
			return nil, err
		}
		present = next
	}
	return changed, nil
}

// leafVersions has the glyphs of leaves, by the leaf's path.
type leafVersions map[string]map[scrolls.Key]scrolls.ContentID

func readLeafVersions(j history, listed *state.Revision) (leafVersions, error) {
	rev, err := j.Revision(listed.Lineage, listed.Number)
	if err != nil {
		return nil, err
	}
	all := leafVersions{}
	for _, d := range rev.Declared {
		all.add(d.Leaf, d.Glyphs)
	}
	return all, nil
}

func (v leafVersions) add(leaf string, glyphs []*scrolls.Glyph) {
	if v[leaf] == nil {
		v[leaf] = map[scrolls.Key]scrolls.ContentID{}
	}
	for _, g := range glyphs {
		v[leaf][g.Key] = reconcilers.CID(g)
	}
}

// agree reports whether some leaves are the same in both versions.
func (v leafVersions) agree(other leafVersions, leaves ...string) bool {
	return !slices.ContainsFunc(leaves, func(leaf string) bool { return !maps.Equal(v[leaf], other[leaf]) })
}

// findRevision reads revisions whole, newest first, and returns the first that matches; nil for none.
func findRevision(j history, all []*state.Revision, matches func(*state.Revision) bool) (*state.Revision, error) {
	for _, listed := range slices.Backward(all) {
		if rev, err := j.Revision(listed.Lineage, listed.Number); err != nil || matches(rev) {
			return rev, err
		}
	}
	return nil, nil
}

// redeclaringLeaves lists the leaves of the plan that do more than repair drift, or follow a branch.
func redeclaringLeaves(p *plan.Plan) (paths []string) {
	for c := range p.EachChange {
		if c.Op != state.Repair && !c.FollowsSource {
			paths = append(paths, c.Leaf)
		}
	}
	return slices.Compact(paths)
}
