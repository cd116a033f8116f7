package runcmd

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v3"

	"golem/apply"
	"golem/commands/internal/command"
	"golem/commands/internal/load"
	"golem/commands/internal/remote"
	"golem/plan"
	"golem/scrolls"
	"golem/state"
)

type rollbackOptions struct {
	runOptions
	to command.Optional[string]
}

// RollbackCommand defines golem rollback.
func RollbackCommand() *command.Spec {
	var opts rollbackOptions
	opts.rollback = true
	return &command.Spec{
		Name: "rollback", Usage: "roll back to an earlier revision", ArgsUsage: "[PATH]",
		Description: "Shows the plan and asks for approval first. Without --to it undoes the newest\nrelease, skipping repairs, " +
			"rollbacks and what they undid. After a failed run\nthat changed nothing, it does so only at a terminal. The scroll is " +
			"that of\nPATH, of --name, the only one, or that of the current directory. Its files do\nnot change: the next apply of " +
			"them brings the newer version back.\nExit codes are those of apply.",
		Flags: slices.Concat([]cli.Flag{
			command.OptionalFlag(&opts.to, "to", "roll back to `REV`, as golem history has it: 4, or web@4"),
			command.BoolFlag(&opts.upgrade.enabled, "upgrade", "roll back the newest upgrade of packages instead"),
		}, opts.commonFlags(), opts.reboot.flags()),
		TakesScroll: true, OnForgottenSudo: command.Warn,
		Prepare: opts.prepareUpgrade, Run: opts.run, RunRemote: opts.runRemote,
	}
}

func (opts *rollbackOptions) run(ctx context.Context, env *command.Env) error {
	r := newRunner(env, &opts.runOptions)
	return r.supervise(ctx, func(ctx context.Context) error {
		setGCPace(gcPace{minGrowth: growthWhileLoading})
		g, err := opts.findGoal(ctx, env, r.planner.loader)
		if err != nil {
			return err
		}
		if g.policies, err = env.HostPolicies(); err != nil {
			env.UI.PrintError(err) // a broken golem.hcl must not block the rollback that would repair it
		}
		r.isPlainRollback = g.rollbackTo != nil && (!opts.to.IsSet || (env.Job != nil && env.Job.IsPlainRollback))
		if isAtTerminal := env.Job == nil && !opts.isUnattended() && env.UI.CanAsk(); isAtTerminal && r.isPlainRollback {
			if err := offerEarlierRelease(env, &g); err != nil {
				return err
			}
		}
		if err := r.execute(ctx, g); err != nil {
			return err
		}
		if isSilent := env.UI.Quiet && !env.UI.JSON && !r.report.Ran(); isSilent && len(r.report.Notes) > 0 {
			env.UI.Warn("golem: ", strings.Join(r.report.Notes, " "))
		}
		return nil
	})
}

// offerEarlierRelease handles a rollback after a failed run that changed nothing: it makes g undo the release applied
// before that run. Call it only if a person will approve the plan.
func offerEarlierRelease(env *command.Env, g *goal) error {
	return env.WithReader(func(journal *state.Reader) error {
		past, err := apply.ReadPastRuns(journal, g.lineage)
		if choice := apply.ChooseRollback([]*apply.PastRuns{past}, nil); choice.Failed != nil && choice.Release[0].Before > 0 {
			g.rollbackTo.To, g.notes = choice.Release[0].Before, []string{choice.FailureNote("")}
		}
		return err
	})
}

// describeRollback lists in p.Notes the undone revisions that have a git commit or were applied by another user.
func describeRollback(env *command.Env, journal historyReader, p *plan.Plan) error {
	undone, err := apply.UndoneRevisions(journal, p.Name, p.Back)
	var texts []string
	for _, rev := range undone {
		if rev.Run.Checkout.Commit != "" || env.UserOf(rev.Run) != env.UserOf(env.NewRun("", nil)) {
			texts = append(texts, describeRevision(env, rev))
		}
	}
	if len(texts) > 0 {
		p.Notes = append(p.Notes, "This rolls back "+strings.Join(slices.Compact(texts), "; and ")+".")
	}
	return err
}

func (opts *rollbackOptions) runRemote(ctx context.Context, env *command.Env) error {
	switch err := opts.checkJSONApproval(env); {
	case err != nil:
		return err
	case opts.upgrade.enabled && opts.rollout.rollbackAll:
		return env.Usagef("--rollback-all does not go with --upgrade: only a new upgrade undoes the rollback of one")
	case env.Global.Name != "" && env.Args.Present():
		return env.Usagef("use either --name or the path of a scroll, not both")
	}
	f, err := opts.newRollout(ctx, env)
	if err != nil {
		return err
	}
	f.Command.UndoesNewestRun = !opts.to.IsSet
	return remote.ExitError(f.Apply(ctx))
}

// isRevision reports whether word looks like a revision, such as 4 or web@4.
func isRevision(word string) bool {
	_, err := strconv.Atoi(word[strings.LastIndex(word, "@")+1:])
	return err == nil
}

// findGoal determines which scroll to roll back, and to which revision.
func (opts *rollbackOptions) findGoal(ctx context.Context, env *command.Env, loader *load.Loader) (goal, error) {
	if opts.upgrade.enabled {
		return opts.upgradeGoalAsRoot(env)
	}
	g := goal{command: "rollback", lineage: env.Global.Name, rollbackTo: &apply.Back{}}
	to := opts.to.Value
	if name, rev, ok := strings.Cut(to, "@"); ok {
		if g.lineage != "" && g.lineage != name {
			return g, env.Usagef("--to %s is not a revision of %s", to, g.lineage)
		}
		g.lineage, to = name, rev
	}
	if opts.to.IsSet {
		n, err := strconv.Atoi(to)
		if err != nil || n < 1 {
			return g, env.Usagef("--to %q is not a revision: write a number, or NAME@NUMBER", opts.to.Value)
		}
		g.rollbackTo.To = n
	}
	if env.Args.Present() {
		if g.lineage != "" {
			return g, env.Usagef("use either --name or the path of a scroll, not both")
		}
		scroll, err := loader.LoadWithoutData(ctx)
		if path := env.Args.First(); errors.Is(err, fs.ErrNotExist) && isRevision(path) {
			return g, env.Usagef("there is no scroll %s; to roll back to that revision, write --to %[1]s", path)
		}
		if err != nil {
			return g, errors.Join(err, load.UnknownNameError("rollback"))
		}
		g.lineage = scroll.Name
	}
	if g.lineage != "" {
		return g, nil
	}
	snap, err := env.SnapshotWithoutGlyphs()
	if err != nil {
		return g, err
	}
	g.lineage, err = apply.OnlyLineage(snap)
	if err != nil && len(snap.Lineages) > 1 {
		if here, lerr := loader.LoadWithoutData(ctx); lerr == nil && snap.Lineages[here.Name] != nil {
			g.lineage, err = here.Name, nil
		} else if lerr != nil && !errors.Is(lerr, scrolls.ErrNoScroll) {
			err = errors.Join(lerr, err)
		}
	}
	return g, err
}
