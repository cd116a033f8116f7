package fleet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golem/apply/revisions"
	"golem/commands/fleet/notes"
	"golem/commands/fleet/rollout"
	"golem/internal/phrases"
	"golem/reconcilers/port"
)

// A releaseChooser decides which release golem rollback undoes on the hosts, and remembers the hosts that it missed.
type releaseChooser struct {
	fleet *Fleet

	// prepareRollback sets these fields.
	undoes      *revisions.PastRun     // any host's run of the release that is undone, or nil
	finishes    []notes.MissedRollback // the earlier rollbacks that this one finishes
	needsNoHost bool                   // the failed apply changed no host, so an unreachable one is no failure
}

// prepareRollback sets each host's command so that all hosts roll back the same release, or nothing.
func (c *releaseChooser) prepareRollback(ctx context.Context) error {
	if c.fleet.Command.IsUpgrade {
		if c.fleet.Command.UndoesNewestRun { // with --data, the one host chooses by its checkpoints
			c.prepareUpgradeRollback(ctx)
		}
		return nil
	}
	if c.fleet.LoadScroll == nil && !c.fleet.Command.UndoesNewestRun {
		return nil
	}
	pasts := c.readHistories(ctx)
	if cmp.Or(pasts...) == nil {
		return nil // the user gave --to, or each host reports its error
	}
	selection := c.fleet.Command.Selection
	histories := convertEach(c.fleet.targets, func(t *target) rollout.History {
		return rollout.History{Host: t.Name, Scroll: t.scrollName, Past: t.past}
	})
	choice, err := rollout.ChooseRelease(selection, histories, func(older, newer string) bool { return c.fleet.isAncestor(ctx, older, newer) })
	switch {
	case err != nil:
		return phrases.WithHint(err.Error(), c.fleet.addOnFlag(phrases.HintOf(err), c.fleet.targets...))
	case selection.Commit == "":
		return c.undoNewestRelease(choice)
	case choice.Release == nil:
		why, err := selection.NothingToUndo(pasts, len(c.failedApplies(nil)) > 0)
		if err != nil {
			return phrases.WithHint(err.Error(), c.fleet.addOnFlag(phrases.HintOf(err), c.fleet.targets...))
		}
		c.fleet.notes = append(c.fleet.notes, why)
	}
	c.finishes = slices.DeleteFunc(c.findMissedRollbacks(), func(r notes.MissedRollback) bool { return !strings.HasPrefix(r.Commit, selection.Commit) })
	c.setUndoCommands(choice.Release, hasEarlierRelease(choice.Release) || len(c.finishes) > 0)
	return nil
}

// readHistories finds each host's scroll and, unless the user gave --to, its past runs. A failed host's entry is nil.
func (c *releaseChooser) readHistories(ctx context.Context) []*revisions.PastRuns {
	isUnattendedPlain := c.fleet.Command.UndoesNewestRun && c.fleet.Command.Selection.Commit == "" && !c.canOffer()
	changesNothing := isUnattendedPlain && slices.ContainsFunc(c.failedApplies(nil), changedNoHost)
	c.fleet.forEachParallel(ctx, c.fleet.targets, nil, func(t *target) {
		scroll, err := c.fleet.loadScroll(ctx, t)
		if scroll != nil {
			t.command.Name = scroll.Name
		}
		if changesNothing && errors.As(err, new(localError)) {
			err = nil // the apply has reported that the scroll does not load
		}
		if t.err = err; err == nil && c.fleet.Command.UndoesNewestRun {
			_, t.err = c.fleet.queryPastRuns(ctx, t, t.command.Name)
		}
	})
	for _, h := range c.fleet.hosts {
		t := h.first()
		rollsBackWholeHost := t.past != nil && t.command.Name == ""
		if rollsBackWholeHost && (len(h.Scrolls) > 0 || t.past.HasLeaver()) {
			h.splitByScroll()
		}
	}
	c.fleet.listTargets()
	return convertEach(c.fleet.targets, func(t *target) *revisions.PastRuns { return t.past })
}

// splitByScroll replaces the host's only target by one for each scroll in its journal.
func (h *hostRun) splitByScroll() {
	whole := h.first()
	histories := rollout.SplitHistory(h.Name, whole.past, convertEach(h.Scrolls, func(s Scroll) string { return s.Name }))
	if len(histories) == 0 {
		return // the host reports that it has nothing to roll back
	}
	h.sequence.Scrolls = convertEach(histories, func(history rollout.History) *target {
		t := *whole
		t.scrollName, t.command.Name, t.past = history.Scroll, history.Scroll, history.Past
		t.checkouts = t.ownCheckouts(whole.checkouts)
		return &t
	})
}

