package rollout

import (
	"context"
	"slices"
)

// A Status says how a host stands, as far as that matters to the other hosts.
type Status int

// The statuses.
const (
	Done    Status = iota // the host has nothing more to do
	Pending               // the host has changes to make
	Failed                // the host counts for MaxFailures and RollbackAll, and the hosts that wait for it are skipped
	Paused                // the host refuses the run; that is no failure, but the hosts that wait for it are skipped
	// Worse means that a destroy or a rollback made all its changes on the host, and broke a check there. The hosts that
	// it needs still go on, because their undo may mend the check. For all other hosts it counts as a failure.
	Worse
)

// Hosts does the work of a Rollout.
type Hosts[H comparable] interface {
	// Each calls do for the hosts, possibly side by side, and waits for those calls. It asks mayStart just before it
	// starts each call, one host after the other. mayStart may be nil.
	Each(ctx context.Context, hosts []H, mayStart func(H) bool, do func(H))
	// Status returns a host's status after its planning, Apply and CompareChecks.
	Status(H) Status
	// Apply makes a Pending host's changes.
	Apply(context.Context, H)
	// MayHaveChanged reports whether Apply began to change the host.
	MayHaveChanged(H) bool
	// WasTried reports whether Apply began to change or to reboot the host.
	WasTried(H) bool
	// Undo takes Apply's changes off the host. It returns false if any of them stay. broke is an unchanged host that
	// these changes alone have broken, or the zero value.
	Undo(ctx context.Context, host, broke H) bool
	// IsHalted reports whether Apply may start on no further host.
	IsHalted() bool
	// RecordChecks notes which of a host's checks pass.
	RecordChecks(context.Context, H)
	// CompareChecks runs the recorded checks again. The host's Status is Failed if one fails, and no longer Worse if the
	// checks that made it so pass.
	CompareChecks(ctx context.Context, host H, isAfterUndo bool)
}

// A Rollout applies approved plans to hosts.
type Rollout[H comparable] struct {
	Order       *Order[H]
	Hosts       Hosts[H]
	Batches     [][]H // from Order.Batches; has at least the hosts that are not Done
	IsBatched   bool  // MaxFailures is checked between batches, and not before each host
	MaxFailures int   // the remaining hosts are skipped once more than this many have failed; negative means no limit
	RollbackAll bool
	Pace        Pace
	Migrations  Migrations[H] // may be nil

	Drainer *Drainer[H] // nil if no host has hooks
	// MayDrainLast reports whether a host may be drained although it is the last fit one of a group. An undo always may.
	MayDrainLast func(H) bool
	// Spared is a result of Run: the hosts that were skipped, because each is the last fit one of a group.
	Spared []H
}

// Held maps each host that was not undone for the sake of other hosts to those hosts, whose own undo is not done.
type Held[H comparable] map[H][]H

// Run applies the plans, and checks the hosts that need a changed host. With RollbackAll, it undoes all changes if a host
// has failed or has become worse, and then checks again. First and last, it brings back the fit hosts that an earlier rollout
// has left drained.
func (r *Rollout[H]) Run(ctx context.Context) Held[H] {
	if r.Drainer != nil {
		r.Drainer.restore(ctx, r.Order.hosts, func(h H) bool { return r.Hosts.Status(h) == Pending })
		defer r.Drainer.restore(ctx, r.Order.hosts, nil)
	}
	if r.RollbackAll && r.hasStatus(Failed) {
		return nil // every change would be rolled back anyway
	}
	idle := filter(r.Order.hosts, func(h H) bool { return r.Hosts.Status(h) == Done })
	pending := filter(r.Order.hosts, func(h H) bool { return r.Hosts.Status(h) == Pending })
	r.Hosts.Each(ctx, r.Order.Dependents(pending), nil, func(h H) { r.Hosts.RecordChecks(ctx, h) })

	held := r.apply(ctx)
	if r.Order.direction == Forward {
		held = nil // the hosts were skipped, and nothing was undone
	}
	if isDecided := r.RollbackAll && r.hasStatus(Failed); !isDecided {
		r.compareChecks(ctx, false)
	}
	if r.RollbackAll && r.hasStatus(Failed, Worse) {
		held = r.undo(ctx, filter(idle, func(h H) bool { return r.Hosts.Status(h) == Failed }))
		r.compareChecks(ctx, true)
	}
	return held
}

func (r *Rollout[H]) hasStatus(wanted ...Status) bool {
	return slices.ContainsFunc(r.Order.hosts, func(h H) bool { return slices.Contains(wanted, r.Hosts.Status(h)) })
}

func (r *Rollout[H]) apply(ctx context.Context) Held[H] {
	p := &pass[H]{
		order: r.Order, hosts: r.gatedHosts(), isBackward: r.Order.direction != Forward,
		isBatched: r.IsBatched, maxFailures: r.MaxFailures, obeysHalt: true, pacer: newPacer(r.Order, r.Pace),
		drainer: r.Drainer, mayDrainLast: r.MayDrainLast, isUndo: r.Order.direction != Forward,
	}
	defer func() { r.Spared = p.spared }()
	return p.run(ctx, r.Batches, r.Hosts.Status, func(h H) Status {
		r.Hosts.Apply(ctx, h)
		return r.Hosts.Status(h)
	})
}

// undo goes through the changed hosts in the opposite order. No number of failures stops it. The broken hosts had nothing
// to do, and have become worse.
func (r *Rollout[H]) undo(ctx context.Context, broken []H) Held[H] {
	broke := r.Order.soleCauses(filter(r.Order.hosts, r.Hosts.MayHaveChanged), broken)
	var batches [][]H
	for _, batch := range slices.Backward(r.Batches) {
		changed := filter(batch, r.Hosts.MayHaveChanged)
		slices.Reverse(changed)
		batches = append(batches, changed)
	}
	p := &pass[H]{
		order: r.Order, hosts: r.Hosts, isBackward: r.Order.direction == Forward, maxFailures: -1,
		pacer: newPacer(r.Order, Pace{OneByOne: r.Pace.OneByOne}), drainer: r.Drainer, isUndo: true,
	}
	return p.run(ctx, batches, func(H) Status { return Pending }, func(h H) Status {
		if r.Hosts.Undo(ctx, h, broke[h]) {
			return Done
		}
		return Failed
	})
}

func (r *Rollout[H]) compareChecks(ctx context.Context, isAfterUndo bool) {
	dependents := r.Order.Dependents(filter(r.Order.hosts, r.Hosts.MayHaveChanged))
	r.Hosts.Each(ctx, dependents, nil, func(h H) { r.Hosts.CompareChecks(ctx, h, isAfterUndo) })
}
