package apply

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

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
	IsFlat   bool      `json:"flat,omitempty"` // the scroll has one leaf, which is named after the lineage
}

// isRecent reports whether the attempt still blocks its leaves. A large clock jump in either direction ends the block.
func (a failedAttempt) isRecent(now time.Time) bool { return now.Sub(a.At).Abs() < leafBlockDuration }

// blockFailedLeaves returns a Bar for each recent failed attempt.
func blockFailedLeaves(lineage string, attempts []failedAttempt, now time.Time) (blocks []Bar) {
	for _, a := range attempts {
		if !a.isRecent(now) {
			continue
		}
		until := a.At.Add(leafBlockDuration)
		blocks = append(blocks, Bar{
			Lineage: lineage, Revision: a.Revision, Leaves: a.Leaves, Until: until,
			Reason: fmt.Sprintf("this change of %s was rolled back in %s@%d, so --no-repeat waits until %s. It failed with: %s",
				port.AndList(a.Leaves), lineage, a.Revision, formatTime(until), a.Cause),
			hint: "correct the scroll; or mend the host, and apply it with --again",
			repeatingLeaves: func(pl *planner) ([]string, error) {
				if sum, err := hashLeaves(pl.plan, pl.Scroll, a.Leaves); err != nil || sum != a.Sum {
					return nil, err
				}
				return slices.DeleteFunc(leavesWithWork(pl.plan), func(leaf string) bool { return !slices.Contains(a.Leaves, leaf) }), nil
			},
		})
	}
	return blocks
}

// hashLeaves identifies an attempt. It hashes the declarations of the leaves and of the leaves that they need, and the
// versions and commits that the plan chose for them.
func hashLeaves(p *plan.Plan, scroll *scrolls.Scroll, leaves []string) (string, error) {
	sum, counted := sha256.New(), slices.Clone(leaves)
	for _, leaf := range slices.Backward(scroll.Leaves) {
		if !slices.Contains(counted, leaf.Path) {
			continue
		}
		counted = append(counted, leaf.Needs...)
		fmt.Fprintf(sum, "%s\n", host.Encode(leaf.Policy))
		for _, g := range slices.Concat(leaf.Glyphs, leaf.Checks) {
			text, err := g.MarshalStored()
			if err != nil {
				return "", err
			}
			fmt.Fprintf(sum, "%s\n", text)
		}
	}
	for c := range p.EachChange {
		if kind := reconcilers.KindOf(c.Kind); kind != nil && kind.Floats && slices.Contains(leaves, c.Leaf) {
			fmt.Fprintf(sum, "%s\n", host.Encode(c.After))
		}
	}
	return fmt.Sprintf("%x", sum.Sum(nil)), nil
}

// failedAttempts returns this run's failed attempts, and the recent earlier ones whose leaves this run did not retry.
func (e *engine) failedAttempts(earlier []failedAttempt) (all []failedAttempt, err error) {
	r := e.report
	wasTried := func(leaf string) bool {
		return r.leafByPath[leaf] != nil && r.leafByPath[leaf].hasActivity() && r.leafByPath[leaf].Outcome != Skipped
	}
	all = slices.DeleteFunc(earlier, func(a failedAttempt) bool { return !a.isRecent(e.Now()) || slices.ContainsFunc(a.Leaves, wasTried) })
	if e.Scroll == nil || e.Back != nil {
		return all, nil
	}
	var own []failedAttempt
	for _, l := range r.Leaves {
		if l.failedAfterChange() {
			own = append(own, failedAttempt{Leaves: []string{l.Leaf}, Cause: l.Failures[0].Cause})
		}
	}
	if e.guard.requiresRollback() {
		own = append(own, failedAttempt{Leaves: leavesWithWork(e.plan), Cause: failureLines(r.Worse)[0]})
	}
	for _, a := range own {
		a.Revision, a.At = e.plan.Revision+1, e.Now().Truncate(time.Second)
		a.IsFlat = len(e.Scroll.Leaves) == 1 && slices.Equal(a.Leaves, []string{e.Lineage})
		a.Cause, _, _ = strings.Cut(a.Cause, "\n")
		if a.Sum, err = hashLeaves(e.plan, e.Scroll, a.Leaves); err != nil {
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
	if Interrupted(failure.err) || failure.isRejectedByUser() || len(l.UnmetNeeds) > 0 {
		return false
	}
	wasChanged := func(g GlyphReport) bool { return g.Outcome == RolledBack && !g.verb.Silent() }
	if len(l.fireCounts) > 0 || slices.ContainsFunc(l.Glyphs, wasChanged) {
		return true
	}
	// The first step failed. That changed nothing if it was a path, which is replaced atomically, or a download.
	kind := reconcilers.KindOf(scrolls.Key(failure.Key).Kind())
	isHarmless := (kind != nil && kind.Sort == port.PathSort) || host.LacksNetwork(failure.err)
	return l.undoneSteps > 0 && !isHarmless
}
