package rollout

import (
	"context"
	"slices"
	"sync"
)

// This file decides when a host leaves its load balancer, and when it returns (docs/design/rollouts.md).

// A Fitness says whether a host could serve: no undo is pending there, and its checks pass.
type Fitness int

// The values of Fitness.
const (
	Unknown Fitness = iota // the host was not checked, or its checks say nothing now
	Fit
	Unfit
)

// A Condition is a host's answer to the question whether it serves.
type Condition struct {
	HasAnswered bool    `json:"HasAnswered"`
	Fitness     Fitness `json:"Fitness"`
	Cause       string  `json:"Cause"`     // why the host is not Fit
	IsDrained   bool    `json:"IsDrained"` // the host's journal says so
	IsPaused    bool    `json:"IsPaused"`
	IsRetired   bool    `json:"IsRetired"` // the host is Unfit, because its scroll was destroyed
}

// Serves reports whether the host is known to be fit and in service.
func (c Condition) Serves() bool { return c.Fitness == Fit && !c.IsDrained }

// MayReturn reports whether the host is drained, and a rollout brings it back.
func (c Condition) MayReturn() bool { return c.IsDrained && c.Fitness == Fit && !c.IsPaused }

// mayServe is like Serves, but also true for a host of unknown fitness.
func (c Condition) mayServe() bool { return c.Fitness != Unfit && !c.IsDrained }

// DrainHosts does the work of a Drainer.
type DrainHosts[H comparable] interface {
	// Each is the same as in Hosts.
	Each(ctx context.Context, hosts []H, mayStart func(H) bool, do func(H))
	// Inspect runs a host's checks.
	Inspect(context.Context, H) Condition
	// HasBefore reports whether a host has a "before" hook.
	HasBefore(H) bool
	// RecordDrain and ClearDrain write to a host's journal. RunBefore and RunAfter run its hooks.
	RecordDrain(context.Context, H) error
	ClearDrain(context.Context, H) error
	RunBefore(context.Context, H) error
	RunAfter(context.Context, H) error
	// Fail makes a host's Status Failed. Warn only reports the error.
	Fail(H, error)
	Warn(H, error)
}

// A Drainer runs the hooks of one rollout, and knows which hosts serve.
type Drainer[H comparable] struct {
	hosts    DrainHosts[H]
	all      []H
	surveyed []Group[H] // the groups with several hosts in the run
	groups   []Group[H] // those of them that keep a host in service

	mu     sync.Mutex
	states map[H]drainState
}

// A drainState is the last known Condition of a host, and the rollout's own steps there.
type drainState struct {
	Condition
	isLeftOver  bool // an earlier rollout drained the host, and it has not returned since
	hasRunHook  bool // this rollout has run "before", and no "after" has succeeded since
	isSettled   bool // this rollout has begun the host's run, or has failed the host
	awaitsRetry bool // "after" has failed ahead of the host's run, and runs again behind it
	isStuck     bool // "after" has failed and stopped the rollout, and has not succeeded since, as it may after an undo
}

// NewDrainer returns a Drainer for all hosts of a run. It keeps a host of each group in service, unless the group has
// only one host in the run, or the batch size covers it.
func NewDrainer[H comparable](hosts DrainHosts[H], all []H, groups []Group[H], size BatchSize) *Drainer[H] {
	surveyed := filter(groups, func(g Group[H]) bool { return len(g.Hosts) > 1 })
	groups = filter(surveyed, func(g Group[H]) bool { return !size.Covers(len(g.Hosts)) })
	return &Drainer[H]{hosts: hosts, all: all, surveyed: surveyed, groups: groups, states: map[H]drainState{}}
}

func (d *Drainer[H]) state(h H) drainState {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.states[h]
}

func (d *Drainer[H]) update(h H, change func(*drainState)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	s := d.states[h]
	change(&s)
	d.states[h] = s
}

// Condition returns a host's last known condition.
func (d *Drainer[H]) Condition(h H) Condition { return d.state(h).Condition }

