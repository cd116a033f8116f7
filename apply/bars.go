package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golem/plan"
	"golem/reconcilers/port"
	"golem/state"
)

// A Bar blocks an unattended run from repeating a change that was rolled back (ADR 0104). Options.Again overrides it.
// The norepeat_*.go files derive these blocks from the journal.
type Bar struct {
	Lineage  string    `json:"lineage"`
	Revision int       `json:"revision"`         // the revision that made the change, or rolled it back
	Leaves   []string  `json:"leaves,omitempty"` // none for a whole scroll or upgrade
	Reason   string    `json:"reason"`
	Until    time.Time `json:"until,omitzero"` // zero if the block does not expire

	hint string
	// refusal, if set, fails any unattended run that repeats the change. Otherwise the block applies only with
	// Options.NoRepeat, and only skips leaves.
	refusal error
	// repeatingLeaves returns the leaves of a run that would repeat the change.
	repeatingLeaves func(*planner) ([]string, error)
}

func (b Bar) Error() string { return b.Reason }

// Hint explains how to apply the change anyway.
func (b Bar) Hint() string { return b.hint }

// findRepeatBlocks returns a Bar for each rolled-back change in the given revisions of a lineage.
func findRepeatBlocks(j journalReader, lineage string, all []*state.Revision, now time.Time) ([]Bar, error) {
	log, err := readFailureLog(j, lineage)
	if err != nil {
		return nil, err
	}
	if lineage == port.UpgradeLineage {
		return blockFailedUpgrades(j, all, log.Blameless)
	}
	return slices.Concat(blockAutoRollbacks(all), blockManualRollbacks(j, all), blockFailedLeaves(lineage, log.Attempts, now)), nil
}

