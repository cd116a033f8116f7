package fleet

import (
	"context"
	"errors"
	"slices"

	"golem/apply"
	"golem/commands/fleet/notes"
	"golem/commands/fleet/rollout"
	"golem/plan"
)

// Plan shows each host's plan, and saves them for --out.
func (f *Fleet) Plan(ctx context.Context) (int, error) {
	defer f.setUp()()
	if f.SaveTo != "" {
		end, err := f.preparePlanDownloads()
		if err != nil {
			return 0, err
		}
		defer end()
	}
	f.forEachHost(ctx, f.hosts, nil, func(h *hostRun) {
		f.openList(ctx, h)
		f.addPlanDownloads(h)
		h.sequence.Plan(ctx, true)
		f.readDrainRecord(ctx, h)
	})
	f.listTargets()
	f.pinCommits(ctx, func(t *target) { f.previewScroll(ctx, t) })
	f.surveyGroups(ctx)
	if err := f.finishFirstPhase(ctx); err != nil {
		return 0, err
	}
	f.noteScrolls()
	f.noteDependents()
	f.notePace()
	f.noteMigrations()
	f.noteDrains()
	var err error
	if f.Command.Format == JSON {
		err = f.showJSON()
	} else {
		err = errors.Join(f.showPlans(), newOverview(f).showOrder())
	}
	f.showPlanErrors()
	if err == nil && f.SaveTo != "" {
		err = f.savePlans()
	}
	switch {
	case err != nil:
		return 0, err
	case slices.ContainsFunc(f.targets, (*target).hasFailed):
		return exitError, nil
	case slices.ContainsFunc(f.targets, func(t *target) bool { return t.exitCode() == exitChanges }):
		return exitChanges, nil
	case slices.Contains(f.Command.Flags, "--detailed-exitcode=true") && slices.ContainsFunc(f.hosts, f.willReturn):
		return exitChanges, nil
	}
	return exitOK, nil
}

// Apply runs apply, destroy, rollback or upgrade: it shows each host's plan, asks once, and applies those plans.
func (f *Fleet) Apply(ctx context.Context) (int, error) {
	defer f.setUp()()
	if f.Command.Words[0] == "rollback" {
		if err := f.release.prepareRollback(ctx); err != nil {
			return 0, err
		}
	}
	needsPlan := func(t *target) bool { return t.err == nil && !t.isUnaffected }
	f.forEachHost(ctx, filter(f.hosts, func(h *hostRun) bool { return h.hasTarget(needsPlan) || h.hasHooks() }), nil, func(h *hostRun) {
		f.openList(ctx, h)
		h.sequence.Plan(ctx, false)
		f.readDrainRecord(ctx, h)
	})
	f.listTargets()
	f.pinCommits(ctx, func(t *target) { f.planAgain(ctx, t) })
	f.shareBlocks(ctx)
	f.surveyGroups(ctx)
	if err := f.finishFirstPhase(ctx); err != nil {
		return 0, err
	}
	f.noteScrolls()
	f.noteDependents()
	f.notePace()
	f.noteMigrations()
	f.noteDrains()
	if f.Command.Format != JSON {
		if err := f.showPlans(); err != nil {
			return 0, err
		}
	}
	f.showPlanErrors()
	if changing := filter(f.hosts, (*hostRun).hasPendingPlan); len(changing) > 0 || slices.ContainsFunc(f.hosts, f.willReturn) {
		batches := f.order.Batches(f.Batch, func(h *hostRun) bool { return h.hasPendingPlan() || h.hasFailed() })
		if err := f.askApproval(ctx, batches, len(changing)); err != nil {
			hasRecovered := func(t *target) bool { return t.hasPendingPlan() && t.firstOutcome.Code == exitPartial }
			if slices.ContainsFunc(targetsOf(changing), hasRecovered) { // crash recovery changed a host during planning
				err = &apply.TouchedError{Err: err}
			}
			return 0, err
		}
		newHostRunner(f).rollOut(ctx, batches)
	}
	f.release.recordMissedHosts(ctx)
	if f.Command.Words[0] == "rollback" && !f.Command.IsUpgrade {
		f.release.findUndoneCommits(ctx)
	}
	f.progress.stop()
	f.showResults()
	f.showRestoreAdvice()
	notDone := f.filterTargets(func(t *target) bool {
		lacksSources := t.applyOutcome != nil && t.applyOutcome.LacksSources
		isBroken := t.hasFailed() || t.health.hasFailed()
		return isBroken || t.wasSkipped() || lacksSources
	})
	isStale := func(h *hostRun) bool {
		return !h.keepsChanges() && h.hasTarget(func(t *target) bool { return t.exitCode() == exitStale })
	}
	switch {
	case ctx.Err() == nil && (len(notDone) == 0 || f.release.needsNoHost):
		return exitOK, nil
	case ctx.Err() == nil && f.SavedPlan != nil && len(filter(f.hosts, isStale)) == len(f.hosts):
		return exitStale, nil
	case ctx.Err() == nil && slices.ContainsFunc(notDone, func(t *target) bool { return t.exitCode() != exitInterrupted }):
		return exitPartial, nil
	}
	return exitInterrupted, nil
}