// staysRetired reports whether the scroll has left its host's list, and the rollback does not bring it back.
func (t *target) staysRetired() bool {
	hasLeft := func(run revisions.PastRun) bool { return run.Lineage == t.scrollName && run.HasLeft }
	isSpared := t.isUnaffected && t.past != nil && len(t.targets()) > 1
	return isSpared && slices.ContainsFunc(t.past.Newest, hasLeft)
}

// canOffer reports whether a person will approve the plan, so that a rollback may go further than a failed run.
func (c *releaseChooser) canOffer() bool {
	return !c.fleet.Command.Unattended && isTerminal(c.fleet.Screen.Stdin)
}

// undoNewestRelease prepares a plain rollback. It spares the chosen release if the user means a failed apply, or an
// earlier rollback that missed a host.
func (c *releaseChooser) undoNewestRelease(choice revisions.Rollback) error {
	if choice.Release == nil {
		return nil // each host reports why there is nothing to roll back
	}
	canGoBack, goFurther := hasEarlierRelease(choice.Release), c.undoCommands(choice.Release)
	spare := func(why string) {
		c.fleet.notes = append(c.fleet.notes, why+" "+notes.GoFurtherText(cmp.Or(choice.Release...).Commit, goFurther))
		c.setUndoCommands(nil, false)
	}
	failed := c.failedApplies(choice.Release)
	switch {
	case canGoBack && c.canOffer():
	case len(failed) > 0:
		c.needsNoHost = slices.ContainsFunc(failed, changedNoHost)
		spare(notes.FailedApplyText)
		return nil
	case choice.Failed != nil:
		c.fleet.notes = append(c.fleet.notes, choice.FailureNote(goFurther))
		c.setUndoCommands(choice.Failed, canGoBack)
		return nil
	}
	c.finishes = c.findMissedRollbacks()
	for _, r := range c.finishes {
		if waiting := c.hostsWaitingFor(r); len(waiting) > 0 && c.goesBeyond(r, choice.Release) {
			spare("An earlier rollback missed " + joinNames(waiting) + ". This one only finishes it, and goes no further back.")
			return nil
		}
		canGoBack = canGoBack || (r.Commit != "" && r.Commit == cmp.Or(choice.Release...).Commit)
	}
	switch {
	case choice.IsAmbiguous:
		return phrases.WithHint("roll back: the hosts have different releases and a wrong clock, so golem cannot tell which is the newest",
			"golem "+c.fleet.HostFlags+" history lists them; roll back only the hosts that have the bad one")
	case len(failed) > 0:
		c.fleet.notes = append(c.fleet.notes, notes.OfferText)
	case choice.Failed != nil:
		c.fleet.notes = append(c.fleet.notes, choice.FailureNote(""))
	}
	c.setUndoCommands(choice.Release, canGoBack)
	return nil
}

func hasEarlierRelease(release []*revisions.PastRun) bool {
	return slices.ContainsFunc(release, func(r *revisions.PastRun) bool { return r != nil && r.Before > 0 })
}

func changedNoHost(failed notes.Call) bool { return failed.Run == "" }

// failedApplies returns the user's recent failed applies that stop the rollback of a release, which may be nil.
func (c *releaseChooser) failedApplies(release []*revisions.PastRun) []notes.Call {
	call := c.fleet.Call
	for _, r := range release {
		if r != nil {
			call = call.WithScroll(r.Lineage)
		}
	}
	return slices.DeleteFunc(notes.OfUser().FailedApplies(call, time.Now()), func(failed notes.Call) bool {
		return !changedNoHost(failed) && c.isCoveredByJournals(failed.Run, release)
	})
}

