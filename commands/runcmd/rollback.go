package runcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v3"

	"golem/apply/revisions"
	"golem/commands/command"
	"golem/commands/fleet"
	"golem/commands/fleet/notes"
	"golem/commands/load"
	"golem/commands/remote"
	"golem/internal/phrases"
	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

type rollbackOptions struct {
	runOptions
	to, commit, dataFrom command.Optional[string]
	data                 bool
}

// RollbackCommand defines golem rollback.
func RollbackCommand() *command.Spec {
	var opts rollbackOptions
	opts.rollback = true
	return &command.Spec{
		Name: "rollback", Usage: "roll back to an earlier revision", ArgsUsage: "[PATH]",
		Description: "Shows the plan and asks for approval first. Without --to it undoes the newest\nrelease, skipping repairs, " +
			"rollbacks and what they undid. After a failed run\nthat changed nothing, it does so only at a terminal. The scroll is " +
			"that of\nPATH, of --name, of the current directory, or the only one in use. Its files do\nnot change: the next apply of " +
			"them brings the newer version back.\nData stays as it is, except with --data or --data-from. Those keep the\npresent data as a new checkpoint, and take only whole leaves in --target.\nExit codes are those of apply.",
		Flags: slices.Concat([]cli.Flag{
			command.OptionalFlag(&opts.to, "to", "roll back to `REV`, as golem history has it: 4, or web@4"),
			command.OptionalFlag(&opts.commit, "commit", "undo only the release of `COMMIT`, like HEAD"),
			command.BoolFlag(&opts.data, "data", "also restore the checkpoint from before that release"),
			command.OptionalFlag(&opts.dataFrom, "data-from", "restore data and code from before `REV`, like 4 or c7"),
			command.BoolFlag(&opts.upgrade.enabled, "upgrade", "roll back the newest upgrade of packages instead"),
		}, opts.commonFlags(), opts.reboot.flags()),
		TakesScroll: true, OnForgottenSudo: command.Warn,
		Prepare: opts.checkFlags, Run: opts.run, RunRemote: opts.runRemote,
	}
}

func (opts *rollbackOptions) restoresData() bool { return opts.data || opts.dataFrom.IsSet }

func (opts *rollbackOptions) checkFlags(env *command.Env) error {
	if opts.restoresData() {
		err := env.RejectFlags("--data and --data-from do not go with --%s: the data and all its code are restored together",
			"to", "commit", "exclude", "no-observe", "confirm-within", "reboot", "rollback-all")
		if err != nil {
			return err
		}
	}
	switch {
	case !opts.commit.IsSet:
	case opts.commit.Value == "":
		return env.Usagef("--commit needs a commit, like HEAD")
	case opts.to.IsSet, opts.upgrade.enabled:
		return env.RejectFlags("--commit does not go with --%s", "to", "upgrade")
	}
	return opts.prepareUpgrade(env)
}

// selection returns the flags that choose the release. It resolves --commit in the clone of PATH, or else of dir.
func (opts *rollbackOptions) selection(ctx context.Context, env *command.Env, dir string) (revisions.Selection, error) {
	commit, err := fleet.ResolveCommit(ctx, opts.commit.Value, fleet.ScrollDir(cmp.Or(env.Args.First(), dir)), ".")
	return revisions.Selection{Commit: commit, Choice: opts.choice()}, err
}

func (opts *rollbackOptions) run(ctx context.Context, env *command.Env) error {
	if err := opts.checkJSONApproval(env); err != nil {
		return err
	}
	r := newRunner(env, &opts.runOptions)
	controllerChoseRevision := env.Job != nil && env.Job.IsPlainRollback
	r.isPlainRollback = !opts.upgrade.enabled && !opts.restoresData() && (!opts.to.IsSet || controllerChoseRevision)
	if r.isPlainRollback {
		switch several, err := findSeveral(ctx, r.planner); {
		case err != nil:
			return err
		case several != nil:
			return opts.rollBackSeveral(ctx, several, r)
		}
	}
	return opts.rollBack(ctx, r)
}

// rollBack rolls back one scroll, or an upgrade.
func (opts *rollbackOptions) rollBack(ctx context.Context, r *runner) error {
	env := r.env
	return r.supervise(ctx, func(ctx context.Context) error {
		setGCPace(gcPace{minGrowth: growthWhileLoading})
		g, whyNot, err := opts.chooseGoal(ctx, r)
		if err != nil {
			return err
		}
		if g.policies, err = env.HostPolicies(); err != nil {
			env.UI.PrintError(err) // a broken golem.hcl must not block the rollback that would repair it
		}
		if whyNot != "" {
			err = r.reportNothingToUndo(g.lineage, whyNot)
		} else {
			err = r.execute(ctx, g)
		}
		if err != nil {
			return err
		}
		if isSilent := env.UI.Quiet && !env.UI.JSON && !r.report.Ran(); isSilent && len(r.report.Notes) > 0 {
			env.UI.Warn("golem: ", strings.Join(r.report.Notes, " "))
		}
		return nil
	})
}

