package rollout

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"golem/e2e/steady"
)

// A simHost is a host in memory. It has the old or the new release, and one check.
type simHost struct {
	Member
	name string

	changes      bool // the release changes this host
	isCoupled    bool // the check passes only if this host and the changing hosts that it needs have the same release
	breaksOthers bool // the new release fails the checks of the hosts that need this host
	isBroken     bool // the check fails regardless of any release
	applyFails   bool // a leaf fails, and another one stays
	undoFails    bool
	checksInLeaf bool // an undo fails if the check fails after it
	isPaused     bool
	isAway       bool // the host does not answer for its checks

	status                  Status
	isNew, hasRun, recorded bool
	checkRuns               int

	isBarred  bool     // --no-repeat skips the host's scroll
	wasBroken bool     // the check failed before an undo
	broke     *simHost // the argument of Undo
}

func (h *simHost) String() string { return h.name }

// A simFleet implements Hosts. It works on one host at a time.
type simFleet struct {
	t         *rapid.T
	hosts     []*simHost
	direction Direction
	stuck     []*simHost // the hosts whose undo has failed in an earlier batch
	stuckNow  []*simHost // the same for the current batch
	wasUndone []*simHost // the hosts that went from the new release to the old one
}

func drawFleet(t *rapid.T, direction Direction) *simFleet {
	oneIn := func(n int, label string) bool { return rapid.IntRange(1, n).Draw(t, label) == n }
	groups, needs := []string{"a", "b", "c", "d"}, map[string][]string{}
	for i, group := range groups {
		needs[group] = filter(groups[:i], func(string) bool { return oneIn(2, "needs") })
	}
	f := &simFleet{t: t, direction: direction}
	for i := range rapid.IntRange(1, 7).Draw(t, "hosts") {
		h := &simHost{name: fmt.Sprint("h", i)}
		h.Groups = []string{rapid.SampledFrom(groups).Draw(t, "group")}
		if oneIn(8, "is in two groups") {
			h.Groups = append(h.Groups, rapid.SampledFrom(groups).Draw(t, "group"))
		}
		for _, group := range h.Groups {
			h.Needs = append(h.Needs, needs[group]...)
		}
		h.changes, h.isCoupled, h.breaksOthers = !oneIn(4, "is idle"), oneIn(2, "is coupled"), oneIn(6, "breaks others")
		h.isBroken, h.applyFails, h.undoFails = oneIn(8, "is broken"), oneIn(6, "apply fails"), oneIn(6, "undo fails")
		h.checksInLeaf, h.isAway = oneIn(2, "checks in its leaf"), oneIn(10, "is away")
		h.isPaused = direction == Forward && oneIn(12, "is paused")
		h.isNew = direction != Forward && h.changes
		f.hosts = append(f.hosts, h)
	}
	return f
}

// needs is the oracle for Order.Needs: it follows the groups from host to host.
func (f *simFleet) needs(dependent, needed *simHost) bool {
	found := []*simHost{dependent}
	for i := 0; i < len(found); i++ {
		for _, next := range f.hosts {
			isNeeded := slices.ContainsFunc(found[i].Needs, func(group string) bool { return slices.Contains(next.Groups, group) })
			if isNeeded && !slices.Contains(found, next) {
				found = append(found, next)
			}
		}
	}
	return slices.Contains(found[1:], needed)
}

func (f *simFleet) works(h *simHost) bool {
	return !h.isBroken && !slices.ContainsFunc(f.hosts, func(needed *simHost) bool {
		isMismatched := h.isCoupled && h.changes && needed.changes && h.isNew != needed.isNew
		return f.needs(h, needed) && (isMismatched || (needed.isNew && needed.breaksOthers))
	})
}

func (f *simFleet) order() *Order[*simHost] {
	return NewOrder(f.hosts, func(h *simHost) Member { return h.Member }, f.direction)
}

