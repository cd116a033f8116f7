package rollout

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"golem/e2e/steady"
)

// A servedScroll is one of a servedHost's scrolls. isNew outlasts a run.
type servedScroll struct {
	host      *servedHost
	index     int
	isChanged bool // the release changes the scroll
	needsHelp bool // the scroll cannot be planned while an earlier one lacks the release
	isNew     bool // the scroll has the release

	state    ScrollState
	hasBegun bool
}

func (s *servedScroll) String() string     { return fmt.Sprint(s.host, "/", s.index) }
func (s *servedScroll) isBehind() bool     { return s.isChanged && !s.isNew }
func (s *servedScroll) keepsChanges() bool { return s.hasBegun && s.isNew }

func (h *servedHost) drawScrolls(t *rapid.T) {
	for i := range rapid.IntRange(1, 3).Draw(t, "scrolls") {
		s := &servedScroll{host: h, index: i, isChanged: h.changes && rapid.Bool().Draw(t, "changes"), needsHelp: rapid.Bool().Draw(t, "needs help")}
		h.scrolls = append(h.scrolls, s)
	}
}

func (h *servedHost) sequence(f *servedFleet) Sequence[*servedScroll] {
	return Sequence[*servedScroll]{Work: scrollWork{f}, Scrolls: h.scrolls}
}

// planScrolls gives the host's changes to its last scroll, if no other has any.
func (h *servedHost) planScrolls(f *servedFleet) {
	if len(h.scrolls) == 0 {
		h.scrolls = []*servedScroll{{host: h}}
	}
	if last := h.scrolls[len(h.scrolls)-1]; h.changes && !slices.ContainsFunc(h.scrolls, (*servedScroll).isBehind) {
		last.isChanged, last.isNew = true, false
	}
	h.sequence(f).Plan(context.Background(), false)
}

// scrollWork implements Scrolls. A host's failure hits the last scroll that has changes.
type scrollWork struct{ *servedFleet }

func (scrollWork) State(s *servedScroll) ScrollState { return s.state }
func (scrollWork) HasBegun(s *servedScroll) bool     { return s.hasBegun }

func (scrollWork) Plan(_ context.Context, s *servedScroll, earlier []*servedScroll) {
	s.state, s.hasBegun = Settled, false
	switch {
	case s.isBehind() && s.needsHelp && len(earlier) > 0:
		s.state = Waiting
	case s.isBehind():
		s.state = Planned
	}
}

func (w scrollWork) Apply(_ context.Context, s *servedScroll, mayDiffer bool) {
	if !s.isBehind() {
		return
	}
	w.step() // the caller may be killed between two scrolls
	h := s.host
	switch earlier := h.scrolls[:s.index]; {
	case !h.isOut:
		w.t.Fatalf("%s changes while its host is in service", s)
	case slices.ContainsFunc(earlier, (*servedScroll).isBehind):
		w.t.Fatalf("%s changes before an earlier scroll", s)
	case !mayDiffer && slices.ContainsFunc(earlier, (*servedScroll).keepsChanges):
		w.t.Fatalf("%s is not planned again after an earlier scroll has run", s)
	}
	h.hasRun, s.hasBegun, s.isNew, s.state = true, true, true, Settled
	if isLast := !slices.ContainsFunc(h.scrolls, (*servedScroll).isBehind); isLast && (h.breaks || h.rollsBack) {
		s.isNew, s.state = false, Stopped
	}
}

func (s *servedScroll) undo(f *servedFleet) bool {
	f.step()
	if slices.ContainsFunc(s.host.scrolls[s.index+1:], (*servedScroll).keepsChanges) {
		f.t.Fatalf("%s is undone beneath a later scroll", s)
	}
	s.isNew, s.host.changes = false, true // the next plan finds the change, even if a kill follows
	return true
}

