package commands

import (
	"context"
	"fmt"

	"github.com/urfave/cli/v3"

	"golem/apply"
	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/facts"
	"golem/reconcilers/port"
	"golem/state"
)

func (a *app) planCommand() *cli.Command {
	return &cli.Command{
		Name: "plan", Usage: "show what apply would do; change nothing", ArgsUsage: "[PATH]",
		Description: "--target and --exclude plan only a part. --out saves the plan, and\ngolem apply FILE applies exactly that, " +
			"without asking again.\nExit codes: 0 done (with --detailed-exitcode: no changes), 1 error,\n2 changes (only with " +
			"--detailed-exitcode), 130 interrupted.\nIf a leaf cannot be planned now, the plan names it, shows the rest, and " +
			"exits 1.",
		Flags: append([]cli.Flag{
			jsonFlag(), briefFlag(), verboseFlag(), showSensitiveFlag(), noObserveFlag(), noCacheFlag(), targetFlag(), excludeFlag(), ffOnlyFlag(),
			&cli.BoolFlag{Name: "destroy", Usage: "show what golem destroy would do"},
			&cli.StringFlag{Name: "out", Usage: "save the plan to `FILE`, for golem apply FILE"},
			&cli.BoolFlag{Name: "drift", Usage: "show what changed since the last apply, and where"},
			&cli.BoolFlag{Name: "html", Usage: "print a page for a browser"},
			&cli.BoolFlag{Name: "try", Usage: "run captured commands on a copy; show their changes"},
			&cli.BoolFlag{Name: "markdown", Usage: "print Markdown, for a comment on a pull request"},
			&cli.BoolFlag{Name: "detailed-exitcode", Usage: "exit 2 when there are changes"},
			&cli.BoolFlag{Name: "upgrade", Usage: "show what golem upgrade would do"},
		}, upgradeFlags()...),
		Action: a.act((*session).showPlan),
	}
}

// showPlan shows what apply would do, and saves it for --out.
func (s *session) showPlan(ctx context.Context) error {
	switch drift := s.Bool("drift"); {
	case drift && s.IsSet("out"):
		return misuse(s.Command, "--drift does not go with --out: it makes no plan to save")
	case drift:
		return s.showDrift(ctx)
	case s.Bool("html") && (s.Bool("json") || s.Bool("markdown")):
		return misuse(s.Command, "--html goes with neither --json nor --markdown")
	case s.Bool("markdown") && s.Bool("json"):
		return misuse(s.Command, "--markdown does not go with --json")
	}
	if p := s.unchanged(ctx); p != nil {
		return s.tellPlan(p)
	}
	g, err := s.goal(ctx, "plan", s.Bool("destroy"))
	if err == nil && g.destroy {
		err = s.checkLineage(ctx, g)
	}
	if err != nil {
		return err
	}
	// The key that seals a plan file comes first: to make one writes to the journal that the plan is of.
	var key plan.SealKey
	if s.IsSet("out") {
		if key, err = s.makeSealKey(ctx); err != nil {
			return err
		}
	}
	p, err := s.plan(ctx, g)
	if err == nil && s.Bool("try") {
		p, err = s.planTried(ctx, g, p)
	}
	if err == nil && !p.Empty() {
		err = s.reading(func(r *state.Reader) error { return s.annotate(ctx, r, g, p) })
	}
	if err == nil {
		err = ctx.Err()
	}
	if g.destroy && g.scroll != nil { // its glyphs only helped to read the journal
		g.scroll.Leaves, g.scroll.Files = nil, nil
	}
	if err == nil && s.IsSet("out") && len(p.Unplanned) == 0 {
		err = s.savePlan(s.String("out"), g, p, key)
	}
	if err != nil {
		return err
	}
	return s.tellPlan(p)
}