// chooseGoal is like findGoal, and also chooses the release if the user gave no --to. whyNot is set if the rollback
// must change nothing.
func (opts *rollbackOptions) chooseGoal(ctx context.Context, r *runner) (g goal, whyNot string, err error) {
	selection, err := opts.selection(ctx, r.env, ".")
	if err != nil {
		return g, "", err
	}
	g, err = opts.findGoal(ctx, r.env, r.planner.loader)
	isUnattendedPlain := r.isPlainRollback && selection.Commit == "" && !r.canOffer()
	doesNotLoad := errors.As(err, new(*scrolls.Diagnostics)) || errors.Is(err, errDirDoesNotLoad)
	switch {
	case isUnattendedPlain && doesNotLoad && r.hasApplyFailed(""):
		return g, notes.FailedApplyText + " " + notes.GoFurtherText("", ""), nil
	case err != nil || !r.isPlainRollback:
		return g, "", err
	case opts.to.IsSet: // the controller of --on has chosen
		g.chosenAt = r.env.Job.ChosenAt
	default:
		if whyNot, err = r.chooseRelease(&g, selection); err != nil {
			return g, "", err
		}
	}
	err = r.excludeUndoneKeys(&g)
	return g, whyNot, err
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
	if f.Command.Selection, err = opts.selection(ctx, env, f.Dir); err != nil {
		return err
	}
	if opts.restoresData() && len(f.Hosts) != 1 {
		return env.Usagef("--data and --data-from take one host, since each host has its own checkpoints; --on names %d", len(f.Hosts))
	}
	f.Command.UndoesNewestRun, f.Call = !opts.to.IsSet && !opts.restoresData(), newCall(env)
	return remote.ExitError(f.Apply(ctx))
}

// isRevision reports whether word looks like a revision, such as 4 or web@4.
func isRevision(word string) bool {
	_, err := strconv.Atoi(word[strings.LastIndex(word, "@")+1:])
	return err == nil
}

// findGoal determines which scroll to roll back, and to which revision.
func (opts *rollbackOptions) findGoal(ctx context.Context, env *command.Env, loader *load.Loader) (goal, error) {
	opts.upgrade.restoresData = opts.restoresData()
	if opts.upgrade.enabled && !opts.restoresData() {
		return opts.upgradeGoalAsRoot(env)
	}
	g := goal{command: "rollback", lineage: env.Global.Name, rollbackTo: &revisions.Back{WithData: opts.restoresData(), Choice: opts.choice()}}
	flag, given, revision := "--to", opts.to, &g.rollbackTo.To
	if opts.dataFrom.IsSet {
		flag, given, revision = "--data-from", opts.dataFrom, &g.rollbackTo.DataFrom
	}
	to := given.Value
	if name, rev, ok := strings.Cut(to, "@"); ok {
		if g.lineage != "" && g.lineage != name {
			return g, env.Usagef("%s %s is not a revision of %s", flag, to, g.lineage)
		}
		g.lineage, to = name, rev
	}
	if opts.dataFrom.IsSet && checkpoint.IsID(to) {
		g.rollbackTo.DataID = to
	} else if given.IsSet {
		n, err := strconv.Atoi(to)
		if err != nil || n < 1 {
			return g, env.Usagef("%s %q is not a revision: write a number, or NAME@NUMBER", flag, given.Value)
		}
		*revision = n
	}
	if opts.upgrade.enabled {
		if g.lineage != "" && g.lineage != port.UpgradeLineage {
			return g, env.Usagef("%s %s is not a revision of an upgrade", flag, given.Value)
		}
		upgrade, err := opts.upgradeGoalAsRoot(env)
		upgrade.rollbackTo = g.rollbackTo
		return upgrade, err
	}
	if env.Args.Present() {
		if g.lineage != "" {
			return g, env.Usagef("use either --name or the path of a scroll, not both")
		}
		scroll, err := loader.LoadForName(ctx)
		if path := env.Args.First(); errors.Is(err, fs.ErrNotExist) && isRevision(path) {
			return g, env.Usagef("there is no scroll %s; to roll back to that revision, write --to %[1]s", path)
		}
		if err != nil {
			return g, load.WithNameHint(err, "rollback")
		}
		g.lineage = scroll.Name
	}
	if g.lineage != "" {
		return g, nil
	}
	var err error
	g.lineage, err = defaultScroll(ctx, env, loader)
	return g, err
}

var errDirDoesNotLoad = errors.New("the current directory does not load as one scroll; golem validate says why")

// defaultScroll returns the scroll of a rollback that names none: that of the current directory, or the only one in use.
func defaultScroll(ctx context.Context, env *command.Env, loader *load.Loader) (string, error) {
	var snap *state.Snapshot
	candidates, err := command.QueryJournal(env, func(journal *state.Reader) (_ revisions.Candidates, err error) {
		if snap, err = journal.Outline(); err != nil {
			return nil, err
		}
		return revisions.ReadCandidates(journal, snap)
	})
	if err != nil {
		return "", err
	}
	only, err := candidates.ForRollback(snap)
	hasOthers := slices.ContainsFunc(slices.Collect(maps.Keys(snap.Lineages)), func(name string) bool { return name != only && name != port.UpgradeLineage })
	if len(candidates) == 0 || !hasOthers {
		return only, err
	}
	switch here, loadErr := loader.LoadForName(ctx); {
	case loadErr == nil && candidates.Has(here.Name):
		return here.Name, nil
	case loadErr == nil && snap.Revision(here.Name) > 0: // either scroll may be meant
		return "", phrases.WithHint(
			fmt.Sprintf("roll back: the scroll of this directory, %s, is destroyed", here.Name),
			fmt.Sprintf("--name %s rolls back the newest release; --name %s undoes the destroy", candidates[0].Name, here.Name),
		)
	case err == nil, loadErr == nil, errors.Is(loadErr, scrolls.ErrNoScroll):
		return only, err
	case errors.As(loadErr, new(*scrolls.Diagnostics)):
		return "", errors.Join(errDirDoesNotLoad, err)
	default:
		return "", errors.Join(loadErr, err)
	}
}
