package runcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"golem/apply"
	"golem/apply/revisions"
	"golem/commands/command"
	"golem/commands/fleet"
	"golem/commands/fleet/notes"
	"golem/commands/fleet/rollout"
	"golem/commands/ui"
	"golem/internal/phrases"
	"golem/plan"
	"golem/state"
)

// applySeveral implements apply and destroy for several scrolls.
func (opts *runOptions) applySeveral(ctx context.Context, run *severalRun) error {
	run.plan = func(ctx context.Context, s *step) error {
		r := run.newRunner(new(*opts), s)
		g, err := r.planner.loadGoal(ctx)
		return run.preview(ctx, r, g, err)
	}
	run.apply = func(ctx context.Context, s *step) error {
		r := run.newRunner(new(*opts), s)
		run.separateRun(s)
		return run.finishStep(r, r.applyAndAdvise(ctx))
	}
	err := run.changeHost(ctx, opts)
	if opts.appliesScroll() {
		run.noteApply(err)
	}
	return err
}

// newRunner returns the runner of a step. It adjusts opts, which must be a copy.
func (run *severalRun) newRunner(opts *runOptions, s *step) *runner {
	opts.step, opts.planFile = s, s.planFile
	s.isLast, s.followsChanges = s == run.steps[len(run.steps)-1], run.has(func(other *step) bool { return other.hasBegun })
	if s.destroysNew {
		opts.rollback, opts.destroy = false, true
	}
	r := newRunner(run.env, opts)
	run.loader.ShareInputs(r.planner.loader)
	return r
}

// separateRun calls separate for a run that shows its own plan. A failure to print does not stop the run.
func (run *severalRun) separateRun(s *step) {
	if s.shown == nil {
		_ = run.env.UI.WarnIfPrintFailed(run.separate())
	}
}

// changeHost shows all plans and asks once, unless the run is unattended, and then applies the steps.
func (run *severalRun) changeHost(ctx context.Context, opts *runOptions) error {
	env, sequence := run.env, run.sequence(opts.planFile != "")
	if err := cmp.Or(opts.checkJSONApproval(env), opts.checkConfirmWithin(env), opts.checkRebootFlags(env)); err != nil {
		return err
	}
	env.Origin = fleet.NewOrigin()
	switch {
	case sequence.IsSaved:
	case opts.isUnattended():
		for _, s := range run.steps { // each run shows its own plan
			s.state = rollout.Planned
		}
	default:
		if sequence.Plan(ctx, false); !sequence.HasWork() || ctx.Err() != nil {
			return cmp.Or(run.result(), ctx.Err())
		}
		if err := run.askOnce(ctx, opts); err != nil {
			return err
		}
	}
	if sequence.Apply(ctx); opts.isUnattended() {
		printStrays(env, run.loader)
	}
	if isWhole := run.warnOfSkipped(); !isWhole && run.result() == nil {
		return cmp.Or[error](ctx.Err(), command.ExitPartial)
	}
	return run.result()
}

func (run *severalRun) askOnce(ctx context.Context, opts *runOptions) error {
	sentences := append(run.notes(opts.appliesScroll()), run.confirmNotes(opts)...)
	if err := run.say(sentences); err != nil || !run.has(func(s *step) bool { return s.hasChanges }) {
		return err
	}
	if !run.env.UI.CanAsk() {
		return ui.ErrNoTerminal
	}
	question := "Apply these changes?"
	if opts.destroy {
		question = "Destroy all of this?"
	}
	yes, err := run.env.UI.Ask(ctx, question)
	if err == nil && !yes {
		return apply.ErrDeclined
	}
	return err
}

// confirmNotes explains --confirm-within ahead of the question. Only one scroll's run can wait for its confirmation.
func (run *severalRun) confirmNotes(opts *runOptions) (sentences []string) {
	var changing []string
	for _, s := range run.steps {
		if s.hasChanges {
			changing = append(changing, s.name())
		}
	}
	if !opts.mustBeConfirmed() || len(changing) == 0 {
		return nil
	}
	sentences = append(sentences, "You must run golem confirm within "+plan.Lasting(opts.confirmWithin.Value)+" after "+changing[0]+" is done, or golem rolls it back.")
	if len(changing) > 1 {
		sentences = append(sentences, "Until then, golem changes no other scroll. Run this command again for "+phrases.AndList(changing[1:])+".")
	}
	return sentences
}