// IsHalted reports whether a host is out of service because its "after" hook has failed. No further host may be drained meanwhile.
func (d *Drainer[H]) IsHalted() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.ContainsFunc(d.all, func(h H) bool { return d.states[h].isStuck })
}

// FoundDrained notes that an earlier rollout has left a host drained. Call it before Survey.
func (d *Drainer[H]) FoundDrained(h H) {
	d.update(h, func(s *drainState) { s.IsDrained, s.isLeftOver = true, true })
}

func (d *Drainer[H]) inspect(ctx context.Context, h H) Condition {
	c := d.hosts.Inspect(ctx, h)
	d.update(h, func(s *drainState) {
		if !c.HasAnswered {
			c.IsDrained = s.IsDrained
		}
		s.Condition = c
	})
	return c
}

// Drain takes a host out of service. The journal comes first, so that a killed rollout leaves no unknown drained host.
// A host whose hook fails counts as drained, because the hook may have done half of its work.
func (d *Drainer[H]) Drain(ctx context.Context, h H) error {
	d.update(h, func(s *drainState) { s.isSettled = true })
	if !d.hosts.HasBefore(h) || d.state(h).hasRunHook {
		return nil
	}
	if err := d.hosts.RecordDrain(ctx, h); err != nil {
		return err
	}
	d.update(h, func(s *drainState) { s.IsDrained, s.hasRunHook = true, true })
	return d.hosts.RunBefore(ctx, h)
}

// Undrain brings a host back whose run is done or completely rolled back, even after Ctrl-C. A host that was out of
// service before the rollout returns only if it is fit. After a destroy, a retired host stays drained.
func (d *Drainer[H]) Undrain(ctx context.Context, h H, isDestroy bool) {
	ctx = context.WithoutCancel(ctx)
	switch s := d.state(h); {
	case s.isLeftOver:
		if !d.inspect(ctx, h).MayReturn() {
			return
		}
	case s.IsDrained && isDestroy:
		if c := d.inspect(ctx, h); c.IsRetired || !c.HasAnswered {
			return
		}
	}
	if err := d.bringBack(ctx, h); err != nil {
		d.halt(h, err)
	}
}

// bringBack runs "after", and then clears the record. It returns only the hook's error.
func (d *Drainer[H]) bringBack(ctx context.Context, h H) error {
	if err := d.hosts.RunAfter(ctx, h); err != nil {
		return err
	}
	wasDrained := d.Condition(h).IsDrained
	d.update(h, func(s *drainState) {
		s.IsDrained, s.isLeftOver, s.hasRunHook, s.awaitsRetry, s.isStuck = false, false, false, false, false
	})
	if !wasDrained {
		return nil
	}
	if err := d.hosts.ClearDrain(ctx, h); err != nil {
		d.hosts.Fail(h, err)
	}
	return nil
}

func (d *Drainer[H]) halt(h H, err error) {
	d.update(h, func(s *drainState) { s.isSettled, s.isStuck = true, true })
	d.hosts.Fail(h, err)
}

// restore brings back those of the hosts that an earlier rollout has left drained, if they are fit now. A hook that fails
// stops the rollout, unless the host willRun: that run may mend the cause. willRun is nil at the rollout's end.
func (d *Drainer[H]) restore(ctx context.Context, hosts []H, willRun func(H) bool) {
	isDue := func(h H) bool {
		s := d.state(h)
		mustWait := s.awaitsRetry && willRun != nil
		return s.isLeftOver && !s.isSettled && !mustWait
	}
	d.hosts.Each(ctx, filter(hosts, isDue), nil, func(h H) {
		if !d.inspect(ctx, h).MayReturn() {
			return
		}
		switch err := d.bringBack(context.WithoutCancel(ctx), h); {
		case err == nil:
		case willRun != nil && willRun(h):
			d.update(h, func(s *drainState) { s.awaitsRetry = true })
			d.hosts.Warn(h, err)
		default:
			d.halt(h, err)
		}
	})
}
