package apply

import (
	"slices"

	"golem/apply/revisions"
	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/port"
)

// addWayBack prints the command that restores the data, if the run has undone a release that took a checkpoint, or is one
// and has failed.
func (r *Report) addWayBack(h revisions.CheckpointHistory) {
	own := slices.DeleteFunc(h.TakenBy(r.Plan.Revision+1), h.HasSucceeded)
	if r.Plan.Back != 0 {
		isLeftOut := func(c *checkpoint.Checkpoint) bool { return r.Plan.LeftOut != nil && r.leafByPath[c.Leaf] == nil }
		own = slices.DeleteFunc(h.TakenAfter(r.Plan.Back, r.Plan.Revision), isLeftOut)
	}
	if len(own) == 0 {
		return
	}
	r.Notes = append(r.Notes, h.DescribeWayBack(own))
	for _, c := range own {
		if l := r.leafByPath[c.Leaf]; l != nil && len(l.Failures) > 0 { // a rollout shows a failure's hint, but no notes
			l.Failures[0].Hint = "to restore the earlier code with its data, run: " + h.CommandFor(own)
		}
	}
}

// wayBackAfter returns the sentence of describeWayBack for a revision that a recovery or an automatic rollback has undone, or "".
func (rc *recoverer) wayBackAfter(lineage string, revision int) string {
	h, err := revisions.ReadCheckpointHistory(rc.journal, rc.host, lineage)
	if err != nil {
		return "golem could not read the checkpoints: " + port.Sentence(err)
	}
	return h.DescribeWayBack(slices.DeleteFunc(h.TakenBy(revision), h.HasSucceeded))
}
