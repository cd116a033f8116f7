package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/backup"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A Bar blocks an unattended run from repeating a change that was rolled back (docs/design/rollbacks.md). Options.Again overrides it.
// The norepeat*.go files derive these blocks from the journal.
type Bar struct {
	Lineage  string    `json:"lineage"`
	Revision int       `json:"revision"`         // the revision that made the change, or rolled it back
	Leaves   []string  `json:"leaves,omitempty"` // none for a whole scroll or upgrade
	Reason   string    `json:"reason"`
	Until    time.Time `json:"until,omitzero"` // zero if the block does not expire

	isForRestore bool // a restore by hand is the cause, and no rollback
	isCutOff     bool // the cause is a migration that was cut off, and no rollback
	awaitsReview bool // the Bar is about no repeat, but comes from leavesToReview
	isUnasked    bool // the run has no --no-repeat
	hint         string
	// byHand has the revisions that a person has rolled back. The Bar applies to the commits of these revisions even without Options.NoRepeat.
	byHand []*state.Revision
	undone []*state.Revision // the revisions that were rolled back
	// refusal is the error that fails an unattended run that repeats the change. If it is nil, the Bar takes effect
	// only with Options.NoRepeat or for byHand, and skips the repeating leaves instead of failing the run.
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
		return blockLegacyUpgrades(j, all, log.Blameless)
	}
	return slices.Concat(blockAutoRollbacks(all), blockManualRollbacks(j, all), blockRestoredLeaves(lineage, all, log.Restored),
		blockFailedLeaves(lineage, all, log.Attempts, now)), nil
}

