package apply

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A Bar blocks an unattended run from repeating a change that was rolled back (ADR 0104). Options.Again overrides it.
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
	hint         string
	undone       []*state.Revision // the revisions that were rolled back
	// refusal is the error that fails an unattended run that repeats the change. If it is nil, the Bar takes effect
	// only with Options.NoRepeat, and skips the repeating leaves instead of failing the run.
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
	if pl.NoRepeat {
		blocks = append(blocks, blockHeldMigrations(pl.Lineage, all, reconcilers.HeldMigrations(pl.Host))...)
	}
	return slices.DeleteFunc(blocks, func(b Bar) bool { return b.refusal == nil && !pl.NoRepeat }), err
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
	return pl.excludeLeaves(ctx, blocked)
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

// FindBlocks returns the Blocks that a run of the plan would report. It only reads the journal. The scroll's commit
// is taken from p.Checkout.
func FindBlocks(j *state.Reader, scroll *scrolls.Scroll, p *plan.Plan, now time.Time) (Blocks, error) {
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
	if _, err := pl.matchBlocks(blocks); err != nil && !errors.As(err, new(*ReturnedError)) {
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
		if block.refusal != nil || slices.ContainsFunc(block.undone, isThisVersion) {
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
			reason := fmt.Sprintf("it cannot be applied without %s: %s", port.AndList(out), firstLineOf(err))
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
		pl.plan.Notes = append(pl.plan.Notes, "--no-repeat leaves out "+port.AndList(repeats)+", because of "+causeOfBlocks(pl.excluded)+".")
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

// A failureLog holds the facts about a lineage's failed runs that their revisions lack.
type failureLog struct {
	Attempts []failedAttempt `json:"attempts,omitempty"`
	Restored []restoredLeaf  `json:"restored,omitempty"`
	// Migrations lists the migrations that are running, or were cut off.
	Migrations []openMigration `json:"migrations,omitempty"`
	// Blameless lists the revisions of upgrades whose failure persisted after their rollback.
	Blameless []int `json:"blameless,omitempty"`
	// Blocks lists the package versions that unattended upgrades skip. It survives the pruning of revisions.
	Blocks []reconcilers.UpgradeBlock `json:"blocks,omitempty"`
}

func readFailureLog(j metaReader, lineage string) (log failureLog, err error) {
	err = state.FailuresRow.Of(lineage).Load(j, &log)
	return log, err
}

// updateFailureLog queues a write that adds this run's failures to the failureLog.
func (e *engine) updateFailureLog() error {
	log, err := readFailureLog(e.Journal, e.Lineage)
	if err != nil {
		return err
	}
	needsWrite := len(log.Attempts)+len(log.Restored)+len(log.Migrations) > 0
	log.Migrations = e.migrationsAfterRun(log.Migrations)
	if e.plan.Upgrade == nil {
		if log.Restored, err = e.restoredLeaves(log); err != nil {
			return err
		}
		log.Attempts, err = e.failedAttempts(log.Attempts)
	} else {
		needsWrite, err = true, e.logUpgrade(&log)
	}
	if needsWrite || len(log.Attempts)+len(log.Restored) > 0 {
		e.writer.enqueue(func(tx *state.Tx) error { return state.FailuresRow.Of(e.Lineage).Store(tx, log) })
	}
	return err
}

func lastN[T any](all []T, n int) []T { return all[max(0, len(all)-n):] }

// leafBlockDuration is how long --no-repeat leaves out a leaf that was rolled back.
const leafBlockDuration = 6 * time.Hour

// A failedAttempt records a leaf that changed the host and was rolled back. If the whole run was rolled back because it
// broke a check, one failedAttempt covers all its leaves.
type failedAttempt struct {
	Revision int       `json:"revision"`
	At       time.Time `json:"at"`
	Leaves   []string  `json:"leaves"`
	Sum      string    `json:"sum"` // from hashLeaves
	Cause    string    `json:"cause"`
	// Stays lists the glyphs that the undo applied again. Later plans lack their changes.
	Stays []scrolls.Key `json:"stays,omitempty"`
}

// leavesIn returns the attempt's leaf paths as s names them now. A scroll that is not subdivided has one leaf named
// after the scroll, so golem state rename changes that path.
func (a failedAttempt) leavesIn(s *scrolls.Scroll) []string {
	isFlat := s != nil && len(s.Leaves) == 1 && s.Leaves[0].Path == s.Name
	if isFlat && len(a.Leaves) == 1 {
		return []string{s.Name}
	}
	return a.Leaves
}

// isRecent reports whether the attempt still blocks its leaves. A large clock jump in either direction ends the block.
func (a failedAttempt) isRecent(now time.Time) bool { return now.Sub(a.At).Abs() < leafBlockDuration }

// blockFailedLeaves returns a Bar for each recent failed attempt.
func blockFailedLeaves(lineage string, all []*state.Revision, attempts []failedAttempt, now time.Time) (blocks []Bar) {
	for _, a := range attempts {
		if !a.isRecent(now) {
			continue
		}
		until := a.At.Add(leafBlockDuration)
		blocks = append(blocks, Bar{
			Lineage: lineage, Revision: a.Revision, Leaves: a.Leaves, Until: until,
			Reason: fmt.Sprintf("this change of %s was rolled back in %s@%d, so --no-repeat waits until %s. It failed with: %s",
				port.AndList(a.Leaves), lineage, a.Revision, formatTime(until), a.Cause),
			undone: a.revisionIn(all), repeatingLeaves: a.repeatingLeaves,
			hint: "correct the scroll; or mend the host, and apply it with --again",
		})
	}
	return blocks
}

// revisionIn returns the attempt's revision, unless it was pruned.
func (a failedAttempt) revisionIn(all []*state.Revision) []*state.Revision {
	return slices.DeleteFunc(slices.Clone(all), func(rev *state.Revision) bool { return rev.Number != a.Revision })
}

// repeatingLeaves returns the leaves of a plan that would make the same attempt again.
func (a failedAttempt) repeatingLeaves(pl *planner) ([]string, error) {
	leaves := a.leavesIn(pl.Scroll)
	if sum, err := hashLeaves(pl.plan, pl.Scroll, leaves, a.Stays); err != nil || sum != a.Sum || hasNewVersion(pl.plan, a.Stays) {
		return nil, err
	}
	return slices.DeleteFunc(leavesWithWork(pl.plan), func(leaf string) bool { return !slices.Contains(leaves, leaf) }), nil
}

// hasNewVersion reports whether a plan gives any of some glyphs a version that its declaration does not name, like a new image.
func hasNewVersion(p *plan.Plan, keys []scrolls.Key) bool {
	for c := range p.EachChange {
		if c.FollowsSource && slices.Contains(keys, c.Key) {
			return true
		}
	}
	return false
}

// hashLeaves identifies an attempt. It hashes the declarations of the leaves and of the leaves that they need, and the
// versions and commits that the plan chose for them, except for the glyphs that stay applied.
func hashLeaves(p *plan.Plan, scroll *scrolls.Scroll, leaves []string, stays []scrolls.Key) (string, error) {
	sum, counted := sha256.New(), slices.Clone(leaves)
	for _, leaf := range slices.Backward(scroll.Leaves) {
		if !slices.Contains(counted, leaf.Path) {
			continue
		}
		counted = append(counted, leaf.Needs...)
		policy := leaf.Policy
		policy.SetsRetry = false // the hashes that golem 1.1.0 stored lack this field
		fmt.Fprintf(sum, "%s\n", host.Encode(policy))
		for _, g := range slices.Concat(leaf.Glyphs, leaf.Checks) {
			declared := g.AsStored()
			declared.Uses = nil // not part of the declaration, and absent from the hashes of older versions
			text, err := declared.MarshalStored()
			if err != nil {
				return "", err
			}
			fmt.Fprintf(sum, "%s\n", text)
		}
	}
	for c := range p.EachChange {
		isCounted := slices.Contains(leaves, c.Leaf) && !slices.Contains(stays, c.Key)
		if kind := reconcilers.KindOf(c.Kind); kind != nil && kind.Floats && isCounted {
			fmt.Fprintf(sum, "%s\n", host.Encode(c.After))
		}
	}
	return fmt.Sprintf("%x", sum.Sum(nil)), nil
}

// failedAttempts returns this run's failed attempts, and the recent earlier ones whose leaves this run did not retry.
func (e *engine) failedAttempts(earlier []failedAttempt) (all []failedAttempt, err error) {
	r := e.report
	wasTried := func(leaf string) bool {
		l := r.leafByPath[leaf]
		hasRun := l != nil && l.hasActivity() && l.Outcome != Skipped
		return hasRun && e.mover == nil // a rollback of the data is no retry
	}
	all = slices.DeleteFunc(earlier, func(a failedAttempt) bool {
		return !a.isRecent(e.Now()) || slices.ContainsFunc(a.leavesIn(e.Scroll), wasTried)
	})
	if e.Scroll == nil || e.Back != nil {
		return all, nil
	}
	var own []failedAttempt
	for _, l := range r.Leaves {
		if l.failedAfterChange() {
			own = append(own, failedAttempt{Leaves: []string{l.Leaf}, Cause: l.Failures[0].Cause, Stays: l.redoneKeys()})
		}
	}
	if e.guard.requiresRollback() {
		own = append(own, failedAttempt{Leaves: leavesWithWork(e.plan), Cause: failureLines(r.Worse)[0]})
	}
	for _, a := range own {
		a.Revision, a.At = e.plan.Revision+1, e.Now().Truncate(time.Second)
		a.Cause, _, _ = strings.Cut(a.Cause, "\n")
		if a.Sum, err = hashLeaves(e.plan, e.Scroll, a.Leaves, a.Stays); err != nil {
			return nil, err
		}
		all = append(all, a)
	}
	return all, nil
}

// failedAfterChange reports whether a leaf changed the host, failed by its own fault, and was rolled back.
func (l *LeafReport) failedAfterChange() bool {
	if l.Outcome != RolledBack || l.Leaf == plan.WaveLeaf || len(l.Failures) == 0 {
		return false
	}
	failure := l.Failures[0]
	isByOthers := len(l.UnmetNeeds) > 0 || failure.isForOtherLeaf()
	if Interrupted(failure.err) || failure.isRejectedByUser() || isByOthers {
		return false
	}
	wasChanged := func(g GlyphReport) bool { return g.Outcome == RolledBack && !g.verb.Silent() }
	if len(l.fireCounts) > 0 || slices.ContainsFunc(l.Glyphs, wasChanged) {
		return true
	}
	// The leaf's first step failed. The host is unchanged if that step was a download or an atomic write of a path.
	kind := reconcilers.KindOf(scrolls.Key(failure.Key).Kind())
	isHarmless := (kind != nil && kind.Sort == port.PathSort) || host.LacksNetwork(failure.err)
	return l.undoneSteps > 0 && !isHarmless
}
