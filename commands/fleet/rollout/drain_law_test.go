package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"golem/e2e/steady"
)

// A servedHost is a host behind a balancer. Its first fields outlast a run.
type servedHost struct {
	Member
	name string

	isOut      bool // the balancer sends it no requests
	isRecorded bool // its journal says that it is drained
	isBroken   bool
	changes    bool // the release has changes that the host lacks
	isPaused   bool
	isAway     bool
	scrolls    []*servedScroll // sequence_law_test.go has their rules

	isMended   bool // the release mends the host
	breaks     bool // the release breaks the host, which stays drained
	rollsBack  bool // the release fails, and the host rolls it back
	beforeErr  error
	afterErr   error
	journalErr error

	status Status
	hasRun bool
	drains int // how often "before" has run in this run
}

func (h *servedHost) String() string { return h.name }
func (h *servedHost) isFit() bool    { return !h.isBroken && !h.isAway }
func (h *servedHost) serves() bool   { return h.isFit() && !h.isOut }

// A servedFleet implements Hosts and DrainHosts. It works on one host at a time.
type servedFleet struct {
	t       *rapid.T
	hosts   []*servedHost
	groups  []Group[*servedHost]
	drainer *Drainer[*servedHost]

	migrations *simMigrations[*servedHost] // nil if the release has none

	size                   BatchSize
	maxFailures            int
	drainLast, rollbackAll bool
	direction              Direction

	stepsLeft int // the caller is killed when this reaches 0
}

// killed is the panic that ends a run at once.
type killed struct{}

func (f *servedFleet) step() {
	if f.stepsLeft--; f.stepsLeft == 0 {
		panic(killed{})
	}
}

func drawServedFleet(t *rapid.T) *servedFleet {
	oneIn := func(n int, label string) bool { return rapid.IntRange(1, n).Draw(t, label) == n }
	failure := func(label string) error { return map[bool]error{true: errors.New(label)}[oneIn(12, label)] }
	f := &servedFleet{
		t: t, size: BatchSize{hosts: rapid.IntRange(0, 3).Draw(t, "batch")}, maxFailures: rapid.IntRange(-1, 1).Draw(t, "max failures"),
		drainLast: oneIn(8, "drain last"), rollbackAll: oneIn(4, "rollback all"), stepsLeft: rapid.IntRange(0, 40).Draw(t, "kill at"),
	}
	members := []Member{{Groups: []string{"web"}, Needs: []string{"api"}}, {Groups: []string{"api"}}, {Groups: []string{"api", "jobs"}}, {Groups: []string{"jobs"}}}
	for i := range rapid.IntRange(2, 6).Draw(t, "hosts") {
		h := &servedHost{name: fmt.Sprint("h", i), Member: rapid.SampledFrom(members).Draw(t, "groups")}
		h.changes, h.isBroken, h.isAway, h.isPaused = !oneIn(5, "is idle"), oneIn(4, "is broken"), oneIn(10, "is away"), oneIn(12, "is paused")
		h.isMended, h.breaks, h.rollsBack = oneIn(2, "is mended"), oneIn(8, "breaks"), oneIn(8, "rolls back")
		h.beforeErr, h.afterErr, h.journalErr = failure("before fails"), failure("after fails"), failure("the journal fails")
		h.isRecorded = oneIn(5, "is drained")
		h.isOut = h.isRecorded
		h.drawScrolls(t)
		f.hosts = append(f.hosts, h)
	}
	for _, name := range []string{"web", "api", "jobs"} {
		hosts := filter(f.hosts, func(h *servedHost) bool { return slices.Contains(h.Groups, name) })
		f.groups = append(f.groups, Group[*servedHost]{Name: name, Hosts: hosts, IsComplete: true})
	}
	return f
}

