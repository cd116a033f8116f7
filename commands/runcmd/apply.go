// Package runcmd implements the commands that plan or change a host.
//
// Each of them first builds a goal: a scroll, nothing (destroy), an earlier revision (rollback), or upgraded packages.
// golem plan hands the goal to a planner, which writes nothing. The others hand it to a runner. One apply goes:
//
//	runner.supervise           runner.go     honours a pause; afterwards records the result and calls on_failure
//	  runner.runBetweenBackups interlock.go  keeps backups off; after a wait for one, it begins again
//	    runner.apply           apply.go      answers from the plan cache, or loads the scroll
//	      runner.execute       runner.go     locks the journal, calls apply.Run, prints the report
//	        approval.approve   approve.go    called back by apply.Run: shows the plan and asks
//
// For a host with several scrolls, several.go runs these once for each scroll.
//
// The options of the commands that change the host are in apply.go, and those shared with plan in planner.go.
package runcmd

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/urfave/cli/v3"

	"golem/commands/command"
	"golem/commands/load"
	"golem/plan"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// runOptions holds the flags of the commands that change the host.
type runOptions struct {
	plannerOptions
	autoApprove, noRepeat, again, pull bool
	confirmWithin                      command.Optional[time.Duration]
	reboot                             rebootOptions
	rollout                            rolloutOptions
	planFile                           string // the argument of apply, if it is a saved plan
}

// commonFlags returns the flags that apply, destroy, rollback and upgrade share.
func (opts *runOptions) commonFlags() []cli.Flag {
	return slices.Concat([]cli.Flag{
		command.JSONFlag(), command.QuietFlag(), command.BriefFlag(), command.VerboseFlag(), command.ShowSensitiveFlag(),
		opts.autoApproveFlag(), opts.noObserveFlag(), opts.confirmWithinFlag(), opts.targetFlag(), opts.excludeFlag(),
	}, opts.rollout.flags(), opts.hooks.flags())
}

func (opts *runOptions) autoApproveFlag() cli.Flag {
	return command.AutoApproveFlag(&opts.autoApprove, "apply without asking for approval")
}

func (opts *runOptions) againFlag() cli.Flag {
	return command.BoolFlag(&opts.again, "again", "repeat a change that was rolled back")
}

func (opts *runOptions) confirmWithinFlag() cli.Flag {
	return &cli.DurationFlag{
		Name: "confirm-within", Usage: "roll back unless confirmed within `TIME`; 0: never",
		HideDefault: true, Action: opts.confirmWithin.Set,
	}
}

// ApplyCommand defines golem apply.
func ApplyCommand() *command.Spec {
	var opts runOptions
	return &command.Spec{
		Name: "apply", Usage: "change the host to match the scroll, after you approve the plan", ArgsUsage: "[PATH | PLANFILE]",
		Description: "Shows the plan, asks for approval, and applies it. Without a terminal it needs\n--auto-approve. " +
			"That refuses a commit older than the applied one, and skips a\ncommit that somebody has rolled back.\n" +
			"With --on, one host of each group changes first, and a new login confirms a run\nthat may lock you out.\nExit codes: 0 " +
			"done, 1 error and nothing changed, 3 partly done: a leaf was\nrolled back or could not be undone, 4 another run " +
			"is using the journal, or the\nhost is paused, 5 the saved plan is out of date, 130 interrupted.",
		Flags: slices.Concat(opts.commonFlags(), opts.reboot.flags(), []cli.Flag{
			command.BoolFlag(&opts.noRepeat, "no-repeat", "leave out every change that was rolled back"),
			command.BoolFlag(&opts.pull, "pull", "update containers to the newest images of their tags"),
			opts.againFlag(), opts.noCacheFlag(), opts.ffOnlyFlag(), opts.noCheckpointFlag(),
		}),
		TakesScroll: true, CreatesSecretKey: true,
		Prepare: opts.detectPlanFile, Run: opts.runApply, RunRemote: opts.applyRemote,
	}
}

