package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// Options say what to run, on what, and who is asked and told.
type Options struct {
	Journal  *state.Journal
	Host     *host.Host
	HostName string // for people
	// Scroll is what the host is brought to; nil is the empty scroll.
	Scroll *scrolls.Scroll
	// Policies hold where Scroll is nil, by the scrolls' paths.
	Policies  map[string]scrolls.Policy
	Lineage   string
	NoObserve bool         // --no-observe
	Choice    *plan.Choice // the part of the scroll that the run is about; nil: all of it
	Saved     *Saved       // the saved plan that the run must still have; nil: none
	Back      *Back        // the earlier revision that takes the scroll's place; nil: none
	Confirm   *Confirm     // undoes the run unless somebody confirms it; nil: it stands at once
	Destroy   bool
	// Reboots says that a Rebooter may undo the run after it has ended.
	Reboots bool
	// Try asks for what can be tried to be tried before the plan is shown, so that the plan has what came of it.
	Try bool
	// Refreshed says that the run which showed the plan has updated what it rests on, like apt's lists.
	Refreshed bool
	// Unattended says that nobody was there to see the plan (--auto-approve).
	Unattended bool
	// NoRepeat leaves out the leaves that would repeat a change that was rolled back. Again lifts that, and every other Bar.
	NoRepeat, Again bool
	// Approve shows the plan and asks. It is not called when there is nothing to do.
	Approve func(*plan.Plan) (bool, error)
	Tell    func(Event)    // is called for each event as it happens; may be nil
	Watch   func(Activity) // is called whenever the run begins or ends something; may be nil
	// Loaded gets the scroll that a rollback has read from the journal; nil if nobody asks.
	Loaded func(*scrolls.Scroll)
	Run    state.Run // who runs golem, from where and with what
	Now    func() time.Time

	// Deprecated: use NoObserve.
	Blind bool
}

// ErrDeclined says that the plan was shown and not approved.
var ErrDeclined = errors.New("not approved; nothing was changed")

// A TouchedError ends a run that has changed the host and could not come to its end. The next run settles it.
type TouchedError struct{ Err error }

func (e *TouchedError) Error() string { return e.Err.Error() }
func (e *TouchedError) Unwrap() error { return e.Err }

// An engine is one run.
type engine struct {
	Options
	w      *port.World
	store  *store
	plan   *plan.Plan
	report *Report
	target *Target       // of a rollback
	armed  *plan.Pending // what undoes the run unless it is confirmed; nil: nothing does
	begun  bool          // the journal has the run
	// queue has what the next commit writes first.
	queue []func(*state.Tx) error
	// stale says how the saved plan differs from now, and outdated that the journal does.
	stale    []string
	outdated bool

	retries retries // of the leaf whose turn it is
	// begunLeaves has the leaves of which a part is done and another one follows.
	begunLeaves map[string]*begunLeaf

	guard     healthGuard
	staleness staleness
	sharing   sharing
	triggers  *triggerQueue // nil until there is a plan

	remaining []string // paths that stay though the plan meant them to go
	inForce   []string // paths in force once every leaf has ended, sorted; nil before that
	// notUndone has the steps of earlier runs that still could not be undone, and why.
	notUndone map[*state.Step]error
	// blocked has the record key of each resource that a step could not be undone on, and the step's leaf.
	blocked map[string]string

	// undoing has the plan's leaves that undo a command; nil until a leaf begins.
	undoing []*plan.Leaf
	// lacking has the leaves that were left out, each with what it could not have.
	lacking map[string]error

	progress progress
	telling  sync.Mutex
	seq      int
	watch    sharedWatch
	silent   bool // nothing is told any more
}

func newEngine(o Options) *engine {
	if o.Now == nil {
		o.Now = time.Now
	}
	e := &engine{
		Options: o, report: &Report{secrets: &o.Host.Secrets},
		begunLeaves: map[string]*begunLeaf{}, staleness: newStaleness(), sharing: newSharing(),
		blocked: map[string]string{}, notUndone: map[*state.Step]error{},
	}
	e.store = &store{o.Journal, o.Host, func(k state.Kept) { e.report.Kept = append(e.report.Kept, k) }}
	return e
}

