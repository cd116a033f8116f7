package apply

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"golem/apply/revisions"
	"golem/plan"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// blockAutoRollbacks blocks the scroll versions that were rolled back because nobody confirmed them, or because a check
// failed after a reboot. A later successful run of the same version ends the block, since somebody approved that run.
func blockAutoRollbacks(all []*state.Revision) (blocks []Bar) {
	isDecided := map[string]bool{"": true}
	for _, rev := range slices.Backward(all) {
		digest, isReturn := rev.Run.Digest, rev.Run.Command == state.CommandReturn
		switch {
		case isDecided[digest], rev.Run.Command == "destroy":
		case isReturn && causeOfAutoRollback(rev) == causeBrokenCheck: // blockFailedLeaves blocks it for a limited time
		case isReturn:
			isDecided[digest], blocks = true, append(blocks, blockAutoRollback(rev))
		case rev.Outcome == Settled || rev.Outcome == outcomePartial:
			isDecided[digest] = true
		}
	}
	return blocks
}

func blockAutoRollback(rev *state.Revision) Bar {
	refusal := &ReturnedError{rev}
	return Bar{
		Lineage: rev.Lineage, Revision: rev.Number, hint: refusal.Hint(), refusal: refusal,
		Reason: fmt.Sprintf("%s@%d was rolled back, because %s, so an unattended run does not repeat it",
			rev.Lineage, rev.Run.Target+1, storedCauses[causeOfAutoRollback(rev)]),
		repeatingLeaves: func(pl *planner) ([]string, error) {
			canBeConfirmed := pl.Confirm != nil && causeOfAutoRollback(rev) != causeFailedAfterReboot
			if pl.Run.Digest != rev.Run.Digest || canBeConfirmed {
				return nil, nil
			}
			return leavesWithWork(pl.plan), nil
		},
	}
}

// blockManualRollbacks blocks the scroll versions, git commits and images that "golem rollback" has undone.
func blockManualRollbacks(j revisions.HistoryReader, all []*state.Revision) (blocks []Bar) {
	for i, back := range slices.Backward(all) {
		if back.Run.Command != state.CommandRollback || back.Outcome == RolledBack {
			continue
		}
		undone := slices.DeleteFunc(slices.Clone(all[:i]), func(rev *state.Revision) bool { return rev.Number <= back.Run.Target })
		ofScroll := Bar{
			Lineage: back.Lineage, Revision: back.Number,
			Reason: fmt.Sprintf("somebody rolled this version back at %s (%s@%d), so --no-repeat does not bring it back",
				formatTime(back.At), back.Lineage, back.Number),
			undone: undone, hint: "revert or correct the change, or apply it with --again",
			repeatingLeaves: func(pl *planner) ([]string, error) {
				leaves := editedLeaves(pl.plan)
				if len(leaves) == 0 {
					return nil, nil
				}
				if repeats, err := repeatsUndoneVersion(j, pl.Scroll, pl.Run.Digest, undone, all[i:]); repeats || err != nil {
					return leaves, err
				}
				uncorrected, err := uncorrectedLeaves(j, pl.Scroll, all[:i], all[i:])
				return slices.DeleteFunc(leaves, func(leaf string) bool { return !slices.Contains(uncorrected, leaf) }), err
			},
		}
		if !revisions.IsAutoRollback(back) {
			ofScroll.byHand = undone
		}
		ofSources := ofScroll
		ofSources.undone = nil // only the commit or image is blocked, not this version of the scroll
		ofSources.repeatingLeaves = func(pl *planner) ([]string, error) { return leavesWithUndoneSource(pl.plan, j, back) }
		if isUndoneForOtherHost(back, undone) {
			ofScroll, ofSources = limitToCommit(ofScroll, back, undone[0]), limitToCommit(ofSources, back, undone[0])
		}
		blocks = append(blocks, ofScroll, ofSources)
	}
	return blocks
}