// repeatBlocks returns the blocks that apply to this run, given its options.
func (pl *planner) repeatBlocks() (blocks []Bar, err error) {
	var all []*state.Revision
	switch {
	case pl.Again, pl.Destroy, pl.Scroll == nil, pl.Back != nil, pl.plan.Empty(), pl.plan.Pending != nil:
		return nil, nil
	case pl.NoRepeat, pl.Unattended && pl.plan.Upgrade != nil:
		all, err = pl.Journal.Revisions(pl.Lineage)
	case pl.Unattended && pl.Run.Digest != "":
		all, err = pl.Journal.RevisionsOf(pl.Lineage, pl.Run.Digest)
	default:
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	blocks, err = findRepeatBlocks(pl.Journal, pl.Lineage, all, pl.Now())
	return slices.DeleteFunc(blocks, func(b Bar) bool { return b.refusal == nil && !pl.NoRepeat }), err
}

// preventRepeats refuses the run, or removes leaves from its plan, if it would repeat a change that was rolled back.
func (pl *planner) preventRepeats(ctx context.Context) error {
	blocks, err := pl.repeatBlocks()
	if err != nil {
		return err
	}
	blocked := map[string]error{}
	for _, block := range blocks {
		leaves, err := block.repeatingLeaves(pl)
		if err != nil {
			return err
		}
		if len(leaves) > 0 && block.refusal != nil {
			return block.refusal
		}
		for _, leaf := range leaves {
			if blocked[leaf] == nil {
				blocked[leaf] = block
			}
		}
	}
	if len(blocked) == 0 {
		return nil
	}
	return pl.excludeLeaves(ctx, blocked)
}

// excludeLeaves plans again without the blocked leaves and the leaves that need them. If no work is left, the plan
// becomes empty.
func (pl *planner) excludeLeaves(ctx context.Context, blocked map[string]error) error {
	for _, leaf := range pl.Scroll.Leaves { // one pass is enough: a leaf is declared after the leaves that it needs
		at := slices.IndexFunc(leaf.Needs, func(need string) bool { return blocked[need] != nil })
		if at >= 0 && blocked[leaf.Path] == nil {
			blocked[leaf.Path] = Bar{Reason: "it needs " + leaf.Needs[at] + ", which is left out"}
		}
	}
	var out, rest []string
	for _, leaf := range leavesWithWork(pl.plan) {
		if blocked[leaf] == nil {
			rest = append(rest, leaf)
			continue
		}
		out, pl.excluded[leaf] = append(out, leaf), blocked[leaf]
	}
	if len(rest) > 0 {
		err := pl.planWithout(ctx, out)
		if err == nil || ctx.Err() != nil {
			return ctx.Err()
		}
		for _, leaf := range rest {
			pl.excluded[leaf] = Bar{Reason: fmt.Sprintf("it cannot be applied without %s: %s", port.AndList(out), firstLineOf(err))}
		}
	}
	pl.plan = &plan.Plan{Head: pl.plan.Head}
	pl.plan.Recovers = nil
	pl.report.setPlan(pl.plan)
	pl.allBlocked = true
	return nil
}

// planWithout replaces the plan by one that excludes some leaves.
func (pl *planner) planWithout(ctx context.Context, leaves []string) error {
	if pl.Saved != nil {
		return errors.New("a saved plan is applied whole")
	}
	choice := plan.Choice{Excludes: leaves}
	if pl.Choice != nil {
		choice = plan.Choice{Targets: pl.Choice.Targets, Excludes: slices.Concat(pl.Choice.Excludes, leaves)}
	}
	first, world := pl.plan, pl.world
	pl.Choice, pl.Refreshed = &choice, true
	if err := pl.planOnce(ctx); err != nil {
		return err
	}
	world.Close()
	pl.plan.Unplanned, pl.report.Unplanned = first.Unplanned, first.Unplanned
	pl.plan.Notes = append(pl.plan.Notes, "--no-repeat leaves out "+port.AndList(leaves)+", because of an earlier rollback.")
	return nil
}

// leavesWithWork returns the sorted paths of the leaves that have something to do.
func leavesWithWork(p *plan.Plan) (paths []string) {
	for _, leaf := range p.Leaves {
		if mustRun(p, leaf) || leaf.CountChanges() > 0 {
			paths = append(paths, leaf.Path)
		}
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

// isBlocked reports whether --no-repeat excluded the leaf.
func (l *LeafReport) isBlocked() bool {
	return len(l.Failures) > 0 && errors.As(l.Failures[0].err, new(Bar))
}

// A failureLog holds the facts about a lineage's failed runs that their revisions lack.
type failureLog struct {
	Attempts []failedAttempt `json:"attempts,omitempty"`
	// Blameless lists the revisions of upgrades whose failure persisted after their rollback.
	Blameless []int `json:"blameless,omitempty"`
}

func readFailureLog(j metaReader, lineage string) (log failureLog, err error) {
	err = state.FailuresRow.Of(lineage).Load(j, &log)
	for i, a := range log.Attempts {
		if a.IsFlat { // the lineage may have been renamed since
			log.Attempts[i].Leaves = []string{lineage}
		}
	}
	return log, err
}

// updateFailureLog queues a write that adds this run's failures to the failureLog.
func (e *engine) updateFailureLog() error {
	log, err := readFailureLog(e.Journal, e.Lineage)
	if err != nil {
		return err
	}
	needsWrite := len(log.Attempts) > 0
	if e.plan.Upgrade == nil {
		log.Attempts, err = e.failedAttempts(log.Attempts)
	} else if e.report.failsWithOldVersions() {
		log.Blameless, needsWrite = append(lastN(log.Blameless, upgradeSearchDepth), e.plan.Revision+1), true
	}
	if needsWrite || len(log.Attempts) > 0 {
		e.writer.enqueue(func(tx *state.Tx) error { return state.FailuresRow.Of(e.Lineage).Store(tx, log) })
	}
	return err
}

// lastN returns the last n elements of a list, or all if it has fewer.
func lastN[T any](all []T, n int) []T { return all[max(0, len(all)-n):] }
