package apply

import (
	"slices"

	"golem/state"
)

// unknownOutcomeReason is journaled for a step that was still running when the journal was backed up.
const unknownOutcomeReason = "it was under way when the copy was made; nobody knows how it ended"

// Restored closes the run that was in progress when a restored journal was backed up. The host has changed since, so
// nothing is undone, and finished steps stay applied. It returns the keys of the unfinished steps, whose outcome is
// unknown.
func Restored(j *state.Journal) ([]string, error) {
	snap, err := j.Snapshot()
	if err != nil || snap.Dead == nil && snap.Pending == nil {
		return nil, err
	}
	var unknown []string
	return unknown, j.Do(func(tx *state.Tx) error {
		if snap.Pending != nil { // the backup lacks the units that would roll the run back
			if err := tx.SetPending(nil); err != nil {
				return err
			}
		}
		dead := snap.Dead
		if dead == nil {
			return nil
		}
		leaves := slices.Clone(dead.Leaves)
		for _, s := range slices.Backward(dead.Steps) {
			if s.Status == state.Intended {
				if err := tx.Reverse(s, unknownOutcomeReason); err != nil {
					return err
				}
				for _, part := range s.Glyphs {
					unknown = append(unknown, string(part.Key))
				}
			}
			if slices.ContainsFunc(leaves, func(l state.LeafOutcome) bool { return l.Leaf == s.Leaf }) {
				continue
			}
			leaf := state.LeafOutcome{Leaf: s.Leaf, Outcome: Kept, Failures: []string{unknownOutcomeReason}}
			if err := tx.LeafEnd(dead.Run.ID, leaf); err != nil {
				return err
			}
			leaves = append(leaves, leaf)
		}
		slices.Sort(unknown)
		rev := &state.Revision{Lineage: dead.Run.Lineage, Run: dead.Run, Outcome: outcomePartial, Leaves: leaves}
		return commitWithOldSettings(tx, j, rev, snap.Revision(dead.Run.Lineage))
	})
}
