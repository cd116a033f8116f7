package runcmd

import (
	"context"
	"fmt"

	"github.com/urfave/cli/v3"

	"golem/apply"
	"golem/apply/revisions"
	"golem/commands/command"
	"golem/commands/fleet"
	"golem/commands/load"
	"golem/plan"
	"golem/reconcilers/port"
	"golem/reconcilers/system/facts"
	"golem/reconcilers/upgrade"
	"golem/scrolls"
	"golem/state"
)

// plannerOptions holds the flags that determine a plan. Both golem plan and the commands that change the host use them.
type plannerOptions struct {
	hooks              hookOptions
	destroy            bool // golem destroy, or --destroy
	rollback           bool // golem rollback
	upgrade            upgradeOptions
	noObserve, noCache bool
	ffOnly             command.Optional[bool]
	noCheckpoint       bool
	targets, excludes  []string

	onlyLooks bool // golem graph, or plan --drift

	fleetLoader *load.Loader // set by newFleet
	step        *step        // set if the command works on one of this host's several scrolls
}

func (opts *plannerOptions) noObserveFlag() cli.Flag {
	return command.BoolFlag(&opts.noObserve, "no-observe", "do not look for changes on the host")
}

func (opts *plannerOptions) noCacheFlag() cli.Flag {
	return command.BoolFlag(&opts.noCache, "no-cache", "look at everything, even if nothing has changed")
}

func (opts *plannerOptions) noCheckpointFlag() cli.Flag {
	return command.BoolFlag(&opts.noCheckpoint, "no-checkpoint", "update without copying the data first")
}

func (opts *plannerOptions) ffOnlyFlag() cli.Flag {
	return &cli.BoolFlag{Name: "ff-only", Usage: "refuse a checkout that lacks the commit last applied", Action: opts.ffOnly.Set}
}

func (opts *plannerOptions) targetFlag() cli.Flag {
	return command.StringsFlag(&opts.targets, "target", "include only `WHAT`: a key, a pattern of keys, or a leaf")
}

func (opts *plannerOptions) excludeFlag() cli.Flag {
	return command.StringsFlag(&opts.excludes, "exclude", "leave out `WHAT`; both flags may be repeated")
}

// choice returns the part of the scroll that --target and --exclude select, or nil for all of it.
func (opts *plannerOptions) choice() *plan.Choice {
	if opts.upgrade.enabled { // for an upgrade, the flags name packages
		return nil
	}
	return plan.MakeChoice(opts.targets, opts.excludes)
}

func (opts *plannerOptions) isUndo() bool { return opts.destroy || opts.rollback }

// appliesScroll reports whether the goal is the user's scroll, rather than an undo or an upgrade.
func (opts *plannerOptions) appliesScroll() bool { return !opts.isUndo() && !opts.upgrade.enabled }

// A goal is the state that a run brings the host to.
type goal struct {
	command    string                    // the command's name in golem history
	lineage    string                    // the scroll's name
	scroll     *scrolls.Scroll           // nil if none was loaded
	policies   map[string]scrolls.Policy // used if there is no desired scroll
	destroy    bool
	rollbackTo *revisions.Back // nil unless the run is a rollback
	notes      []string        // messages to add to a rollback's plan
	chosenAt   int             // the newest revision when golem chose rollbackTo; 0 if the user chose it

	isTry, isLiveTry bool // golem try, and its --live

	// These are set only when a plan file is applied.
	saved    *plan.Saved
	expected *apply.Saved // the plan recomputed at apply time must match this
}

// desiredScroll returns the scroll that the host should match, or nil for a destroy.
func (g goal) desiredScroll() *scrolls.Scroll {
	if g.destroy {
		return nil
	}
	return g.scroll
}

// A planner loads goals and computes plans without changing the host.
type planner struct {
	env    *command.Env
	opts   *plannerOptions
	loader *load.Loader
	clone  fleet.Clone // the last result of readCheckout, which plan --out saves

	isUnreviewed bool // the plan is applied before anybody has read it
}