// repeatBlocks returns the blocks that apply to this run, given its options.
func (pl *planner) repeatBlocks() (blocks []Bar, err error) {
	var all []*state.Revision
	switch {
	case pl.Again, pl.Destroy, pl.Scroll == nil, pl.Back != nil, pl.plan.Empty(), pl.plan.Pending != nil:
		return nil, nil
	case pl.NoRepeat, pl.Unattended && (pl.plan.Upgrade != nil || pl.Head != ""):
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
	if pl.NoRepeat && err == nil {
		var held []backup.HeldMigration
		held, err = backup.HeldMigrations(pl.Host)
		blocks = append(blocks, blockHeldMigrations(pl.Lineage, all, held)...)
	}
	return pl.blocksInForce(blocks), err
}

// blocksInForce returns all blocks with Options.NoRepeat. Otherwise it returns the refusals, and the blocks of Options.Head.
func (pl *planner) blocksInForce(blocks []Bar) (inForce []Bar) {
	isOfHead := func(rev *state.Revision) bool {
		return pl.Head != "" && rev.Run.Checkout.Head() == pl.Head
	}
	for _, b := range blocks {
		switch {
		case pl.NoRepeat || b.refusal != nil:
			inForce = append(inForce, b)
		case slices.ContainsFunc(b.byHand, isOfHead):
			b.Reason = fmt.Sprintf("somebody rolled this version back (commit %s, %s@%d), so an unattended run does not bring it back",
				plan.ShortCommit(pl.Head), b.Lineage, b.Revision)
			inForce = append(inForce, b)
		}
	}
	return inForce
}

// preventRepeats refuses the run, or removes leaves from its plan, if it would repeat a change that was rolled back.
// It also removes the leaves that await a review, or whose migration was cut off.
func (pl *planner) preventRepeats(ctx context.Context) error {
	blocks, err := pl.repeatBlocks()
	if err != nil {
		return err
	}
	blocked, err := pl.matchBlocks(blocks)
	if err != nil {
		return err
	}
	for c := range pl.plan.EachChange {
		reason := cmp.Or(pl.Blocked[c.Leaf], pl.Blocked[allLeaves])
		if reason != "" && c.Op != state.Repair && blocked[c.Leaf] == nil {
			blocked[c.Leaf] = Bar{Reason: reason, hint: "revert or correct the change, or apply it with --again"}
		}
	}
	cutOff, err := pl.holdOpenMigrations()
	if err != nil {
		return err
	}
	maps.Copy(blocked, cutOff)
	maps.Copy(blocked, pl.leavesToReview())
	if len(blocked) == 0 {
		return nil
	}
	err = pl.excludeLeaves(ctx, blocked)
	for leaf, cause := range pl.excluded {
		if bar, ok := errors.AsType[Bar](cause); ok {
			bar.isUnasked = !pl.NoRepeat
			pl.excluded[leaf] = bar
		}
	}
	return err
}

// Blocks maps each leaf that --no-repeat skips on one host to the reason, so that a rollout can skip the same leaves on
// its other hosts.
type Blocks map[string]string

// allLeaves is the key in Blocks that matches every leaf.
const allLeaves = "/"

// CoversScroll reports whether exactly this version of the scroll was rolled back, so that all its leaves are blocked.
func (b Blocks) CoversScroll() bool { return b[allLeaves] != "" }

// CoverScroll blocks all leaves.
func (b Blocks) CoverScroll(reason string) { b[allLeaves] = reason }

// FindBlocks returns the Blocks that an unattended run of the plan would report. It only reads the journal. The scroll's commit
// is taken from p.Checkout.
func FindBlocks(j *state.Reader, scroll *scrolls.Scroll, p *plan.Plan, noRepeat bool, now time.Time) (Blocks, error) {
	all, err := j.Revisions(scroll.Name)
	if err != nil {
		return nil, err
	}
	blocks, err := findRepeatBlocks(j, scroll.Name, all, now)
	if err != nil {
		return nil, err
	}
	pl := &planner{Options: Options{Scroll: scroll, Run: state.Run{Digest: scroll.Digest}}, planResult: planResult{plan: p}, report: &Report{}}
	pl.Commit = func() (string, error) { return p.Checkout.Commit, nil }
	pl.NoRepeat, pl.Head = noRepeat, p.Checkout.Head()
	if _, err := pl.matchBlocks(pl.blocksInForce(blocks)); err != nil && !errors.As(err, new(*ReturnedError)) {
		return nil, err
	}
	return pl.report.Blocks, nil
}

// matchBlocks returns the Bar of each leaf that would repeat a change, and fills in Report.Blocks.
func (pl *planner) matchBlocks(blocks []Bar) (map[string]error, error) {
	blocked, reasons := map[string]error{}, Blocks{}
	pl.report.Blocks = reasons
	isThisVersion := func(rev *state.Revision) bool { return rev.Run.Digest == pl.Run.Digest }
	for _, block := range blocks {
		leaves, err := block.repeatingLeaves(pl)
		if err != nil {
			return nil, err
		}
		if len(leaves) == 0 {
			continue
		}
		if (block.refusal != nil && pl.NoRepeat) || slices.ContainsFunc(block.undone, isThisVersion) {
			reasons[allLeaves] = block.Reason
		}
		if block.refusal != nil {
			return nil, block.refusal
		}
		for _, leaf := range leaves {
			if blocked[leaf] == nil {
				blocked[leaf], reasons[leaf] = block, block.Reason
			}
		}
	}
	return blocked, nil
}

// IsOnlyBlocked reports whether --no-repeat skipped some leaves, and everything else succeeded.
func (r *Report) IsOnlyBlocked() bool {
	hasFailedLeaf := slices.ContainsFunc(r.Leaves, func(l *LeafReport) bool { return l.Outcome != Settled && !l.isBlocked() })
	return !hasFailedLeaf && len(r.Worse)+len(r.RolledBackFor) == 0 && slices.ContainsFunc(r.Leaves, (*LeafReport).isBlocked)
}

// excludeLeaves replans without the blocked leaves and their dependents. If no other leaf can run, the plan is empty.
func (pl *planner) excludeLeaves(ctx context.Context, blocked map[string]error) error {
	leaves := slices.Clone(pl.Scroll.Leaves)
	for _, leaf := range pl.plan.Leaves {
		if leaf.Gone {
			leaves = append(leaves, &scrolls.Leaf{Path: leaf.Path})
		}
	}
	for _, leaf := range leaves { // one pass is enough: a leaf is declared after the leaves that it needs
		needs := leaf.Needs
		if i := slices.IndexFunc(pl.plan.Leaves, func(l *plan.Leaf) bool { return l.Path == leaf.Path }); i >= 0 {
			needs = pl.plan.Leaves[i].Needs // includes the modules whose outputs change the leaf
		}
		at := slices.IndexFunc(needs, func(need string) bool { return blocked[need] != nil })
		if at >= 0 && blocked[leaf.Path] == nil {
			blocked[leaf.Path] = followingBar(blocked[needs[at]], "it needs "+needs[at]+", which is left out")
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
			reason := fmt.Sprintf("it cannot be applied without %s: %s", phrases.AndList(out), firstLineOf(err))
			pl.excluded[leaf] = followingBar(blocked[out[0]], reason)
		}
	}
	pl.plan = &plan.Plan{Head: pl.plan.Head}
	pl.plan.Recovers = nil
	pl.report.setPlan(pl.plan)
	pl.allBlocked = true
	return nil
}

// followingBar returns the Bar of a leaf that is left out because another leaf is, for the given cause.
func followingBar(cause error, reason string) Bar {
	return Bar{Reason: reason, awaitsReview: awaitsReview(cause), isCutOff: isCutOff(cause)}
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
	repeats := slices.DeleteFunc(slices.Clone(leaves), func(leaf string) bool {
		return awaitsReview(pl.excluded[leaf]) || isCutOff(pl.excluded[leaf])
	})
	if len(repeats) > 0 {
		subject := "golem"
		if pl.NoRepeat {
			subject = "--no-repeat"
		}
		pl.plan.Notes = append(pl.plan.Notes, subject+" leaves out "+phrases.AndList(repeats)+", because of "+causeOfBlocks(pl.excluded)+".")
	}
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
	return len(l.Failures) > 0 && errors.As(l.Failures[0].err, new(Bar)) && !awaitsReview(l.Failures[0].err)
}

// blockText returns the report's text for a leaf that isBlocked.
func (l *LeafReport) blockText() string {
	if bar, _ := errors.AsType[Bar](l.Failures[0].err); bar.isUnasked {
		return "left out, because it was rolled back"
	}
	return "left out by --no-repeat"
}
