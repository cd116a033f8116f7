package apply

import (
	"cmp"
	"context"
	"time"

	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A planner makes the plan of a run. It may plan several times: while it waits for the network, after a trial, and to
// leave out leaves that are unavailable or blocked.
type planner struct {
	Options // a copy: the planner resolves Scroll and Run, and narrows Choice
	planResult
	events *emitter
	store  *store
	report *Report
	saved  savedDiff
}

// A planResult is a plan with everything that its execution needs.
type planResult struct {
	plan       *plan.Plan
	world      *port.World      // the view of the host in which the plan is executed
	due        []state.Due      // the journal's due triggers and checks
	excluded   map[string]error // the leaves that were left out of the plan, with the reasons
	allBlocked bool             // the plan is empty only because --no-repeat left out every change
}

func newPlanner(o Options, events *emitter, store *store, report *Report, saved savedDiff) *planner {
	return &planner{Options: o, events: events, store: store, report: report, saved: saved}
}

// run makes the plan, compares it with the saved plan, and leaves out the changes that must not be repeated.
func (pl *planner) run(ctx context.Context) error {
	if err := pl.compareSaved(pl.planAvailable(ctx)); err != nil {
		if pl.Saved != nil {
			*pl.report = Report{} // nobody approved the new plan, so it is not reported
		}
		return err
	}
	return pl.preventRepeats(ctx)
}

// planOnce resolves the scroll, refreshes the reconcilers, and plans from the current journal and host. The refresh and
// the plan share one view of the host, so that nothing is looked up twice.
func (pl *planner) planOnce(ctx context.Context) error {
	snap, err := pl.Journal.Snapshot()
	if err != nil {
		return err
	}
	var target *Target
	if pl.Back != nil {
		if target, err = FindTarget(pl.Journal, pl.Lineage, *pl.Back, false); err != nil {
			return err
		}
		pl.Scroll = target.Scroll
		if pl.Loaded != nil {
			pl.Loaded(pl.Scroll)
		}
		pl.Run.Command, pl.Run.Target, pl.Run.Source = state.CommandRollback, target.Revision, pl.Scroll.Source
	}
	plan.LearnSecrets(&pl.Host.Secrets, pl.Scroll, snap, nil)
	defer pl.events.beginActivity(Activity{What: "looking at the host"})()
	w := port.NewWorld(pl.Host, pl.store)
	defer w.Close()
	w.RollsBack = target != nil
	if pl.Scroll, err = plan.Expand(ctx, w, pl.Scroll, pl.Lineage, snap); err != nil {
		return err
	}
	if pl.Saved == nil { // a saved plan must be applied with the data that it was made from
		if err := pl.refreshReconcilers(ctx, w, snap); err != nil {
			return err
		}
	}
	return pl.buildPlan(ctx, w, snap, target)
}

// refreshReconcilers lets the reconcilers update the data that the plan depends on, like apt's package lists.
func (pl *planner) refreshReconcilers(ctx context.Context, w *port.World, snap *state.Snapshot) error {
	picks, err := pl.Choice.Pick(pl.Scroll, pl.Lineage, snap.Applied)
	if err != nil {
		return err
	}
	var declared, applied []*scrolls.Glyph
	if pl.Scroll != nil {
		declared = picks.Of(pl.Scroll.Glyphs())
	}
	for _, a := range snap.Applied {
		if a.Lineage == pl.Lineage && picks.Has(a.Key) {
			applied = append(applied, a.Glyph)
		}
	}
	var timeout time.Duration // the longest timeout of any leaf
	for _, g := range declared {
		timeout = max(timeout, scrolls.PolicyAt(pl.Scroll.Policies, g.Leaf).Timeout)
	}
	w.Timeout = cmp.Or(timeout, w.Timeout)
	if pl.Refreshed {
		return reconcilers.Download(ctx, w, declared)
	}
	return reconcilers.Refresh(ctx, w, declared, applied)
}

// buildPlan calls plan.Make, and sets up the view of the host for the execution. With Options.Try it then runs the
// trials, and plans again with their results.
func (pl *planner) buildPlan(ctx context.Context, w *port.World, snap *state.Snapshot, target *Target) error {
	p, err := plan.Make(plan.Input{
		Context: ctx,
		Scroll:  pl.Scroll, Policies: pl.Policies, Lineage: pl.Lineage, Source: pl.Run.Source, Host: pl.HostName, Snapshot: snap, World: w,
		NoObserve: pl.NoObserve || pl.Blind, Choice: pl.Choice, Back: target.Back(),
	})
	if err != nil {
		return err
	}
	pl.plan = p
	pl.world = port.NewWorld(pl.Host, pl.store)
	if snap, err = pl.Journal.Snapshot(); err != nil { // plan.Make modified the first snapshot's ledger
		return err
	}
	for _, dir := range p.MovedDirs {
		snap.Follow(dir)
	}
	pl.world.SetRecords(snap.Records)
	pl.world.Ledger, pl.world.LeftTo, pl.world.MovedDirs = snap.Ledger, plan.LeftTo(snap, pl.Lineage), snap.MovedDirs
	pl.world.Needed, pl.world.Declares, pl.world.InForce, pl.world.Claims, pl.world.Leads = p.Needed, p.Declares, p.InForce, p.Claims, p.Leads
	pl.world.Applying = true
	if target != nil {
		pl.world.RollsBack, pl.world.TakenBack = true, target.Since
	}
	if pl.Try {
		pl.Try = false
		var turns []*port.Turn
		for _, leaf := range p.Leaves {
			turns = append(turns, leaf.Turns...)
		}
		if did, err := reconcilers.Try(ctx, pl.world, turns); err != nil || did {
			pl.world.Close()
			if err == nil {
				err = pl.planOnce(ctx)
			}
			return err
		}
	}
	pl.due = snap.Due
	pl.report.setPlan(p)
	return nil
}
