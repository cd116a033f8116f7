package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"golem/apply/revisions"
	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/backup"
	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/data/history"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A rollback with data is a rollback with a move in front (docs/design/checkpoints.md). After the approval, golem stops the
// services and moves the data. It then plans again, so that the ordinary run restores the code and starts the services.

// FindTargetOn is FindTarget for a rollback that may restore data, too.
func FindTargetOn(on *host.Host, journal revisions.CheckpointReader, lineage string, back revisions.Back, interrupted bool) (*revisions.Target, error) {
	if !back.WithData {
		return findTargetWithoutData(on, journal, lineage, back, interrupted)
	}
	h, err := revisions.ReadCheckpointHistory(journal, on, lineage)
	if err != nil {
		return nil, err
	}
	h = h.LimitedTo(cmp.Or(back.Choice, &plan.Choice{}).Targets...)
	m, note := back.Move, ""
	if m == nil {
		if m, note, err = newMove(h, back); err != nil {
			return nil, err
		}
	}
	t := upgradeTarget(m)
	if lineage != port.UpgradeLineage {
		if t, err = revisions.FindTarget(journal, lineage, revisions.Back{To: m.Code}, interrupted); err != nil {
			return nil, err
		}
	}
	if t.FailureNote = note; note != "" {
		return t, nil
	}
	if t.Move = m; m.Phase != "" {
		return t, nil
	}
	return t, listExtras(h, on, m)
}

// findTargetWithoutData is FindTarget. After a failed migration it recommends the checkpoint, since older code would not help.
func findTargetWithoutData(on *host.Host, journal revisions.CheckpointReader, lineage string, back revisions.Back, interrupted bool) (*revisions.Target, error) {
	t, err := revisions.FindTarget(journal, lineage, back, interrupted)
	if err != nil || t.FailureNote == "" {
		return t, err
	}
	h, err := revisions.ReadCheckpointHistory(journal, on, lineage)
	if err != nil {
		return nil, err
	}
	open, err := h.OpenAttempts()
	if len(open) > 0 {
		t.FailureNote = "The newest run failed and changed nothing that is declared, so it left no code to roll back. " + h.DescribeWayBack(open)
	}
	return t, err
}

// newMove returns the move for --data or --data-from. If no data has to move, note says why.
func newMove(h revisions.CheckpointHistory, back revisions.Back) (m *checkpoint.Move, note string, err error) {
	sources, isDone, err := h.Choose(back)
	if err != nil {
		return nil, "", err
	}
	first := sources[0]
	m = &checkpoint.Move{
		Scroll: h.Lineage, Revision: h.Newest() + 1, Code: h.Data.CodeOf(first), Sources: sources, Targets: h.Targets, NeedsName: h.HasOthers,
	}
	goesBackWhole := m.Code > 0 && len(h.Targets) == 0
	switch {
	case !isDone && h.Lineage == port.UpgradeLineage: // the checkpoints name their packages' versions
		m.Code = first.Code()
		return m, "", nil
	case isDone && goesBackWhole && revisions.IsLimitedRollback(h.Get(first.RestoredBy)): // the other leaves' code is left
		return m, fmt.Sprintf("Revision %d has already restored the data from before revision %d.", first.RestoredBy, first.Revision), nil
	case isDone:
		m.Code = h.Newest()
		return m, fmt.Sprintf("Revision %d has already restored the data and the code from before revision %d.", first.RestoredBy, first.Revision), nil
	case first.Code() == 0 && m.Code == 0 && !back.NamesCheckpoint():
		return nil, "", revisions.NoEarlierRevisionError(h.Lineage)
	case m.Code == 0:
		m.Code, m.IsDataAlone = h.Newest(), true
		m.Caveats = []string{"The journal has no revision with the code from before this checkpoint, so only the data is restored. The present code may migrate it again."}
		return m, "", nil
	}
	m.Caveats = slices.Concat(h.DescribeOtherUpdates(m), h.DescribeLaterUpgrade(sources), h.SuggestTarget(m))
	return m, "", nil
}

