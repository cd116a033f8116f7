package apply

import (
	"context"
	"maps"
	"slices"
	"strings"

	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// CommandRollbackUpgrade is the Run.Command with which a person asks for the undo of an upgrade.
const CommandRollbackUpgrade = "rollback --upgrade"

// undoEarlierRun undoes steps of a run that has ended or crashed, and fires the triggers that they had requested. It
// returns the failed triggers, which stay due.
func (rc *recoverer) undoEarlierRun(ctx context.Context, snap *state.Snapshot, lineage string, u *undoRequest) ([]failedTrigger, error) {
	plan.LearnSecrets(&rc.host.Secrets, rc.scroll, snap, u.steps)
	triggers, due := triggersFromJournal(snap, lineage, u.steps), newDueSet(lineage, snap.Due, rc.writer)
	store := &store{rc.journal, rc.host, &rc.backups}
	w := port.NewWorld(rc.host, store)
	defer w.Close()
	w.Ledger, w.MovedDirs = snap.Ledger, snap.MovedDirs
	w.RollsBack = lineage == port.UpgradeLineage && rc.run.Command == CommandRollbackUpgrade
	w.SetRecords(snap.Records)
	rc.retrier.usePolicy(w, "", scrolls.BuiltinPolicy)

	undoer := undoer{w, store, rc.writer, rc.retrier}
	if err := undoer.undoSteps(ctx, u); err != nil {
		return nil, err
	}
	maps.Copy(rc.failedUndos, u.failed)
	failed, ended := rc.refireAfterUndo(w, triggers, due, u.undoneSteps()), u.steps
	if u.cause.keepsRunPending() {
		ended = u.undoneSteps() // steps whose undo failed stay applied, so their triggers stay due
	}
	rc.writer.enqueue(func(tx *state.Tx) error { return due.journalAfterUndo(tx, ended, failed) })
	return failed, nil
}

// triggersFromJournal lists the triggers of a lineage's managed glyphs, of the glyphs that the steps applied, and of
// removed glyphs whose units kept running.
func triggersFromJournal(snap *state.Snapshot, lineage string, steps []*state.Step) []plan.Trigger {
	var all []plan.Trigger
	seen := map[string]int{}
	add := func(g *scrolls.Glyph, leaf, sort, resource string) {
		for _, t := range reconcilers.Triggers(g) {
			trigger := plan.Trigger{Trigger: t, Leaf: leaf, Glyph: g, Sort: sort, Resource: resource}
			if at, known := seen[trigger.Name()]; !known {
				seen[trigger.Name()] = len(all)
				all = append(all, trigger)
			} else if g.Shares != nil { // several leaves declare this key, so merge their trigger conditions
				all[at].On = slices.Concat(all[at].On, t.On)
			}
		}
	}
	for _, a := range snap.Applied {
		if a.Lineage == lineage {
			add(a.Glyph, a.Leaf, a.Sort, a.Resource)
		}
	}
	for _, s := range steps {
		for _, part := range s.Glyphs {
			if part.New != nil {
				add(part.New, s.Leaf, s.Sort, s.Resource)
			}
			wasLetGo := part.Old != nil && (part.New == nil || part.Old.Shares != nil)
			if wasLetGo && reconcilers.FiresLast(part.Old) {
				add(part.Old, s.Leaf, s.Sort, s.Resource) // its unit may have read the files that the steps wrote
			}
		}
	}
	return addSharedKeyTriggers(all, snap, lineage, steps)
}

// addSharedKeyTriggers adds the due triggers that are missing from the journal's glyphs. That happens when a leaf newly
// declares a key that another leaf has: its triggers reach the stored glyph only when the leaf ends.
func addSharedKeyTriggers(all []plan.Trigger, snap *state.Snapshot, lineage string, steps []*state.Step) []plan.Trigger {
	for _, d := range snap.Due {
		i := strings.LastIndexByte(d.Name, ' ')
		by := slices.IndexFunc(steps, func(s *state.Step) bool { return s.ID == d.Step })
		a, inForce := snap.InForce(scrolls.Key(d.Name[:max(i, 0)]))
		isCalled := d.Lineage == lineage && by >= 0
		isJoining := inForce && !slices.Contains(a.Leaves(), d.Leaf)
		if !isCalled || !isJoining {
			continue
		}
		at := slices.IndexFunc(all, func(t plan.Trigger) bool { return t.Name() == d.Name })
		if at < 0 {
			at = len(all)
			all = append(all, plan.Trigger{Trigger: port.Trigger{Action: d.Name[i+1:]}, Leaf: d.Leaf, Glyph: a.Glyph, Sort: a.Sort, Resource: a.Resource})
		}
		for _, part := range steps[by].Glyphs {
			all[at].On = append(slices.Clip(all[at].On), string(part.Key))
		}
	}
	return all
}

// A failedTrigger is a trigger that could not be fired. An empty id means that reconcilers.Flush failed.
type failedTrigger struct {
	id  dueID
	err error
}

// refireAfterUndo fires the triggers that the undone steps had requested, so that services read the restored files.
func (rc *recoverer) refireAfterUndo(w *port.World, triggers []plan.Trigger, due *dueSet, undone []*state.Step) (failed []failedTrigger) {
	ctx := context.Background()
	if _, err := rc.retrier.runForKey(ctx, plan.WaveLeaf, "", func() error { return reconcilers.Flush(ctx, w) }); err != nil {
		failed = append(failed, failedTrigger{err: err})
	}
	for _, t := range requestedTriggers(triggers, undone, "", true) {
		if stepperOf(t) != nil {
			continue // this trigger runs as a step, which is undone rather than fired again
		}
		ran, err := rc.fire(ctx, w, t)
		if err != nil {
			failed = append(failed, failedTrigger{dueIDOf(t), err})
			continue
		}
		if ran {
			rc.events.emit(Event{Type: "triggered", Leaf: t.Leaf, Key: string(t.Glyph.Key), Message: t.Action})
			for _, follower := range plan.Followers(triggers, t) {
				due.addDue(dueIDOf(follower), 0)
			}
		}
		due.clearDue(dueIDOf(t))
	}
	return failed
}

// fire fires a trigger, with retries, and reports whether its action ran.
func (rc *recoverer) fire(ctx context.Context, w *port.World, t plan.Trigger) (ran bool, err error) {
	defer markUnsynced(rc.host)()
	defer rc.events.beginActivity(Activity{Leaf: t.Leaf, Key: t.Glyph.Key, What: t.Action})()
	_, err = rc.retrier.runForKey(ctx, t.Leaf, t.Glyph.Key, func() (err error) {
		ran, err = reconcilers.Reconcilers[t.Sort].(port.Firer).Fire(ctx, w, t.Glyph, t.Resource, t.Action)
		return err
	})
	return ran, err
}

// journalAfterUndo clears the triggers and checks that the steps had requested, and marks the failed triggers as due.
func (s *dueSet) journalAfterUndo(tx *state.Tx, steps []*state.Step, failed []failedTrigger) error {
	for _, d := range s.due {
		if slices.ContainsFunc(steps, func(step *state.Step) bool { return step.ID == d.Step }) {
			if err := tx.ClearDue(d); err != nil {
				return err
			}
		}
	}
	for _, f := range failed {
		if f.id.name == "" {
			continue
		}
		if err := tx.SetDue(state.Due{Lineage: s.lineage, Leaf: f.id.leaf, Name: f.id.name}); err != nil {
			return err
		}
	}
	return nil
}
