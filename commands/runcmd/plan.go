package runcmd

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"

	"github.com/urfave/cli/v3"

	"golem/apply/revisions"
	"golem/commands/command"
	"golem/commands/fleet"
	"golem/commands/remote"
	"golem/plan"
	"golem/plan/firstboot"
	"golem/scrolls"
	"golem/state"
)

type planOptions struct {
	plannerOptions
	out                                          command.Optional[string]
	drift, try, html, markdown, detailedExitCode bool
}

// PlanCommand defines golem plan.
func PlanCommand() *command.Spec {
	var opts planOptions
	return &command.Spec{
		Name: "plan", Usage: "show what apply would do; change nothing", ArgsUsage: "[PATH]",
		Description: "--target and --exclude plan only a part. --out saves the plan, and\ngolem apply FILE applies exactly that, " +
			"without asking again.\nExit codes: 0 done (with --detailed-exitcode: no changes), 1 error,\n2 changes (only with " +
			"--detailed-exitcode), 130 interrupted.\nIf a leaf cannot be planned now, the plan names it, shows the rest, and " +
			"exits 1.",
		Flags: slices.Concat([]cli.Flag{
			command.JSONFlag(), command.BriefFlag(), command.VerboseFlag(), command.ShowSensitiveFlag(),
			opts.noObserveFlag(), opts.noCacheFlag(), opts.targetFlag(), opts.excludeFlag(), opts.ffOnlyFlag(), opts.noCheckpointFlag(),
			command.BoolFlag(&opts.destroy, "destroy", "show what golem destroy would do"),
			command.OptionalFlag(&opts.out, "out", "save the plan to `FILE`, for golem apply FILE"),
			command.BoolFlag(&opts.drift, "drift", "show what changed since the last apply, and where"),
			command.BoolFlag(&opts.html, "html", "print a page for a browser"),
			command.BoolFlag(&opts.try, "try", "run captured commands on a copy; show their changes"),
			command.BoolFlag(&opts.markdown, "markdown", "print Markdown, for a comment on a pull request"),
			command.BoolFlag(&opts.detailedExitCode, "detailed-exitcode", "exit 2 when there are changes"),
			command.BoolFlag(&opts.upgrade.enabled, "upgrade", "show what golem upgrade would do"),
		}, opts.upgrade.flags(), opts.hooks.flags()),
		TakesScroll: true, OnForgottenSudo: command.Warn,
		Prepare: opts.prepare, Run: opts.run, RunRemote: opts.runRemote,
	}
}

func (opts *planOptions) prepare(env *command.Env) error {
	env.Spec.CreatesSecretKey = opts.out.IsSet // a saved plan is applied with the secrets that it holds
	return opts.prepareUpgrade(env)
}

func (opts *planOptions) run(ctx context.Context, env *command.Env) error {
	switch {
	case opts.drift && opts.out.IsSet:
		return env.Usagef("--drift does not go with --out: it makes no plan to save")
	case opts.drift:
	case opts.html && (env.UI.JSON || opts.markdown):
		return env.Usagef("--html goes with neither --json nor --markdown")
	case opts.markdown && env.UI.JSON:
		return env.Usagef("--markdown does not go with --json")
	}
	opts.onlyLooks = opts.drift
	pl := newPlanner(env, &opts.plannerOptions)
	switch several, err := findSeveral(ctx, pl); {
	case err != nil:
		return err
	case several != nil:
		return opts.planSeveral(ctx, several)
	}
	return opts.planScroll(ctx, pl)
}

// planScroll implements golem plan for one scroll.
func (opts *planOptions) planScroll(ctx context.Context, pl *planner) error {
	env := pl.env
	if opts.drift {
		return opts.showDrift(ctx, pl)
	}
	if p := opts.cachedPlan(ctx, pl); p != nil {
		return opts.printPlan(pl, p)
	}
	g, err := pl.loadGoal(ctx)
	if err != nil {
		return pl.unlessLoadWaits(ctx, err)
	}
	if g.destroy {
		if err := pl.checkLineage(ctx, g); err != nil {
			return err
		}
	}
	shared, err := findInherited(env, g)
	if err != nil {
		return err
	}
	defer printShared(env, shared)
	// Create the key for plan files before planning: creating it changes the journal on which the plan is based.
	var key plan.SealKey
	if opts.out.IsSet {
		if key, err = ensureSealKey(ctx, env); err != nil {
			return err
		}
	}
	p, err := pl.plan(ctx, g)
	if pl.waits(g, p, err) {
		return opts.printWaitingPlan(pl, p)
	}
	if err == nil && opts.try {
		p, err = pl.planWithTrials(ctx, g, p)
	}
	if err == nil && !p.Empty() {
		err = env.WithReader(func(r *state.Reader) error { return pl.annotate(ctx, r, g, p) })
		err = cmp.Or(err, pl.previewLoginGuard(ctx, g, p))
		if env.Job != nil {
			env.Job.Outcome.HasChanges = true
			env.Job.RecordMigrations(p)
		} else if opts.step != nil {
			opts.step.hasChanges = true
		}
	}
	err = cmp.Or(err, ctx.Err())
	if g.destroy && g.scroll != nil { // free the glyphs: a destroy needed them only to read the journal faster
		g.scroll.Leaves, g.scroll.Files = nil, nil
	}
	if err == nil && opts.out.IsSet && len(p.Unplanned) == 0 {
		err = pl.savePlan(ctx, opts.out.Value, g, p, key)
	}
	if err != nil {
		return err
	}
	return opts.printPlan(pl, p)
}

