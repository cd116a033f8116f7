package runcmd

import (
	"context"
	"errors"
	"slices"

	"golem/commands/fleet"
	"golem/commands/fleet/hostlist"
	"golem/plan"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// This file lets a scroll wait that cannot be planned before an earlier scroll of its host has run (docs/design/lists.md).

// mayWait reports whether another scroll of this run is about to change the host first.
func (pl *planner) mayWait() bool {
	if pl.env.Job != nil {
		return pl.env.Job.MayWait
	}
	return pl.opts.step != nil && len(pl.opts.step.earlier) > 0
}

// followsPlans returns apply.Options.FollowsPlans.
func (pl *planner) followsPlans() bool {
	return pl.mayWait() || (pl.env.Job != nil && pl.env.Job.FollowsPlans)
}

// undoOrder returns apply.Options.UndoOrder.
func (pl *planner) undoOrder() []string {
	switch {
	case pl.env.Job != nil:
		return pl.env.Job.UndoOrder
	case pl.opts.step != nil:
		return pl.opts.step.order
	}
	return nil
}

// hasSiblings reports whether the run has other scrolls for this host.
func (pl *planner) hasSiblings() bool {
	return pl.opts.step != nil || (pl.env.Job != nil && len(pl.env.Job.Siblings) > 0)
}

// hasLaterScroll reports whether the run takes another scroll of this host after this one.
func (pl *planner) hasLaterScroll() bool {
	if pl.env.Job != nil {
		return pl.env.Job.HasLaterScroll
	}
	return pl.opts.step != nil && !pl.opts.step.isLast
}

// waits reports whether an earlier scroll may provide what the planning lacks, and records that. p and err are the results of
// planner.plan. A refusal, as for a protected glyph, never waits.
func (pl *planner) waits(g goal, p *plan.Plan, err error) bool {
	if err == nil {
		err = p.Lacks()
	} else {
		err = lackOnHost(g, err)
	}
	if err == nil || plan.IsRefusal(err) || !pl.mayWait() {
		return false
	}
	if reason := fleet.WaitingReason(err, pl.env.UI.Redactor()); pl.env.Job != nil {
		pl.env.Job.Outcome.WaitsBecause = reason
	} else {
		pl.opts.step.waitsBecause = reason
	}
	return true
}

// lackOnHost returns the cause of a failed planning if the host lacks something, like a user, a program or data. Otherwise it
// returns nil.
func lackOnHost(g goal, err error) error {
	if errors.As(err, new(*scrolls.Diagnostics)) || errors.As(err, new(*port.UnavailableError)) {
		return err
	}
	if scroll := g.desiredScroll(); scroll != nil && !errors.Is(err, context.Canceled) {
		if at := slices.IndexFunc(scroll.Data, func(d *scrolls.Datum) bool { return d.Values == nil }); at >= 0 {
			return errors.New(scroll.Data[at].Name + ": " + scroll.Data[at].Why) // err advises a default
		}
	}
	return nil
}

// unlessLoadWaits returns the error of a load, or nil if only the host's present state has caused it, and the scroll waits.
func (pl *planner) unlessLoadWaits(ctx context.Context, err error) error {
	mayWait := pl.mayWait() && !errors.As(err, new(hostlist.ConflictError))
	isOfHost := pl.env.Job == nil && mayWait && pl.loader.LoadsWithoutHost(ctx)
	if isOfHost && pl.waits(goal{}, nil, err) {
		return nil
	}
	return err
}

// stopIfWaiting ends the planning phase of --on for a scroll that waits, before its failure would leave a trace on the host.
func (r *runner) stopIfWaiting(ctx context.Context, g goal, show func(*plan.Plan) error) error {
	if r.env.Job == nil || !r.planner.mayWait() {
		return nil
	}
	p, err := r.planner.plan(ctx, g)
	if !r.planner.waits(g, p, err) {
		return nil // the run plans again, and reports any error
	}
	if p != nil {
		if err := show(p); err != nil {
			return err
		}
	}
	return fleet.ErrAwaitingApproval
}
