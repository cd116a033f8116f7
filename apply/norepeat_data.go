package apply

import (
	"fmt"
	"slices"
	"time"

	"golem/plan"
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
	for _, leaf := range leavesOf(m.Sources) {
		r := restoredLeaf{Leaf: leaf, Revision: e.plan.Revision + 1, At: e.Now().Truncate(time.Second)}
		r.Attempts = slices.DeleteFunc(slices.Clone(log.Attempts), func(a failedAttempt) bool { return !slices.Contains(a.leavesIn(e.Scroll), leaf) })
		var err error
		if r.Commits, err = commitsTriedIn(e.Journal, e.Lineage, leaf, m.Sources[0].Revision); err != nil {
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

// commitsTriedIn returns the commits to which the failed runs from some revision on have moved a leaf's checkouts.
func commitsTriedIn(j historyReader, lineage, leaf string, from int) (commits []string, _ error) {
	all, err := j.Revisions(lineage)
	if err != nil {
		return nil, err
	}
	for _, rev := range all {
		if rev.Number < from || rev.Run.GoesBack() {
			continue
		}
		steps, err := j.StepsOf(rev.Run.ID)
		if err != nil {
			return nil, err
		}
		for _, s := range steps {
			if s.Leaf != leaf || s.Status != state.Reversed || keyOfStep(s).Kind() != "git" || len(s.Glyphs) == 0 {
				continue
			}
			commit, err := resolvedVersion(s.Glyphs[0].New, s.After)
			if err != nil {
				return nil, fmt.Errorf("read the commit of %s: %w", keyOfStep(s), err)
			}
			if commit != "" && !slices.Contains(commits, commit) {
				commits = append(commits, commit)
			}
		}
	}
	return commits, nil
}

// blockRestoredLeaves blocks, without a time limit, the failed updates that somebody has rolled back with their data.
func blockRestoredLeaves(lineage string, all []*state.Revision, restored []restoredLeaf) (blocks []Bar) {
	for _, r := range slices.Backward(restored) {
		ofCommits := Bar{
			Lineage: lineage, Revision: r.Revision, Leaves: []string{r.Leaf},
			Reason: fmt.Sprintf("somebody rolled this version of %s back with its data at %s (%s@%d), so --no-repeat does not bring it back",
				r.Leaf, formatTime(r.At), lineage, r.Revision),
			hint:            "revert or correct the change, or apply it with --again",
			repeatingLeaves: func(pl *planner) ([]string, error) { return leavesWithCommit(pl.plan, r.Commits), nil },
		}
		for _, a := range r.Attempts {
			ofAttempt := ofCommits
			ofAttempt.undone, ofAttempt.repeatingLeaves = a.revisionIn(all), a.repeatingLeaves
			blocks = append(blocks, ofAttempt)
		}
		blocks = append(blocks, ofCommits)
	}
	return blocks
}

// leavesWithCommit lists the leaves whose branch would bring a checkout to one of some commits.
func leavesWithCommit(p *plan.Plan, commits []string) (leaves []string) {
	for c := range p.EachChange {
		if commit, _ := port.Fields(c.After)["commit"].(string); c.FollowsSource && slices.Contains(commits, commit) {
			leaves = append(leaves, c.Leaf)
		}
	}
	return leaves
}