// printWaitingPlan prints the part of a waiting scroll that could be planned. p is nil if there is none.
func (opts *planOptions) printWaitingPlan(pl *planner, p *plan.Plan) error {
	if pl.env.Job != nil {
		pl.env.Job.Outcome.HasChanges = true
	}
	if p == nil {
		return nil
	}
	return opts.writePlan(pl, p)
}

// jsonOutput returns the writer for a JSON document. Those of several scrolls go into one document.
func (opts *planOptions) jsonOutput(env *command.Env) io.Writer {
	if opts.step != nil {
		return &opts.step.json
	}
	return env.UI.Stdout
}

func (opts *planOptions) cachedPlan(ctx context.Context, pl *planner) *plan.Plan {
	if opts.out.Value != "" || !opts.isCacheable(pl.env) {
		return nil
	}
	return newPlanCache(pl).lookup(ctx)
}

// printPlan calls writePlan, and returns the command's error or exit code.
func (opts *planOptions) printPlan(pl *planner, p *plan.Plan) error {
	err := cmp.Or(opts.writePlan(pl, p), p.Lacks())
	if err == nil && opts.detailedExitCode && !p.Empty() {
		return command.ExitChanges
	}
	return err
}

// writePlan prints p in the chosen format.
func (opts *planOptions) writePlan(pl *planner, p *plan.Plan) error {
	env := pl.env
	p.Paused = opts.effectivePause(env) // annotate was skipped if the plan is empty
	pl.addInventoryNotes(p)
	if p.HasBreaks() && p.Empty() { // a plan runs no check
		p.Notes = append(p.Notes, "An earlier run broke a check. While that check fails, an apply exits 3. golem status has the ways on.")
	}
	if err := opts.step.separate(); err != nil {
		return err
	}
	switch {
	case env.UI.JSON:
		return p.JSON(opts.jsonOutput(env))
	case opts.html:
		return p.HTML(env.UI.Stdout)
	case opts.markdown:
		return p.Markdown(env.UI.Stdout)
	}
	err := p.Text(env.UI.Printer())
	isOnlyPlan := env.Job == nil && opts.step == nil
	wasSaved := opts.out.IsSet && len(p.Unplanned) == 0
	if err == nil && wasSaved && isOnlyPlan {
		err = env.UI.Printer().Printf("Saved. To apply this plan, run: golem apply %s\n", plan.Printable(opts.out.Value))
	}
	return err
}

func (opts *planOptions) runRemote(ctx context.Context, env *command.Env) error {
	if opts.out.IsSet && opts.out.Value == "" {
		return env.Usagef("--out is empty; perhaps a variable in it is not set")
	}
	need := opts.scrollNeed(env)
	if need == remote.WholeScroll && opts.drift && env.Global.Name != "" {
		need = remote.OptionalScroll
	}
	f, err := opts.newFleet(ctx, env, need)
	if err != nil {
		return err
	}
	f.SaveTo = opts.out.Value
	if opts.html { // if --markdown is set too, the remote golem reports the conflict
		f.Command.Format = fleet.HTML
	} else if opts.markdown {
		f.Command.Format = fleet.Markdown
	}
	return remote.ExitError(f.Plan(ctx))
}

// showDrift implements plan --drift: it prints the changes to the host and to the scroll since the current revision.
// With --name and no scroll, it compares only the host.
func (opts *planOptions) showDrift(ctx context.Context, pl *planner) error {
	env := pl.env
	if err := env.RejectFlags("--drift does not go with --%s", "destroy", "html", "markdown", "no-observe"); err != nil {
		return err
	}
	d, err := opts.findDrift(ctx, pl)
	if err := cmp.Or(err, ctx.Err()); err != nil {
		return err
	}
	if err := opts.step.separate(); err != nil {
		return err
	}
	if env.UI.JSON {
		err = d.JSON(opts.jsonOutput(env))
	} else {
		err = d.Text(env.UI.Printer())
	}
	if err == nil && opts.detailedExitCode && !d.Empty() {
		return command.ExitChanges
	}
	return err
}

func (opts *planOptions) findDrift(ctx context.Context, pl *planner) (*plan.Drift, error) {
	if p := opts.cachedPlan(ctx, pl); p != nil { // nothing to do means no drift
		return plan.CompareDrift(p, p), nil
	}
	g, err := pl.loadGoal(ctx)
	if name := pl.env.Global.Name; errors.Is(err, scrolls.ErrNoScroll) && name != "" {
		g, err = goal{command: "plan", lineage: name}, nil
	}
	if err != nil {
		return nil, err
	}
	return pl.computeDrift(ctx, g)
}