// warnOfSkipped names the steps that have not run, and reports whether there is none.
func (run *severalRun) warnOfSkipped() (isWhole bool) {
	var skipped []string
	for _, s := range run.steps {
		if s.state == rollout.Planned || s.state == rollout.Waiting {
			skipped = append(skipped, s.name())
		}
	}
	if len(skipped) == 0 {
		return true
	}
	text := "skipped " + phrases.AndList(skipped)
	at := slices.IndexFunc(run.steps, func(s *step) bool { return s.state == rollout.Stopped })
	if at < 0 {
		at = slices.IndexFunc(run.steps, func(s *step) bool { return s.state != rollout.Settled })
	}
	switch first := run.steps[at]; {
	case first.state == rollout.Stopped:
		text += ", because " + first.name() + " is not done"
	case first.state == rollout.Waiting && first.planFile != "":
		text += ", because " + fleet.UnsavedText(first.name(), first.earlier) + " Make a new plan."
	}
	if run.fatal == nil {
		run.env.UI.Warn("golem: ", text)
	}
	return false
}

// preview shows the plan of a step ahead of the question for all steps. goalErr is the error of finding the goal.
func (run *severalRun) preview(ctx context.Context, r *runner, g goal, goalErr error) error {
	s, pl := r.opts.step, r.planner
	s.shown = &shownPlan{}
	if goalErr != nil {
		return pl.unlessLoadWaits(ctx, goalErr)
	}
	p, err := pl.plan(ctx, g)
	if pl.waits(g, p, err) && p == nil {
		return nil
	}
	if err == nil {
		err = run.env.WithReader(func(journal *state.Reader) error { return pl.annotate(ctx, journal, g, p) })
	}
	if err != nil {
		return err
	}
	reboot, err := r.newReboot()
	isRebootAnnounced := reboot.enabled && len(s.earlier) > 0 // by the plan of the first scroll with changes
	if err == nil && !isRebootAnnounced {
		err = reboot.announceInPreview(p)
	}
	if err != nil {
		return err
	}
	s.hasChanges = !p.Empty() || len(p.Unplanned) > 0 || p.Reboots != nil
	if s.shown, err = newShownPlan(p); err != nil {
		return err
	}
	s.shown.mayReboot = s.shown.mayReboot || isRebootAnnounced
	if !s.hasChanges && run.env.UI.Quiet {
		return nil
	}
	return errors.Join(run.separate(), p.Text(run.env.UI.Printer()))
}

// A shownPlan identifies the plan that a person has seen. The zero value stands for a scroll without a plan.
type shownPlan struct {
	prints    []plan.Fingerprint
	paused    *plan.Pause
	warnings  int
	mayReboot bool // this plan or an earlier one has announced a reboot
}

func newShownPlan(p *plan.Plan) (*shownPlan, error) {
	prints, err := p.Prints()
	return &shownPlan{prints, p.Paused, len(p.Warnings), p.Reboots != nil}, err
}

// covers reports whether p does and says nothing that the person has not seen.
func (shown *shownPlan) covers(p *plan.Plan) (bool, error) {
	now, err := newShownPlan(p)
	hasNewReboot := now.mayReboot && !shown.mayReboot
	saysNoMore := fleet.IsSamePause(shown.paused, now.paused) && now.warnings <= shown.warnings && !hasNewReboot
	return saysNoMore && slices.Equal(shown.prints, now.prints), err
}

// finishStep records the result of a step's run, and returns its error unless the later steps may go on.
func (run *severalRun) finishStep(r *runner, err error) error {
	s := r.opts.step
	hasBegun := run.has(func(other *step) bool { return other.hasBegun })
	if errors.Is(err, apply.ErrDeclined) && hasBegun {
		err = fleet.DeclinedError(s.name())
	}
	if waiting, ok := errors.AsType[*apply.PendingError](err); ok && hasBegun {
		err = phrases.WithHint(s.name()+" is not changed, because the run of "+waiting.Pending.Lineage+" waits for its confirmation",
			"run golem confirm, and then this command again")
	}
	if r.report == nil || r.report.Plan == nil {
		return err
	}
	s.hasBegun, s.hasRevision = r.report.Ran(), r.hasRevision(err)
	if s.hasBegun || r.report.Recovered != nil {
		run.loader.List().NoteChange()
	}
	isWorseUndo := r.opts.isUndo() && (r.report.IsOnlyWorse() || r.report.IsOnlyNotInEffect()) // the undo of the next scroll may mend that
	letsNextScrollRun := func() bool { return r.report.IsOnlyBlocked() || r.report.AwaitsCorrection() || isWorseUndo }
	if errors.Is(err, command.ExitPartial) && letsNextScrollRun() {
		s.code = command.ExitPartial
		return nil
	}
	return err
}