// tellPlan prints a plan as the flags say.
func (s *session) tellPlan(p *plan.Plan) (err error) {
	p.Paused = s.heededPause() // also of a plan with nothing to do
	switch {
	case s.Bool("json"):
		err = p.JSON(s.out)
	case s.Bool("html"):
		err = p.HTML(s.out)
	case s.Bool("markdown"):
		err = p.Markdown(s.out)
	default:
		if err = p.Text(s.printer()); err == nil && s.IsSet("out") && len(p.Unplanned) == 0 && s.job == nil {
			err = s.printer().Printf("Saved. To apply this plan, run: golem apply %s\n", plan.Printable(s.String("out")))
		}
	}
	if err == nil {
		err = p.Lacks()
	}
	if err == nil && s.Bool("detailed-exitcode") && !p.Empty() {
		return exitCode(exitChanges)
	}
	return err
}

// planTried runs the captured commands that a run would run, and plans again with what they changed. One that fails is
// told, and runs when the plan is applied: it may need what stands before it.
func (s *session) planTried(ctx context.Context, g goal, p *plan.Plan) (*plan.Plan, error) {
	journal, err := s.read()
	if err != nil {
		return nil, err
	}
	defer journal.Close()
	snap, err := s.snapshotFor(ctx, g, journal)
	if err != nil {
		return nil, err
	}
	w := port.NewWorld(s.host, journal)
	defer w.Close()
	w.SetRecords(snap.Records) // they say which files are managed, and which hold a secret
	w.Ledger = snap.Ledger
	tried := false
	for _, leaf := range p.Leaves {
		for _, t := range leaf.Turns {
			did, err := reconcilers.Try(ctx, w, []*port.Turn{t})
			if ctx.Err() != nil {
				return nil, ctx.Err()
			}
			if err != nil {
				s.print(fmt.Errorf("%w; apply runs it again", err))
			}
			tried = tried || did
		}
	}
	if !tried {
		return p, nil
	}
	return s.plan(ctx, g)
}

// plan works out what a run would do, and writes nothing.
func (s *session) plan(ctx context.Context, g goal) (*plan.Plan, error) {
	journal, err := s.read()
	if err != nil {
		return nil, err
	}
	defer journal.Close()
	snap, err := s.snapshotFor(ctx, g, journal)
	if err != nil {
		return nil, err
	}
	return s.planOn(ctx, g, journal, snap)
}

// planOn is plan with a journal that was read.
func (s *session) planOn(ctx context.Context, g goal, journal *state.Reader, snap *state.Snapshot) (*plan.Plan, error) {
	in := plan.Input{
		Context: ctx, Scroll: g.wanted(), Policies: g.policies, Lineage: g.lineage, Host: facts.Hostname(s.host), Snapshot: snap,
		NoObserve: s.Bool("no-observe"), Choice: s.choice(),
	}
	if g.scroll != nil {
		in.Source = g.scroll.Source
	}
	if g.back != nil {
		interrupted := snap.Dead != nil && snap.Dead.Run.Lineage == g.lineage
		t, err := apply.FindTarget(journal, g.lineage, *g.back, interrupted)
		if err != nil {
			return nil, err
		}
		collectFor(t.Scroll)
		in.Scroll, in.Back = t.Scroll, t.Back()
	}
	w := port.NewWorld(s.host, journal)
	defer w.Close()
	var err error
	if in.Scroll, err = plan.Expand(ctx, w, in.Scroll, in.Lineage, snap); err != nil {
		return nil, err
	}
	var p *plan.Plan
	part := plan.Part{Scroll: in.Scroll, Lineage: in.Lineage, Applied: snap.Applied, Choice: in.Choice}
	unplanned, err := plan.RetryWithoutUnavailable(ctx, part, func(choice *plan.Choice) (err error) {
		in.Choice, in.World = choice, port.NewWorld(s.host, journal)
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

// choice returns the part of the scroll that the flags name.
func (s *session) choice() *plan.Choice {
	if upgrades(s.Command) { // they name packages
		return nil
	}
	return plan.MakeChoice(s.StringSlice("target"), s.StringSlice("exclude"))
}
