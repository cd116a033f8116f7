package runcmd

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"golem/apply"
	"golem/apply/revisions"
	"golem/commands/command"
	"golem/commands/fleet"
	"golem/commands/fleet/hostlist"
	"golem/commands/fleet/rollout"
	"golem/commands/load"
	"golem/internal/phrases"
	"golem/scrolls"
	"golem/state"
)

// This file takes a command without --on through this host's several scrolls (docs/design/lists.md). A rollout.Sequence decides, and each
// step is the ordinary command for one scroll. several_plan.go has golem plan, and several_run.go the commands that change the host.

// A step is one scroll's part of a severalRun.
type step struct {
	fleet.Scroll          // without a Path, the step works by the name alone
	planFile     string   // the step's own plan file, to write or to apply
	undoes       string   // the id of the run that the step rolls back
	isLeaving    bool     // the scroll has left the host's list, so the step applies an empty one
	order        []string // the names of all steps
	destroysNew  bool     // a rollback destroys the scroll, since the undone release has brought it

	run            *severalRun // set for golem plan
	isLast         bool        // set for a command that changes the host
	followsChanges bool        // an earlier step may have changed the host
	state          rollout.ScrollState
	earlier        []string // the scrolls that change the host first, until those have run
	waitsBecause   string
	hasChanges     bool         // the first plan has changes
	shown          *shownPlan   // nil unless a person has approved the run
	json           bytes.Buffer // the output of plan --json
	failures       []apply.HostFailure
	code           command.ExitCode
	hasBegun       bool // the step may have changed the host
	hasRevision    bool // the step has left a revision, or its recovery will
}

func (s *step) name() string {
	if s.Name == "" {
		return s.Path
	}
	return s.Name
}

// leaver returns the name of a scroll that has left the host's list, or "". s may be nil.
func (s *step) leaver() string {
	if s == nil || !s.isLeaving {
		return ""
	}
	return s.Name
}

// A severalRun implements rollout.Scrolls for this host.
type severalRun struct {
	env    *command.Env
	loader *load.Loader // has read the inventory and the pipes
	steps  []*step
	// plan and apply do one step's work, with env set up for that step.
	plan, apply func(context.Context, *step) error

	hasPrinted  bool
	hasConflict bool  // the scrolls contradict each other, which one step has reported for all
	fatal       error // a usage error or an interrupt, which ends the whole command
}

// findSeveral returns the run for this host's scrolls, if the command takes several from the inventory, and otherwise nil.
func findSeveral(ctx context.Context, pl *planner) (*severalRun, error) {
	if pl.env.Job != nil || pl.opts.upgrade.enabled || pl.env.Global.Name != "" {
		return nil, nil
	}
	listed, err := pl.loader.LocalScrolls(ctx)
	if err != nil {
		return nil, nil //nolint:nilerr // the ordinary command meets the same error, and also tells golem status and on_failure
	}
	run := &severalRun{env: pl.env, loader: pl.loader}
	if err := run.addLeavers(ctx, pl.opts, listed); err != nil {
		return nil, err
	}
	hasLeaver := len(run.steps) > 0 || (len(listed) < 2 && pl.mayRollBackLeaver())
	if len(listed) < 2 && !hasLeaver {
		return nil, nil
	}
	if len(listed) == 0 { // the host has only its one "scroll" left
		path, _, _ := pl.loader.LocalScroll(ctx) // the step meets any error again
		listed = []fleet.Scroll{{Path: path}}
	}
	if pl.opts.choice() != nil && !pl.opts.rollback {
		return nil, load.SeveralScrollsError("a run with --target or --exclude", "this host", listed)
	}
	for _, s := range rollout.InOrder(listed, pl.opts.isUndo()) {
		run.steps = append(run.steps, &step{Scroll: s})
	}
	return run, pl.loader.BufferPipes()
}

// mayRollBackLeaver reports whether the command is a rollback in an inventory's directory, on a host that a scroll has left.
func (pl *planner) mayRollBackLeaver() bool {
	if !pl.opts.rollback || pl.env.Args.Present() || !pl.loader.IsInInventoryDir() {
		return false
	}
	past, err := command.QueryJournal(pl.env, func(journal *state.Reader) (*revisions.PastRuns, error) { return revisions.ReadPastRuns(journal, "") })
	return err == nil && past.HasLeaver() // the rollback reports a journal that cannot be read
}

// addLeavers adds a step for each scroll that has left the host's list.
func (run *severalRun) addLeavers(ctx context.Context, opts *plannerOptions, listed []fleet.Scroll) error {
	if !opts.appliesScroll() || opts.onlyLooks {
		return nil
	}
	leavers, err := run.loader.OpenList(ctx, listed)
	for _, name := range leavers {
		run.steps = append(run.steps, &step{Scroll: fleet.Scroll{Name: name}, isLeaving: true})
	}
	return err
}

func (run *severalRun) sequence(isSaved bool) rollout.Sequence[*step] {
	return rollout.Sequence[*step]{Work: run, Scrolls: run.steps, IsSaved: isSaved}
}

// State implements rollout.Scrolls.
func (*severalRun) State(s *step) rollout.ScrollState { return s.state }

