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
	w          *port.World      // the view of the host in which the plan is executed
	due        []state.Due      // the journal's due triggers and checks
	lacking    map[string]error // the leaves that were left out of the plan, with the reasons
	allBlocked bool             // the plan is empty only because --no-repeat left out every change
}

func newPlanner(o Options, events *emitter, store *store, report *Report, saved savedDiff) *planner {
	return &planner{Options: o, events: events, store: store, report: report, saved: saved}
}

// run makes the plan, compares it with the saved plan, and leaves out the changes that must not be repeated.
func (pl *planner) run(ctx context.Context) error {
	if err := pl.compareSaved(pl.observeAvailable(ctx)); err != nil {
		if pl.Saved != nil {
			*pl.report = Report{} // nobody approved the new plan, so it is not reported
		}
		return err
	}
	return pl.heedBars(ctx)
}

// observe makes the plan from the journal and the host as they are now. What the reconcilers look up to make
// themselves ready serves the plan, too.
func (pl *planner) observe(ctx context.Context) error {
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
	defer pl.events.begin(Activity{What: "looking at the host"})()
	w := port.NewWorld(pl.Host, pl.store)
	defer w.Close()
	w.RollsBack = target != nil
	if pl.Scroll, err = plan.Expand(ctx, w, pl.Scroll, pl.Lineage, snap); err != nil {
		return err
	}
	if pl.Saved == nil { // what was approved rests on what was known then
		if err := pl.refreshAll(ctx, w, snap); err != nil {
			return err
		}
	}
	return pl.makePlan(ctx, w, snap, target)
}

// refreshAll lets the reconcilers make themselves ready for a plan that will be enacted.
func (pl *planner) refreshAll(ctx context.Context, w *port.World, snap *state.Snapshot) error {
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
	var timeout time.Duration // of the most patient leaf
	for _, g := range declared {
		timeout = max(timeout, scrolls.PolicyAt(pl.Scroll.Policies, g.Leaf).Timeout)
	}
	w.Timeout = cmp.Or(timeout, w.Timeout)
	if pl.Refreshed {
		return reconcilers.Download(ctx, w, declared)
	}
	return reconcilers.Refresh(ctx, w, declared, applied)
}

// makePlan makes the plan, and the world that it is enacted in.
func (pl *planner) makePlan(ctx context.Context, w *port.World, snap *state.Snapshot, target *Target) error {
	p, err := plan.Make(plan.Input{
		Context: ctx,
		Scroll:  pl.Scroll, Policies: pl.Policies, Lineage: pl.Lineage, Source: pl.Run.Source, Host: pl.HostName, Snapshot: snap, World: w,
		NoObserve: pl.NoObserve || pl.Blind, Choice: pl.Choice, Back: target.Back(),
	})
	if err != nil {
		return err
	}
	pl.plan = p
	pl.w = port.NewWorld(pl.Host, pl.store)
	if snap, err = pl.Journal.Snapshot(); err != nil { // the plan changed the ledger of the first
		return err
	}
	for _, dir := range p.MovedDirs {
		snap.Follow(dir)
	}
	pl.w.SetRecords(snap.Records)
	pl.w.Ledger, pl.w.LeftTo, pl.w.MovedDirs = snap.Ledger, plan.LeftTo(snap, pl.Lineage), snap.MovedDirs
	pl.w.Needed, pl.w.Declares, pl.w.InForce, pl.w.Claims, pl.w.Leads = p.Needed, p.Declares, p.InForce, p.Claims, p.Leads
	pl.w.Applying = true
	if target != nil {
		pl.w.RollsBack, pl.w.TakenBack = true, target.Since
	}
	if pl.Try {
		pl.Try = false
		var turns []*port.Turn
		for _, leaf := range p.Leaves {
			turns = append(turns, leaf.Turns...)
		}
		if did, err := reconcilers.Try(ctx, pl.w, turns); err != nil || did {
			pl.w.Close()
			if err == nil {
				err = pl.observe(ctx)
			}
			return err
		}
	}
	pl.due = snap.Due
	pl.report.begin(p)
	return nil
}
