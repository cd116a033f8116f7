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

// queryPastRuns asks a host for the runs that it can roll back. name selects a scroll; "" selects all.
func (f *Fleet) queryPastRuns(ctx context.Context, t *target, name string) (*apply.PastRuns, error) {
	a, err := f.query(ctx, t, request{Runs: &name})
	if err == nil && a.Runs == nil {
		err = errProtocol
	}
	if err != nil {
		return nil, err
	}
	return a.Runs, nil
}

// prepareRollback sets each host's command so that all hosts roll back the same run.
func (f *Fleet) prepareRollback(ctx context.Context) {
	if f.Command.IsUpgrade {
		f.prepareUpgradeRollback(ctx)
		return
	}
	if f.LoadScroll == nil && !f.Command.UndoesNewestRun {
		return
	}
	pasts := make([]*apply.PastRuns, len(f.targets))
	f.forEachParallel(ctx, f.targets, nil, func(t *target) {
		scroll, err := f.loadScroll(ctx, t)
		if scroll != nil {
			t.command.Name = scroll.Name
		}
		if t.err = err; err == nil && f.Command.UndoesNewestRun {
			pasts[slices.Index(f.targets, t)], t.err = f.queryPastRuns(ctx, t, t.command.Name)
		}
	})
	runs := newestRun(pasts)
	if runs == nil {
		return // each host reports why there is nothing to roll back
	}
	// As on a single host, a rollback never removes a scroll everywhere. But if some hosts have an earlier revision,
	// the scroll is destroyed on the hosts that the run added.
	hasEarlierRevision := slices.ContainsFunc(runs, func(r *apply.PastRun) bool { return r != nil && r.Before > 0 })
	for i, t := range f.targets {
		r := runs[i]
		if t.isUnaffected = r == nil && t.err == nil; r == nil {
			continue
		}
		t.command.Name, t.origin.Undoes = r.Lineage, r.Origin.Run
		switch {
		case r.Before > 0:
			t.command.Flags = append(slices.Clip(t.command.Flags), fmt.Sprint("--to=", r.Before))
		case hasEarlierRevision && r.Revision > 1: // no earlier run fully succeeded
			t.command.Flags = append(slices.Clip(t.command.Flags), fmt.Sprint("--to=", r.Revision-1))
		case hasEarlierRevision:
			t.command.Words = []string{"destroy"}
		}
	}
}

// prepareUpgradeRollback excludes the hosts that the newest upgrade did not change, since they would roll back an older
// one. Upgrades that were started on the hosts themselves have no ID, and count as one run.
func (f *Fleet) prepareUpgradeRollback(ctx context.Context) {
	runs := make([]*apply.PastRun, len(f.targets))
	f.forEachParallel(ctx, f.targets, nil, func(t *target) {
		var past *apply.PastRuns
		if past, t.err = f.queryPastRuns(ctx, t, port.UpgradeLineage); t.err == nil && len(past.Undoable) > 0 {
			runs[slices.Index(f.targets, t)] = &past.Undoable[0]
		}
	})
	var newest *apply.PastRun
	for _, r := range runs {
		if r != nil && (newest == nil || startTime(r).After(startTime(newest))) {
			newest = r
		}
	}
	if newest == nil {
		return // each host reports why there is nothing to roll back
	}
	for i, t := range f.targets {
		isChanged := runs[i] != nil && runs[i].Origin.Run == newest.Origin.Run
		t.isUnaffected, t.origin.Undoes = t.err == nil && !isChanged, newest.Origin.Run
	}
}

// newestRun finds the newest run that is not rolled back yet, and returns each host's record of it, or nil for a host
// that it did not change. The result is nil if there is no such run.
func newestRun(pasts []*apply.PastRuns) []*apply.PastRun {
	var undone []string
	for _, past := range pasts {
		if past != nil {
			undone = append(undone, past.Undone...)
		}
	}
	var newest *apply.PastRun
	for _, past := range pasts {
		for i := 0; past != nil && i < len(past.Undoable); i++ {
			r := &past.Undoable[i]
			// If a run changed nothing on this host, only the other hosts know whether it was rolled back.
			isInEffect := r.Changed || !slices.Contains(undone, r.Origin.Run)
			if isInEffect && (newest == nil || startTime(r).After(startTime(newest))) {
				newest = r
			}
		}
	}
	if newest == nil {
		return nil
	}
	runs := make([]*apply.PastRun, len(pasts))
	changed := false
	for h, past := range pasts {
		for i := 0; past != nil && i < len(past.Undoable); i++ {
			if r := &past.Undoable[i]; r == newest || (r.Origin.Run != "" && r.Origin.Run == newest.Origin.Run) {
				runs[h], changed = r, changed || r.Changed
			}
		}
	}
	for h, r := range runs {
		if r != nil && changed && !r.Changed {
			runs[h] = nil
		}
	}
	return runs
}

func startTime(r *apply.PastRun) time.Time {
	if at, ok := RunStartTime(r.Origin.Run); ok {
		return at
	}
	return r.Started
}

// rollBackHost rolls this run back on one host, for --rollback-all.
func (f *Fleet) rollBackHost(ctx context.Context, t *target) {
	isUntouched := t.applyOutcome != nil && !t.applyOutcome.Ran
	isUnconfirmed := t.applyOutcome != nil && t.applyOutcome.Pending && !t.isConfirmed
	if isUntouched || isUnconfirmed || t.reboot.hasFailed() {
		return // an unconfirmed run or a failed reboot is rolled back by the host itself, if at all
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
		o, err := f.runRemote(ctx, t, c, Order{Ticket: newTicket()}, activity)
		if err == nil && o.Code != exitOK && !o.Ran {
			return nil, &remoteError{o}
		}
		return o, err
	}
	if t.applyOutcome == nil || len(t.applyOutcome.Faults) > 0 { // the run did not finish
		if _, err := run(t.command.derive("recover"), "recovering"); err != nil {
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

// scrollUndoCommand returns the command that undoes this run of a scroll on a host; nil if it has changed nothing
// there.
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
	c := t.command.derive("destroy", "--auto-approve")
	if before := past.Newest[i].Revision - 1; before > 0 {
		c = t.command.derive(state.CommandRollback, "--auto-approve", fmt.Sprint("--to=", before))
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
	return new(t.command.derive(state.CommandRollback, "--upgrade", "--auto-approve")), nil
}
