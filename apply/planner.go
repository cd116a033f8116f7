package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golem/apply/addresses"
	"golem/apply/revisions"
	"golem/plan"
	"golem/plan/firstboot"
	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
	"golem/state"
)

// A planner makes the plan of a run. It may plan several times: while it waits for the network, after trying commands
// in a sandbox (Options.Try), and to leave out leaves that are unavailable or blocked.
type planner struct {
	Options // a copy: the planner resolves Scroll and Run, and narrows Choice
	planResult
	events *emitter
	store  *store
	report *Report
	saved  savedDiff

	addresses addresses.Checker
	list      *scrolls.List // the host's scrolls, or nil; set by planOnce for an undo
}

// A planResult is a plan with everything that its execution needs.
type planResult struct {
	plan       *plan.Plan
	world      *port.World      // the view of the host in which the plan is executed
	due        []state.Due      // the journal's due triggers and checks
	unitsRan   string           // the value of state.UnitsRanRow
	excluded   map[string]error // the leaves that were left out of the plan, with the reasons
	move       *checkpoint.Move // set for a rollback with data
	allBlocked bool             // the plan is empty only because a Bar left out every change
}

func newPlanner(o Options, events *emitter, store *store, report *Report, saved savedDiff) *planner {
	return &planner{Options: o, events: events, store: store, report: report, saved: saved, list: o.scrollList()}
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
	var target *revisions.Target
	if pl.Back != nil {
		back := *pl.Back
		back.Choice = pl.Choice
		if target, err = FindTargetOn(pl.Host, pl.Journal, pl.Lineage, back, false); err != nil {
			return err
		}
		pl.move = target.Move
		if pl.Lineage != port.UpgradeLineage || pl.Scroll == nil {
			pl.Scroll = target.Scroll
		}
		// Skip drift repair if the failed run left nothing to undo: a repair would hide the failure from golem status.
		pl.NoObserve = pl.NoObserve || target.FailureNote != ""
		if pl.Loaded != nil {
			pl.Loaded(pl.Scroll)
		}
		pl.Run.Command, pl.Run.Target, pl.Run.Source = state.CommandRollback, target.Revision, pl.Scroll.Source
	}
	if pl.Back != nil || pl.Destroy {
		undo := revisions.Undo{Order: pl.UndoOrder, Undoes: pl.Run.Origin.Undoes}
		if pl.list, err = undo.List(pl.Journal, snap, pl.Lineage, target); err != nil {
			return err
		}
	}
	snap = plan.AfterHandOvers(snap, pl.list)
	plan.LearnSecrets(&pl.Host.Secrets, pl.Scroll, snap, nil)
	defer pl.events.beginActivity(Activity{What: "looking at the host"})()
	w := port.NewWorld(pl.Host, pl.store)
	defer w.Close()
	w.RollsBack = target != nil
	if pl.Scroll, err = plan.Expand(ctx, w, pl.Scroll, pl.Lineage, snap); err != nil {
		return err
	}
	picks, err := pl.Choice.Pick(pl.Scroll, pl.Lineage, snap.Applied)
	if err != nil {
		return err
	}
	declared := pl.selectedGlyphs(picks)
	if err := pl.checkNewAddresses(ctx, w, declared, snap); err != nil {
		return err
	}
	if pl.Saved == nil { // a saved plan must be applied with the data that it was made from
		if err := pl.refreshReconcilers(ctx, w, snap, picks, declared); err != nil {
			return err
		}
	}
	return pl.buildPlan(ctx, w, snap, target)
}

// selectedGlyphs returns the declared glyphs that this run applies.
func (pl *planner) selectedGlyphs(picks plan.Picks) []*scrolls.Glyph {
	if pl.Scroll == nil {
		return nil
	}
	return slices.DeleteFunc(picks.Of(pl.Scroll.Glyphs()), firstboot.Of(pl.Host, pl.Scroll).Holds)
}

// checkNewAddresses downloads each source that has a new URL and an old checksum. A rollback downloads none.
func (pl *planner) checkNewAddresses(ctx context.Context, w *port.World, declared []*scrolls.Glyph, snap *state.Snapshot) error {
	if pl.Back != nil || len(declared) == 0 {
		return nil
	}
	usual := w.Timeout
	defer func() { w.Timeout = usual }()
	w.Timeout = cmp.Or(pl.longestTimeout(declared), usual)
	return pl.addresses.Check(ctx, w, declared, snap.Applied, pl.Journal)
}

// warn adds warnings about declared glyphs to the plan and to the report.
func (pl *planner) warn(warnings ...port.Warning) {
	for _, w := range warnings {
		leaf := cmp.Or(pl.plan.InForce(w.Key), &scrolls.Glyph{}).Leaf
		pl.plan.Warnings = append(pl.plan.Warnings, plan.Warning{Leaf: leaf, Key: string(w.Key), Argument: w.Argument, Message: pl.plan.Redact(w.Message)})
		pl.report.Warnings = pl.plan.Warnings
	}
}

