package revisions

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	_ "golem/e2e/steady" // fixes the seed
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A modelHost is a journal in memory, with the model of its host: a stack of releases, which are numbered in order.
type modelHost struct {
	revisions []*state.Revision
	steps     map[int64][]*state.Step
	stack     []int
	stackAt   map[int][]int // after each revision
}

func (h *modelHost) Revisions(string) ([]*state.Revision, error)       { return h.revisions, nil }
func (h *modelHost) Revision(_ string, n int) (*state.Revision, error) { return h.revisions[n-1], nil }
func (h *modelHost) StepsOf(run int64) ([]*state.Step, error)          { return h.steps[run], nil }
func (h *modelHost) top() int                                          { return h.stack[len(h.stack)-1] }

func newModelHost() *modelHost {
	h := &modelHost{steps: map[int64][]*state.Step{}, stack: []int{0}, stackAt: map[int][]int{}}
	h.commit(state.Run{Command: "apply", Checkout: state.Checkout{Commit: "0"}}, state.Install, state.Settled)
	return h
}

func (h *modelHost) commit(run state.Run, op state.Op, outcome state.Outcome) {
	run.ID = int64(len(h.revisions) + 1)
	rev := &state.Revision{Lineage: "web", Number: int(run.ID), Run: run, Outcome: outcome}
	if outcome != "rolled_back" {
		rev.Counts = map[state.Op]int{op: 1}
	}
	h.revisions, h.stackAt[rev.Number] = append(h.revisions, rev), slices.Clone(h.stack)
	h.steps[run.ID] = []*state.Step{{Glyphs: []state.StepGlyph{{Op: op}}}}
}

// A modelFleet is three hosts and their repository.
type modelFleet struct {
	hosts    []*modelHost
	head     int    // the newest release
	commit   string // a squash merge changes it without a new release
	now      time.Time
	mayHold  bool // a run has failed since every host last ran
	mustHold bool // the last run was of a new release, and failed on all its hosts
}

// apply applies the head on the hosts that are not absent, paused, or waiting for a canary.
func (f *modelFleet) apply(t *rapid.T, isNew bool) {
	id := rapid.SampledFrom([]string{"", f.now.String()}).Draw(t, "pull or --on")
	failed, done := 0, 0
	for i, h := range f.hosts {
		outcome := rapid.SampledFrom([]state.Outcome{state.Settled, state.Settled, state.Settled, "partial", "rolled_back", "skipped"}).Draw(t, "outcome")
		op, isSquashed := state.Replace, f.commit != fmt.Sprint(f.head)
		switch {
		case outcome == "skipped":
			continue
		case isSquashed, h.top() == f.head && rapid.Bool().Draw(t, "drift"):
			op = state.Repair
		case h.top() != f.head && outcome != "rolled_back":
			h.stack = append(h.stack, f.head)
		}
		if outcome == state.Settled || (outcome == "partial" && op != state.Repair) {
			done++
		} else {
			failed++
		}
		h.commit(state.Run{
			Command: "apply", Started: f.now.Add(time.Duration(i)), Origin: state.Origin{Run: id},
			Checkout: state.Checkout{Commit: f.commit}, Digest: fmt.Sprint(f.head, " with the variables of ", i),
		}, op, outcome)
	}
	f.mayHold, f.mustHold = failed > 0 || (f.mayHold && done < len(f.hosts)), isNew && failed > 0 && done == 0
}

func (f *modelFleet) rollBack(t *rapid.T) {
	pasts, newest := make([]*PastRuns, len(f.hosts)), 0
	absent := rapid.IntRange(-3, 2).Draw(t, "absent host")
	for i, h := range f.hosts {
		if i != absent {
			pasts[i], newest = &PastRuns{}, max(newest, h.top())
			if err := pasts[i].addScroll(h, "web", nil, Selection{}); err != nil {
				t.Fatal(err)
			}
		}
	}
	choice := ChooseRollback(pasts, nil)
	holds := choice.Failed != nil
	if (holds && !f.mayHold) || (!holds && f.mustHold && absent < 0) {
		t.Fatalf("the rollback changes nothing: %t", holds)
	}
	if newest == 0 || (holds && rapid.Bool().Draw(t, "unattended")) {
		return
	}
	f.mustHold = false
	for i, h := range f.hosts {
		r := choice.Release[i]
		if hasNewest := i != absent && h.top() == newest; hasNewest != (r != nil) {
			t.Fatalf("the newest release is %d, host %d has %v, and undoes %+v", newest, i, h.stack, r)
		}
		if r == nil {
			continue
		}
		h.stack = h.stack[:len(h.stack)-1]
		if !slices.Equal(h.stackAt[r.Before], h.stack) {
			t.Fatalf("host %d goes back to %v, want %v", i, h.stackAt[r.Before], h.stack)
		}
		origin := state.Origin{Run: f.now.String(), Undoes: r.Origin.Run}
		h.commit(state.Run{Command: state.CommandRollback, Target: r.Before, Started: f.now, Origin: origin}, state.Replace, state.Settled)
	}
}

func TestLawRollbackTakesTheNewestReleaseOffEveryHost(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		f := &modelFleet{hosts: []*modelHost{newModelHost(), newModelHost(), newModelHost()}}
		for range 30 {
			f.now = f.now.AddDate(0, 0, 1)
			switch rapid.SampledFrom([]string{"release", "again", "rollback", "squash"}).Draw(t, "event") {
			case "release":
				f.head++
				f.commit = fmt.Sprint(f.head)
				f.apply(t, true)
			case "again":
				f.apply(t, false)
			case "squash":
				f.commit += " squashed"
			case "rollback":
				f.rollBack(t)
			}
		}
	})
}

func TestAWrongClockDoesNotChooseTheRelease(t *testing.T) {
	old := PastRun{Changed: true, Commit: "a", Started: time.Unix(2, 0), HasWrongClock: true}
	newer := PastRun{Changed: true, Commit: "b", Started: time.Unix(1, 0)}
	hosts := []*PastRuns{{Undoable: []PastRun{old}}, {Undoable: []PastRun{newer}}}
	if !ChooseRollback(hosts, nil).IsAmbiguous {
		t.Error("golem guesses")
	}
	byGit := ChooseRollback(hosts, func(a, b string) bool { return a < b })
	hosts[1].Undoable = []PastRun{newer, old}
	for _, got := range []Rollback{byGit, ChooseRollback(hosts, nil)} {
		if got.IsAmbiguous || got.Release[0] != nil || got.Release[1] == nil {
			t.Errorf("the choice is %+v, want only the second host", got)
		}
	}
}

func TestANewLatestPackageIsARelease(t *testing.T) {
	h := newModelHost()
	h.commit(state.Run{Command: "apply"}, state.Repair, state.Settled)
	g := &scrolls.Glyph{Kind: "apt", Key: "apt:tool", Attrs: map[string]any{"name": "tool", "version": "latest"}}
	record := func(version string) *state.Record {
		return &state.Record{Sort: port.PackageSort, After: fmt.Appendf(nil, `{"left":{"version":%q}}`, version)}
	}
	for version, want := range map[string]int{"1": 0, "2": 1} {
		h.steps[2] = []*state.Step{{Status: state.Done, Before: record("1"), After: record(version), Glyphs: []state.StepGlyph{{Op: state.Repair, Old: g, New: g}}}}
		if to, _, err := (List{h, h.revisions}).defaultTarget(false); err != nil || to != want {
			t.Errorf("after version %s, the target is %d, want %d: %v", version, to, want, err)
		}
	}
}
