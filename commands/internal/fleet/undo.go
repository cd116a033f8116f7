package fleet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golem/apply"
	"golem/reconcilers/port"
	"golem/state"
)

// queryPastRuns asks a host for the named scroll's runs that can be rolled back; "" means all scrolls. For runs started
// with --on, the start time is taken from the run ID, so that it does not depend on the host's clock.
func (f *Fleet) queryPastRuns(ctx context.Context, t *target, name string) (*apply.PastRuns, error) {
	asked := time.Now()
	a, err := f.query(ctx, t, request{QueryRuns: &name, Selection: f.Command.Selection})
	if err == nil && a.Runs == nil {
		err = errProtocol
	}
	if err != nil {
		return nil, err
	}
	isClockWrong := a.Now.Before(asked.Add(-maxClockSkew)) || a.Now.After(time.Now().Add(maxClockSkew))
	for _, runs := range [][]apply.PastRun{a.Runs.Newest, a.Runs.Undoable} {
		for i, run := range runs {
			if at, ok := RunStartTime(run.Origin.Run); ok {
				runs[i].Started = at
			} else {
				runs[i].HasWrongClock = isClockWrong || run.Started.After(a.Now.Add(maxClockSkew))
			}
		}
	}
	t.past, t.missedRollbacks = a.Runs, a.MissedRollbacks
	return a.Runs, nil
}

// maxClockSkew is how far a host's clock may be off before golem distrusts its timestamps for ordering releases.
const maxClockSkew = time.Minute

// prepareUpgradeRollback marks the hosts that the newest upgrade did not change as unaffected, so that they do not roll
// back an older upgrade. Upgrades started without --on have no run ID, and all count as the same upgrade.
func (f *Fleet) prepareUpgradeRollback(ctx context.Context) {
	runs := make([]*apply.PastRun, len(f.targets))
	f.forEachParallel(ctx, f.targets, nil, func(t *target) {
		var past *apply.PastRuns
		if past, t.err = f.queryPastRuns(ctx, t, port.UpgradeLineage); t.err == nil && len(past.Undoable) > 0 {
			runs[slices.Index(f.targets, t)] = &past.Undoable[0]
		}
	})
	upgrades := slices.DeleteFunc(slices.Clone(runs), func(r *apply.PastRun) bool { return r == nil })
	if len(upgrades) == 0 {
		return // each host reports why there is nothing to roll back
	}
	newest := slices.MaxFunc(upgrades, func(a, b *apply.PastRun) int { return a.Started.Compare(b.Started) })
	for i, t := range f.targets {
		isChanged := runs[i] != nil && runs[i].Origin.Run == newest.Origin.Run
		t.isUnaffected, t.origin.Undoes = t.err == nil && !isChanged, newest.Origin.Run
	}
}

// rollBackHost undoes the current rollout's changes on one host, for --rollback-all.
func (f *Fleet) rollBackHost(ctx context.Context, t *target) {
	isUntouched := t.applyOutcome != nil && !t.applyOutcome.Ran
	isUnconfirmed := t.applyOutcome != nil && t.applyOutcome.AwaitsConfirmation && !t.isConfirmed
	if isUntouched || isUnconfirmed || t.reboot.hasFailed() {
		return // nothing was applied, or any rollback is left to the host itself (unconfirmed run, failed reboot)
	}
	err := f.runRollback(ctx, t)
	isBack := err == nil && f.rebootIfRequested(ctx, t, t.rollbackOutcome) && t.reboot.isHealthy()
	isStillDrained := t.rollbackOutcome != nil || !t.isConsistent()
	if isBack && isStillDrained && !t.isDamaged() {
		f.undrain(ctx, t)
	}
	if err != nil {
		hint := "golem --on " + t.Name + " history shows where it stands"
		t.postRunErrors = append(t.postRunErrors, port.WrapWithHint(fmt.Errorf("not rolled back: %w", err), cmp.Or(port.HintOf(err), hint)))
	}
}

func (f *Fleet) runRollback(ctx context.Context, t *target) error {
	run := func(c Command, activity string) (*Outcome, error) {
		o, err := f.runRemote(ctx, t, c, JobOptions{OutcomeID: newTicket()}, activity)
		if err == nil && o.Code != exitOK && !o.Ran {
			return nil, &remoteError{o}
		}
		return o, err
	}
	if t.applyOutcome == nil || len(t.applyOutcome.Faults) > 0 { // the run did not finish
		if _, err := run(t.command.withOtherCommand("recover"), "recovering"); err != nil {
			return err
		}
	}
	undoCommand := f.scrollUndoCommand
	if f.Command.IsUpgrade {
		undoCommand = f.upgradeUndoCommand
	}
	c, err := undoCommand(ctx, t)
	if err != nil || c == nil {
		return err
	}
	if f.Command.Reboots && c.Words[0] == state.CommandRollback {
		c.Flags = append(c.Flags, "--reboot")
	}
	if f.isHalted.Load() && len(t.rolloutConfig().Before) > 0 && !t.isDrained.Load() {
		return errors.New("another host could not be brought back, so golem drains no more")
	}
	if err := f.drain(ctx, t); err != nil {
		return err
	}
	t.origin.Undoes = f.origin.Run
	if t.rollbackOutcome, err = run(*c, "rolling back"); err == nil && t.rollbackOutcome.Code != exitOK {
		err = errors.New("the rollback is not done")
	}
	return err
}

// scrollUndoCommand returns the CLI command that undoes this rollout on a host, or nil if the host was not changed.
func (f *Fleet) scrollUndoCommand(ctx context.Context, t *target) (*Command, error) {
	name := ""
	if t.firstOutcome.Run != nil {
		name = t.firstOutcome.Run.Name
	}
	past, err := f.queryPastRuns(ctx, t, name)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(past.Newest, func(r apply.PastRun) bool { return r.Origin.Run == f.origin.Run })
	switch {
	case i < 0 && t.applyOutcome != nil:
		return nil, errors.New("another run has changed the scroll since")
	case i < 0 || !past.Newest[i].Changed:
		return nil, nil
	}
	c := t.command.withOtherCommand("destroy", "--auto-approve")
	if before := past.Newest[i].Revision - 1; before > 0 {
		c = t.command.withOtherCommand(state.CommandRollback, "--auto-approve", fmt.Sprint("--to=", before))
	}
	c.Name = name
	return &c, nil
}

// upgradeUndoCommand is like scrollUndoCommand, for an upgrade.
func (f *Fleet) upgradeUndoCommand(ctx context.Context, t *target) (*Command, error) {
	past, err := f.queryPastRuns(ctx, t, port.UpgradeLineage)
	if err != nil {
		return nil, err
	}
	isNewest := len(past.Undoable) > 0 && past.Undoable[0].Origin.Run == f.origin.Run
	hasChanges := t.applyOutcome != nil && t.applyOutcome.Run != nil && t.applyOutcome.Run.Changes > 0
	switch {
	case !isNewest && hasChanges:
		return nil, errors.New("another upgrade came since, or golem has no originals of this one")
	case !isNewest:
		return nil, nil
	case past.Undoable[0].Stays != "":
		return nil, port.WithHint(past.Undoable[0].Stays, "if its data allows that: golem rollback --upgrade")
	}
	return new(t.command.withOtherCommand(state.CommandRollback, "--upgrade", "--auto-approve")), nil
}
