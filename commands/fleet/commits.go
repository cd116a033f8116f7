package fleet

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"golem/reconcilers/host"
)

// This file gives all hosts of a run the same commit of each git branch (docs/design/rollouts.md).

// commitPins holds the commits that the hosts of a run must use.
type commitPins struct {
	mu     sync.Mutex
	shared host.Pins             // for the hosts whose plan shows no commit, because they lack git or a key yet
	own    map[*target]host.Pins // the commits in each host's plan
}

// forHost returns the pins for a host's next command. saved has those of the host's saved plan, if any.
func (c *commitPins) forHost(t *target, saved host.Pins) host.Pins {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := host.Pins{}
	maps.Copy(all, c.shared)
	maps.Copy(all, c.own[t])
	maps.Copy(all, saved)
	return all
}

// keep pins the commits of a plan that was made after the approval.
func (c *commitPins) keep(t *target) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.own[t] = t.firstOutcome.commits()
}

// share adds the commits that a host has used, for the branches that have no pin yet. o may be nil.
func (c *commitPins) share(o *Outcome) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for ref, pin := range o.commits() {
		if _, isPinned := c.shared[ref]; !isPinned {
			c.shared[ref] = pin
		}
	}
}

func (o *Outcome) commits() host.Pins {
	if o == nil {
		return nil
	}
	return o.Commits
}

// pinCommits pins the commits in the hosts' plans. If a branch has moved between two plans, it first has hosts planned again.
func (f *Fleet) pinCommits(ctx context.Context, planAgain func(*target)) {
	planned := f.filterTargets(func(t *target) bool { return t.hasPendingPlan() || (!t.hasFailed() && !t.wasSkipped()) })
	f.pins.shared, f.pins.own = host.Pins{}, map[*target]host.Pins{}
	if f.SavedPlan == nil && len(disputedRefs(planned)) > 0 {
		f.agreeOnCommits(ctx, planned, planAgain)
	}
	for _, t := range planned {
		f.pins.own[t] = t.firstOutcome.commits()
		f.pins.share(t.firstOutcome)
	}
	for _, ref := range disputedRefs(planned) {
		f.notes = append(f.notes, describeDispute(planned, ref))
		f.pins.shared[ref] = host.Pin{} // each host keeps to its own source
	}
}

// agreeOnCommits asks the hosts again that differ on a branch. If no answer changes, the hosts have different sources under
// one name, like a local path, and stay apart. Otherwise the branch has moved, and all of them get one of the new answers.
func (f *Fleet) agreeOnCommits(ctx context.Context, planned []*target, planAgain func(*target)) {
	disputed, earlier := disputedRefs(planned), map[*target]host.Pins{}
	involved := filter(planned, func(t *target) bool {
		earlier[t] = t.firstOutcome.commits()
		return slices.ContainsFunc(disputed, func(ref host.PinRef) bool { return earlier[t][ref].Commit != "" })
	})
	f.forEachParallel(ctx, involved, nil, planAgain)
	for _, t := range involved {
		for ref, pin := range t.firstOutcome.commits() {
			if pin.Commit != earlier[t][ref].Commit {
				f.pins.shared[ref] = pin
			}
		}
	}
	for _, t := range planned { // the other branches must not move apart meanwhile
		f.pins.own[t] = maps.Clone(t.firstOutcome.commits())
		maps.DeleteFunc(f.pins.own[t], func(ref host.PinRef, _ host.Pin) bool { return f.pins.shared[ref].Commit != "" })
	}
	f.forEachParallel(ctx, planned, func(t *target) bool {
		for ref, pin := range t.firstOutcome.commits() {
			if agreed, hasMoved := f.pins.shared[ref]; hasMoved && agreed.Commit != pin.Commit {
				return true
			}
		}
		return false
	}, planAgain)
}

// plansChanges reports whether the host's plan has changes, for golem plan as for an apply.
func (t *target) plansChanges() bool {
	return t.hasPendingPlan() || (t.firstOutcome != nil && t.firstOutcome.HasChanges)
}

// disputedRefs returns the branches for which the hosts' plans have different commits, if any plan has changes.
func disputedRefs(planned []*target) (refs []host.PinRef) {
	if !slices.ContainsFunc(planned, (*target).plansChanges) {
		return nil
	}
	seen := map[host.PinRef]string{}
	for _, t := range planned {
		for ref, pin := range t.firstOutcome.commits() {
			if other, isKnown := seen[ref]; isKnown && other != pin.Commit {
				refs = append(refs, ref)
			}
			seen[ref] = pin.Commit
		}
	}
	slices.Sort(refs)
	return slices.Compact(refs)
}

func describeDispute(planned []*target, ref host.PinRef) string {
	groups := groupBy(planned, func(t *target) string { return t.firstOutcome.commits()[ref].Commit })
	parts := convertEach(groups, func(g *group[*target]) string { return fmt.Sprintf("%.8s on %s", g.key, abbreviateNames(g.targets)) })
	key := groups[0].targets[0].firstOutcome.Commits[ref].Key
	return fmt.Sprintf("The source of %s names different commits on different hosts: %s.", key, strings.Join(parts, "; "))
}

// planAgain repeats the planning phase of an apply on one host.
func (f *Fleet) planAgain(ctx context.Context, t *target) {
	if !t.hasPendingPlan() || t.isWaiting() {
		f.planScroll(ctx, t, nil)
		return
	}
	t.firstOutcome, t.err = f.runRemote(ctx, t, t.command, JobOptions{StopAfterPlan: true, ApprovedPlan: t.firstOutcome.Shown}, "planning")
}

// forgetSentScroll has the next command send the scroll again.
func (t *target) forgetSentScroll() {
	if t.conn != nil {
		t.conn.scrollOf = nil
	}
}