func newPlanner(env *command.Env, opts *plannerOptions) *planner {
	if env.Host != nil {
		env.Host.SkipsCheckpoints = opts.noCheckpoint
	}
	loader := load.New(env)
	loader.Choice = opts.choice()
	return &planner{env: env, opts: opts, loader: loader}
}

// loadGoal loads the scroll that the command line names, and returns the goal. A destroy with --name needs no scroll.
func (pl *planner) loadGoal(ctx context.Context) (goal, error) {
	if pl.opts.upgrade.enabled {
		return pl.opts.upgradeGoal(pl.env, false)
	}
	g := goal{command: pl.env.Spec.Name, lineage: pl.env.Global.Name, destroy: pl.opts.destroy}
	var err error
	if g.destroy && g.lineage != "" {
		setGCPace(gcPace{minGrowth: growthAfterLoading})
		g.policies, err = pl.env.HostPolicies()
		return g, err
	}
	loadScroll := func(ctx context.Context) (*scrolls.Scroll, error) {
		return pl.loader.LoadListed(ctx, pl.opts.step.leaver())
	}
	if g.destroy {
		loadScroll = pl.loader.LoadForName
	}
	setGCPace(gcPace{minGrowth: growthWhileLoading})
	if g.scroll, err = loadScroll(ctx); err != nil {
		if g.destroy {
			return g, load.WithNameHint(err, g.command)
		}
		return g, pl.loader.AddHint(err)
	}
	paceGCForScroll(g.scroll)
	g.lineage, g.policies = g.scroll.Name, g.scroll.Policies
	return g, detectLostEntry(pl.env, g.desiredScroll())
}

// checkLineage validates g's scroll name. It rejects the name reserved for upgrades, and a default name taken by a
// scroll in another directory. It also refuses to destroy or roll back a scroll that was never applied, since that
// would only create an empty journal.
func (pl *planner) checkLineage(ctx context.Context, g goal) error {
	if g.lineage == port.UpgradeLineage && !pl.opts.upgrade.enabled {
		return errUpgradeLineage
	}
	var snap *state.Snapshot
	err := pl.env.WithReader(func(r *state.Reader) (err error) {
		if snap, err = r.Names(); err != nil {
			return err
		}
		return pl.checkScrollName(ctx, r, g, snap)
	})
	if err != nil {
		return err
	}
	mustExist := g.rollbackTo != nil || (g.destroy && !pl.hasSiblings()) // a first run may have stopped before this scroll
	if mustExist && snap.Lineages[g.lineage] == nil {
		return command.NeverAppliedError(g.command, g.lineage, snap)
	}
	return nil
}

// openSnapshot reads the journal's state for planning g, and checks the scroll's name against it.
// The caller closes the journal.
func (pl *planner) openSnapshot(ctx context.Context, g goal) (*state.Reader, *state.Snapshot, error) {
	journal, err := pl.env.OpenReader()
	if err != nil {
		return nil, nil, err
	}
	if g.scroll != nil {
		journal.Expect(g.scroll.Glyphs())
	}
	snap, err := journal.Snapshot()
	if err == nil {
		err = pl.checkScrollName(ctx, journal, g, snap)
	}
	if err != nil {
		journal.Close()
		return nil, nil, err
	}
	return journal, snap, nil
}

// plan computes the changes that a run would make. It takes no lock and writes nothing.
func (pl *planner) plan(ctx context.Context, g goal) (*plan.Plan, error) {
	journal, snap, err := pl.openSnapshot(ctx, g)
	if err != nil {
		return nil, err
	}
	defer journal.Close()
	return pl.planFromSnapshot(ctx, g, journal, snap)
}

