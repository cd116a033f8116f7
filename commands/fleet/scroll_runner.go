package fleet

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"golem/commands/fleet/rollout"
	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// A scrollRunner carries out the decisions of a rollout.Sequence, on a host of --on (docs/design/lists.md).
type scrollRunner struct{ fleet *Fleet }

// State implements rollout.Scrolls.
func (r scrollRunner) State(t *target) rollout.ScrollState {
	wasInterrupted := t.wasSkipped() && (t.err != nil || t.lastOutcome() != nil)
	switch {
	case t.isWaiting():
		return rollout.Waiting
	case t.hasPendingPlan(), t.showsChanges():
		return rollout.Planned
	case t.isPaused():
		return rollout.Refused
	case r.fleet.isOnlyWorseUndo(t): // the undo of the next scroll may mend the check
		return rollout.Settled
	case t.awaitsCorrection():
		return rollout.Settled
	case t.stopsRollout(), wasInterrupted:
		return rollout.Stopped
	}
	return rollout.Settled
}

// awaitsCorrection reports whether the scroll has failed only on something that a later scroll of the run changes.
func (t *target) awaitsCorrection() bool {
	hasOtherError := t.err != nil || len(t.postRunErrors) > 0
	ranWithoutFaults := t.applyOutcome != nil && len(t.applyOutcome.Faults) == 0
	return !hasOtherError && ranWithoutFaults && t.applyOutcome.AwaitsCorrection
}

// showsChanges reports whether golem plan has found changes.
func (t *target) showsChanges() bool {
	return t.firstOutcome != nil && t.firstOutcome.HasChanges && !t.hasFailed()
}

// isWaiting reports whether the scroll cannot be planned before an earlier one has run.
func (t *target) isWaiting() bool {
	return t.err == nil && t.firstOutcome != nil && t.firstOutcome.WaitsBecause != ""
}

// HasBegun implements rollout.Scrolls.
func (scrollRunner) HasBegun(t *target) bool { return t.hasStarted }

// Plan implements rollout.Scrolls.
func (r scrollRunner) Plan(ctx context.Context, t *target, earlier []*target) {
	t.earlier = convertEach(earlier, func(other *target) string { return cmp.Or(other.name(), other.scrollPath) })
	switch {
	case t.err != nil, t.isUnaffected, t.cannotBePlanned():
	case t.saved.isWaiting():
		t.earlier, t.firstOutcome = t.saved.WaitsFor, &Outcome{Scroll: t.scrollName, WaitsBecause: "the saved plan does not have it", Code: exitPartial}
	case r.fleet.Command.Words[0] == "plan":
		r.fleet.previewScroll(ctx, t)
	default:
		r.fleet.planScroll(ctx, t, nil)
	}
}

// name returns the scroll's name, or "" if golem does not know it.
func (t *target) name() string {
	return cmp.Or(t.scrollName, cmp.Or(t.firstOutcome, &Outcome{}).Scroll)
}

// siblings returns the names of the host's other scrolls in this run.
func (t *target) siblings() []string {
	return convertEach(filter(t.targets(), func(other *target) bool { return other != t }), (*target).name)
}

// hasLaterScroll reports whether the run takes another scroll of the host after this one.
func (t *target) hasLaterScroll() bool {
	later := t.targets()[slices.Index(t.targets(), t)+1:]
	return slices.ContainsFunc(later, func(other *target) bool { return !other.isUnaffected })
}

// followsReboot reports whether an earlier scroll of the host, which has not run yet, is certain to end with a reboot.
func (t *target) followsReboot() bool {
	first := slices.IndexFunc(t.targets(), (*target).plansReboot)
	return first >= 0 && first < slices.Index(t.targets(), t)
}

func (t *target) plansReboot() bool {
	return t.hasPendingPlan() && t.firstOutcome.Reboots != nil && t.firstOutcome.Reboots.Certain
}

// previewScroll runs golem plan for one scroll.
func (f *Fleet) previewScroll(ctx context.Context, t *target) {
	t.forgetSentScroll()
	if t.err = f.packScroll(ctx, t); t.err == nil {
		t.firstOutcome, t.err = f.runRemote(ctx, t, t.command, f.planOptions(t), "planning")
	}
	f.noteWaiting(t)
	t.scroll = nil
}

// planScroll runs the planning phase of one scroll: the remote golem does crash recovery, plans, and stops before approval.
// approved is the Outcome.Shown of an earlier plan, or nil.
func (f *Fleet) planScroll(ctx context.Context, t *target, approved []byte) {
	t.forgetSentScroll()
	if f.Command.Words[0] != "rollback" {
		t.err = f.packScroll(ctx, t)
	}
	if t.err == nil {
		o := JobOptions{StopAfterPlan: true, ApprovedPlan: approved}
		t.firstOutcome, t.err = f.runRemote(ctx, t, t.command, f.withSavedPlan(t, o), "planning")
	}
	f.noteWaiting(t)
	f.recordLoadError(ctx, t)
	if t.hasPendingPlan() {
		t.err = t.checkHooksExist()
	}
	if !t.hasPendingPlan() || t.isWaiting() {
		t.scroll = nil
	} else if t.scroll != nil {
		t.origin.Commit, t.err = t.clone.Commit, t.scroll.compress()
	}
}