// isUndoneForOtherHost reports whether a rollback is that of --rollback-all, and the undone run had no fault on this host.
func isUndoneForOtherHost(back *state.Revision, undone []*state.Revision) bool {
	isAtFault := func(l state.LeafOutcome) bool {
		return (l.Outcome != Settled && l.Outcome != Skipped) || len(l.Worse) > 0
	}
	return revisions.IsAutoRollback(back) && len(undone) == 1 && !slices.ContainsFunc(undone[0].Leaves, isAtFault)
}

// A Retry is a run that repeats a version which --rollback-all undid for another host's sake. Only the commit is new, so
// a rollout looks for a correction on its other hosts (docs/design/rollouts.md).
type Retry struct {
	Revision int    `json:"Revision"` // the revision of the rollback
	Broke    string `json:"Broke"`    // the rollback's state.Origin.Broke
}

// limitToCommit makes a Bar end as soon as the scroll comes from another commit, which may mend another host's scroll.
// The Bar holds if the scroll has no commit.
func limitToCommit(b Bar, back, undone *state.Revision) Bar {
	b.Reason = fmt.Sprintf("--rollback-all undid this version at %s (%s@%d) for another host's sake, so --no-repeat waits for a new commit",
		formatTime(back.At), back.Lineage, back.Number)
	b.hint = "commit a correction, or apply it with --again"
	repeatingLeaves := b.repeatingLeaves
	b.repeatingLeaves = func(pl *planner) ([]string, error) {
		leaves, err := repeatingLeaves(pl)
		if err != nil || len(leaves) == 0 || pl.Commit == nil {
			return leaves, err
		}
		commit, err := pl.Commit()
		if isOther := commit != "" && commit != undone.Run.Checkout.Commit; !isOther || err != nil {
			return leaves, err
		}
		if pl.Run.Digest == undone.Run.Digest { // the newest rollback comes first
			pl.report.Retry = cmp.Or(pl.report.Retry, &Retry{Revision: back.Number, Broke: back.Run.Origin.Broke})
		}
		return nil, nil
	}
	return b
}

// leavesWithUndoneSource lists the leaves that would advance to a git commit or an image that the given rollback undid.
func leavesWithUndoneSource(p *plan.Plan, j revisions.HistoryReader, back *state.Revision) (leaves []string, err error) {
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
			var undone struct {
				Commit string `json:"Commit"`
			}
			repeatsImage, imagesErr := revisions.BringsBackImage(&c.Change, s)
			if err := cmp.Or(json.Unmarshal(s.Inverse, &undone), imagesErr); err != nil {
				return nil, fmt.Errorf("read the rollback of %s: %w", c.Key, err)
			}
			if port.Fields(c.After)["commit"] == undone.Commit || repeatsImage {
				leaves = append(leaves, c.Leaf)
			}
		}
	}
	return leaves, nil
}

// repeatsUndoneVersion reports whether the scroll matches one of the undone revisions, and has not been applied since.
// Comparing digests is not enough: editing a comment changes the digest, but creates no revision.
func repeatsUndoneVersion(j revisions.HistoryReader, scroll *scrolls.Scroll, digest string, undone, since []*state.Revision) (bool, error) {
	wanted := map[scrolls.Key]scrolls.ContentID{}
	for _, g := range scroll.Glyphs() {
		wanted[g.Key] += port.CID(g)
	}
	declares := func(rev *state.Revision) bool { return maps.Equal(revisions.ContentIDs(rev), wanted) }
	was, err := findRevision(j, undone, func(rev *state.Revision) bool {
		// A revision lacks the changes of its failed leaves. So it declares the same as a scroll that reverts only the mistake.
		isUndoneForFailedLeaf := revisions.IsAutoRollback(since[0]) && slices.ContainsFunc(rev.Leaves, func(l state.LeafOutcome) bool { return l.Outcome == RolledBack })
		hasSameDigest := digest != "" && rev.Run.Digest == digest
		return hasSameDigest || (declares(rev) && !isUndoneForFailedLeaf)
	})
	if was == nil {
		return false, err
	}
	again, err := findRevision(j, since, func(rev *state.Revision) bool {
		return declares(rev) || maps.Equal(revisions.ContentIDs(rev), revisions.ContentIDs(was))
	})
	return again == nil && err == nil, err
}

