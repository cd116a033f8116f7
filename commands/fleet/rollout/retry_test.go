package rollout

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"golem/e2e/steady"
)

// planNewCommit sets the hosts' bars as --no-repeat does for a commit that edits the scrolls of some hosts.
func (f *simFleet) planNewCommit(edited []*simHost) {
	attemptOf := func(h *simHost) Attempt[*simHost] {
		switch {
		case !h.changes || h.isNew:
			return Attempt[*simHost]{IsIdle: true}
		case slices.Contains(edited, h) || !slices.Contains(f.wasUndone, h):
			return Attempt[*simHost]{}
		case h.applyFails:
			return Attempt[*simHost]{IsBarred: true}
		}
		return Attempt[*simHost]{IsRetry: true, Broke: h.broke}
	}
	futile := f.order().FutileRetries(attemptOf)
	for _, h := range f.hosts {
		h.isBarred = attemptOf(h).IsBarred || futile[h] != nil
	}
}

// The first rollout may end in any state. The second has no mistake, but coupled hosts still fail between their changes.
func TestLawTheMendedCommitAppliesUnderNoRepeat(t *testing.T) {
	t.Cleanup(steady.Cases(2000, 50000))
	rapid.Check(t, func(t *rapid.T) {
		f := drawFleet(t, Forward)
		f.runDrawn(true)
		var edited []*simHost
		for _, h := range filter(f.hosts, func(h *simHost) bool { return h.changes && (h.applyFails || h.breaksOthers) }) {
			mend := rapid.SampledFrom([]string{"correct", "revert", "adapt the dependents"}).Draw(t, "mend")
			switch {
			case mend == "revert" && !h.isNew && !slices.Contains(edited, h):
				h.changes = false
			case mend == "adapt the dependents" && !h.applyFails:
				for _, dependent := range filter(f.hosts, func(other *simHost) bool { return f.needs(other, h) }) {
					dependent.changes, edited = true, append(edited, dependent)
				}
			default:
				edited = append(edited, h)
			}
		}
		f.planNewCommit(edited)
		for _, h := range f.hosts {
			h.breaksOthers, h.applyFails, h.isPaused = false, false, false
		}
		_, isDone := f.runDrawn(true)
		if old := filter(f.hosts, func(h *simHost) bool { return h.changes && !h.isNew }); !isDone || len(old) > 0 {
			t.Fatalf("done: %v; on the old release: %s", isDone, old)
		}
	})
}

func TestLawAnUnrelatedCommitRepeatsNoChangeThatIsKnownToBreakAHost(t *testing.T) {
	t.Cleanup(steady.Cases(2000, 50000))
	rapid.Check(t, func(t *rapid.T) {
		f := drawFleet(t, Forward)
		f.runDrawn(true)
		changed := filter(f.hosts, f.MayHaveChanged)
		f.planNewCommit(nil)
		for _, h := range f.hosts {
			needed := filter(changed, func(other *simHost) bool { return f.needs(h, other) })
			wasBrokenByOne := h.wasBroken && !h.changes && len(needed) == 1
			for _, other := range needed {
				if isRepeated := !other.isNew && !other.isBarred; isRepeated && (h.isBarred || wasBrokenByOne) {
					t.Fatalf("%s changes again beneath %s", other, h)
				}
			}
		}
	})
}