// run plans and rolls out, and reports whether golem would exit 0.
func (f *simFleet) run(size BatchSize, maxFailures int, rollbackAll bool) (held Held[*simHost], isDone bool) {
	for _, h := range f.hosts {
		h.status, h.hasRun, h.recorded = Done, false, false
		if h.isPaused || h.isBarred {
			h.status = Paused
		} else if h.changes && h.isNew != (f.direction == Forward) {
			h.status = Pending
		}
	}
	order := f.order()
	r := Rollout[*simHost]{
		Order: order, Hosts: f, Batches: order.Batches(size, func(h *simHost) bool { return h.status != Done }),
		IsBatched: size.IsSet(), MaxFailures: maxFailures, RollbackAll: rollbackAll,
	}
	held = r.Run(context.Background())
	return held, !slices.ContainsFunc(f.hosts, func(h *simHost) bool { return h.status != Done })
}

func (f *simFleet) runDrawn(rollbackAll bool) (held Held[*simHost], isDone bool) {
	size := BatchSize{hosts: rapid.IntRange(0, 3).Draw(f.t, "batch")}
	return f.run(size, rapid.IntRange(-1, 2).Draw(f.t, "max failures"), rollbackAll)
}

func (f *simFleet) Each(_ context.Context, hosts []*simHost, mayStart func(*simHost) bool, do func(*simHost)) {
	for _, h := range hosts {
		if mayStart == nil || mayStart(h) {
			do(h)
		}
	}
	f.stuck, f.stuckNow = append(f.stuck, f.stuckNow...), nil
}

func (*simFleet) Status(h *simHost) Status       { return h.status }
func (*simFleet) MayHaveChanged(h *simHost) bool { return h.hasRun }
func (*simFleet) WasTried(h *simHost) bool       { return h.hasRun }
func (*simFleet) IsHalted() bool                 { return false }

func (f *simFleet) Apply(_ context.Context, h *simHost) {
	h.hasRun, h.status = true, Done
	workedBefore := f.works(h)
	switch {
	case f.direction == Forward:
		h.isNew = true
		if h.applyFails {
			h.status = Failed
		}
	case !f.restoreOld(h):
		h.status = Failed
	case workedBefore && !f.works(h):
		h.status = Worse
	}
}

func (f *simFleet) Undo(_ context.Context, h, broke *simHost) bool {
	h.broke = broke
	return f.restoreOld(h)
}

func (f *simFleet) restoreOld(h *simHost) bool {
	for _, stuck := range f.stuck {
		if f.needs(stuck, h) {
			f.t.Fatalf("%s is undone after the undo of %s has failed, which needs it", h, stuck)
		}
	}
	h.isNew = false
	if h.undoFails || (h.checksInLeaf && !f.works(h)) {
		h.isNew, f.stuckNow = true, append(f.stuckNow, h)
		return false
	}
	f.wasUndone = append(f.wasUndone, h)
	return true
}

func (f *simFleet) RecordChecks(_ context.Context, h *simHost) {
	if slices.ContainsFunc(f.hosts, func(other *simHost) bool { return other.hasRun }) {
		f.t.Fatalf("the checks of %s are recorded after a change", h)
	}
	h.checkRuns++
	h.recorded = !h.isPaused && !h.isAway && f.works(h)
}

func (f *simFleet) CompareChecks(_ context.Context, h *simHost, isAfterUndo bool) {
	h.checkRuns++
	switch {
	case h.recorded && !f.works(h):
		h.status, h.wasBroken = Failed, h.wasBroken || !isAfterUndo
	case h.recorded && h.status == Worse:
		h.status = Done
	}
}

func (f *simFleet) working() []*simHost { return filter(f.hosts, f.works) }

func drawDirection(t *rapid.T) Direction {
	return rapid.SampledFrom([]Direction{Forward, Rollback}).Draw(t, "direction")
}