// run plans and rolls out, as package fleet does. It returns the spared hosts.
func (f *servedFleet) run() []*servedHost {
	defer func() {
		if cause := recover(); cause != nil && cause != (killed{}) {
			panic(cause)
		}
	}()
	f.drainer = NewDrainer(f, f.hosts, f.groups, f.size)
	for _, h := range f.hosts {
		h.status, h.hasRun, h.drains = Done, false, 0
		h.planScrolls(f)
		switch {
		case h.isAway:
			h.status = Failed
		case h.isPaused:
			h.status = Paused
		case h.changes:
			h.status = Pending
		}
		if h.isRecorded && !h.isAway {
			f.drainer.FoundDrained(h)
		}
	}
	isPending := func(h *servedHost) bool { return h.status == Pending }
	f.drainer.Survey(context.Background(), isPending)
	order := NewOrder(f.hosts, func(h *servedHost) Member { return h.Member }, f.direction)
	order.PutFirst(func(h *servedHost) bool { return isPending(h) && f.drainer.GoesFirst(h) })
	r := Rollout[*servedHost]{
		Order: order, Hosts: f, Batches: order.Batches(f.size, func(h *servedHost) bool { return h.status != Done }),
		IsBatched: f.size.IsSet(), MaxFailures: f.maxFailures, RollbackAll: f.rollbackAll,
		Pace: Pace{OneFirst: !f.size.IsSet() && f.direction == Forward}, Drainer: f.drainer, MayDrainLast: func(*servedHost) bool { return f.drainLast },
	}
	if f.migrations != nil {
		r.Hosts, r.Migrations = f.migrations, f.migrations
	}
	r.Run(context.Background())
	return r.Spared
}

// repeat runs the job again, when its hooks and journals work, its release is good, and nobody kills it.
func (f *servedFleet) repeat() []*servedHost {
	for _, h := range f.hosts {
		h.beforeErr, h.afterErr, h.journalErr, h.breaks, h.rollsBack = nil, nil, nil, false, false
		h.changes, h.isMended = h.changes || h.isBroken, true
	}
	f.stepsLeft = 0
	return f.run()
}

// Each learns the whole round first, so that checkRound can judge the hosts as if they were drained at once.
func (f *servedFleet) Each(_ context.Context, hosts []*servedHost, mayStart func(*servedHost) bool, do func(*servedHost)) {
	if mayStart != nil {
		hosts = filter(hosts, mayStart)
		f.checkRound(hosts)
	}
	for _, h := range hosts {
		do(h)
	}
}

func (f *servedFleet) checkRound(round []*servedHost) {
	for _, g := range f.groups {
		serving := filter(g.Hosts, (*servedHost).serves)
		losesAll := len(serving) > 0 && !slices.ContainsFunc(serving, func(h *servedHost) bool { return !slices.Contains(round, h) })
		// The journal may know less than the balancer, if the caller was killed or a hook failed half way.
		isKnown := slices.ContainsFunc(serving, func(h *servedHost) bool { return !h.isRecorded })
		isUndo := f.direction != Forward || slices.ContainsFunc(round, f.MayHaveChanged)
		isAllowed := f.size.hosts >= len(g.Hosts) || len(g.Hosts) == 1 || (len(serving) == 1 && (f.drainLast || isUndo))
		if losesAll && isKnown && !isAllowed {
			f.t.Fatalf("the round %s leaves the group %s without a fit host", round, g.Name)
		}
	}
}

func (*servedFleet) Status(h *servedHost) Status                      { return h.status }
func (*servedFleet) MayHaveChanged(h *servedHost) bool                { return h.hasRun }
func (*servedFleet) WasTried(h *servedHost) bool                      { return h.hasRun }
func (f *servedFleet) IsHalted() bool                                 { return f.drainer.IsHalted() }
func (*servedFleet) RecordChecks(context.Context, *servedHost)        {}
func (*servedFleet) CompareChecks(context.Context, *servedHost, bool) {}
func (*servedFleet) HasBefore(*servedHost) bool                       { return true }
func (*servedFleet) Fail(h *servedHost, _ error)                      { h.status = Failed }
func (*servedFleet) Warn(*servedHost, error)                          {}

func (f *servedFleet) Apply(ctx context.Context, h *servedHost) {
	if f.drainer.Drain(ctx, h) != nil {
		h.status = Failed
		return
	}
	sequence := h.sequence(f)
	sequence.Apply(ctx)
	h.status = Failed
	switch {
	case h.breaks:
		h.isBroken = true
		return
	case !h.rollsBack:
		h.status, h.changes, h.isBroken = Done, false, h.isBroken && !h.isMended
	}
	if !sequence.IsHalfDone((*servedScroll).keepsChanges) {
		f.drainer.Undrain(ctx, h, false)
	}
}

