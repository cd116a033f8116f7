package apply

import (
	"fmt"
	"maps"
	"slices"

	"golem/reconcilers"
	"golem/scrolls"
	"golem/state"
)

// This file finds the versions of a scroll that were rolled back whole.

// returnBars bars the scrolls that nobody confirmed, and those whose checks failed after a reboot. A later run of the same scroll
// that stands ends the bar: somebody has approved it.
func returnBars(all []*state.Revision) (bars []Bar) {
	isDecided, hasGoneOn := map[string]bool{"": true}, false
	for _, rev := range slices.Backward(all) {
		digest, isReturn := rev.Run.Digest, rev.Run.Command == state.CommandReturn
		switch {
		case isDecided[digest], rev.Run.Command == "destroy":
		case isReturn && causeOfReturn(rev) == hostWorse: // barred for a time, like a failed leaf
		case isReturn:
			isDecided[digest], bars = true, append(bars, returnBar(rev, hasGoneOn))
		case rev.Outcome == Settled || rev.Outcome == partial:
			isDecided[digest], hasGoneOn = true, true
		}
	}
	return bars
}

func returnBar(rev *state.Revision, isOutdated bool) Bar {
	refusal := &ReturnedError{rev}
	return Bar{
		Lineage: rev.Lineage, Revision: rev.Number, hint: refusal.Hint(), refusal: refusal, isOutdated: isOutdated,
		Reason: fmt.Sprintf("%s@%d was rolled back, because %s, so an unattended run does not repeat it",
			rev.Lineage, rev.Run.Target+1, storedCauses[causeOfReturn(rev)]),
		repeatedBy: func(e *engine) ([]string, error) {
			canBeConfirmed := e.Confirm != nil && causeOfReturn(rev) != failedAfterReboot
			if e.Run.Digest != rev.Run.Digest || canBeConfirmed {
				return nil, nil
			}
			return e.actingLeaves(), nil
		},
	}
}

// rollbackBars bars the revisions that golem rollback has undone.
func rollbackBars(j history, all []*state.Revision) (bars []Bar) {
	hasGoneOn := false
	for i, back := range slices.Backward(all) {
		if back.Run.Command != state.CommandRollback || back.Outcome == RolledBack {
			hasGoneOn = hasGoneOn || back.Outcome == Settled
			continue
		}
		undone := slices.DeleteFunc(slices.Clone(all[:i]), func(rev *state.Revision) bool { return rev.Number <= back.Run.Target })
		bars = append(bars, Bar{
			Lineage: back.Lineage, Revision: back.Number, isOutdated: hasGoneOn,
			Reason: fmt.Sprintf("somebody rolled this version back at %s (%s@%d), so --no-repeat does not bring it back",
				clockText(back.At), back.Lineage, back.Number),
			hint: "change the scroll, or apply it with --again",
			repeatedBy: func(e *engine) ([]string, error) {
				leaves := e.redeclaringLeaves()
				if len(leaves) == 0 {
					return nil, nil
				}
				if bringsBack, err := bringsBack(j, e.Scroll, e.Run.Digest, undone, all[i:]); !bringsBack {
					return nil, err
				}
				return leaves, nil
			},
		})
		hasGoneOn = true
	}
	return bars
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
func (e *engine) redeclaringLeaves() (paths []string) {
	for c := range e.plan.EachChange {
		if c.Op != state.Repair && !c.FollowsSource {
			paths = append(paths, c.Leaf)
		}
	}
	return slices.Compact(paths)
}
