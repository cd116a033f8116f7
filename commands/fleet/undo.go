package fleet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"golem/apply"
	"golem/apply/revisions"
	"golem/internal/phrases"
	"golem/reconcilers/port"
	"golem/state"
)

// Undo implements rollout.Hosts, for --rollback-all. It undoes the host's scrolls, and then undrains the host once.
func (r *hostRunner) Undo(ctx context.Context, h, broke *hostRun) bool {
	r.atWork.Store(h, true)
	defer r.atWork.Delete(h)
	isStillDrained, isHealthy := !h.mayServe(), true
	isUndone := h.sequence.Undo(func(t *target) bool {
		if !t.mayHaveChanged() {
			return true
		}
		if broke != nil {
			t.origin.Broke = broke.Name
		}
		isHealthy = r.undoScroll(ctx, t) && isHealthy
		isStillDrained = isStillDrained || t.rollbackOutcome != nil
		return !t.keepsChanges()
	})
	isFit := isUndone && isHealthy && !h.isDamaged()
	if isFit && isStillDrained {
		r.fleet.drainer.Undrain(ctx, h, h.isDestroy())
	}
	return isUndone
}

// undoScroll undoes the current rollout's changes of one scroll, and reports whether golem knows that it has left the host healthy.
func (r *hostRunner) undoScroll(ctx context.Context, t *target) bool {
	switch {
	case t.applyOutcome != nil && t.applyOutcome.AwaitsConfirmation && !t.isConfirmed:
		t.isUndone = true // the host rolls itself back
		return false
	case t.reboot.hasFailed(): // any rollback is left to the host, too
		t.isUndone = t.reboot.err == nil && t.reboot.result.Outcome == apply.RolledBack
		return t.hasSeveralScrolls() && t.reboot.isHealthy() // with one scroll, Apply has undrained such a host
	}
	hadFailed := t.hasFailed()
	if err := r.runRollback(ctx, t); err != nil {
		t.hasOnlyFailedUndo = !hadFailed
		hint := "golem --on " + t.Name + " history shows where it stands"
		t.postRunErrors = append(t.postRunErrors, phrases.WrapWithHint(fmt.Errorf("not rolled back: %w", err), cmp.Or(phrases.HintOf(err), hint)))
		return false
	}
	t.isUndone = true
	isAsBefore := !t.rollbackOutcome.failsOnlyAfterwards()
	return scrollRunner{r.fleet}.rebootIfRequested(ctx, t, t.rollbackOutcome) && t.reboot.isHealthy() && isAsBefore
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
	if r.IsHalted() && t.hasBefore() && !r.fleet.isDrained(t.hostRun) {
		return errors.New("another host could not be brought back, so golem drains no more")
	}
	t.firstOutcome.IsDestroy = t.firstOutcome.IsDestroy || t.drain.wasRetired // the undo retires the host again
	if err := r.fleet.drainer.Drain(ctx, t.hostRun); err != nil {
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
	i := slices.IndexFunc(past.Newest, func(run revisions.PastRun) bool { return run.Origin.Run == r.fleet.origin.Run })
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
		return nil, phrases.WithHint(past.Undoable[0].Stays, "if its data allows that: golem rollback --upgrade")
	}
	return new(t.command.withOtherCommand(state.CommandRollback, "--upgrade", "--auto-approve")), nil
}