// Run brings the host to the scroll. Even with an error, the report says how far the run came.
func Run(ctx context.Context, o Options) (*Report, error) {
	e := newEngine(o)
	defer e.listen()()
	if o.Scroll != nil {
		o.Journal.Expect(o.Scroll.Glyphs())
	}
	if o.Saved != nil {
		if err := e.checkSaved(); err != nil {
			return e.report, err
		}
	}
	recovered, err := e.recover(ctx)
	e.report.Recovered = recovered
	if err != nil {
		return e.report, err
	}
	returned, err := e.returnOverdue(ctx)
	touched := func(err error) error {
		if err != nil && (recovered != nil || returned != nil) {
			return &TouchedError{err}
		}
		return err
	}
	if err == nil {
		err = e.disarmLeftover(ctx)
	}
	if err == nil {
		err = e.compareSaved(e.observeAvailable(ctx))
		if err != nil && o.Saved != nil {
			if e.w != nil {
				e.w.Close()
			}
			return &Report{}, err // there is no plan to tell of
		}
	}
	if err != nil {
		return e.report, touched(err)
	}
	goesOn, err := e.heedBars(ctx)
	defer e.w.Close()
	if !goesOn {
		return e.report, touched(err)
	}
	e.blockNotUndone()
	defer func() { e.report.UnitsDone = e.checkedUnits(ctx) }()
	if err := e.approve(ctx); err != nil || e.plan.Empty() {
		if err == nil && len(e.lacking) > 0 {
			e.reportLacking()
			e.report.Outcome = e.report.outcome()
		}
		return e.report, touched(err)
	}
	err = e.enact(ctx)
	reportUpgrade(ctx, e.w, e.report)
	return e.report, errors.Join(err, e.disarmIdle(ctx))
}

// observe makes the plan from the journal and the host as they are now. What the reconcilers look up to make
// themselves ready serves the plan, too.
func (e *engine) observe(ctx context.Context) error {
	snap, err := e.Journal.Snapshot()
	if err != nil {
		return err
	}
	if e.Back != nil {
		if e.target, err = FindTarget(e.Journal, e.Lineage, *e.Back, false); err != nil {
			return err
		}
		if e.Scroll = e.target.Scroll; e.Loaded != nil {
			e.Loaded(e.Scroll)
		}
		e.Run.Command, e.Run.Target, e.Run.Source = state.CommandRollback, e.target.Revision, e.Scroll.Source
	}
	plan.LearnSecrets(&e.Host.Secrets, e.Scroll, snap, nil)
	defer e.progress.begin(Activity{What: "looking at the host"})()
	w := port.NewWorld(e.Host, e.store)
	defer w.Close()
	w.RollsBack = e.target != nil
	if e.Scroll, err = plan.Expand(ctx, w, e.Scroll, e.Lineage, snap); err != nil {
		return err
	}
	if e.Saved == nil { // what was approved rests on what was known then
		if err := e.refreshAll(ctx, w, snap); err != nil {
			return err
		}
	}
	return e.makePlan(ctx, w, snap)
}

// refreshAll lets the reconcilers make themselves ready for a plan that will be enacted.
func (e *engine) refreshAll(ctx context.Context, w *port.World, snap *state.Snapshot) error {
	picks, err := e.Choice.Pick(e.Scroll, e.Lineage, snap.Applied)
	if err != nil {
		return err
	}
	var declared, applied []*scrolls.Glyph
	if e.Scroll != nil {
		declared = picks.Of(e.Scroll.Glyphs())
	}
	for _, a := range snap.Applied {
		if a.Lineage == e.Lineage && picks.Has(a.Key) {
			applied = append(applied, a.Glyph)
		}
	}
	var timeout time.Duration // of the most patient leaf
	for _, g := range declared {
		timeout = max(timeout, scrolls.PolicyAt(e.Scroll.Policies, g.Leaf).Timeout)
	}
	w.Timeout = cmp.Or(timeout, w.Timeout)
	if e.Refreshed {
		return reconcilers.Download(ctx, w, declared)
	}
	return reconcilers.Refresh(ctx, w, declared, applied)
}