// computeDrift compares two plans: one towards the current revision, and one towards the scroll.
func (pl *planner) computeDrift(ctx context.Context, g goal) (*plan.Drift, error) {
	journal, snap, err := pl.openSnapshot(ctx, g)
	if err != nil {
		return nil, err
	}
	defer journal.Close()
	hostPlan, err := pl.planCurrentRevision(ctx, g, journal, snap)
	if err != nil {
		return nil, err
	}
	var scrollPlan *plan.Plan
	if g.scroll != nil {
		if scrollPlan, err = pl.planFromSnapshot(ctx, g, journal, snap); err != nil {
			return nil, err
		}
		err = scrollPlan.Lacks()
	}
	return plan.CompareDrift(hostPlan, scrollPlan), cmp.Or(hostPlan.Lacks(), err)
}

// PlanRepair returns the plan that would bring the host back to a scroll's current revision. Its changes are the drift.
func PlanRepair(ctx context.Context, env *command.Env, name string, journal *state.Reader, snap *state.Snapshot) (*plan.Plan, error) {
	env.Host.SkipsCommits = true
	return newPlanner(env, &plannerOptions{}).planCurrentRevision(ctx, goal{lineage: name}, journal, snap)
}

// PlanFirstApply plans a scroll's newest revision together with the glyphs that wait for the first apply after the boot.
func PlanFirstApply(ctx context.Context, env *command.Env, name string, journal *state.Reader, snap *state.Snapshot, waiting []firstboot.Waiting) (*plan.Plan, error) {
	t, err := revisions.FindTarget(journal, name, revisions.Back{To: snap.Revision(name)}, false)
	if err != nil {
		return nil, err
	}
	if err := firstboot.Complete(t.Scroll, waiting); err != nil {
		return nil, err
	}
	env.Host.SkipsCommits = true
	return newPlanner(env, &plannerOptions{}).planFromSnapshot(ctx, goal{lineage: name, scroll: t.Scroll}, journal, snap)
}

// planCurrentRevision plans towards the newest revision of g's lineage, or towards the empty scroll if there is none.
func (pl *planner) planCurrentRevision(ctx context.Context, g goal, journal *state.Reader, snap *state.Snapshot) (*plan.Plan, error) {
	current := goal{lineage: g.lineage, policies: g.policies}
	if newest := snap.Revision(g.lineage); newest != 0 {
		t, err := revisions.FindTarget(journal, g.lineage, revisions.Back{To: newest}, false)
		if err != nil {
			return nil, err
		}
		current.scroll = t.Scroll
		t.UseAppliedMarks(snap.Applied)
		paceGCForScroll(t.Scroll)
	} else if g.scroll == nil {
		return nil, command.NeverAppliedError("plan", g.lineage, snap)
	}
	return pl.planFromSnapshot(ctx, current, journal, snap)
}

type graphOptions struct {
	plannerOptions
	format string
}

// GraphCommand defines golem graph.
func GraphCommand() *command.Spec {
	var opts graphOptions
	return &command.Spec{
		Name: "graph", Usage: "draw the scroll with its planned changes", ArgsUsage: "[PATH]",
		Description: "mermaid shows in Markdown on GitHub and GitLab; dot is for Graphviz.",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "format", Usage: "`mermaid` or dot", Value: string(plan.Mermaid), HideDefault: true, Destination: &opts.format},
			opts.noObserveFlag(), command.BoolFlag(&opts.destroy, "destroy", "draw what destroy would do"),
		},
		TakesScroll: true, ReadOnly: true, Run: opts.run, RunRemote: opts.runRemote,
	}
}

func (opts *graphOptions) run(ctx context.Context, env *command.Env) error {
	format := plan.GraphFormat(opts.format)
	if format != plan.Mermaid && format != plan.Dot {
		return env.Usagef("--format is mermaid or dot, not %q", string(format))
	}
	opts.onlyLooks = true
	pl := newPlanner(env, &opts.plannerOptions)
	switch several, err := findSeveral(ctx, pl); {
	case err != nil:
		return err
	case several != nil:
		return opts.graphSeveral(ctx, several)
	}
	return opts.draw(ctx, pl)
}

func (opts *graphOptions) draw(ctx context.Context, pl *planner) error {
	g, err := pl.loadGoal(ctx)
	if err != nil {
		return err
	}
	p, err := pl.plan(ctx, g)
	if err != nil {
		return err
	}
	return cmp.Or(p.Graph(pl.env.UI.Stdout, plan.GraphFormat(opts.format)), p.Lacks())
}

func (opts *graphOptions) runRemote(ctx context.Context, env *command.Env) error {
	f, err := opts.newFleet(ctx, env, opts.scrollNeed(env))
	if err != nil {
		return err
	}
	return remote.ExitError(f.Forward(ctx))
}