func TestLawAHostIsDrainedOnceForAllItsScrollsAndNeverServesHalfARelease(t *testing.T) {
	t.Cleanup(steady.Cases(2000, 50000))
	rapid.Check(t, func(t *rapid.T) {
		f := drawServedFleet(t)
		f.run()
		for _, h := range f.hosts {
			hasHalf := slices.ContainsFunc(h.scrolls, (*servedScroll).keepsChanges) && slices.ContainsFunc(h.scrolls, (*servedScroll).isBehind)
			limit := map[bool]int{false: 1, true: 2}[f.rollbackAll] // a host that has returned is drained again for its undo
			if h.drains > limit {
				t.Fatalf("%s was drained %d times", h, h.drains)
			}
			if hasHalf && !(h.isOut && h.isRecorded) {
				t.Fatalf("%s has half of the release, and is not drained", h)
			}
		}
	})
}

func TestLawARepetitionAfterAKillBetweenTwoScrollsAppliesTheRest(t *testing.T) {
	t.Cleanup(steady.Cases(2000, 50000))
	rapid.Check(t, func(t *rapid.T) {
		f := drawServedFleet(t)
		f.run()
		f.repeat()
		for _, h := range f.hosts {
			isUndone := f.rollbackAll && slices.ContainsFunc(f.hosts, func(other *servedHost) bool { return other.status == Failed })
			if h.status == Done && !isUndone && slices.ContainsFunc(h.scrolls, (*servedScroll).isBehind) {
				t.Fatalf("%s is done, and lacks a scroll's changes", h)
			}
		}
	})
}

func TestLawRollbackAllLeavesNoScrollOfAFailedRun(t *testing.T) {
	t.Cleanup(steady.Cases(2000, 50000))
	rapid.Check(t, func(t *rapid.T) {
		f := drawServedFleet(t)
		f.rollbackAll, f.stepsLeft = true, 0
		for _, h := range f.hosts {
			h.beforeErr, h.afterErr, h.journalErr = nil, nil, nil
		}
		f.run()
		hasFailed := slices.ContainsFunc(f.hosts, func(h *servedHost) bool { return h.status == Failed })
		for _, h := range f.hosts {
			if hasFailed && slices.ContainsFunc(h.scrolls, (*servedScroll).keepsChanges) {
				t.Fatalf("a scroll of %s stays", h)
			}
		}
	})
}

// scriptedScrolls implements Scrolls for scrolls whose states are given. It logs each Apply.
type scriptedScrolls struct {
	planned, applied []ScrollState
	now              []ScrollState
	log              []string
}

func (w *scriptedScrolls) State(i int) ScrollState                { return w.now[i] }
func (w *scriptedScrolls) HasBegun(i int) bool                    { return w.planned[i] != Settled }
func (w *scriptedScrolls) Plan(_ context.Context, i int, _ []int) { w.now[i] = w.planned[i] }

func (w *scriptedScrolls) Apply(_ context.Context, i int, mayDiffer bool) {
	w.now[i], w.log = w.applied[i], append(w.log, fmt.Sprint(i, map[bool]string{true: "?"}[mayDiffer]))
}

func TestWhichScrollsAreAppliedAndWhichArePlannedAgain(t *testing.T) {
	type states = []ScrollState
	for name, c := range map[string]struct {
		planned, applied states
		isSaved          bool
		want             string // "?" marks a scroll that is planned again
	}{
		"an idle scroll may get changes from an earlier one": {states{Settled, Planned, Settled}, states{Settled, Settled, Settled}, false, "[1 2?]"},
		"a failure stops the later ones":                     {states{Planned, Planned, Planned}, states{Settled, Stopped, Settled}, false, "[0 1?]"},
		"a scroll without a plan leaves the host out":        {states{Planned, Stopped, Planned}, nil, false, "[]"},
		"a saved plan is never made anew":                    {states{Planned, Settled, Planned}, states{Settled, Settled, Settled}, true, "[0 2]"},
		"a saved plan ends at a scroll that it lacks":        {states{Planned, Waiting, Planned}, states{Settled, Settled, Settled}, true, "[0]"},
		"a saved plan may have nothing but such a scroll":    {states{Settled, Waiting, Planned}, nil, true, "[]"},
	} {
		w := &scriptedScrolls{planned: c.planned, applied: c.applied, now: make(states, 3)}
		q := Sequence[int]{Work: w, Scrolls: []int{0, 1, 2}, IsSaved: c.isSaved}
		if q.Plan(t.Context(), false); q.HasWork() {
			q.Apply(t.Context())
		}
		if got := fmt.Sprint(w.log); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
