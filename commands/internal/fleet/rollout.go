package fleet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golem/apply"
	"golem/commands/internal/notes"
	"golem/plan"
	"golem/reconcilers/port"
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
	planHost := func(t *target) {
		t.forgetSentScroll()
		if t.err = f.packScroll(ctx, t); t.err == nil {
			t.firstOutcome, t.err = f.runRemote(ctx, t, t.command, f.planOptions(t), "planning")
		}
		t.scroll = nil
	}
	f.forEachParallel(ctx, f.targets, nil, func(t *target) {
		planHost(t)
		f.readDrainRecord(ctx, t)
	})
	f.pinCommits(ctx, planHost)
	f.surveyGroups(ctx)
	if err := f.finishFirstPhase(ctx); err != nil {
		return 0, err
	}
	f.noteDependents()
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
	case slices.ContainsFunc(f.targets, func(t *target) bool { return t.firstOutcome.Code == exitChanges }):
		return exitChanges, nil
	case slices.Contains(f.Command.Flags, "--detailed-exitcode=true") && slices.ContainsFunc(f.targets, f.willReturn):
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
	f.forEachParallel(ctx, f.filterTargets(func(t *target) bool { return needsPlan(t) || t.hasHooks() }), nil, func(t *target) {
		if needsPlan(t) {
			f.planHost(ctx, t)
		}
		f.readDrainRecord(ctx, t)
	})
	f.pinCommits(ctx, func(t *target) { f.planAgain(ctx, t) })
	if f.Command.NoRepeat {
		f.shareBlocks(ctx)
	}
	f.surveyGroups(ctx)
	if err := f.finishFirstPhase(ctx); err != nil {
		return 0, err
	}
	f.noteDependents()
	f.noteMigrations()
	f.noteDrains()
	if f.Command.Format != JSON {
		if err := f.showPlans(); err != nil {
			return 0, err
		}
	}
	f.showPlanErrors()
	if changing := f.filterTargets((*target).hasPendingPlan); len(changing) > 0 || slices.ContainsFunc(f.targets, f.willReturn) {
		batches := f.order.Batches(f.Batch, func(t *target) bool { return t.hasPendingPlan() || t.hasFailed() })
		if err := f.askApproval(ctx, batches, len(changing)); err != nil {
			if slices.ContainsFunc(changing, func(t *target) bool { return t.firstOutcome.Code == exitPartial }) { // crash recovery changed a host during planning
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
	switch {
	case ctx.Err() == nil && (len(notDone) == 0 || f.release.needsNoHost):
		return exitOK, nil
	case ctx.Err() == nil && f.SavedPlan != nil && len(f.filterTargets(func(t *target) bool { return t.exitCode() == exitStale })) == len(f.targets):
		return exitStale, nil
	case ctx.Err() == nil && slices.ContainsFunc(notDone, func(t *target) bool { return t.exitCode() != exitInterrupted }):
		return exitPartial, nil
	}
	return exitInterrupted, nil
}

// DescribeApply adds to c the scrolls of the finished Apply, and its id if it began to change a host.
func (f *Fleet) DescribeApply(c notes.Call) notes.Call {
	for _, t := range f.targets {
		c = c.WithScroll(cmp.Or(t.scrollName, cmp.Or(t.firstOutcome, &Outcome{}).Scroll))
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

// planHost runs the planning phase on one host: the remote golem does crash recovery, plans, and stops before approval.
func (f *Fleet) planHost(ctx context.Context, t *target) {
	if f.Command.Words[0] != "rollback" {
		t.err = f.packScroll(ctx, t)
		f.recordLoadError(ctx, t)
	}
	if t.err == nil {
		t.firstOutcome, t.err = f.runRemote(ctx, t, t.command, f.withSavedPlan(t, JobOptions{StopAfterPlan: true}), "planning")
	}
	if t.hasPendingPlan() {
		t.err = t.checkHooksExist()
	}
	if !t.hasPendingPlan() {
		t.scroll = nil
	} else if t.scroll != nil {
		t.origin.Commit, t.err = t.clone.Commit, t.scroll.compress()
	}
}

func (f *Fleet) askApproval(ctx context.Context, batches [][]*target, hosts int) error {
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
	question := fmt.Sprintf("Apply these changes to %s?", plan.Count(hosts, "host", "hosts"))
	if hosts == 0 {
		question = "Bring back " + abbreviateNames(f.filterTargets(f.willReturn)) + "?"
	}
	yes, err := f.Screen.Ask(ctx, question)
	if err == nil && !yes {
		err = apply.ErrDeclined
	}
	return err
}

// confirmHost runs golem confirm for --confirm-within. It logs in anew, to prove that the host is still reachable.
func (f *Fleet) confirmHost(ctx context.Context, t *target) {
	within := f.Command.ConfirmWithin
	rollsBack := fmt.Sprintf("it rolls the run back by itself, %s after its end", plan.Lasting(within))
	if ctx.Err() != nil {
		t.postRunErrors = append(t.postRunErrors, port.WithHint("not confirmed, because golem was interrupted", rollsBack+"; golem --on "+t.Name+" confirm keeps it"))
		return
	}
	if err := f.dialer.reconnect(ctx, t, min(within, time.Minute)); err != nil {
		t.postRunErrors = append(t.postRunErrors, port.WrapWithHint(fmt.Errorf("not confirmed, because golem cannot log in any more: %w", err), rollsBack))
		return
	}
	o, err := f.runRemote(ctx, t, t.command.withOtherCommand("confirm"), JobOptions{OutcomeID: newTicket()}, "confirming")
	if err == nil && o.Code != exitOK {
		err = &remoteError{o}
	}
	if t.isConfirmed = err == nil; err != nil {
		t.postRunErrors = append(t.postRunErrors, port.WrapWithHint(fmt.Errorf("not confirmed: %w", err), rollsBack))
	}
}
