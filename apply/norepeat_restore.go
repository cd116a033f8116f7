package apply

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"golem/plan"
	"golem/reconcilers/backup"
	"golem/state"
)

// blockHeldMigrations keeps --no-repeat from migrating data that a person has restored, and whose migration may have been the
// reason for that. A rollback or a changed release ends the block.
func blockHeldMigrations(lineage string, all []*state.Revision, held []backup.HeldMigration) (blocks []Bar) {
	for _, m := range held {
		isRollbackSince := func(rev *state.Revision) bool {
			return rev.Run.Command == state.CommandRollback && rev.Outcome != RolledBack && rev.At.After(m.Since.Truncate(time.Second))
		}
		if slices.ContainsFunc(all, isRollbackSince) {
			continue
		}
		blocks = append(blocks, Bar{
			Lineage: lineage, isForRestore: true,
			Reason:          fmt.Sprintf("somebody restored data at %s, so --no-repeat does not migrate %s", formatTime(m.Since), m.Application),
			hint:            "to return to the earlier release, run golem rollback; to migrate the data, apply with --again",
			repeatingLeaves: func(pl *planner) ([]string, error) { return leavesThatMigrate(pl.plan, m), nil },
		})
	}
	return blocks
}

// leavesThatMigrate returns the leaf that would run a held migration for an unchanged release, if there is one.
func leavesThatMigrate(p *plan.Plan, m backup.HeldMigration) (leaves []string) {
	for c := range p.EachChange {
		isEdited := c.Op != state.Repair || c.FollowsSource
		if isEdited && m.IsOfRelease(c.Key) {
			return nil
		}
		if c.Key == m.Key {
			leaves = append(leaves, c.Leaf)
		}
	}
	return leaves
}

// causeOfBlocks names the events for which some leaves are left out.
func causeOfBlocks(excluded map[string]error) string {
	for _, reason := range excluded {
		if bar, ok := errors.AsType[Bar](reason); ok && bar.isForRestore {
			return "a restore by hand"
		}
	}
	return "an earlier rollback"
}
