package apply

import (
	"cmp"
	"context"
	"maps"
	"time"

	"golem/plan"
	"golem/plan/firstboot"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/port/due"
	"golem/reconcilers/verify/effect"
	"golem/scrolls"
	"golem/state"
)

// CommandRollbackUpgrade is the Run.Command with which a person asks for the undo of an upgrade.
const CommandRollbackUpgrade = "rollback --upgrade"

// undoEarlierRun undoes steps of a run that has ended or crashed, and fires the triggers that they had requested. It
// returns the failed triggers, which stay due.
func (rc *recoverer) undoEarlierRun(ctx context.Context, snap *state.Snapshot, lineage string, u *undoRequest) ([]failedTrigger, error) {
	plan.LearnSecrets(&rc.host.Secrets, rc.scroll, snap, u.steps)
	stored := newDueSet(lineage, snap.Due)
	store := &store{rc.journal, rc.host, &rc.backups}
	w := port.NewWorld(rc.host, store)
	defer w.Close()
	w.Ledger, w.MovedDirs = snap.Ledger, snap.MovedDirs
	w.RollsBack = lineage == port.UpgradeLineage && rc.run.Command == CommandRollbackUpgrade
	w.Migrate = rc.skipOpenMigrations(lineage)
	w.SetRecords(snap.Records)
	rc.retrier.usePolicy(w, "", scrolls.BuiltinPolicy)
	notes, err := openUnitNotes(w.Due, rc.journal, rc.host, snap.UnitsRan)
	if err != nil {
		return nil, err
	}
	var crashed int64
	if u.cause == causeCrash {
		crashed = snap.Dead.Run.ID
		w.Due.TakeOver(crashed)
	}
	w.Due.BeforeAction = func(unit *due.Unit) error { return notes.journalNote(unit, crashed) }
	defer rc.unitActions.add(w.Due)

	undoer, began := newUndoer(w, store, rc.writer, rc.retrier), time.Now()
	if err := undoer.restoreSteps(ctx, u); err != nil {
		return nil, err
	}
	if err := rc.refire(w, snap, stored, u); err != nil {
		return nil, err
	}
	if u.cause == causeCrash && !rc.isMovingData() {
		rc.restartPendingSockets(w, snap, u)
		rc.startNotedUnits(w, crashed, u)
	}
	if err := undoer.finish(ctx, u); err != nil {
		return nil, err
	}
	if err := rc.examineZones(ctx, w, u, began); err != nil {
		return nil, err
	}
	closeRunning(ctx, w, w.Due.Units())
	for _, unit := range w.Due.Units() {
		rc.isDown[unit.Name] = unit.IsOpen()
	}
	rc.writer.enqueue(notes.takeWrite())
	maps.Copy(rc.failedUndos, u.failed)
	ended := u.steps
	if u.cause.keepsRunPending() {
		ended = u.undoneSteps() // steps whose undo failed stay applied, so their triggers stay due
	}
	rc.writer.enqueue(func(tx *state.Tx) error { return stored.journalAfterUndo(tx, ended, u.failedTriggers) })
	return u.failedTriggers, nil
}

// examineZones records the zones that BIND goes on serving although an undo has restored their files.
func (rc *recoverer) examineZones(ctx context.Context, w *port.World, u *undoRequest, began time.Time) error {
	steps := u.undoneSteps()
	if len(steps) == 0 {
		return nil
	}
	stored, err := state.NotInEffectRow.Text(rc.journal)
	if err != nil {
		return err
	}
	zones, pending := effect.Undo{Steps: steps, RunBegan: u.runBegan, Began: began}.UnloadedZones(ctx, w, stored)
	if len(zones) > 0 {
		u.notInEffect = append(u.notInEffect, zones...)
		rc.writer.enqueue(func(tx *state.Tx) error { return state.NotInEffectRow.SetText(tx, pending) })
	}
	return nil
}

// refire fires the triggers that the undone steps had requested. An error comes from the journal.
func (rc *recoverer) refire(w *port.World, snap *state.Snapshot, stored *dueSet, u *undoRequest) error {
	ctx := host.InUndo(context.Background())
	if _, err := rc.retrier.runForKey(ctx, plan.WaveLeaf, "", func() error { return flushTypes(ctx, w) }); err != nil {
		u.failedTriggers = append(u.failedTriggers, failedTrigger{err: err})
	}
	if len(u.steps) == 0 || rc.isMovingData() { // a trigger could run the newer code's migration on the restored data
		return nil
	}
	run := u.steps[len(u.steps)-1].Run
	log, err1 := readTriggerLog(rc.journal, run)
	steps, err2 := rc.journal.StepsOf(run) // a leaf that is undone already may have had a trigger for these files
	if err := cmp.Or(err1, err2); err != nil {
		return err
	}
	plan.LearnSecrets(&rc.host.Secrets, nil, nil, steps)
	logged, declared := log.triggersOf(snap, glyphsWithTriggers(snap, stored.lineage, steps))
	again := refiring{
		undo: u, restored: u.undoneSteps(), ranBefore: log.mayHaveRun,
		triggers: plan.UndoTriggers(logged, declared, isUnmanagedIn(w)),
		fire: func(t plan.Trigger) (bool, error) {
			if u.cause == causeCrash { // as in executor.refire. The trigger stays due if a finished leaf has requested it.
				if lacks, err := rc.lacksCheckpoint(snap, t); lacks || err != nil {
					return false, err
				}
			}
			u.times.renew(t)
			ran, err := rc.fire(ctx, w, t)
			if err == nil {
				rc.writer.enqueue(stored.clear(dueIDOf(t)))
			}
			return ran, err
		},
		retry: func(ctx context.Context, t plan.Trigger, failure error) error {
			_, err := rc.retrier.fireAgain(ctx, w, t, failure)
			return err
		},
	}
	again.run()
	return nil
}

// fire fires a trigger, with retries, and reports whether its action ran.
func (rc *recoverer) fire(ctx context.Context, w *port.World, t plan.Trigger) (ran bool, err error) {
	if firstboot.HoldsTriggers(rc.host, t.Glyph) { // no unit has read the undone files
		return false, nil
	}
	defer markUnsynced(rc.host)()
	defer rc.events.beginActivity(Activity{Leaf: t.Leaf, Key: t.Glyph.Key, What: t.Action})()
	_, err = rc.retrier.runForKey(ctx, t.Leaf, t.Glyph.Key, func() (err error) {
		ran, err = port.TypeOf(t.Sort).Triggers.Fire(ctx, w, t.Glyph, t.Resource, t.Action)
		return err
	})
	if ran && err == nil {
		rc.events.emit(triggeredEvent(ctx, rc.host, t, t.Action))
	}
	return ran, err
}