// HasBegun implements rollout.Scrolls.
func (*severalRun) HasBegun(s *step) bool { return s.hasBegun }

// Plan implements rollout.Scrolls. A scroll without changes counts as Planned, too, because its run records its commit.
func (run *severalRun) Plan(ctx context.Context, s *step, earlier []*step) {
	for _, other := range earlier {
		if other.hasChanges || other.state == rollout.Stopped {
			s.earlier = append(s.earlier, other.name())
		}
	}
	err := run.do(ctx, s, run.plan)
	switch {
	case s.waitsBecause != "":
		s.state, s.hasChanges = rollout.Waiting, true
	case err != nil && s.code != command.ExitChanges:
		s.state = rollout.Stopped
	default:
		s.state = rollout.Planned
	}
}

// Apply implements rollout.Scrolls. A run on this host always plans anew, and approval.showAndAsk compares the plans.
func (run *severalRun) Apply(ctx context.Context, s *step, _ bool) {
	s.earlier, s.state = nil, rollout.Stopped
	switch err := run.do(ctx, s, run.apply); {
	case err == nil:
		s.state = rollout.Settled
	case errors.Is(err, errOtherScrollUnread):
		s.state = rollout.Planned
		run.Apply(ctx, run.steps[slices.IndexFunc(run.steps, func(other *step) bool { return scrolls.IsSameFile(other.Path, run.loader.List().Unread()) })], false)
	}
}

// errOtherScrollUnread keeps a step from changing the host, because another step is going to fail on a mistake in its scroll.
var errOtherScrollUnread = errors.New("another scroll of the host has a mistake")

// do calls work as if the command line named the step's scroll, and prints any error.
func (run *severalRun) do(ctx context.Context, s *step, work func(context.Context, *step) error) error {
	if run.fatal != nil {
		return run.fatal
	}
	if run.hasConflict {
		s.code = command.ExitFailure
		return s.code
	}
	s.order = nil
	for _, other := range run.steps {
		s.order = append(s.order, other.name())
	}
	defer run.enter(s)()
	err := run.env.ReopenHost() // an earlier scroll may have changed what the host has cached
	if err == nil {
		err = work(ctx, s)
	}
	for _, sentence := range run.env.Host.Unanswered.Take() { // the next step has another Host
		run.env.UI.Warn("golem: ", sentence)
	}
	switch code, isCode := errors.AsType[command.ExitCode](err); {
	case err == nil, errors.Is(err, errOtherScrollUnread):
	case isCode:
		s.code = code
	case errors.As(err, new(*command.UsageError)), command.ExitCodeOf(err) == command.ExitInterrupted:
		run.fatal = err
	default:
		redactor := run.env.UI.Redactor()
		run.hasConflict = errors.As(err, new(hostlist.ConflictError))
		s.code = command.ExitCodeOf(err)
		s.failures = append(s.failures, apply.HostFailure{Cause: redactor.RedactMessage(err.Error()), Hint: redactor.RedactMessage(phrases.HintOf(err))})
		run.env.UI.PrintError(err)
	}
	return err
}

// enter sets up the environment for a step. The returned function restores it.
func (run *severalRun) enter(s *step) (leave func()) {
	env := run.env
	spec, args, global := env.Spec, env.Args, env.Global
	switch {
	case run.loader.Inventory == nil: // the steps come from a plan file
		env.Args = command.Args{s.planFile}
	case s.Path == "":
		env.Args, env.Global.Name = command.Args{}, s.Name
	default:
		env.Args, env.Global.Inventory = command.Args{s.Path}, run.loader.Inventory.Path
	}
	if s.destroysNew {
		env.Spec = DestroyCommand()
	}
	env.Origin.Undoes = s.undoes
	return func() { env.Spec, env.Args, env.Global = spec, args, global }
}

// separate prints an empty line ahead of each scroll's text but the first.
func (run *severalRun) separate() error {
	isFirst := !run.hasPrinted
	run.hasPrinted = true
	if isFirst || run.env.UI.JSON || run.env.UI.Quiet {
		return nil
	}
	return run.env.UI.Printer().Printf("\n")
}

// notes returns the sentences that follow the plans.
func (run *severalRun) notes(appliesScroll bool) (notes []string) {
	if appliesScroll && !run.env.UI.Quiet {
		notes = run.loader.LocalNotes()
	}
	for _, s := range run.steps {
		if s.state == rollout.Waiting {
			notes = append(notes, "Note: "+fleet.WaitingText(s.name(), s.earlier, s.waitsBecause))
		}
	}
	return notes
}

// result returns the command's error. A failure after a change counts as partly done.
func (run *severalRun) result() error {
	if run.fatal != nil {
		return run.fatal
	}
	code, hasBegun := command.ExitOK, false
	for _, s := range run.steps {
		isFailure := s.code != command.ExitOK && s.code != command.ExitChanges
		switch {
		case isFailure && hasBegun && s.code != command.ExitInterrupted:
			code = command.ExitPartial
		case isFailure || code == command.ExitOK:
			code = s.code
		}
		hasBegun = hasBegun || s.hasBegun
	}
	if code == command.ExitOK {
		return nil
	}
	return code
}

func (run *severalRun) has(is func(*step) bool) bool { return slices.ContainsFunc(run.steps, is) }
