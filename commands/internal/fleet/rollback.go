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
	"golem/commands/internal/notes"
	"golem/reconcilers/port"
)

// prepareRollback sets each host's command so that all hosts roll back the same release, or nothing (ADR 0136).
func (f *Fleet) prepareRollback(ctx context.Context) error {
	if f.Command.IsUpgrade {
		f.prepareUpgradeRollback(ctx)
		return nil
	}
	if f.LoadScroll == nil && !f.Command.UndoesNewestRun {
		return nil
	}
	pasts := f.readHistories(ctx)
	if cmp.Or(pasts...) == nil {
		return nil // the user gave --to, or each host reports its error
	}
	selection := f.Command.Selection
	choice, err := selection.Choose(pasts, func(older, newer string) bool { return f.isAncestor(ctx, older, newer) })
	switch {
	case err != nil:
		return port.WithHint(err.Error(), f.addOnFlag(port.HintOf(err), f.targets...))
	case selection.Commit == "":
		return f.undoNewestRelease(choice)
	case choice.Release == nil:
		why, err := selection.NothingToUndo(pasts, len(f.failedApplies(nil)) > 0)
		if err != nil {
			return port.WithHint(err.Error(), f.addOnFlag(port.HintOf(err), f.targets...))
		}
		f.notes = append(f.notes, why)
	}
	f.finishes = slices.DeleteFunc(f.findMissedRollbacks(), func(r notes.MissedRollback) bool { return !strings.HasPrefix(r.Commit, selection.Commit) })
	f.setUndoCommands(choice.Release, hasEarlierRelease(choice.Release) || len(f.finishes) > 0)
	return nil
}

// readHistories finds each host's scroll and, unless the user gave --to, its past runs. A failed host's entry is nil.
func (f *Fleet) readHistories(ctx context.Context) []*apply.PastRuns {
	isUnattendedPlain := f.Command.UndoesNewestRun && f.Command.Selection.Commit == "" && !f.canOffer()
	changesNothing := isUnattendedPlain && slices.ContainsFunc(f.failedApplies(nil), changedNoHost)
	f.forEachParallel(ctx, f.targets, nil, func(t *target) {
		scroll, err := f.loadScroll(ctx, t)
		if scroll != nil {
			t.command.Name = scroll.Name
		}
		if changesNothing && errors.As(err, new(localError)) {
			err = nil // the apply has reported that the scroll does not load
		}
		if t.err = err; err == nil && f.Command.UndoesNewestRun {
			_, t.err = f.queryPastRuns(ctx, t, t.command.Name)
		}
	})
	return convertEach(f.targets, func(t *target) *apply.PastRuns { return t.past })
}

// canOffer reports whether a person will approve the plan, so that a rollback may go further than a failed run.
func (f *Fleet) canOffer() bool { return !f.Command.Unattended && isTerminal(f.Screen.Stdin) }

// undoNewestRelease prepares a plain rollback. It spares the chosen release if the user means a failed apply, or an
// earlier rollback that missed a host.
func (f *Fleet) undoNewestRelease(choice apply.Rollback) error {
	if choice.Release == nil {
		return nil // each host reports why there is nothing to roll back
	}
	canGoBack, goFurther := hasEarlierRelease(choice.Release), f.undoCommands(choice.Release)
	spare := func(why string) {
		f.notes = append(f.notes, why+" "+notes.GoFurtherText(cmp.Or(choice.Release...).Commit, goFurther))
		f.setUndoCommands(nil, false)
	}
	failed := f.failedApplies(choice.Release)
	switch {
	case canGoBack && f.canOffer():
	case len(failed) > 0:
		f.needsNoHost = slices.ContainsFunc(failed, changedNoHost)
		spare(notes.FailedApplyText)
		return nil
	case choice.Failed != nil:
		f.notes = append(f.notes, choice.FailureNote(goFurther))
		f.setUndoCommands(choice.Failed, canGoBack)
		return nil
	}
	f.finishes = f.findMissedRollbacks()
	for _, r := range f.finishes {
		if waiting := f.hostsWaitingFor(r); len(waiting) > 0 && f.goesBeyond(r, choice.Release) {
			spare("An earlier rollback missed " + joinNames(waiting) + ". This one only finishes it, and goes no further back.")
			return nil
		}
		canGoBack = canGoBack || (r.Commit != "" && r.Commit == cmp.Or(choice.Release...).Commit)
	}
	switch {
	case choice.IsAmbiguous:
		return port.WithHint("roll back: the hosts have different releases and a wrong clock, so golem cannot tell which is the newest",
			"golem "+f.HostFlags+" history lists them; roll back only the hosts that have the bad one")
	case len(failed) > 0:
		f.notes = append(f.notes, notes.OfferText)
	case choice.Failed != nil:
		f.notes = append(f.notes, choice.FailureNote(""))
	}
	f.setUndoCommands(choice.Release, canGoBack)
	return nil
}