// isCoveredByJournals reports whether the choice of a release has taken the run with this id into account: the run is
// part of the release, or the hosts recorded its failure or its undo. That is not so if the run only repaired drift,
// brought an older release, or changed only hosts that are unreachable now.
func (c *releaseChooser) isCoveredByJournals(id string, release []*revisions.PastRun) bool {
	isRecorded, isOtherRelease := false, false
	for i, chosen := range release {
		past := cmp.Or(c.fleet.targets[i].past, &revisions.PastRuns{})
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
func (c *releaseChooser) setUndoCommands(runs []*revisions.PastRun, hasEarlierRelease bool) {
	for i, t := range c.fleet.targets {
		if t.past != nil && runs == nil {
			t.isUnaffected = true
		} else if t.past != nil {
			t.setUndoCommand(cmp.Or(runs[i], interruptedAttempt(t.past)), hasEarlierRelease)
		}
	}
	if run := cmp.Or(runs...); run != nil && run.Changed {
		c.undoes = run
	}
	c.noteUncertainHosts()
}

// interruptedAttempt returns an interrupted run that recorded no change and so needs only crash recovery, or nil.
func interruptedAttempt(past *revisions.PastRuns) *revisions.PastRun {
	if i := slices.IndexFunc(past.Undoable, func(r revisions.PastRun) bool { return r.IsInterrupted && !r.Changed }); i >= 0 {
		return &past.Undoable[i]
	}
	return nil
}

// setUndoCommand sets t.command to undo the run r, or marks t unaffected if there is nothing to undo. If r first
// installed the scroll on t, the undo is a destroy. That requires an earlier release on some host (hasEarlierRelease),
// so that a rollback never removes a scroll from every host.
func (t *target) setUndoCommand(r *revisions.PastRun, hasEarlierRelease bool) {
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
func (c *releaseChooser) undoCommands(release []*revisions.PastRun) string {
	groups := groupBy(c.fleet.targets, func(t *target) string {
		if r := release[slices.Index(c.fleet.targets, t)]; r != nil {
			return c.fleet.Command.Selection.UndoArgs(r)
		}
		return ""
	})
	commands := convertEach(groups, func(g *group[*target]) string { return "golem " + c.fleet.hostFlagsFor(g.targets) + " " + g.key })
	return strings.Join(commands, "; ")
}

// noteUncertainHosts adds warnings about hosts that may still have the release that is being rolled back.
func (c *releaseChooser) noteUncertainHosts() {
	if away := c.fleet.filterTargets(func(t *target) bool { return t.err != nil }); len(away) > 0 {
		c.fleet.notes = append(c.fleet.notes, "Not reached: "+joinNames(away)+". A host that is not reached may have this release, or a newer release.")
	}
	spared := filter(c.fleet.hosts, (*hostRun).isWhollyUnaffected)
	if c.undoes != nil && !isCommitID(c.undoes.Commit) && len(spared) > 0 {
		c.fleet.notes = append(c.fleet.notes, "This release has no commit, or uncommitted changes, so golem cannot tell whether another run brought it to "+joinNames(spared)+".")
	}
}

// prepareUpgradeRollback marks the hosts that the newest upgrade did not change as unaffected, so that they do not roll
// back an older upgrade. Upgrades started without --on have no run ID, and all count as the same upgrade.
func (c *releaseChooser) prepareUpgradeRollback(ctx context.Context) {
	runs := make([]*revisions.PastRun, len(c.fleet.targets))
	c.fleet.forEachParallel(ctx, c.fleet.targets, nil, func(t *target) {
		var past *revisions.PastRuns
		if past, t.err = c.fleet.queryPastRuns(ctx, t, port.UpgradeLineage); t.err == nil && len(past.Undoable) > 0 {
			runs[slices.Index(c.fleet.targets, t)] = &past.Undoable[0]
		}
	})
	upgrades := slices.DeleteFunc(slices.Clone(runs), func(r *revisions.PastRun) bool { return r == nil })
	if len(upgrades) == 0 {
		return // each host reports why there is nothing to roll back
	}
	newest := slices.MaxFunc(upgrades, func(a, b *revisions.PastRun) int { return a.Started.Compare(b.Started) })
	for i, t := range c.fleet.targets {
		isChanged := runs[i] != nil && runs[i].Origin.Run == newest.Origin.Run
		t.isUnaffected, t.origin.Undoes = t.err == nil && !isChanged, newest.Origin.Run
	}
}

// queryPastRuns asks a host for the named scroll's runs that can be rolled back; "" means all scrolls. For runs started
// with --on, the start time is taken from the run ID, so that it does not depend on the host's clock.
func (f *Fleet) queryPastRuns(ctx context.Context, t *target, name string) (*revisions.PastRuns, error) {
	asked := time.Now()
	a, err := f.query(ctx, t, request{QueryRuns: &name, Selection: f.Command.Selection})
	if err == nil && a.Runs == nil {
		err = errProtocol
	}
	if err != nil {
		return nil, err
	}
	isClockWrong := a.Now.Before(asked.Add(-maxClockSkew)) || a.Now.After(time.Now().Add(maxClockSkew))
	for _, runs := range [][]revisions.PastRun{a.Runs.Newest, a.Runs.Undoable} {
		for i, run := range runs {
			if at, ok := RunStartTime(run.Origin.Run); ok {
				runs[i].Started = at
			} else {
				runs[i].HasWrongClock = isClockWrong || run.Started.After(a.Now.Add(maxClockSkew))
			}
		}
	}
	t.past, t.missedRollbacks, t.checkouts = a.Runs, a.MissedRollbacks, a.Checkouts
	return a.Runs, nil
}

// maxClockSkew is how far a host's clock may be off before golem distrusts its timestamps for ordering releases.
const maxClockSkew = time.Minute