// longestTimeout returns the longest timeout in the leaves of some glyphs, or 0.
func (pl *planner) longestTimeout(glyphs []*scrolls.Glyph) (timeout time.Duration) {
	for _, g := range glyphs {
		timeout = max(timeout, scrolls.PolicyAt(pl.Scroll.Policies, g.Leaf).Timeout)
	}
	return timeout
}

// refreshReconcilers lets the reconcilers update the data that the plan depends on, like apt's package lists.
func (pl *planner) refreshReconcilers(ctx context.Context, w *port.World, snap *state.Snapshot, picks plan.Picks, declared []*scrolls.Glyph) error {
	var applied []*scrolls.Glyph
	for _, a := range snap.Applied {
		if a.Lineage == pl.Lineage && picks.Has(a.Key) {
			applied = append(applied, a.Glyph)
		}
	}
	w.Timeout = cmp.Or(pl.longestTimeout(declared), w.Timeout)
	defer prefetchTypes(ctx, w, declared, snap)()
	if pl.Refreshed {
		return downloadSources(ctx, w, declared)
	}
	return refreshTypes(ctx, w, declared, applied)
}

// buildPlan calls plan.Make, and sets up pl.world for the execution. With Options.Try it then runs eligible commands in
// a sandbox, and plans again with their results.
func (pl *planner) buildPlan(ctx context.Context, w *port.World, snap *state.Snapshot, target *revisions.Target) error {
	ignored, err := ignoredByUndo(pl.Options, snap.Revision(pl.Lineage))
	if err != nil {
		return err
	}
	p, err := plan.Make(plan.Input{
		Context: ctx, Ignored: ignored,
		Scroll: pl.Scroll, Policies: pl.Policies, Lineage: pl.Lineage, Source: pl.Run.Source, Host: pl.HostName, Snapshot: snap, World: w,
		NoObserve: pl.NoObserve, Choice: pl.Choice, Back: target.Back(), History: pl.Journal, List: pl.list, FollowsPlans: pl.FollowsPlans,
	})
	if err != nil {
		return err
	}
	pl.plan = p
	pl.world = port.NewWorld(pl.Host, pl.store)
	if snap, err = pl.Journal.Snapshot(); err != nil { // plan.Make modified the first snapshot's ledger
		return err
	}
	snap = snap.After(p.NewHandOvers)
	for _, dir := range p.MovedDirs {
		snap.Follow(dir)
	}
	pl.world.SetRecords(snap.Records)
	pl.world.Ledger, pl.world.LeftTo, pl.world.MovedDirs = snap.Ledger, plan.LeftTo(snap, pl.Lineage), snap.MovedDirs
	pl.world.Needed, pl.world.Declares, pl.world.InForce, pl.world.Claims, pl.world.Leads = p.Needed, p.Declares, p.InForce, p.Claims, p.Leads
	pl.world.Applying = true
	if target != nil {
		pl.world.RollsBack, pl.world.TakenBack = true, target.Since
		if note := target.FailureNote; note != "" {
			p.Notes, pl.report.Notes = append(p.Notes, note), []string{note}
		}
	}
	if err := pl.noteRollbackToPart(target); err != nil {
		return err
	}
	if pl.Try {
		pl.Try = false
		var turns []*port.Turn
		for _, leaf := range p.Leaves {
			turns = append(turns, leaf.Turns...)
		}
		if did, err := plan.Try(ctx, pl.world, turns); err != nil || did {
			pl.world.Close()
			if err == nil {
				err = pl.planOnce(ctx)
			}
			return err
		}
	}
	pl.due, pl.unitsRan = snap.Due, snap.UnitsRan
	pl.report.setPlan(p)
	return nil
}

// noteRollbackToPart adds a note if a rollback undoes no edit of the scroll, but the run that completed it.
func (pl *planner) noteRollbackToPart(target *revisions.Target) error {
	isEarlierRevision := target != nil && target.Revision != 0 && target.Revision != pl.plan.Revision
	if !isEarlierRevision || pl.Lineage == port.UpgradeLineage {
		return nil
	}
	earlier, err1 := pl.Journal.Revision(pl.Lineage, target.Revision)
	newest, err2 := pl.Journal.Revision(pl.Lineage, pl.plan.Revision)
	if err := cmp.Or(err1, err2); err != nil {
		return err
	}
	isSameScroll := earlier.Run.Digest != "" && earlier.Run.Digest == newest.Run.Digest
	if isSameScroll && earlier.Run.Checkout.Partial && earlier.Run.BootID != newest.Run.BootID {
		pl.plan.Notes = append(pl.plan.Notes, fmt.Sprintf("Revision %d is only a part of this same scroll, as after the build of an image. "+
			"This rollback brings back no earlier release: it removes the rest.", target.Revision))
	}
	return nil
}

