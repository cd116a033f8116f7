package apply

import (
	"fmt"
	"slices"
	"time"

	"golem/apply/revisions"
	"golem/reconcilers/port"
	"golem/state"
)

// A restoredLeaf records that golem rollback --data has restored a leaf. If its update had failed, that rollback undid no
// declaration, so blockManualRollbacks finds nothing to block. The record stays until the leaf has a successful update.
type restoredLeaf struct {
	Leaf     string    `json:"leaf"`
	Revision int       `json:"revision"`
	At       time.Time `json:"at"`
	// Attempts are the leaf's failed attempts, and Commits the git commits that the undone runs tried in it.
	Attempts []failedAttempt `json:"attempts,omitempty"`
	Commits  []string        `json:"commits,omitempty"`
	// Digests has the scrolls of the undone runs that were interrupted in the leaf. Those leave no failedAttempt.
	Digests []string `json:"digests,omitempty"`
}

// maxRestoredLeaves limits failureLog.Restored.
const maxRestoredLeaves = 50

// restoredLeaves returns the records of the failureLog after this run.
func (e *engine) restoredLeaves(log failureLog) ([]restoredLeaf, error) {
	all := slices.DeleteFunc(log.Restored, func(r restoredLeaf) bool { return e.Back == nil && e.hasUpdated(r.Leaf) })
	m := e.mover
	if m == nil || m.Sources[0].IsDisplaced || m.hasFailed(e.report) {
		return all, nil
	}
	for _, leaf := range revisions.LeavesOf(m.Sources) {
		r := restoredLeaf{Leaf: leaf, Revision: e.plan.Revision + 1, At: e.Now().Truncate(time.Second)}
		r.Attempts = slices.DeleteFunc(slices.Clone(log.Attempts), func(a failedAttempt) bool { return !slices.Contains(a.leavesIn(e.Scroll), leaf) })
		if err := r.addTriedVersions(e.Journal, e.Lineage, m.Sources[0].Revision); err != nil {
			return nil, err
		}
		all = append(all, r)
	}
	return lastN(all, maxRestoredLeaves), nil
}

// hasUpdated reports whether the run has succeeded in giving a leaf a new declaration, commit or image.
func (e *engine) hasUpdated(leaf string) bool {
	if l := e.report.leafByPath[leaf]; l == nil || l.Outcome != Settled || e.guard.requiresRollback() {
		return false
	}
	for c := range e.plan.EachChange {
		if c.Leaf == leaf && (c.Op != state.Repair || c.FollowsSource) {
			return true
		}
	}
	return false
}

// addTriedVersions sets Commits and Digests from the leaf's undone steps, in the runs from some revision on.
func (r *restoredLeaf) addTriedVersions(j revisions.HistoryReader, lineage string, from int) error {
	all, err := j.Revisions(lineage)
	if err != nil {
		return err
	}
	for _, rev := range all {
		if rev.Number < from || rev.Run.GoesBack() {
			continue
		}
		steps, err := j.StepsOf(rev.Run.ID)
		if err != nil {
			return err
		}
		steps = slices.DeleteFunc(steps, func(s *state.Step) bool { return s.Leaf != r.Leaf || s.Status != state.Reversed || len(s.Glyphs) == 0 })
		hasAttempt := slices.ContainsFunc(r.Attempts, func(a failedAttempt) bool { return a.Revision >= rev.Number })
		if len(steps) > 0 && !hasAttempt && rev.Run.Digest != "" {
			r.Digests = append(r.Digests, rev.Run.Digest)
		}
		for _, s := range steps {
			commit, err := revisions.ResolvedVersion(s.Glyphs[0].New, s.After)
			if err != nil {
				return fmt.Errorf("read the commit of %s: %w", keyOfStep(s), err)
			}
			if commit != "" && !slices.Contains(r.Commits, commit) {
				r.Commits = append(r.Commits, commit)
			}
		}
	}
	return nil
}

// blockRestoredLeaves blocks, without a time limit, the failed updates that somebody has rolled back with their data.
func blockRestoredLeaves(lineage string, all []*state.Revision, restored []restoredLeaf) (blocks []Bar) {
	for _, r := range slices.Backward(restored) {
		ofVersions := Bar{
			Lineage: lineage, Revision: r.Revision, Leaves: []string{r.Leaf},
			Reason: fmt.Sprintf("somebody rolled this version of %s back with its data at %s (%s@%d), so --no-repeat does not bring it back",
				r.Leaf, formatTime(r.At), lineage, r.Revision),
			hint:            "revert or correct the change, or apply it with --again",
			repeatingLeaves: r.repeatingLeaves,
		}
		ofVersions.byHand = slices.DeleteFunc(slices.Clone(all), func(rev *state.Revision) bool { return rev.Number != r.Revision-1 })
		for _, a := range r.Attempts {
			ofAttempt := ofVersions
			ofAttempt.undone, ofAttempt.repeatingLeaves = a.revisionIn(all), a.repeatingLeaves
			ofAttempt.byHand = ofAttempt.undone
			blocks = append(blocks, ofAttempt)
		}
		blocks = append(blocks, ofVersions)
	}
	return blocks
}

// repeatingLeaves returns the leaf if its branch would bring one of Commits back, or if the scroll is one of Digests and no
// branch or image of the leaf has moved on.
func (r restoredLeaf) repeatingLeaves(pl *planner) ([]string, error) {
	repeats := slices.Contains(r.Digests, pl.Run.Digest) && slices.Contains(editedLeaves(pl.plan), r.Leaf)
	for c := range pl.plan.EachChange {
		if c.Leaf != r.Leaf || !c.FollowsSource {
			continue
		}
		if commit, _ := port.Fields(c.After)["commit"].(string); slices.Contains(r.Commits, commit) {
			return []string{r.Leaf}, nil
		}
		repeats = false
	}
	if repeats {
		return []string{r.Leaf}, nil
	}
	return nil, nil
}
