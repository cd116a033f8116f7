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

// leafBarTime is how long --no-repeat leaves out a leaf that was rolled back.
const leafBarTime = 6 * time.Hour

// A failedAttempt is a leaf that changed the host and was rolled back, or all such leaves of a run that left the host worse.
type failedAttempt struct {
	Revision int       `json:"revision"`
	At       time.Time `json:"at"`
	Leaves   []string  `json:"leaves"`
	Sum      string    `json:"sum"` // by attemptSum
	Cause    string    `json:"cause"`
	IsFlat   bool      `json:"flat,omitempty"` // the scroll has one leaf, which is named after the lineage
}

// isRecent reports whether the attempt still bars its leaves. A clock that jumped far, in either direction, ends that.
func (a failedAttempt) isRecent(now time.Time) bool { return now.Sub(a.At).Abs() < leafBarTime }

// leafBars bars the leaves of recent attempts.
func leafBars(lineage string, attempts []failedAttempt, now time.Time) (bars []Bar) {
	for _, a := range attempts {
		if !a.isRecent(now) {
			continue
		}
		until := a.At.Add(leafBarTime)
		bars = append(bars, Bar{
			Lineage: lineage, Revision: a.Revision, Leaves: a.Leaves, Until: until,
			Reason: fmt.Sprintf("this change of %s was rolled back in %s@%d, so --no-repeat waits until %s. It failed with: %s",
				port.AndList(a.Leaves), lineage, a.Revision, clockText(until), a.Cause),
			hint: "correct the scroll; or mend the host, and apply it with --again",
			repeatedBy: func(pl *planner) ([]string, error) {
				if sum, err := attemptSum(pl.plan, pl.Scroll, a.Leaves); err != nil || sum != a.Sum {
					return nil, err
				}
				return slices.DeleteFunc(actingLeaves(pl.plan), func(leaf string) bool { return !slices.Contains(a.Leaves, leaf) }), nil
			},
		})
	}
	return bars
}

// attemptSum hashes the declarations of some leaves and of the leaves that they need, and the versions and commits that the plan
// has chosen for them.
func attemptSum(p *plan.Plan, scroll *scrolls.Scroll, leaves []string) (string, error) {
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

// failedAttempts returns the attempts that bar leaves after this run: its own, and the earlier ones whose leaves it did not try.
func (e *engine) failedAttempts(earlier []failedAttempt) (all []failedAttempt, err error) {
	r := e.report
	wasTried := func(leaf string) bool { return r.at[leaf] != nil && r.at[leaf].told() && r.at[leaf].Outcome != Skipped }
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
	if e.guard.returnsAsWorse() {
		own = append(own, failedAttempt{Leaves: actingLeaves(e.plan), Cause: failureLines(r.Worse)[0]})
	}
	for _, a := range own {
		a.Revision, a.At = e.plan.Revision+1, e.Now().Truncate(time.Second)
		a.IsFlat = len(e.Scroll.Leaves) == 1 && slices.Equal(a.Leaves, []string{e.Lineage})
		a.Cause, _, _ = strings.Cut(a.Cause, "\n")
		if a.Sum, err = attemptSum(e.plan, e.Scroll, a.Leaves); err != nil {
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
	if Interrupted(failure.err) || failure.isNotKept() || len(l.UnmetNeeds) > 0 {
		return false
	}
	wasChanged := func(g GlyphReport) bool { return g.Outcome == RolledBack && !g.verb.Silent() }
	if len(l.fired) > 0 || slices.ContainsFunc(l.Glyphs, wasChanged) {
		return true
	}
	// The first step failed. A path changes at once or not at all, and a download comes before any change.
	kind := reconcilers.KindOf(scrolls.Key(failure.Key).Kind())
	isHarmless := (kind != nil && kind.Sort == port.PathSort) || host.LacksNetwork(failure.err)
	return l.undone > 0 && !isHarmless
}