// listExtras sets the checkpoints whose room a move may use: all extra ones that the plan neither restores nor recommends.
func listExtras(h revisions.CheckpointHistory, on *host.Host, m *checkpoint.Move) error {
	r, err := history.ReadRetention(h.Journal, checkpoint.StoreOn(on))
	needed := slices.Concat(m.Sources, h.OtherUpdates(m))
	m.Extras = slices.DeleteFunc(r.Extras, func(extra *checkpoint.Checkpoint) bool {
		return slices.ContainsFunc(needed, func(c *checkpoint.Checkpoint) bool { return c.ID == extra.ID })
	})
	return err
}

// A dataMover has the state of a run whose data has moved.
type dataMover struct {
	*checkpoint.Move
	store   checkpoint.Store
	waiting []string // the leaves whose code is not in place yet
	keepOff []string // the units that the rollback stops for good
	// downgraded has the services of the packages that go back. The second plan lacks them, since they are stopped by then.
	downgraded []port.StartedUnit
}

// moveData moves the data of an approved rollback, and plans again. It does nothing in other runs. It returns the
// context for the rest of the run: once data has moved, an interrupt must not leave the newer code on it.
func (e *engine) moveData(ctx context.Context) (context.Context, error) {
	m := e.move
	if m == nil {
		return ctx, nil
	}
	if m.Phase == "" {
		if err := e.beginMove(ctx, m); err != nil {
			return ctx, err
		}
	}
	ctx = context.WithoutCancel(ctx)
	e.mover = &dataMover{Move: m}
	e.record.Started = cmp.Or(m.RunStarted, e.record.Started) // the checkpoints know the run by its start
	e.record.Checkout.Partial = e.record.Checkout.Partial || len(m.Targets) > 0
	for _, effect := range e.plan.Effects() {
		if effect.Do == "stop" {
			e.mover.keepOff = append(e.mover.keepOff, effect.Unit)
		}
	}
	for _, c := range m.Sources {
		e.mover.waiting = append(e.mover.waiting, c.Leaf)
	}
	for _, leaf := range revisions.LeavesOf(m.Sources) {
		e.mover.downgraded = append(e.mover.downgraded, downgradedServices(e.plan, leaf)...)
	}
	approved := e.planResult
	e.Back = &revisions.Back{WithData: true, Move: m}
	if err := e.makePlan(ctx); err != nil {
		e.planResult = approved
		return ctx, err
	}
	approved.world.Close()
	e.plan.Checkpoints, e.report.Checkpoints = approved.plan.Checkpoints, approved.plan.Checkpoints
	e.record.ties = newLeafTies(e.plan, scrolls.Policy{OnWorse: reportOnWorse})
	e.mover.store, e.record.triggers, e.guard.plan = backup.Checkpoints(e.world), newTriggerLog(e.plan, e.record.ties), e.plan
	return ctx, nil
}

func (e *engine) beginMove(ctx context.Context, m *checkpoint.Move) error {
	fail := func(err error) error { return fmt.Errorf("roll back %s: %w", e.Lineage, err) }
	for _, c := range m.Sources {
		if why := e.excluded[c.Leaf]; why != nil {
			return fail(why)
		}
	}
	defer e.events.beginActivity(Activity{What: "restoring the data"})()
	for _, leaf := range e.plan.Leaves {
		for _, t := range leaf.Turns {
			if err := fetchEarlierCode(ctx, e.world, t); err != nil {
				return fail(err)
			}
		}
	}
	store := backup.Checkpoints(e.world)
	e.sweeper().sweep(func(r *history.Retention) error { return r.Delete(m.Evicted, history.NeededRoom) })
	setVersions(e.plan, m.Displaced...)
	m.Started = e.Now()
	m.RunStarted = cmp.Or(e.record.Started, m.Started)
	err := store.Begin(ctx, m)
	if err == nil {
		return nil
	}
	if store.HasPending() {
		return unfinishedMoveError(fail(err))
	}
	return fail(err)
}

func unfinishedMoveError(err error) error {
	return &TouchedError{phrases.WrapWithHint(err, "the services stay stopped until the data is whole; mend that, and run golem recover")}
}