// makePlan makes the plan, and the world that it is enacted in.
func (e *engine) makePlan(ctx context.Context, w *port.World, snap *state.Snapshot) error {
	p, err := plan.Make(plan.Input{
		Context: ctx,
		Scroll:  e.Scroll, Policies: e.Policies, Lineage: e.Lineage, Source: e.Run.Source, Host: e.HostName, Snapshot: snap, World: w,
		NoObserve: e.NoObserve || e.Blind, Choice: e.Choice, Back: e.target.Back(),
	})
	if err != nil {
		return err
	}
	e.plan = p
	e.w = port.NewWorld(e.Host, e.store)
	if snap, err = e.Journal.Snapshot(); err != nil { // the plan changed the ledger of the first
		return err
	}
	e.followMovedDirs(snap)
	e.w.SetRecords(snap.Records)
	e.w.Ledger, e.w.LeftTo, e.w.MovedDirs = snap.Ledger, plan.LeftTo(snap, e.Lineage), snap.MovedDirs
	e.w.Needed, e.w.Declares, e.w.InForce, e.w.Claims, e.w.Leads = e.needed, p.Declares, p.InForce, p.Claims, p.Leads
	e.w.Applying = true
	if e.target != nil {
		e.w.RollsBack, e.w.TakenBack = true, e.target.Since
	}
	if e.Try {
		e.Try = false
		var turns []*port.Turn
		for _, leaf := range p.Leaves {
			turns = append(turns, leaf.Turns...)
		}
		if did, err := reconcilers.Try(ctx, e.w, turns); err != nil || did {
			e.w.Close()
			if err == nil {
				err = e.observe(ctx)
			}
			return err
		}
	}
	e.triggers = newTriggerQueue(e.plan, e.Lineage, snap.Due, e.enqueue)
	e.triggers.inheritDue()
	e.report.begin(p)
	return nil
}

// needed says whether something is at or beneath a path when the run is over: what the plan declares, and
// what a failed leaf left. Once every leaf has ended, what is in force counts and not the plan: a failed leaf
// does not need what it did not come to.
func (e *engine) needed(path string) bool {
	if e.inForce == nil && e.plan.Needed(path) || plan.Covers(e.inForce, path) {
		return true
	}
	return slices.ContainsFunc(e.remaining, func(name string) bool { return name == path || strings.HasPrefix(name, path+"/") })
}

// listInForce lists what is in force, and the paths that it keeps, without what the last wave removes.
func (e *engine) listInForce() {
	e.inForce = make([]string, 0, len(e.w.Records))
	goes := map[string]bool{}
	for _, t := range e.plan.Wave {
		goes[host.RecordKey(t.Sort, t.Resource)] = true
	}
	for name, r := range e.w.Records {
		if goes[name] {
			continue
		}
		if slices.ContainsFunc(r.Layers, func(l state.Layer) bool { return reconcilers.NeedsPlace(l.Glyph) }) {
			e.inForce = append(e.inForce, port.ResourceName(r.Sort, r.Resource))
		}
		for _, layer := range r.Layers {
			e.inForce = append(e.inForce, reconcilers.Keeps(e.w, r.Resource, layer.Glyph)...)
		}
	}
	slices.Sort(e.inForce)
}

