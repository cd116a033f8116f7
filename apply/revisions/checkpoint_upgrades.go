package revisions

import (
	"errors"
	"fmt"
	"slices"

	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/port"
)

// The checkpoints of golem upgrade have a history of their own. This file keeps a scroll's rollback from passing over them in silence.

const upgradeRollback = "golem rollback --upgrade --data"

// upgradesSince returns the checkpoints of the upgrades that came after a scroll's checkpoint, and whose data is not restored.
// Pass nil for all such upgrades.
func (h CheckpointHistory) upgradesSince(since *checkpoint.Checkpoint) []*checkpoint.Checkpoint {
	if h.Lineage == port.UpgradeLineage {
		return nil
	}
	return h.upgrades.Matching(func(c *checkpoint.Checkpoint) bool {
		isLater := since == nil || c.TakenAt.After(since.TakenAt)
		return isLater && !c.IsDisplaced && h.upgrades.RestoredLastBy(c) == 0
	})
}

// skippedUpgrade returns the checkpoint of the newest upgrade that has changed a source's package since, or nil.
func (h CheckpointHistory) skippedUpgrade(sources []*checkpoint.Checkpoint) *checkpoint.Checkpoint {
	for _, c := range slices.Backward(h.upgradesSince(sources[0])) {
		if slices.ContainsFunc(sources, func(source *checkpoint.Checkpoint) bool { return source.Key == c.Key }) {
			return c
		}
	}
	return nil
}

// refuseSkippedUpgrade fails if a plain --data would go back past an upgrade, which the user has probably meant.
func (h CheckpointHistory) refuseSkippedUpgrade(sources []*checkpoint.Checkpoint) error {
	c := h.skippedUpgrade(sources)
	if c == nil {
		return nil
	}
	revision := fmt.Sprint(sources[0].Revision)
	return &NoTargetError{
		h.Lineage, fmt.Sprintf("golem upgrade has upgraded %s from %s since revision %s, so this rollback would skip that version and its data", c.Key, c.Version, revision),
		fmt.Sprintf("to undo only the upgrade, run %s; to undo revision %s, too, run %s", upgradeRollback, revision, h.command("--data-from", revision)),
	}
}

// DescribeLaterUpgrade returns a sentence on an upgrade with a checkpoint that came after a move's sources, or nothing.
func (h CheckpointHistory) DescribeLaterUpgrade(sources []*checkpoint.Checkpoint) []string {
	if c := h.skippedUpgrade(sources); c != nil {
		return []string{fmt.Sprintf("This rollback also undoes the upgrade of %s from %s. To undo only that upgrade, run instead: %s", c.Key, c.Version, upgradeRollback)}
	}
	later := h.upgradesSince(sources[0])
	if len(later) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("This rollback leaves the later upgrade of %s. To undo that one with its data, run: %s", later[len(later)-1].Key, upgradeRollback)}
}

// suggestUpgradeRollback adds to the hint of a rollback that finds no checkpoint, if an upgrade has one.
func (h CheckpointHistory) suggestUpgradeRollback(err error) error {
	if refusal, isRefusal := errors.AsType[*NoTargetError](err); isRefusal && len(h.upgradesSince(nil)) > 0 {
		refusal.Way += "; the data from before golem upgrade returns with " + upgradeRollback
	}
	return err
}
