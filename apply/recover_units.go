package apply

import (
	"context"
	"fmt"
	"math"
	"slices"

	"golem/internal/due"
	"golem/internal/unanswered"
	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/checks"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A recovery starts the units that went down in an action of the crashed run (ADR 0202). If one of them does not work, the
// recovery undoes the finished leaves that fired its trigger, as the run would have done (ADR 0204).

// startNotedUnits starts the units that a crashed run's notes name, and adds them to the undo's watch.
func (rc *recoverer) startNotedUnits(w *port.World, run int64, u *undoRequest) {
	ctx := unanswered.InUndo(context.Background())
	for _, unit := range w.Due.Units() {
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
	left, err := reconcilers.Services.StartNoted(ctx, w, unit.Note())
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
		u := &undoRequest{steps: steps, cause: causeCrash, hasRebooted: dead.Run.BootID != "" && dead.Run.BootID != rc.host.BootID()}
		result.undos = append(result.undos, u)
		return rc.undoEarlierRun(ctx, snap, dead.Run.Lineage, u)
	}
	result.failed, err = undo(snap, dead.Steps)
	for err == nil && log.Ties != nil {
		leaf, unit := nextSuspect(snap, log, result.failed)
		if leaf == "" {
			break
		}
		isOfLeaf := func(s *state.Step) bool { return s.Leaf == leaf }
		steps := slices.DeleteFunc(slices.Clone(dead.Settled), func(s *state.Step) bool { return !isOfLeaf(s) })
		dead.Settled = slices.DeleteFunc(dead.Settled, isOfLeaf)
		rc.notes = append(rc.notes, fmt.Sprintf("%s did not work after the change of %s, so golem undid that leaf, too.", unit, leaf))
		var now *state.Snapshot
		if now, err = rc.reopen(&log, leaf, steps); err != nil {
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

// reopen commits the undos so far, journals that a finished leaf is to be undone, and returns the journal's new state.
func (rc *recoverer) reopen(log *triggerLog, leaf string, steps []*state.Step) (*state.Snapshot, error) {
	if err := rc.writer.commit(func(tx *state.Tx) error { return log.reopen(tx, leaf, steps) }); err != nil {
		return nil, err
	}
	return rc.journal.Snapshot()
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
			unit = reconcilers.Services.UnitOf(t.Sort, t.Resource)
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