// approve has the plan seen and agreed to. Updates change nothing on the host, and need no approval.
func (e *engine) approve(ctx context.Context) error {
	var order []scrolls.Key
	if e.plan.Empty() {
		order = e.plan.Reordered()
	}
	switch {
	case e.plan.Empty() && e.plan.Pending != nil:
		return nil // updates wait for the confirmation, too
	case e.plan.Pending != nil:
		return &PendingError{e.plan.Pending}
	case e.plan.Empty():
		if err := e.journalMovedDirs(); err != nil {
			return err
		}
		checks, hasNewChecks, err := checksToNote(e.Journal, e.plan, e.plan.Revision, nil)
		hasNews := hasNewChecks || len(e.plan.Updates) > 0 || order != nil
		if err != nil || !hasNews {
			return err
		}
		return e.Journal.Do(func(tx *state.Tx) error {
			if hasNewChecks {
				if err := state.ChecksRow.Of(e.Lineage).SetText(tx, checks); err != nil {
					return err
				}
			}
			if order != nil { // the undo goes by it
				if err := tx.SetOrder(e.Lineage, order); err != nil {
					return err
				}
			}
			return e.writeUpdates(tx)
		})
	}
	if err := errors.Join(e.checkRemoves(), CheckNoReboot(ctx, e.Journal, e.Host)); err != nil {
		return err
	}
	yes, err := e.Approve(e.plan)
	e.Run.Checkout, e.report.Warnings = cmp.Or(e.Run.Checkout, e.plan.Checkout), e.plan.Warnings // Approve may have added them
	if err != nil {
		return err
	}
	if !yes {
		return ErrDeclined
	}
	e.report.began = e.Now()
	if err := e.journalMovedDirs(); err != nil {
		return err
	}
	if err := e.lookBefore(ctx); err != nil {
		return err
	}
	if err := dropReboot(ctx, e.Options); err != nil {
		return err
	}
	return e.arm(ctx)
}

// A ManyRemovesError says that an unattended run would remove too much.
type ManyRemovesError struct{ Removes, InForce int }

func (e *ManyRemovesError) Error() string {
	return fmt.Sprintf("apply: this would remove %d of %d glyphs, which needs a person or a policy to allow it", e.Removes, e.InForce)
}

// Hint says how to allow it.
func (e *ManyRemovesError) Hint() string {
	return fmt.Sprintf("if you want that, set policy { max_removes = %d }, run it at a terminal, or use golem destroy", e.Removes)
}

// checkRemoves stops an unattended run that would remove more than half of the lineage's glyphs and more than
// twenty. A destroy, a rollback and a declared empty scroll say what they mean; a scroll whose for_each
// leaves nothing does not.
func (e *engine) checkRemoves() error {
	if !e.Unattended || e.Destroy || e.target != nil || e.Scroll == nil || len(e.Scroll.Glyphs()) == 0 && !e.Scroll.Written {
		return nil
	}
	s := e.plan.Summary()
	inForce := s.Remove + s.Replace + s.Repair + s.Unchanged + e.plan.LeftOut.StaysInForce()
	most := max(20, inForce/2)
	if policy, ok := e.Scroll.Policies[""]; ok && policy.MaxRemoves >= 0 {
		most = policy.MaxRemoves
	}
	if s.Remove > most {
		return &ManyRemovesError{s.Remove, inForce}
	}
	return nil
}

// writeUpdates journals what is written differently now, though it means the same.
func (e *engine) writeUpdates(tx *state.Tx) error {
	for _, u := range e.plan.Updates {
		if e.begun && e.plan.IsShared(u.Key) {
			continue // each leaf has journaled its share
		}
		if err := tx.UpdateGlyph(e.Lineage, u.Key, u.Leaf, u.Glyph); err != nil {
			return err
		}
	}
	return nil
}

// enqueue leaves a write to the next commit.
func (e *engine) enqueue(write func(*state.Tx) error) { e.queue = append(e.queue, write) }

// commitQueued runs the queued writes and fn in one transaction. Only intents may skip the sync of do.
func (e *engine) commitQueued(fn func(*state.Tx) error) error {
	err := e.Journal.Do(func(tx *state.Tx) error {
		for _, write := range append(slices.Clip(e.queue), fn) {
			if err := write(tx); err != nil {
				return err
			}
		}
		return nil
	})
	if err == nil {
		e.queue = nil
	}
	return err
}
