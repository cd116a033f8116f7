package fleet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"golem/apply"
	"golem/reconcilers/port"
	"golem/state"
)

// Undo implements rollout.Hosts, for --rollback-all.
func (r *hostRunner) Undo(ctx context.Context, t, broke *target) bool {
	if broke != nil {
		t.origin.Broke = broke.Name
	}
	r.atWork.Store(t, true)
	defer r.atWork.Delete(t)
	switch {
	case t.applyOutcome != nil && t.applyOutcome.AwaitsConfirmation && !t.isConfirmed:
		t.isUndone = true // the host rolls itself back
	case t.reboot.hasFailed(): // any rollback is left to the host, too
		t.isUndone = t.reboot.err == nil && t.reboot.result.Outcome == apply.RolledBack
	default:
		t.isUndone = r.rollBack(ctx, t)
	}
	return !t.keepsChanges()
}

// rollBack undoes the current rollout's changes on one host, and undrains it. It reports whether the changes are gone.
func (r *hostRunner) rollBack(ctx context.Context, t *target) bool {
	if err := r.runRollback(ctx, t); err != nil {
		hint := "golem --on " + t.Name + " history shows where it stands"
		t.postRunErrors = append(t.postRunErrors, port.WrapWithHint(fmt.Errorf("not rolled back: %w", err), cmp.Or(port.HintOf(err), hint)))
		return false
	}
	isHealthy := r.rebootIfRequested(ctx, t, t.rollbackOutcome) && t.reboot.isHealthy() && !t.rollbackOutcome.isOnlyWorse()
	isStillDrained := t.rollbackOutcome != nil || !t.isConsistent()
	if isHealthy && isStillDrained && !t.isDamaged() {
		r.fleet.drainer.Undrain(ctx, t, t.isDestroy())
	}
	return true
}

func (r *hostRunner) runRollback(ctx context.Context, t *target) error {
	run := func(c Command, activity string) (*Outcome, error) {
		o, err := r.fleet.runRemote(ctx, t, c, JobOptions{OutcomeID: newTicket()}, activity)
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
	undoCommand := r.scrollUndoCommand
	if r.fleet.Command.IsUpgrade {
		undoCommand = r.upgradeUndoCommand
	}
	c, err := undoCommand(ctx, t)
	if err != nil || c == nil {
		return err
	}
	if r.fleet.Command.Reboots && c.Words[0] == state.CommandRollback {
		c.Flags = append(c.Flags, "--reboot")
	}
	if r.IsHalted() && t.hasBefore() && !r.fleet.isDrained(t) {
		return errors.New("another host could not be brought back, so golem drains no more")
	}
	t.firstOutcome.IsDestroy = t.firstOutcome.IsDestroy || t.drain.wasRetired // the undo retires the host again
	if err := r.fleet.drainer.Drain(ctx, t); err != nil {
		return err
	}
	t.origin.Undoes = r.fleet.origin.Run
	if t.rollbackOutcome, err = run(*c, "rolling back"); err == nil && !t.rollbackOutcome.isComplete() {
		err = errors.New("the rollback is not done")
	}
	return err
}

// scrollUndoCommand returns the CLI command that undoes this rollout on a host, or nil if the host was not changed.
func (r *hostRunner) scrollUndoCommand(ctx context.Context, t *target) (*Command, error) {
	name := ""
	if t.firstOutcome.Run != nil {
		name = t.firstOutcome.Run.Name
	}
	past, err := r.fleet.queryPastRuns(ctx, t, name)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(past.Newest, func(run apply.PastRun) bool { return run.Origin.Run == r.fleet.origin.Run })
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
func (r *hostRunner) upgradeUndoCommand(ctx context.Context, t *target) (*Command, error) {
	past, err := r.fleet.queryPastRuns(ctx, t, port.UpgradeLineage)
	if err != nil {
		return nil, err
	}
	isNewest := len(past.Undoable) > 0 && past.Undoable[0].Origin.Run == r.fleet.origin.Run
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