// DescribeApply adds to c the scrolls of the finished Apply, and its id if it began to change a host.
func (f *Fleet) DescribeApply(c notes.Call) notes.Call {
	for _, t := range f.targets {
		c = c.WithScroll(t.name())
	}
	if f.hasStarted() {
		c.Run = f.origin.Run
	}
	return c
}

// Outdated returns the first reason for which a host needs another apply after Apply, or "".
func (f *Fleet) Outdated() string {
	for _, t := range f.targets {
		if t.applyOutcome != nil && t.applyOutcome.Outdated != "" {
			return t.applyOutcome.Outdated
		}
	}
	return ""
}

func (f *Fleet) askApproval(ctx context.Context, batches [][]*hostRun, hosts int) error {
	if err := newOverview(f).showOverview(batches); err != nil {
		return err
	}
	if within := f.Command.ConfirmWithin; within > 0 && f.Command.Format == Text {
		err := f.Screen.Printer().Say("golem confirms each host by a new login. One that it cannot reach within %s rolls itself back.", plan.Lasting(within))
		if err != nil {
			return err
		}
	}
	if f.Command.Unattended {
		return nil
	}
	if err := newOverview(f).showPauses(); err != nil {
		return err
	}
	question := f.Command.question(plan.Count(hosts, "host", "hosts"))
	if hosts == 0 {
		question = "Bring back " + abbreviateNames(filter(f.hosts, f.willReturn)) + "?"
	}
	yes, err := f.Screen.Ask(ctx, question)
	if err == nil && !yes {
		err = apply.ErrDeclined
	}
	return err
}

// pace returns how the hosts of a group take turns. A written --batch decides that alone.
func (f *Fleet) pace() rollout.Pace {
	if f.Batch.IsSet() {
		return rollout.Pace{}
	}
	isUndo := f.Command.IsUndo || slices.ContainsFunc(f.hosts, (*hostRun).isDestroy)
	return rollout.Pace{OneFirst: !isUndo, OneByOne: f.Command.Reboots}
}

// notePace adds to f.notes which hosts change ahead of the others of their groups.
func (f *Fleet) notePace() {
	first := f.order.FirstHosts(func(h *hostRun) bool { return h.plansChanges() && !h.hasFailed() })
	switch pace := f.pace(); {
	case len(first) == 0:
	case pace.OneByOne && pace.OneFirst:
		f.notes = append(f.notes, "The hosts of a group change and reboot one by one. If one fails, golem skips the rest of its group.")
	case pace.OneByOne:
		f.notes = append(f.notes, "The hosts of a group change and reboot one by one.")
	case pace.OneFirst:
		f.notes = append(f.notes, "One host of each group changes first: "+abbreviateNames(first)+". If it fails, golem skips the rest of its group.")
	}
}