// uncorrectedLeaves returns the leaves that a rollback changed, if the scroll still declares them and their
// dependencies as it did before the rollback. This keeps an unrelated commit from applying them again. The lineage's
// revisions are passed in two slices, split so that since[0] is the rollback.
func uncorrectedLeaves(j revisions.HistoryReader, scroll *scrolls.Scroll, earlier, since []*state.Revision) ([]string, error) {
	revs := revisions.List{HistoryReader: j, All: earlier}
	runs, err := revs.UndoableRuns(1, revisions.Selection{})
	release := cmp.Or(revisions.ChooseRollback([]*revisions.PastRuns{{Undoable: runs}}, nil).Release...)
	if err != nil || release == nil {
		return nil, err
	}
	isFailed := func(l state.LeafOutcome) bool { return l.Outcome != Settled && l.Outcome != Skipped }
	if slices.ContainsFunc(revs.Get(release.Revision).Leaves, isFailed) {
		return nil, nil // the correction may be in the failed leaf, which the rollback did not change
	}
	undone, err1 := readLeafVersions(j, earlier[len(earlier)-1])
	present, err2 := readLeafVersions(j, since[0])
	if err := cmp.Or(err1, err2); err != nil {
		return nil, err
	}
	changed := slices.AppendSeq(slices.Collect(maps.Keys(undone)), maps.Keys(present))
	changed = slices.DeleteFunc(changed, func(leaf string) bool { return undone.equalFor(present, leaf) })
	wanted, counted := leafVersions{}, slices.Clone(changed)
	for _, leaf := range slices.Backward(scroll.Leaves) {
		if slices.Contains(counted, leaf.Path) {
			wanted.add(leaf.Path, leaf.Glyphs)
			counted = append(counted, leaf.Needs...)
		}
	}
	if len(changed) == 0 || !wanted.equalFor(undone, counted...) {
		return nil, nil
	}
	for _, rev := range since[1:] {
		next, err := readLeafVersions(j, rev)
		if hasGoneOn := !rev.Run.GoesBack() && !next.equalFor(present, changed...); hasGoneOn || err != nil {
			return nil, err
		}
		present = next
	}
	return changed, nil
}

// leafVersions maps the path of each leaf to the content ids of its glyphs.
type leafVersions map[string]map[scrolls.Key]scrolls.ContentID

func readLeafVersions(j revisions.HistoryReader, listed *state.Revision) (leafVersions, error) {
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
		v[leaf][g.Key] = port.CID(g)
	}
}

func (v leafVersions) equalFor(other leafVersions, leaves ...string) bool {
	return !slices.ContainsFunc(leaves, func(leaf string) bool { return !maps.Equal(v[leaf], other[leaf]) })
}

// findRevision loads the revisions in full, newest first, and returns the first match, or nil.
func findRevision(j revisions.HistoryReader, all []*state.Revision, matches func(*state.Revision) bool) (*state.Revision, error) {
	for _, listed := range slices.Backward(all) {
		if rev, err := j.Revision(listed.Lineage, listed.Number); err != nil || matches(rev) {
			return rev, err
		}
	}
	return nil, nil
}

// editedLeaves lists the leaves whose declarations changed. Repairing drift or following a branch does not count.
func editedLeaves(p *plan.Plan) (paths []string) {
	for c := range p.EachChange {
		if c.Op != state.Repair && !c.FollowsSource {
			paths = append(paths, c.Leaf)
		}
	}
	return slices.Compact(paths)
}