func (f *servedFleet) Undo(ctx context.Context, h, _ *servedHost) bool {
	if f.drainer.Drain(ctx, h) != nil {
		return false
	}
	h.sequence(f).Undo(func(s *servedScroll) bool { return s.undo(f) })
	h.changes, h.isBroken = true, h.isBroken && !h.breaks
	f.drainer.Undrain(ctx, h, false)
	return true
}

func (f *servedFleet) Inspect(_ context.Context, h *servedHost) Condition {
	if h.isAway {
		return Condition{}
	}
	return Condition{HasAnswered: true, Fitness: map[bool]Fitness{true: Fit, false: Unfit}[h.isFit()], IsDrained: h.isRecorded, IsPaused: h.isPaused}
}

func (f *servedFleet) RecordDrain(_ context.Context, h *servedHost) error {
	f.step()
	h.isRecorded = h.isRecorded || h.journalErr == nil
	return h.journalErr
}

func (f *servedFleet) ClearDrain(_ context.Context, h *servedHost) error {
	f.step()
	h.isRecorded = h.journalErr != nil
	return h.journalErr
}

// RunBefore drains the host even if it fails, like a hook that then waits in vain for the open requests.
func (f *servedFleet) RunBefore(_ context.Context, h *servedHost) error {
	f.step()
	h.isOut, h.drains = true, h.drains+1
	return h.beforeErr
}

func (f *servedFleet) RunAfter(_ context.Context, h *servedHost) error {
	f.step()
	if h.isPaused || (h.isBroken && !h.hasRun) {
		f.t.Fatalf("%s is brought back, although it is paused or broken", h)
	}
	h.isOut = h.isOut && h.afterErr != nil
	return h.afterErr
}

func TestLawAGroupThatHadAFitHostInServiceAlwaysHasOne(t *testing.T) {
	t.Cleanup(steady.Cases(2000, 50000))
	rapid.Check(t, func(t *rapid.T) {
		f := drawServedFleet(t)
		f.run() // checkRound judges each round
		for _, h := range f.hosts {
			if h.isOut && !h.isRecorded {
				t.Fatalf("%s is drained, and its journal does not say so", h)
			}
		}
		f.repeat()
	})
}

func TestOnlyAGivenBatchSizeCoversAGroup(t *testing.T) {
	for size, want := range map[BatchSize]bool{{}: false, {hosts: 2}: false, {hosts: 3}: true, {hosts: 4}: true, {percent: 99}: false, {percent: 100}: true} {
		if got := size.Covers(3); got != want {
			t.Errorf("--batch %s covers 3 hosts: %v, want %v", size, got, want)
		}
	}
}

func TestLawARepetitionBringsBackEveryFitHostAndReachesEveryBrokenOne(t *testing.T) {
	t.Cleanup(steady.Cases(2000, 50000))
	rapid.Check(t, func(t *rapid.T) {
		f := drawServedFleet(t)
		f.run()
		spared := f.repeat()
		hasAway := slices.ContainsFunc(f.hosts, func(h *servedHost) bool { return h.isAway })
		isStopped := hasAway && (f.maxFailures >= 0 || f.rollbackAll) // the user's flags stop the rollout at a failure
		for _, h := range f.hosts {
			waits := slices.ContainsFunc(f.hosts, func(needed *servedHost) bool {
				return needed.status != Done && slices.Contains(h.Needs, needed.Groups[0])
			})
			switch {
			case slices.Contains(spared, h) && !h.serves():
				t.Fatalf("%s is skipped, but is not fit and in service", h)
			case h.isAway || h.isPaused:
			case h.isFit() && (h.isOut || h.isRecorded):
				t.Fatalf("%s is fit, and still drained", h)
			case h.isBroken && !isStopped && !waits:
				t.Fatalf("the mend has not reached %s", h)
			}
		}
	})
}

func TestLawNoRollbackOrDestroySkipsALastFitHost(t *testing.T) {
	t.Cleanup(steady.Cases(1000, 20000))
	rapid.Check(t, func(t *rapid.T) {
		f := drawServedFleet(t)
		f.direction, f.rollbackAll = rapid.SampledFrom([]Direction{Destroy, Rollback}).Draw(t, "direction"), false
		if spared := f.run(); len(spared) > 0 {
			t.Fatalf("%s are skipped", spared)
		}
	})
}
