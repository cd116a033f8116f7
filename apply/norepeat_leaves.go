package apply

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/upgrade"
	"golem/scrolls"
	"golem/state"
)

// A failureLog holds the facts about a lineage's failed runs that their revisions lack.
type failureLog struct {
	Attempts []failedAttempt `json:"attempts,omitempty"`
	Restored []restoredLeaf  `json:"restored,omitempty"`
	// Migrations lists the migrations that are running, or were cut off.
	Migrations []openMigration `json:"migrations,omitempty"`
	// Blameless lists the revisions of upgrades whose failure persisted after their rollback.
	Blameless []int `json:"blameless,omitempty"`
	// Blocks lists the package versions that unattended upgrades skip. It survives the pruning of revisions.
	Blocks []upgrade.Block `json:"blocks,omitempty"`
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
				phrases.AndList(a.Leaves), lineage, a.Revision, formatTime(until), a.Cause),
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
		if kind := port.KindOf(c.Kind); kind != nil && kind.Floats && isCounted {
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
	kind := port.KindOf(scrolls.Key(failure.Key).Kind())
	isHarmless := (kind != nil && kind.Sort == port.PathSort) || host.LacksNetwork(failure.err)
	return l.undoneSteps > 0 && !isHarmless
}
