package apply

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/port/due"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
	"golem/state"
)

// A recovery starts the units that went down in an action of the crashed run (docs/design/services.md). If one of them does not work, the
// recovery undoes the finished leaves that fired its trigger, as the run would have done (docs/design/triggers.md).

// startNotedUnits starts the units that a crashed run's notes name, and adds them to the undo's watch.
func (rc *recoverer) startNotedUnits(w *port.World, run int64, u *undoRequest) {
	ctx := host.InUndo(context.Background())
	for _, unit := range socketsFirst(w.Due.Units()) {
		hasFailed := slices.ContainsFunc(u.failedTriggers, func(f failedTrigger) bool { return f.unit == unit.Name })
		if !unit.IsOpen() || unit.Note().Run != run || hasFailed {
			continue
		}
		start := func() error { return rc.startNoted(ctx, w, unit) }
		recordFailure := func(err error) {
			if err != nil {
				u.failedTriggers = append(u.failedTriggers, failedTrigger{unit: unit.Name, err: err})
			}
		}
		withRetries := func(attempt func() error) error {
			_, err := rc.retrier.runForKey(ctx, plan.WaveLeaf, "", attempt)
			return err
		}
		recordFailure(u.watch.do(ctx, &watchedAction{
			key: scrolls.Key(unit.Name), sort: port.UnitSort, resource: unit.Name, end: recordFailure,
			run:   func() error { return withRetries(start) },
			retry: func(_ context.Context, failure error) error { return withRetries(afterFailure(failure, start)) },
		}))
	}
}

// startNoted starts a noted unit and its dependents, and names those that somebody has stopped.
func (rc *recoverer) startNoted(ctx context.Context, w *port.World, unit *due.Unit) error {
	if unit.Note() == nil {
		return nil
	}
	defer markUnsynced(rc.host)()
	left, err := startNotedUnit(ctx, w, unit.Note())
	for _, name := range left {
		rc.notes = append(rc.notes, name+" ran before the interrupted run. Somebody has stopped or masked it since, so it stays stopped.")
		w.Due.Forget(name)
	}
	return err
}

// A crashUndo has the undos of one recovery: that of the open leaves, and one for each finished leaf that it had to undo.
type crashUndo struct {
	undos  []*undoRequest
	failed []failedTrigger // those that still fail at the end
}

// undoCrashedRun undoes the open leaves of a crashed run, and the finished ones that keep a unit from working.
// It updates snap.Dead with the outcomes of those leaves.
func (rc *recoverer) undoCrashedRun(ctx context.Context, snap *state.Snapshot) (result crashUndo, err error) {
	dead := snap.Dead
	log, err := readTriggerLog(rc.journal, dead.Run.ID)
	if err != nil {
		return result, err
	}
	undo := func(snap *state.Snapshot, steps []*state.Step) ([]failedTrigger, error) {
		u := &undoRequest{steps: steps, cause: causeCrash, runBegan: dead.Run.Started, hasRebooted: dead.Run.BootID != "" && dead.Run.BootID != rc.host.BootID()}
		result.undos = append(result.undos, u)
		return rc.undoEarlierRun(ctx, snap, dead.Run.Lineage, u)
	}
	result.failed, err = undo(snap, dead.Steps)
	for err == nil && log.Ties != nil {
		leaves, steps, unit := takeSuspects(snap, log, result.failed)
		if len(leaves) == 0 {
			break
		}
		those := map[bool]string{true: "that leaf", false: "those leaves"}[len(leaves) == 1]
		rc.notes = append(rc.notes, fmt.Sprintf("%s did not work after the change of %s, so golem undid %s, too.", unit, port.SomeNames(leaves), those))
		var now *state.Snapshot
		if now, err = rc.reopen(&log, leaves, steps); err != nil {
			break
		}
		var failed []failedTrigger
		failed, err = undo(now, steps)
		result.failed = append(slices.DeleteFunc(result.failed, func(f failedTrigger) bool { return f.unit == unit }), failed...)
	}
	for i, leaf := range dead.Leaves {
		if later, isReopened := log.Outcomes[leaf.Leaf]; isReopened {
			dead.Leaves[i] = later
		}
	}
	return result, err
}