// noteApply is noteLocalApply for the whole run.
func (run *severalRun) noteApply(runErr error) {
	call := newCall(run.env)
	for _, s := range run.steps {
		call = call.WithScroll(s.Name)
	}
	hasFailed := runErr != nil && !run.has(func(s *step) bool { return s.hasRevision })
	if err := notes.BesideJournal(run.env.JournalPath).RecordApply(call, hasFailed, command.Now()); err != nil && runErr == nil {
		run.env.UI.PrintError(fmt.Errorf("note this apply for golem rollback: %w", err))
	}
}

// rollBackSeveral undoes the newest release in each scroll that has it. run lists the inventory's scrolls.
func (opts *rollbackOptions) rollBackSeveral(ctx context.Context, run *severalRun, r *runner) (err error) {
	if run.steps, err = opts.chooseSteps(ctx, run, r); err != nil {
		return err
	}
	newRunner := func(s *step) (*rollbackOptions, *runner) {
		own := *opts
		own.excludes = slices.Clip(own.excludes)
		r := run.newRunner(&own.runOptions, s)
		r.isPlainRollback = !s.destroysNew
		return &own, r
	}
	run.plan = func(ctx context.Context, s *step) error {
		own, r := newRunner(s)
		if s.destroysNew {
			g, err := r.planner.loadGoal(ctx)
			return run.preview(ctx, r, g, err)
		}
		g, whyNot, err := own.chooseGoal(ctx, r)
		if isExplainedByRun := err == nil && (whyNot != "" || g.rollbackTo.To == 0); isExplainedByRun {
			return nil
		}
		g.policies, _ = run.env.HostPolicies() // the run reports a broken golem.hcl
		return run.preview(ctx, r, g, err)
	}
	run.apply = func(ctx context.Context, s *step) error {
		own, r := newRunner(s)
		run.separateRun(s)
		if s.destroysNew {
			return run.finishStep(r, r.applyAndAdvise(ctx))
		}
		return run.finishStep(r, own.rollBack(ctx, r))
	}
	return run.changeHost(ctx, &opts.runOptions)
}

// chooseSteps returns a step for each scroll of the release that a rollback undoes. If it must undo none, the steps are those whose
// own rollback says why.
func (opts *rollbackOptions) chooseSteps(ctx context.Context, run *severalRun, r *runner) (steps []*step, _ error) {
	selection, err := opts.selection(ctx, run.env, ".")
	if err != nil {
		return nil, err
	}
	past, err := command.QueryJournal(run.env, func(journal *state.Reader) (*revisions.PastRuns, error) { return selection.ReadPastRuns(journal, "") })
	if err != nil {
		return nil, err
	}
	var listed []string
	for _, s := range slices.Backward(run.steps) {
		listed = append(listed, s.Name)
	}
	histories := rollout.SplitHistory("", past, listed)
	choice, err := rollout.ChooseRelease(selection, histories, nil)
	if err != nil {
		return nil, err
	}
	hasEarlier := slices.ContainsFunc(choice.Release, func(p *revisions.PastRun) bool { return p != nil && p.Before > 0 })
	chosen, isSpared := choice.Release, selection.Commit == "" && !r.canOffer() && r.hasApplyFailed("")
	if choice.Failed != nil && !(hasEarlier && r.canOffer()) {
		chosen, hasEarlier = choice.Failed, false
	} else if choice.Failed != nil {
		run.env.UI.Warn("note: ", choice.FailureNote(""))
	}
	for _, p := range chosen {
		if p != nil {
			s := &step{Scroll: fleet.Scroll{Name: p.Lineage}, undoes: p.Origin.Run, destroysNew: hasEarlier && p.IsFirst && !isSpared}
			if s.destroysNew {
				s.undoes = cmp.Or(s.undoes, "local")
			}
			steps = append(steps, s)
		}
	}
	if len(steps) == 0 {
		name := slices.Concat(histories, []rollout.History{{Scroll: run.steps[0].name()}})[0].Scroll
		return []*step{{Scroll: fleet.Scroll{Name: name}}}, nil
	}
	return steps, nil
}