// startAfter starts the services that the plan has not started, once the code of each checkpoint's leaf is in place.
// The leaf then watches the downgraded ones.
func (m *dataMover) startAfter(ctx context.Context, w *port.World, leaf string) error {
	if !slices.Contains(m.waiting, leaf) {
		return nil
	}
	if m.waiting = slices.DeleteFunc(m.waiting, func(other string) bool { return other == leaf }); len(m.waiting) > 0 {
		return nil
	}
	if err := m.store.StartHeld(ctx, m.keepOff); err != nil || m.IsReturn {
		return err
	}
	started := slices.DeleteFunc(m.downgraded, func(u port.StartedUnit) bool { return slices.Contains(m.keepOff, u.Unit) })
	if down := watchUnits(ctx, w, started); down.Err != nil {
		return &stepError{down.Unit.Key, down.Err}
	}
	return nil
}

// startRest is startAfter for the leaves that had nothing to do.
func (m *dataMover) startRest(ctx context.Context, r *Report) {
	if len(m.waiting) == 0 || m.hasFailed(r) {
		return
	}
	if err := m.store.StartHeld(ctx, m.keepOff); err != nil {
		r.addFailure(m.waiting[0], err)
		r.leaf(m.waiting[0]).Outcome = Kept
	}
}

// hasFailed reports whether the earlier code of a checkpoint is not in place.
func (m *dataMover) hasFailed(r *Report) bool {
	return slices.ContainsFunc(m.Sources, func(c *checkpoint.Checkpoint) bool {
		l := r.leafByPath[c.Leaf]
		return l != nil && (l.Outcome == RolledBack || l.Outcome == Skipped)
	})
}

// endMove releases the services after a move. If the earlier code has failed, it first restores the present data and code.
// runErr is the error of the run so far.
func (e *engine) endMove(ctx context.Context, runErr error) error {
	m := e.mover
	if m == nil {
		return runErr
	}
	ctx, store := context.WithoutCancel(ctx), backup.Checkpoints(e.world)
	e.report.Notes = append(e.report.Notes, m.Notes...)
	switch hasFailed := !e.record.hasBegun || m.hasFailed(e.report); {
	case e.record.hasBegun && !e.report.isCommitted: // the journal has failed
		return unfinishedMoveError(runErr)
	case hasFailed && !m.IsReturn:
		return e.returnToPresentData(ctx, runErr)
	case !hasFailed:
		e.report.Notes = append(e.report.Notes, m.describeResult()+". To undo that, run: "+m.UndoCommand())
	}
	if err := errors.Join(runErr, store.Finish(ctx, e.report.Revision, m.keepOff)); err != nil {
		return &TouchedError{err}
	}
	return nil
}

// describeResult names the files that keep their present data, because a checkpoint of golem 1.4.0 has left them out.
// The checkpoint of the present data lists those files beside the ones that its source has left out on purpose.
func (m *dataMover) describeResult() string {
	var lacking []string
	for i, present := range m.Displaced {
		isMeant := func(name string) bool { return slices.Contains(m.Sources[i].Stays, name) }
		lacking = append(lacking, slices.DeleteFunc(slices.Clone(present.Stays), isMeant)...)
	}
	result := "The data is restored"
	if len(lacking) > 0 {
		result = "Only a part of the data is restored, without " + phrases.AndList(lacking)
	}
	if m.IsDataAlone {
		result += ", but not its code"
	}
	return result
}