// noteWaiting lets a scroll wait that loads without its host but not with it, as if a data block needs an earlier scroll's file.
// It lists the migrations of each waiting scroll, since any of them may run.
func (f *Fleet) noteWaiting(t *target) {
	if mayWait := len(t.earlier) > 0 && !t.isLeaving && !t.hasConflict(); mayWait && errors.As(t.err, new(*scrolls.Diagnostics)) {
		scroll, err := f.LoadOffline(t.InventoryEntry, t.scrollPath)
		if err != nil {
			return // the scroll has a mistake, which t.err reports
		}
		isRun := f.Command.Words[0] != "plan"
		t.firstOutcome = &Outcome{WaitsBecause: WaitingReason(t.err, f.Screen.Secrets), AwaitsApproval: isRun, HasChanges: !isRun}
		t.err, t.declaredMigrations = nil, migrationsOf(scroll)
	}
	if t.isWaiting() && !f.Command.IsUndo {
		t.firstOutcome.Migrations = t.declaredMigrations
	}
}

func migrationsOf(scroll *scrolls.Scroll) (all []HostMigration) {
	for _, g := range filter(scroll.Glyphs(), port.IsMigration) {
		m := HostMigration{Migration: Migration{Key: g.Key, Leaf: g.Leaf}, Scroll: scroll.Name}
		m.Run = m.aliases()[0]
		all = append(all, m)
	}
	return all
}

// Apply implements rollout.Scrolls. It also confirms and reboots as needed.
func (r scrollRunner) Apply(ctx context.Context, t *target, mayDiffer bool) {
	f := r.fleet
	if t.isUnaffected || (mayDiffer && !r.replan(ctx, t)) {
		return
	}
	t.applyOutcome, t.err = f.runRemote(ctx, t, t.command, f.withSavedPlan(t, JobOptions{ApprovedPlan: t.firstOutcome.Shown, OutcomeID: newTicket()}), "applying")
	t.scroll, t.firstOutcome.Shown = nil, nil
	t.List.NoteChange()
	f.pins.share(t.applyOutcome)
	if t.err == nil && t.applyOutcome.AwaitsConfirmation {
		f.confirmHost(ctx, t)
	}
	if succeeded := t.err == nil && len(t.postRunErrors) == 0; succeeded {
		r.rebootIfRequested(ctx, t, t.applyOutcome)
	}
}

// replan loads and plans a scroll again, after an earlier one has run. It reports whether there is an approved plan to apply.
func (r scrollRunner) replan(ctx context.Context, t *target) bool {
	f, earlier := r.fleet, t.firstOutcome
	t.earlier, t.isReplanned = nil, true
	if f.planScroll(ctx, t, earlier.Shown); !t.hasPendingPlan() {
		return false
	}
	f.pins.keep(t)
	if earlier.Shown == nil || !t.firstOutcome.IsAsApproved {
		f.progress.pause(func() { t.err = r.approveNewPlan(ctx, t, earlier.WaitsBecause != "") })
	}
	return t.err == nil
}

// approveNewPlan shows a plan that the user has not seen, and asks unless the run is unattended.
func (r scrollRunner) approveNewPlan(ctx context.Context, t *target, hasWaited bool) error {
	f := r.fleet
	if f.Command.Format == Text {
		out := f.Screen.Printer()
		err := errors.Join(
			out.Printf("\n"), out.Say("%s", plan.Printable(NewPlanText(t.name(), hasWaited))), out.Printf("\n"),
			showBlock(out, []*target{t}, sanitizeOutput(t.firstOutcome.Stdout)),
		)
		if err != nil && !f.Command.Unattended {
			return err
		}
		f.warnOfOutputError(err)
	}
	if f.Command.Unattended {
		return nil
	}
	yes, err := f.Screen.Ask(ctx, f.Command.question(plan.Printable(t.Name)))
	if err == nil && !yes {
		return DeclinedError(t.name())
	}
	return err
}

// NewPlanText returns the sentence ahead of a scroll's second plan.
func NewPlanText(scroll string, hasWaited bool) string {
	if hasWaited {
		return "The scroll " + scroll + " can be planned now."
	}
	return "The plan of " + scroll + " has changed. This is the new one."
}

// DeclinedError returns the error of a scroll whose second plan the user has declined.
func DeclinedError(scroll string) error {
	return phrases.WithHint("the new plan of "+scroll+" was not approved; the changes of the earlier scrolls stay",
		"run the command again to go on, or undo them with golem rollback")
}

// WaitingReason returns the first of the errors that keep a scroll from being planned, as one redacted line.
func WaitingReason(err error, secrets *scrolls.Secrets) string {
	text := err.Error()
	if diags, ok := errors.AsType[*scrolls.Diagnostics](err); ok {
		if at := slices.IndexFunc(diags.Told(), func(d scrolls.Told) bool { return d.Severity == "error" }); at >= 0 {
			text = diags.Told()[at].Detail
		}
	}
	return firstLine(secrets.RedactMessage(text))
}