// planAvailable makes the plan, excluding each leaf that needs something currently unavailable, like a download.
func (pl *planner) planAvailable(ctx context.Context) error {
	snap, err := pl.Journal.Snapshot()
	if err != nil {
		return err
	}
	part := plan.Part{Scroll: pl.Scroll, Lineage: pl.Lineage, Applied: plan.AfterHandOvers(snap, pl.list).Applied, Choice: pl.Choice}
	pl.excluded, err = plan.RetryWithoutUnavailable(ctx, part, func(choice *plan.Choice) error {
		pl.Choice = choice
		return pl.planWhenOnline(ctx)
	})
	if err == nil && pl.plan != nil {
		pl.plan.Lack(pl.excluded)
	}
	return err
}

const (
	// networkTimeout limits how long a run waits for the network of a booting host.
	networkTimeout    = 5 * time.Minute
	networkRetryDelay = 3 * time.Second
)

// planWhenOnline makes the plan. If that fails because a booting host has no network yet, it waits and tries again.
func (pl *planner) planWhenOnline(ctx context.Context) error {
	err := pl.planOnce(ctx)
	if !shouldAwaitNetwork(ctx, pl.Host, err) {
		return err
	}
	defer pl.Host.Waiting("for the network: " + firstLineOf(err))()
	for began := pl.Now(); shouldAwaitNetwork(ctx, pl.Host, err) && pl.Now().Sub(began) < networkTimeout && pl.Host.Wait(ctx, networkRetryDelay) == nil; {
		err = pl.planOnce(ctx)
	}
	return cmp.Or(ctx.Err(), err)
}

// shouldAwaitNetwork reports whether err is a network error in a run that the host's boot has started.
func shouldAwaitNetwork(ctx context.Context, h *host.Host, err error) bool {
	return err != nil && host.LacksNetwork(err) && (h.Starting(ctx) || checks.BeganDuringBoot(ctx, h))
}

// Saved identifies an approved, saved plan. If any of its inputs has changed since, the run changes nothing.
type Saved struct {
	Journal  string // the journal's id
	Revision int
	Prints   []plan.Fingerprint
	Moved    []string // differences that the caller has already found
}

// A savedDiff lists how the journal has changed since a plan was saved.
type savedDiff struct {
	reasons        []string // a sentence for each difference
	hasNewRevision bool
}

// checkSaved lists how the journal has changed since the plan was saved, so that compareSaved can report that together
// with changes to the host. It returns an error if a run awaits recovery or confirmation, as planning is then unsafe.
func checkSaved(j *state.Journal, lineage string, saved *Saved) (diff savedDiff, err error) {
	snap, err := j.Snapshot()
	if err != nil {
		return diff, err
	}
	diff.reasons = saved.Moved
	if snap.Journal != saved.Journal {
		diff.reasons = append(diff.reasons, "it was made with another journal")
	}
	if revision := snap.Revision(lineage); revision != saved.Revision {
		diff.reasons = append(diff.reasons, fmt.Sprintf("%s is at revision %d, but the plan was made at %d", lineage, revision, saved.Revision))
		diff.hasNewRevision = true
	}
	if snap.Dead != nil || slices.ContainsFunc(snap.Owed, func(s *state.Step) bool { return s.Lineage == lineage }) {
		return diff, &plan.StaleError{Why: append(diff.reasons, "a run was interrupted since, or could not undo something: run golem recover")}
	}
	if snap.Pending != nil && len(diff.reasons) > 0 {
		return diff, &plan.StaleError{Why: diff.reasons}
	}
	return diff, CheckNonePending(snap)
}

// compareSaved returns a plan.StaleError if the new plan differs from the saved one. planErr is the error from
// planning, if any.
func (pl *planner) compareSaved(planErr error) error {
	if pl.Saved == nil || Interrupted(planErr) {
		return planErr
	}
	stale := pl.saved.reasons
	if planErr == nil {
		prints, err := pl.plan.Prints()
		if err != nil {
			return err
		}
		compare := plan.Moved
		if pl.saved.hasNewRevision { // the journal's differences are already listed
			compare = plan.MovedOnHost
		}
		stale = append(stale, compare(plan.ExcuseSharedMigrations(pl.Host, pl.Saved.Prints, prints), prints)...)
	} else if wrong, ok := errors.AsType[*scrolls.Diagnostics](planErr); ok { // these errors are new since the plan was saved
		for _, one := range wrong.Told() {
			stale = append(stale, "it no longer works: "+one.Detail)
		}
	} else if len(stale) == 0 {
		return planErr
	}
	if len(stale) > 0 {
		return cmp.Or[error](pl.addresses.Refusal, &plan.StaleError{Why: stale}) // a new plan would not show the refusal
	}
	return nil
}
