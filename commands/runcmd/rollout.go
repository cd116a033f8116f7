package runcmd

import (
	"cmp"
	"context"

	"github.com/urfave/cli/v3"

	"golem/commands/command"
	"golem/commands/fleet"
	"golem/commands/remote"
	"golem/scrolls"
)

// rolloutOptions holds the flags that control how a run spreads over the hosts of --on.
type rolloutOptions struct {
	batches     command.BatchOptions
	rollbackAll bool
}

func (opts *rolloutOptions) flags() []cli.Flag {
	return append(opts.batches.Flags("apply to"), command.BoolFlag(&opts.rollbackAll, "rollback-all", "with --on, roll all hosts back if one fails"))
}

// hookOptions holds the flags that control the inventory's before and after hooks. golem plan has them too.
type hookOptions struct{ drainLast, noHooks bool }

func (opts *hookOptions) flags() []cli.Flag {
	return []cli.Flag{
		command.BoolFlag(&opts.drainLast, "drain-last", "with --on, also drain a group's last fit host"),
		command.BoolFlag(&opts.noHooks, "no-hooks", "with --on, run neither before nor after"),
	}
}

// scrollNeed returns how much of the scroll the controller has to load for each host.
func (opts *plannerOptions) scrollNeed(env *command.Env) remote.ScrollNeed {
	hostKnowsName := env.Global.Name != "" || (opts.rollback && !env.Args.Present())
	switch {
	case !env.Spec.TakesScroll, opts.upgrade.enabled && opts.isUndo() && hostKnowsName:
		return remote.NoScroll
	case opts.isUndo() && hostKnowsName:
		return remote.ScrollOnHost
	case opts.isUndo():
		return remote.ScrollName
	}
	return remote.WholeScroll
}

func (opts *plannerOptions) newFleet(ctx context.Context, env *command.Env, need remote.ScrollNeed) (*fleet.Fleet, error) {
	opts.fleetLoader = newPlanner(env, opts).loader
	f, err := remote.NewFleet(ctx, env, opts.fleetLoader, need)
	if err != nil {
		return f, err
	}
	f.Command.IsUndo, f.Command.IsUpgrade, f.DrainLast = opts.isUndo(), opts.upgrade.enabled, opts.hooks.drainLast
	f.Command.GuardsLogin = opts.appliesScroll()
	for _, h := range f.Hosts {
		h.SkipsHooks = opts.hooks.noHooks
	}
	if need == remote.WholeScroll {
		f.Notes = append(f.Notes, opts.fleetLoader.InventoryNotes(f.Hosts)...)
		remote.UseLists(f, opts.fleetLoader)
	}
	f.LoadOffline = func(m *scrolls.Member, path string) (*scrolls.Scroll, error) {
		o := opts.fleetLoader.OfflineOptions(ctx, m)
		o.Name = "" // --name would rename the scroll
		return scrolls.Load(path, o)
	}
	return f, nil
}

// newRollout returns the fleet for a command that changes the hosts. It checks the flags before any host is contacted.
func (opts *runOptions) newRollout(ctx context.Context, env *command.Env) (*fleet.Fleet, error) {
	flags := opts.rollout
	batch, maxFailures, err := flags.batches.Values(env)
	if err := cmp.Or(err, opts.checkConfirmWithin(env), opts.checkRebootFlags(env)); err != nil {
		return nil, err
	}
	need := opts.scrollNeed(env)
	if opts.planFile != "" {
		need = remote.ScrollInPlan
	}
	f, err := opts.newFleet(ctx, env, need)
	if err != nil {
		return nil, err
	}
	opts.fleetLoader.IsUnattended = opts.autoApprove
	f.Command.Unattended, f.Command.ConfirmWithin, f.Command.Reboots = opts.autoApprove, opts.confirmWithin.Value, opts.reboot.enabled
	f.Command.GuardsLogin, f.Command.HasVars = opts.appliesScroll() && !opts.confirmWithin.IsSet, len(env.Global.Vars) > 0
	for _, file := range env.Global.VarFiles {
		f.Command.Inputs = append(f.Command.Inputs, "--var-file", file)
	}
	f.Command.Inputs = append(f.Command.Inputs, env.Args.Slice()...)
	f.Batch, f.MaxFailures, f.RollbackAll, f.RebootTimeout = batch, maxFailures, flags.rollbackAll, opts.reboot.timeout
	if flags.rollbackAll { // --max-failures then defaults to 0
		f.MaxFailures = max(maxFailures, 0)
	}
	return f, nil
}

// applyRemote runs apply, destroy or upgrade on the hosts of --on.
func (opts *runOptions) applyRemote(ctx context.Context, env *command.Env) (err error) {
	if err := opts.checkJSONApproval(env); err != nil {
		return err
	}
	f, err := opts.newRollout(ctx, env)
	if opts.appliesScroll() {
		defer func() { noteRemoteApply(env, f, err) }()
	}
	if err != nil {
		return err
	}
	defer func() { opts.printOutdated(env, opts.fleetLoader, f.Outdated()) }()
	if opts.planFile == "" {
		return remote.ExitError(f.Apply(ctx))
	}
	if err := checkSavedPlanFlags(env); err != nil {
		return err
	}
	return remote.RunSavedPlan(ctx, f, opts.planFile, f.Apply)
}