func TestLawNoUndoTakesAHostBackBeneathOneThatNeedsItAndStays(t *testing.T) {
	t.Cleanup(steady.Cases(2000, 50000))
	rapid.Check(t, func(t *rapid.T) {
		f := drawFleet(t, drawDirection(t))
		held, _ := f.runDrawn(f.direction == Forward)
		for _, undone := range f.wasUndone {
			for _, h := range f.hosts {
				if h.isNew && f.needs(h, undone) && !f.needs(undone, h) {
					t.Fatalf("%s was undone, but %s needs it and stays", undone, h)
				}
			}
		}
		for h, awaited := range held {
			if !h.isNew || slices.ContainsFunc(awaited, func(other *simHost) bool { return !other.isNew || !f.needs(other, h) }) {
				t.Fatalf("%s is said to stay for %s", h, awaited)
			}
		}
	})
}

func TestLawRollbackAllUndoesEveryHostThatNoFailedUndoHolds(t *testing.T) {
	t.Cleanup(steady.Cases(2000, 50000))
	rapid.Check(t, func(t *rapid.T) {
		f := drawFleet(t, Forward)
		f.runDrawn(true)
		hasFailure := slices.ContainsFunc(f.hosts, func(h *simHost) bool { return h.status == Failed })
		if !hasFailure && len(f.wasUndone)+len(f.stuck) > 0 {
			t.Fatal("hosts were undone without a failure")
		}
		for _, h := range f.hosts {
			mustStay := slices.ContainsFunc(f.stuck, func(stuck *simHost) bool { return stuck == h || f.needs(stuck, h) })
			if hasFailure && h.isNew && !mustStay {
				t.Fatalf("%s stays without a reason", h)
			}
		}
	})
}

func TestLawNoRunIsDoneIfAHostIsWorseThroughOneThatItNeeds(t *testing.T) {
	t.Cleanup(steady.Cases(2000, 50000))
	rapid.Check(t, func(t *rapid.T) {
		f := drawFleet(t, drawDirection(t))
		before := f.working()
		f.runDrawn(f.direction == Forward && rapid.Bool().Draw(t, "rollback all"))
		for _, h := range before {
			hasFailed := h.status == Failed || h.status == Worse
			// If no other host that it needs has run, only the host's own apply can have broken it, and that compares the checks itself.
			needsRunHost := slices.ContainsFunc(f.hosts, func(other *simHost) bool { return other != h && other.hasRun && f.needs(h, other) })
			isJudgedByRollout := !h.isAway && !h.isPaused && (needsRunHost || f.direction != Forward)
			if isJudgedByRollout && !f.works(h) && !hasFailed {
				t.Fatalf("%s is worse, and has not failed", h)
			}
		}
	})
}

func TestLawOnlyHostsThatNeedAChangingHostAreChecked(t *testing.T) {
	t.Cleanup(steady.Cases(1000, 20000))
	rapid.Check(t, func(t *rapid.T) {
		f := drawFleet(t, Forward)
		f.runDrawn(rapid.Bool().Draw(t, "rollback all"))
		for _, h := range f.hosts {
			needsChange := slices.ContainsFunc(f.hosts, func(other *simHost) bool { return other.changes && f.needs(h, other) })
			if h.checkRuns > 0 && !needsChange {
				t.Fatalf("%s is checked, but needs no changing host", h)
			}
		}
	})
}

func TestARollbackGoesOnToTheHostThatMayMendAWorseHostButNotToItsPeers(t *testing.T) {
	web := func(name string) *simHost {
		return &simHost{Member: Member{[]string{"web"}, []string{"db"}}, name: name, changes: true, isCoupled: true, isNew: true}
	}
	db := func() *simHost {
		return &simHost{Member: Member{Groups: []string{"db"}}, name: "db1", changes: true, isNew: true}
	}
	for want, hosts := range map[string][]*simHost{
		"[web1 db1] true": {db(), web("web1")},
		"[web2] false":    {db(), web("web1"), web("web2")},
	} {
		f := &simFleet{hosts: hosts, direction: Rollback}
		_, isDone := f.run(BatchSize{hosts: 1}, 0, false)
		if got := fmt.Sprint(f.wasUndone, isDone); got != want {
			t.Errorf("undone hosts and success: %s, want %s", got, want)
		}
	}
}
