package runcmd

import (
	"context"
	"errors"
	"os"
	"slices"

	"github.com/urfave/cli/v3"

	"golem/apply"
	"golem/commands/command"
	"golem/internal/phrases"
	"golem/reconcilers/port"
	"golem/reconcilers/upgrade"
	"golem/scrolls"
	"golem/state"
)

type upgradeOptions struct {
	enabled                           bool // golem upgrade, or --upgrade
	security, full, autoremoveKernels bool
	restoresData                      bool // rollback --upgrade with --data or --data-from
}

func (opts *upgradeOptions) flags() []cli.Flag {
	return []cli.Flag{
		command.BoolFlag(&opts.security, "security", "take only versions of the security archives"),
		command.BoolFlag(&opts.full, "full", "also remove packages, as apt full-upgrade does"),
		command.BoolFlag(&opts.autoremoveKernels, "autoremove-kernels", "first remove the kernels that apt calls unused"),
	}
}

// UpgradeCommand defines golem upgrade.
func UpgradeCommand() *command.Spec {
	var opts runOptions
	opts.upgrade.enabled = true
	return &command.Spec{
		Name: "upgrade", Usage: "upgrade the host's packages, with a way back", ArgsUsage: "[PACKAGE…]",
		Description: "Updates apt's lists, shows the plan, asks, and upgrades. Then it restarts the\nservices that use replaced files, and " +
			"runs all checks. A host that is worse than\nbefore is rolled back. golem rollback --upgrade does that later.\n" +
			"--target and --exclude take names of packages, with * for any text.\nExit codes are those of apply.",
		Flags:   slices.Concat(opts.upgrade.flags(), opts.commonFlags(), opts.reboot.flags(), []cli.Flag{opts.againFlag(), opts.noCacheFlag(), opts.noCheckpointFlag()}),
		Prepare: opts.prepareUpgrade, Run: opts.runUpgrade, RunRemote: opts.applyRemote,
	}
}

func (opts *runOptions) runUpgrade(ctx context.Context, env *command.Env) error {
	r := newRunner(env, opts)
	return r.supervise(ctx, func(ctx context.Context) error {
		g, err := opts.upgradeGoalAsRoot(env)
		if err != nil {
			return err
		}
		return r.execute(ctx, g)
	})
}

// prepareUpgrade validates the command line of an upgrade. For any other run, it rejects the upgrade-only flags.
func (opts *plannerOptions) prepareUpgrade(env *command.Env) error {
	if !opts.upgrade.enabled {
		return env.RejectFlags("--%s goes with --upgrade", "security", "full", "autoremove-kernels")
	}
	env.Spec.TakesScroll = false // the arguments are packages
	err := env.RejectFlags("--%s does not go with an upgrade, which is of the whole host and needs no scroll",
		"name", "var", "var-file", "destroy", "drift", "try", "out", "to")
	packages := slices.Concat(env.Args.Slice(), opts.targets, opts.excludes)
	switch {
	case err != nil:
		return err
	case env.Global.Root != "":
		return env.Usagef("--root does not go with an upgrade: packages need a running host")
	case opts.rollback && len(packages) > 0:
		return env.Usagef("--upgrade rolls back the whole of the newest upgrade, so it takes no argument, --target or --exclude")
	case slices.Contains(packages, ""):
		return env.Usagef("the name of a package is empty; perhaps a variable in it is not set")
	}
	return nil
}

func (opts *runOptions) upgradeGoalAsRoot(env *command.Env) (goal, error) {
	if os.Geteuid() != 0 {
		return goal{}, phrases.WithHint("upgrade: only root can change packages", "run golem with sudo")
	}
	return opts.upgradeGoal(env, opts.reboot.enabled)
}

// upgradeGoal returns the goal of golem upgrade, plan --upgrade and rollback --upgrade.
func (opts *plannerOptions) upgradeGoal(env *command.Env, withReboot bool) (g goal, err error) {
	g = goal{command: "upgrade", lineage: port.UpgradeLineage}
	request := upgrade.Wish{
		Security: opts.upgrade.security, Full: opts.upgrade.full, Reboots: withReboot, Kept: scrolls.DefaultUpgrades,
		Packages: slices.Concat(env.Args.Slice(), opts.targets), Excluded: opts.excludes,
	}
	if opts.rollback {
		g.command, request.Back, request.OnlyNewest = apply.CommandRollbackUpgrade, true, env.Job != nil
	}
	if opts.rollback && !opts.upgrade.restoresData { // with data, the checkpoints decide which upgrade is rolled back
		if request.Number, err = upgradeToRollBack(env); err != nil {
			return g, err
		}
	}
	settings, err := env.HostSettings()
	if err != nil {
		return g, err
	}
	request.Settings, request.AutoremoveKernels = settings.Upgrade, opts.upgrade.autoremoveKernels
	if env.Job != nil {
		request.FailedSources = env.Job.FailedSources()
	}
	if settings.Upgrades > 0 {
		request.Kept = settings.Upgrades
	}
	policies, err := env.HostPolicies()
	g.scroll = upgrade.Scroll(request, policies[""])
	return g, err
}

// upgradeToRollBack returns the number of the newest upgrade. An interrupted upgrade that recovery is about to undo has
// no number yet, so the result is 0. This keeps the previous upgrade from being rolled back as well.
func upgradeToRollBack(env *command.Env) (int64, error) {
	snap, err := env.Snapshot()
	if err != nil {
		return 0, err
	}
	steps := snap.Owed
	if snap.Dead != nil {
		steps = slices.Concat(steps, snap.Dead.Steps)
	}
	for _, step := range steps {
		switch was, err := upgrade.ReadStep(step); {
		case err != nil:
			return 0, err
		case was != nil && step.Status == state.Done && was.WhyItStays() != nil: // recovery keeps this upgrade
		case was != nil:
			return was.Number, nil
		}
	}
	all, err := upgrade.InSnapshot(snap)
	switch {
	case err != nil:
		return 0, err
	case len(all) > 0:
		return all[len(all)-1].Number, nil
	case snap.Revision(port.UpgradeLineage) == 0:
		return 0, errors.New("roll back the upgrade: golem has not upgraded this host")
	}
	return 0, phrases.WithHint("roll back the upgrade: no upgrade is left whose originals golem has",
		"golem history lists the upgrades; retention { upgrades = N } in "+env.SettingsPath()+" keeps more of them")
}

// errUpgradeLineage rejects the use of port.UpgradeLineage, under which upgrades are journaled, as a scroll's name.
var errUpgradeLineage = phrases.WithHint(port.UpgradeLineage+" is no scroll, but the host's upgrades", "golem rollback --upgrade rolls the newest one back")

// finishIncompleteUpgrade ends an upgrade that succeeded but had to skip some apt sources or packages. It runs the
// on_failure hook before any reboot. Under --on the host counts as done, and the controller exits 3.
func (r *runner) finishIncompleteUpgrade(ctx context.Context, reboot *reboot) error {
	r.notifyFailureHook(ctx, command.ExitPartial)
	if err := reboot.startIfDue(ctx); err != nil || r.env.Job != nil {
		return err
	}
	return notifiedError{command.ExitPartial}
}