// reopen commits the undos so far, journals that finished leaves are to be undone, and returns the journal's new state.
func (rc *recoverer) reopen(log *triggerLog, leaves []string, steps []*state.Step) (*state.Snapshot, error) {
	err := rc.writer.commit(func(tx *state.Tx) (err error) {
		for _, leaf := range leaves {
			err = errors.Join(err, log.reopen(tx, leaf, stepsOfLeaves(steps, leaf)))
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return rc.journal.Snapshot()
}

func stepsOfLeaves(steps []*state.Step, leaves ...string) []*state.Step {
	return slices.DeleteFunc(slices.Clone(steps), func(s *state.Step) bool { return !slices.Contains(leaves, s.Leaf) })
}

// takeSuspects takes the next leaves to undo out of snap.Dead.Settled, oldest first: one leaf, or consecutive suspects of one
// unit that only write files.
func takeSuspects(snap *state.Snapshot, log triggerLog, failed []failedTrigger) (leaves []string, steps []*state.Step, unit string) {
	dead := snap.Dead
	settled := slices.Clone(dead.Settled)
	for {
		leaf, itsUnit := nextSuspect(snap, log, failed)
		joins := itsUnit == unit && writesOnlyFiles(stepsOfLeaves(settled, append(leaves, leaf)...))
		if leaf == "" || (len(leaves) > 0 && !joins) {
			return leaves, stepsOfLeaves(settled, leaves...), unit
		}
		leaves, unit = slices.Insert(leaves, 0, leaf), itsUnit
		dead.Settled = slices.DeleteFunc(dead.Settled, func(s *state.Step) bool { return s.Leaf == leaf })
	}
}

// nextSuspect returns the newest finished leaf that golem may undo, and that has fired a trigger of a failed unit since the
// unit's last successful action. It returns "" if there is none.
func nextSuspect(snap *state.Snapshot, log triggerLog, failed []failedTrigger) (leaf, unit string) {
	dead, applied := snap.Dead, map[string][]*state.Step{}
	for _, s := range dead.Settled {
		applied[s.Leaf] = append(applied[s.Leaf], s)
	}
	logged, _ := log.triggersOf(snap, glyphsWithTriggers(snap, dead.Run.Lineage, slices.Concat(dead.Settled, dead.Steps)))
	for _, s := range slices.Backward(dead.Settled) {
		for _, t := range requestedTriggers(logged, []*state.Step{s}) {
			unit = port.UnitOf(t.Sort, t.Resource)
			hasFailed := unit != "" && slices.ContainsFunc(failed, func(f failedTrigger) bool { return f.unit == unit })
			isUnproven := s.Leaf != plan.WaveLeaf && s.ID >= dueSince(snap, t)
			if hasFailed && isUnproven && log.Ties.whyStays(s.Leaf, applied) == "" {
				return s.Leaf, unit
			}
		}
	}
	return "", ""
}

// dueSince returns the first step for which a trigger of the crashed run is still due.
func dueSince(snap *state.Snapshot, t plan.Trigger) int64 {
	since := int64(math.MaxInt64)
	for _, d := range snap.Due {
		if d.Lineage == snap.Dead.Run.Lineage && d.Name == t.Name() {
			since = min(since, d.Step)
		}
	}
	return since
}

// addDownUnits adds the units that the recovery could not start to the broken checks. A unit that exits with 0 would
// otherwise pass for one that somebody has stopped.
func (a *healthAfterUndo) addDownUnits(rc *recoverer, failed []failedTrigger) {
	for _, f := range failed {
		check := unitCheckPrefix + f.unit
		if rc.isDown[f.unit] && !slices.Contains(checkNames(a.broken), check) {
			a.broken = append(a.broken, checks.Failure{Check: check, Cause: rc.host.Secrets.RedactMessage(firstLineOf(f.err))})
		}
	}
}