func (pl *planner) planFromSnapshot(ctx context.Context, g goal, journal *state.Reader, snap *state.Snapshot) (*plan.Plan, error) {
	in := plan.Input{
		Context: ctx, Scroll: g.desiredScroll(), Policies: g.policies, Lineage: g.lineage, Host: facts.Hostname(pl.env.Host), Snapshot: snap,
		NoObserve: pl.opts.noObserve, Choice: pl.opts.choice(), History: journal, FollowsPlans: pl.followsPlans(),
	}
	if g.scroll != nil {
		in.Source = g.scroll.Source
	}
	if err := pl.addTargetAndList(&in, g, journal); err != nil {
		return nil, err
	}
	snap = in.Snapshot
	if g.lineage == port.UpgradeLineage && g.scroll != nil {
		blocks, err := apply.UpgradeBlocks(journal, g.scroll.Policies[""].Timeout)
		if err != nil {
			return nil, err
		}
		if in.Scroll, err = upgrade.WithBlocks(g.scroll, blocks, false); err != nil {
			return nil, err
		}
	}
	w := port.NewWorld(pl.env.Host, journal)
	defer w.Close()
	var err error
	if in.Scroll, err = plan.Expand(ctx, w, in.Scroll, in.Lineage, snap); err != nil {
		return nil, err
	}
	var p *plan.Plan
	part := plan.Part{Scroll: in.Scroll, Lineage: in.Lineage, Applied: snap.Applied, Choice: in.Choice}
	unplanned, err := plan.RetryWithoutUnavailable(ctx, part, func(choice *plan.Choice) (err error) {
		in.Choice, in.World = choice, port.NewWorld(pl.env.Host, journal)
		defer in.World.Close()
		p, err = plan.Make(in)
		return err
	})
	if err != nil {
		return nil, err
	}
	p.Lack(unplanned)
	return p, nil
}

// addTargetAndList gives the input of a plan the target of a rollback, and the host's other scrolls.
func (pl *planner) addTargetAndList(in *plan.Input, g goal, journal *state.Reader) (err error) {
	var target *revisions.Target
	if snap := in.Snapshot; g.rollbackTo != nil {
		interrupted := snap.Dead != nil && snap.Dead.Run.Lineage == g.lineage
		if target, err = apply.FindTargetOn(pl.env.Host, journal, g.lineage, *g.rollbackTo, interrupted); err != nil {
			return err
		}
		paceGCForScroll(target.Scroll)
		in.Scroll, in.Back = target.Scroll, target.Back()
	}
	if g.rollbackTo != nil || g.destroy {
		in.List, err = revisions.Undo{Order: pl.undoOrder(), Undoes: pl.env.Origin.Undoes}.List(journal, in.Snapshot, g.lineage, target)
	} else if in.Scroll != nil {
		in.List = in.Scroll.List
	}
	in.Snapshot = plan.AfterHandOvers(in.Snapshot, in.List)
	return err
}

// planWithTrials implements plan --try. It runs p's captured command glyphs on a copy of the host, and plans again with
// their changes. A glyph's failure is printed but not fatal: the glyph may depend on changes not yet applied.
func (pl *planner) planWithTrials(ctx context.Context, g goal, p *plan.Plan) (*plan.Plan, error) {
	journal, snap, err := pl.openSnapshot(ctx, g)
	if err != nil {
		return nil, err
	}
	defer journal.Close()
	w := port.NewWorld(pl.env.Host, journal)
	defer w.Close()
	w.SetRecords(snap.Records) // so that plan.Try knows which files are managed, and which hold secrets
	w.Ledger = snap.Ledger
	tried := false
	for _, leaf := range p.Leaves {
		for _, t := range leaf.Turns {
			did, err := plan.Try(ctx, w, []*port.Turn{t})
			if ctx.Err() != nil {
				return nil, ctx.Err()
			}
			if err != nil {
				pl.env.UI.PrintError(fmt.Errorf("%w; apply runs it again", err))
			}
			tried = tried || did
		}
	}
	if !tried {
		return p, nil
	}
	return pl.plan(ctx, g)
}