func hasEarlierRelease(release []*apply.PastRun) bool {
	return slices.ContainsFunc(release, func(r *apply.PastRun) bool { return r != nil && r.Before > 0 })
}

func changedNoHost(failed notes.Call) bool { return failed.Run == "" }

// failedApplies returns the user's recent failed applies that stop the rollback of a release, which may be nil.
func (f *Fleet) failedApplies(release []*apply.PastRun) []notes.Call {
	call := f.Call
	for _, r := range release {
		if r != nil {
			call = call.WithScroll(r.Lineage)
		}
	}
	return slices.DeleteFunc(notes.OfUser().FailedApplies(call, time.Now()), func(failed notes.Call) bool {
		return !changedNoHost(failed) && f.isCoveredByJournals(failed.Run, release)
	})
}

// isCoveredByJournals reports whether the choice of a release has taken the run with this id into account: the run is
// part of the release, or the hosts recorded its failure or its undo. That is not so if the run only repaired drift,
// brought an older release, or changed only hosts that are unreachable now.
func (f *Fleet) isCoveredByJournals(id string, release []*apply.PastRun) bool {
	isRecorded, isOtherRelease := false, false
	for i, chosen := range release {
		past := cmp.Or(f.targets[i].past, &apply.PastRuns{})
		isRecorded = isRecorded || slices.Contains(past.Attempts, id)
		for _, run := range past.Undoable {
			if run.Origin.Run != id {
				continue
			}
			if chosen != nil && run.Lineage == chosen.Lineage && run.Revision > chosen.Before {
				return true
			}
			isRecorded, isOtherRelease = true, isOtherRelease || run.Changed
		}
	}
	return isRecorded && !isOtherRelease
}

// setUndoCommands makes each reachable host undo its element of runs. If runs is nil, no host changes.
func (f *Fleet) setUndoCommands(runs []*apply.PastRun, hasEarlierRelease bool) {
	for i, t := range f.targets {
		if t.past != nil && runs == nil {
			t.isUnaffected = true
		} else if t.past != nil {
			t.setUndoCommand(cmp.Or(runs[i], interruptedAttempt(t.past)), hasEarlierRelease)
		}
	}
	if run := cmp.Or(runs...); run != nil && run.Changed {
		f.undoes = run
	}
	f.noteUncertainHosts()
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
	hasSomethingToUndo := r != nil && (r.Changed || r.IsInterrupted || r.Before != 0)
	if !hasSomethingToUndo {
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
		if r := release[slices.Index(f.targets, t)]; r != nil {
			return f.Command.Selection.UndoArgs(r)
		}
		return ""
	})
	commands := convertEach(groups, func(g *targetGroup) string { return "golem " + f.hostFlagsFor(g.targets) + " " + g.key })
	return strings.Join(commands, "; ")
}

// noteUncertainHosts adds warnings about hosts that may still have the release that is being rolled back.
func (f *Fleet) noteUncertainHosts() {
	if away := f.filterTargets(func(t *target) bool { return t.err != nil }); len(away) > 0 {
		f.notes = append(f.notes, "Not reached: "+joinNames(away)+". A host that is not reached may have this release, or a newer release.")
	}
	spared := f.filterTargets(func(t *target) bool { return t.isUnaffected })
	if f.undoes != nil && !isCommitID(f.undoes.Commit) && len(spared) > 0 {
		f.notes = append(f.notes, "This release has no commit, or uncommitted changes, so golem cannot tell whether another run brought it to "+joinNames(spared)+".")
	}
}