// DestroyCommand defines golem destroy.
func DestroyCommand() *command.Spec {
	opts := runOptions{plannerOptions: plannerOptions{destroy: true}}
	return &command.Spec{
		Name: "destroy", Usage: "undo everything that a scroll did", ArgsUsage: "[PATH]",
		Description: "Shows the plan and asks for approval first. With --name it needs no scroll file.\nExit codes are those of apply.",
		Flags:       opts.commonFlags(), TakesScroll: true, OnForgottenSudo: command.Warn,
		Run: opts.runApply, RunRemote: opts.applyRemote,
	}
}

func (opts *runOptions) detectPlanFile(env *command.Env) error {
	if plan.IsSaved(env.Args.First()) {
		opts.planFile = env.Args.First()
	}
	return nil
}

func (opts *runOptions) runApply(ctx context.Context, env *command.Env) error {
	env.Host.PullsImages = opts.pull
	r := newRunner(env, opts)
	several, end, err := opts.findSeveral(ctx, r.planner)
	switch {
	case err != nil:
		r.noteLocalApply(err)
		return err
	case several == nil:
		err := r.applyAndAdvise(ctx)
		if hasShownPlan := r.report == nil || r.report.Plan == nil || !r.report.Plan.Empty(); !hasShownPlan {
			printStrays(env, r.planner.loader)
		}
		return err
	}
	defer end()
	return opts.applySeveral(ctx, several)
}

// printStrays names the scrolls that stay on this host although its list lacks them, if no plan has done so.
func printStrays(env *command.Env, loader *load.Loader) {
	if env.UI.Quiet || env.UI.JSON {
		return
	}
	for _, note := range loader.StrayNotes() {
		_ = env.UI.WarnIfPrintFailed(env.UI.Printer().Say("%s", plan.Printable(note)))
	}
}

// findSeveral returns the run for several scrolls of the inventory or of the plan file, or nil. Call end after that run.
func (opts *runOptions) findSeveral(ctx context.Context, pl *planner) (run *severalRun, end func(), err error) {
	if opts.planFile == "" {
		run, err = findSeveral(ctx, pl)
		return run, func() {}, err
	}
	if pl.env.Job != nil || pl.env.Args.Len() > 1 {
		return nil, nil, nil
	}
	return openSeveral(pl, opts.planFile)
}

// applyAndAdvise applies or destroys one scroll, and prints the advice that follows the report.
func (r *runner) applyAndAdvise(ctx context.Context) error {
	env, opts := r.env, r.opts
	hasRestored := port.WatchRestores()
	err := r.supervise(ctx, r.apply)
	r.noteLocalApply(err)
	if r.report != nil && r.report.Ran() && hasRestored() {
		err = cmp.Or(err, r.showRestoreAdvice())
	}
	opts.printOutdated(env, r.planner.loader, r.outdated)
	printShared(env, r.shared)
	return err
}

// apply applies a scroll or a saved plan, or destroys a scroll.
func (r *runner) apply(ctx context.Context) error {
	if r.opts.planFile != "" {
		return r.applySavedPlan(ctx)
	}
	if r.opts.allowsCache(r.env) {
		if p := r.cache.lookup(ctx); p != nil {
			return r.reportNoChanges(p)
		}
		r.cache.startTracing()
	}
	g, err := r.planner.loadGoal(ctx)
	if err != nil {
		return err
	}
	if unread := r.planner.loader.List().Unread(); r.opts.step != nil && unread != "" && !scrolls.IsSameFile(unread, r.opts.step.Path) {
		return errOtherScrollUnread
	}
	if err := r.checkLostEntry(g.desiredScroll()); err != nil {
		return err
	}
	if r.shared, err = findInherited(r.env, g); err != nil {
		return err
	}
	return r.execute(ctx, g)
}

func (opts *runOptions) isUnattended() bool { return opts.autoApprove || opts.planFile != "" }

func (opts *runOptions) checkJSONApproval(env *command.Env) error {
	if env.UI.JSON && !opts.isUnattended() {
		return env.Usagef("--json cannot ask for approval; add --auto-approve")
	}
	return nil
}

// allowsCache reports whether this apply may end early on a cached empty plan. It returns false if ending early would
// skip --reboot, --confirm-within or a usage error.
func (opts *runOptions) allowsCache(env *command.Env) bool {
	hasLaterStep := opts.reboot.enabled || opts.mustBeConfirmed()
	return !hasLaterStep && opts.checkJSONApproval(env) == nil && opts.isCacheable(env)
}