// returnToPresentData undoes a failed rollback with another one, which restores the data that the first has displaced.
func (e *engine) returnToPresentData(ctx context.Context, runErr error) error {
	first := e.mover
	for _, l := range e.report.Leaves {
		for i := range l.Failures {
			l.Failures[i].Hint = "" // a kind would blame the newer data, and recommend this very rollback
		}
	}
	back := &checkpoint.Move{
		Scroll: e.Lineage, Revision: max(e.report.Revision+1, first.Revision), Code: first.Revision - 1, Sources: first.Displaced,
		IsReturn: true, Targets: first.Targets, NeedsName: first.NeedsName,
	}
	report, err := runMove(ctx, e.Options, e.events, back)
	e.report.addDeletions(report.Deletions)
	if err == nil && back.Revision == first.Revision { // the first rollback has no revision, so its checkpoints have no number
		for _, c := range first.Displaced {
			err = errors.Join(err, checkpoint.StoreOn(e.Host).Delete(c))
		}
	}
	note := fmt.Sprintf("The rollback failed, so golem restored the data and the code from before it, as revision %d.", report.Revision)
	if err == nil && report.Partial() {
		note += " That version fails, too: see golem status."
	}
	if err == nil {
		e.report.Notes = append(e.report.Notes, note)
	}
	switch {
	case err != nil:
		return &TouchedError{errors.Join(runErr, err)}
	case runErr != nil:
		return &TouchedError{phrases.WrapWithHint(runErr, note)}
	}
	return nil
}

// runMove makes or continues a move with its rollback, without a question and without events.
func runMove(ctx context.Context, outer Options, events *emitter, m *checkpoint.Move) (*Report, error) {
	run := outer.Run
	run.Digest, run.Checkout = "", state.Checkout{}
	e := newEngine(Options{
		Journal: outer.Journal, Host: outer.Host, HostName: outer.HostName, Policies: outer.Policies, Now: outer.Now, Run: run,
		Lineage: m.Scroll, Back: &revisions.Back{WithData: true, Move: m}, Choice: plan.MakeChoice(m.Targets, nil),
		Approve: func(*plan.Plan) (bool, error) { return true, nil },
	})
	e.events = events
	defer events.mute()()
	report, err := e.run(ctx)
	if e.mover != nil || errors.As(err, new(*TouchedError)) {
		return report, err
	}
	// The code cannot even be planned. The data is whole, so its services need not stay stopped for good.
	return report, &TouchedError{errors.Join(err, withCheckpoints(outer.Journal, outer.Host, func(store checkpoint.Store) error {
		return store.Finish(ctx, 0, nil)
	}))}
}

// holdForUndo stops the services of a killed rollback of an upgrade. The undo of that run installs the new versions, which
// would migrate the restored data.
func (rc *recoverer) holdForUndo(ctx context.Context, dead state.Run) error {
	if dead.Lineage != port.UpgradeLineage || !rc.isMovingData() {
		return nil
	}
	return withCheckpoints(rc.journal, rc.host, func(store checkpoint.Store) error { return store.HoldAgain(ctx) })
}

// finishMove finishes the move of a killed rollback, and then that rollback. It adds the result to r, which may be nil.
func (rc *recoverer) finishMove(ctx context.Context, o Options, r *Recovered) (*Recovered, error) {
	m, err := checkpoint.StoreOn(rc.host).PendingMove()
	if err != nil || m == nil {
		return r, err
	}
	defer rc.events.beginActivity(Activity{What: "finishing the interrupted rollback"})()
	err = withCheckpoints(rc.journal, rc.host, func(store checkpoint.Store) (err error) {
		m, err = store.Resume(ctx)
		return err
	})
	if err != nil {
		return r, unfinishedMoveError(fmt.Errorf("finish the interrupted rollback: %w", err))
	}
	report, err := runMove(ctx, o, rc.events, m)
	if err != nil {
		return r, err
	}
	r = newRecovered(m.Scroll)
	r.Revision, r.UndoComplete = report.Revision, !report.Partial()
	r.Notes = []string{fmt.Sprintf("Recovered: the rollback of %s was interrupted, and is finished now, as revision %d of %s.", formatTime(m.Started), report.Revision, m.Scroll)}
	if failure := report.firstFailure(); failure != nil {
		r.Notes, r.hasFailedMove = append(r.Notes, "It failed: "+firstLineOf(failure)+"."), true
	}
	r.Notes = append(r.Notes, report.Notes...)
	redactEach(&rc.host.Secrets, r.Notes)
	rc.events.emit(Event{Type: "recovered", Message: r.Sentence()})
	return r, nil
}
