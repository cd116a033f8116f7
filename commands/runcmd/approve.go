package runcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"golem/commands/command"
	"golem/commands/display"
	"golem/commands/fleet"
	"golem/commands/secrets"
	"golem/commands/ui"
	"golem/plan"
	"golem/reconcilers/data/pending"
	"golem/state"
)

// An approval decides whether the plan of one run may be applied.
type approval struct {
	env             *command.Env
	opts            *runOptions
	planner         *planner
	goal            goal
	events          *display.Run
	reboot          *reboot
	confirmErr      error  // why --confirm-within cannot work on this host; getConsent returns it
	isApproved      bool   // false if --no-repeat has left nothing to approve
	plannedKey      string // the key for secrets when the plan was approved
	plannedSnapshot string // the snapshot that waited for its restore at the same time
}

// approve shows a plan and reports whether to apply it. apply.Run calls it with the journal locked, before the plan's
// first change.
func (a *approval) approve(ctx context.Context, journal *state.Journal, p *plan.Plan) (bool, error) {
	if err := a.reboot.announce(p); err != nil {
		return false, err
	}
	if err := a.planner.annotate(ctx, journal, a.goal, p); err != nil { // also refuses an old checkout
		return false, err
	}
	if err := a.checkKeyNotLost(journal, p); err != nil {
		return false, err
	}
	if yes, err := a.getConsent(ctx, p); err != nil || !yes {
		return false, err
	}
	if err := a.checkDataUnchanged(ctx); err != nil {
		return false, err
	}
	if err := a.checkNoNewPause(p); err != nil {
		return false, err
	}
	// Journal the secrets and the host's inventory name before making changes, so that a crash cannot lose them.
	if err := secrets.RecordBuild(a.env.Host, journal, a.goal.desiredScroll(), p); err != nil {
		return false, err
	}
	err := secrets.Record(journal, a.goal.desiredScroll())
	a.isApproved, a.plannedKey, a.plannedSnapshot = true, keyInFile(a.env), pending.WaitingSnapshot(a.env.Host)
	if entry := a.goal.inventoryEntry(); err == nil && entry != "" {
		err = recordEntry(a.env, journal, a.goal.lineage, entry)
	}
	return err == nil, err
}

func (a *approval) getConsent(ctx context.Context, p *plan.Plan) (bool, error) {
	switch {
	case a.goal.saved != nil: // applying a plan file is consent
		return true, a.showPlan(p)
	case a.confirmErr != nil:
		return false, a.confirmErr
	case a.goal.isTry:
		return a.showAndAskTry(ctx, p)
	}
	return a.showAndAsk(ctx, p)
}

// showAndAsk shows the plan and asks for a "yes". It skips the question with --auto-approve, or if the controller of
// --on handles the approval.
func (a *approval) showAndAsk(ctx context.Context, p *plan.Plan) (bool, error) {
	if isApproved, err := a.compareWithShown(p); err != nil || isApproved {
		return err == nil, err
	}
	if err := a.showPlan(p); err != nil || a.env.UI.InRollout() {
		return err == nil, err
	}
	if within := a.opts.confirmWithin.Value; within > 0 && !a.env.UI.JSON && a.env.Job == nil {
		fmt.Fprintln(a.env.UI.Stdout)
		warning := "You must run golem confirm within " + plan.Lasting(within) + " after it ends, or golem rolls it back."
		if err := a.env.UI.PrintSentence(warning); err != nil {
			return false, err
		}
	}
	if a.opts.autoApprove {
		return true, nil
	}
	if !a.env.UI.CanAsk() {
		return false, ui.ErrNoTerminal
	}
	yes, err := a.env.UI.Ask(ctx, questionFor(p))
	a.events.WasPrompted = true
	return yes, err
}

func questionFor(p *plan.Plan) string {
	switch {
	case p.Empty():
		return "Reboot this host?"
	case p.IsDestroy && p.LeftOut != nil:
		return "Destroy this part of " + plan.Printable(p.Name) + "?"
	case p.IsDestroy:
		return "Destroy " + plan.Printable(p.Name) + "?"
	}
	return "Apply these changes?"
}

// compareWithShown reports whether the user has approved p together with the plans of this host's other scrolls. It names the
// scroll ahead of its run, or announces the new plan.
func (a *approval) compareWithShown(p *plan.Plan) (isApproved bool, err error) {
	s := a.opts.step
	if s == nil || s.shown == nil {
		return false, nil
	}
	if isApproved, err = s.shown.covers(p); err != nil {
		return false, err
	}
	a.events.Close()
	out := a.env.UI.Printer()
	if isApproved {
		return true, a.env.UI.WarnIfPrintFailed(out.Printf("\n%s\n", out.Bold("== "+plan.Printable(s.name()))))
	}
	return false, errors.Join(out.Printf("\n"), out.Say("%s", plan.Printable(fleet.NewPlanText(s.name(), s.waitsBecause != ""))), out.Printf("\n"))
}

// showPlan prints the plan. Under --on, golem may run twice on each host. The first run shows its plan and stops, so
// that the controller can ask once for all hosts. The second run only checks that its plan is the approved one.
func (a *approval) showPlan(p *plan.Plan) error {
	if !a.env.UI.InRollout() {
		a.planner.addInventoryNotes(p)
		return a.events.ShowPlan(p)
	}
	if a.env.Job.StopAfterPlan {
		if err := a.events.ShowPlan(p); err != nil {
			return err
		}
	}
	return a.env.Job.Approve(p)
}

// checkDataUnchanged fails if the result of a data block changed while golem waited for the user's approval.
func (a *approval) checkDataUnchanged(ctx context.Context) error {
	if a.opts.isUnattended() {
		return nil
	}
	if changes := a.planner.loader.DataChanges(ctx, a.goal.desiredScroll()); len(changes) > 0 {
		return &plan.StaleError{Why: changes, Shown: true}
	}
	return nil
}

// checkNoNewPause fails if the host was paused while golem waited for the journal's lock or for the user's approval. A
// typed "yes" overrides only the pause that was shown with the plan.
func (a *approval) checkNoNewPause(p *plan.Plan) error {
	shown, now := p.Paused, a.opts.effectivePause(a.env)
	if a.env.UI.InRollout() {
		shown = a.env.Job.ShownPause()
	}
	if now == nil {
		return nil
	}
	wasShown := shown != nil && shown.Reason == now.Reason && shown.At.Equal(now.At)
	if !wasShown || a.opts.isUnattended() {
		return command.PausedError{Pause: now}
	}
	return nil
}

// checkTerminal shows the plan and returns ui.ErrNoTerminal if there are changes to approve but no terminal to ask at.
// It does not create, lock or recover the journal.
func (a *approval) checkTerminal(ctx context.Context) error {
	if a.opts.isUnattended() || a.env.UI.CanAsk() {
		return nil
	}
	p, err := a.planner.plan(ctx, a.goal)
	if err != nil || p.Empty() {
		return err
	}
	if err := a.env.WithReader(func(r *state.Reader) error { return a.planner.annotate(ctx, r, a.goal, p) }); err != nil {
		return err
	}
	if err := cmp.Or(a.reboot.announceInPreview(p), a.planner.previewLoginGuard(ctx, a.goal, p)); err != nil {
		return err
	}
	if a.env.Job != nil {
		a.env.Job.RecordPlanSummary(p)
	}
	if err := a.events.ShowPlan(p); err != nil {
		return err
	}
	return ui.ErrNoTerminal
}
