package fleet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golem/apply"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/state"
)

// queryPastRuns asks a host for the named scroll's runs that can be rolled back; "" means all scrolls. For runs started
// with --on, the start time is taken from the run ID, so that it does not depend on the host's clock.
func (f *Fleet) queryPastRuns(ctx context.Context, t *target, name string) (*apply.PastRuns, error) {
	asked := time.Now()
	a, err := f.query(ctx, t, request{QueryRuns: &name})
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
	return a.Runs, nil
}

// maxClockSkew is how far a host's clock may be off before golem distrusts its timestamps for ordering releases.
const maxClockSkew = time.Minute

// prepareRollback sets each host's command so that all hosts roll back the same release.
func (f *Fleet) prepareRollback(ctx context.Context) error {
	if f.Command.IsUpgrade {
		f.prepareUpgradeRollback(ctx)
		return nil
	}
	if f.LoadScroll == nil && !f.Command.UndoesNewestRun {
		return nil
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
	choice := apply.ChooseRollback(pasts, func(older, newer string) bool { return f.isAncestor(ctx, older, newer) })
	if choice.Release == nil {
		return nil // each host reports why there is nothing to roll back
	}
	hasEarlierRelease := slices.ContainsFunc(choice.Release, func(r *apply.PastRun) bool { return r != nil && r.Before > 0 })
	canOffer := hasEarlierRelease && !f.Command.Unattended && isTerminal(f.Screen.Stdin)
	undone := choice.Release
	switch {
	case choice.Failed != nil && !canOffer:
		f.notes, undone = append(f.notes, choice.FailureNote(f.undoCommands(choice.Release))), choice.Failed
	case choice.IsAmbiguous:
		return port.WithHint("roll back: the hosts have different releases and a wrong clock, so golem cannot tell which is the newest",
			"golem "+f.HostFlags+" history lists them; roll back only the hosts that have the bad one")
	case choice.Failed != nil:
		f.notes = append(f.notes, choice.FailureNote(""))
	}
	for i, t := range f.targets {
		if pasts[i] != nil {
			t.setUndoCommand(cmp.Or(undone[i], interruptedAttempt(pasts[i])), hasEarlierRelease)
		}
	}
	f.noteUncertainHosts(cmp.Or(undone...))
	return nil
}

// interruptedAttempt returns an interrupted run that recorded no change and so needs only crash recovery, or nil.
func interruptedAttempt(past *apply.PastRuns) *apply.PastRun {
	if i := slices.IndexFunc(past.Undoable, func(r apply.PastRun) bool { return r.IsInterrupted && !r.Changed }); i >= 0 {
		return &past.Undoable[i]
	}
	return nil
}

// setUndoCommand sets t.command to undo the run r, or marks t unaffected if there is nothing to undo. If r first
// installed the scroll on t, the undo is a destroy. That requires an earlier release on some host (hasEarlierRelease),
// so that a rollback never removes a scroll from every host.
func (t *target) setUndoCommand(r *apply.PastRun, hasEarlierRelease bool) {
	if r == nil || (!r.Changed && !r.IsInterrupted && r.Before == 0) {
		t.isUnaffected = true
		return
	}
	t.command.Name, t.origin.Undoes = r.Lineage, r.Origin.Run
	if isRepairable := !r.Changed && !slices.Contains(t.command.Flags, "--no-observe=true"); isRepairable {
		t.command.Flags = append(slices.Clip(t.command.Flags), "--no-observe") // repairing drift would hide the failure from golem status
	}
	if r.Before > 0 {
		t.command.Flags = append(slices.Clip(t.command.Flags), fmt.Sprint("--to=", r.Before))
	} else if hasEarlierRelease && r.IsFirst {
		t.command.Words, t.origin.Undoes = []string{"destroy"}, cmp.Or(r.Origin.Run, "local")
	}
}

// undoCommands returns a shell line that undoes a release. Revision numbers vary by host, so the line has one golem
// command for each revision to roll back to.
func (f *Fleet) undoCommands(release []*apply.PastRun) string {
	groups := groupBy(f.targets, func(t *target) string {
		switch r := release[slices.Index(f.targets, t)]; {
		case r == nil:
			return ""
		case r.Before == 0:
			return host.CommandText([]string{"destroy", "--name", r.Lineage})
		default:
			return host.CommandText([]string{"rollback", "--name", r.Lineage, "--to", fmt.Sprint(r.Before)})
		}
	})
	commands := convertEach(groups, func(g *targetGroup) string { return "golem " + f.hostFlagsFor(g.targets) + " " + g.key })
	return strings.Join(commands, "; ")
}

// noteUncertainHosts adds warnings about hosts that may still have the release that is being rolled back. The argument
// is any host's run of that release.
func (f *Fleet) noteUncertainHosts(undone *apply.PastRun) {
	if away := f.filterTargets(func(t *target) bool { return t.err != nil }); len(away) > 0 {
		f.notes = append(f.notes, "Not reached: "+joinNames(away)+". A host that is not reached may have this release, or a newer release.")
	}
	spared := f.filterTargets(func(t *target) bool { return t.isUnaffected })
	if undone.Changed && !isCommitID(undone.Commit) && len(spared) > 0 {
		f.notes = append(f.notes, "This release has no commit, or uncommitted changes, so golem cannot tell whether another run brought it to "+joinNames(spared)+".")
	}
}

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
