package commands

import (
	"context"
	"errors"
	"os"
	"slices"

	"github.com/urfave/cli/v3"

	"golem/apply"
	"golem/reconcilers"
	"golem/reconcilers/facts"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// upgradeFlags say which versions an upgrade takes.
func upgradeFlags() []cli.Flag {
	return []cli.Flag{
		&cli.BoolFlag{Name: "security", Usage: "take only versions of the security archives"},
		&cli.BoolFlag{Name: "full", Usage: "also remove packages, as apt full-upgrade does"},
		&cli.BoolFlag{Name: "autoremove-kernels", Usage: "first remove the kernels that apt calls unused"},
	}
}

func (a *app) upgradeCommand() *cli.Command {
	return &cli.Command{
		Name: "upgrade", Usage: "upgrade the host's packages, with a way back", ArgsUsage: "[PACKAGE…]",
		Description: "Updates apt's lists, shows the plan, asks, and upgrades. Then it restarts the\nservices that use replaced files, and " +
			"runs all checks. A host that is worse than\nbefore is rolled back. golem rollback --upgrade does that later.\n" +
			"--target and --exclude take names of packages, with * for any text.\nExit codes are those of apply.",
		Flags: slices.Concat(upgradeFlags(), runFlags(), rebootFlags(), []cli.Flag{againFlag(), noCacheFlag()}),
		Action: a.withFailureHook(func(s *session, ctx context.Context) error {
			g, err := s.upgradeGoal()
			if err != nil {
				return err
			}
			return s.enact(ctx, g)
		}),
	}
}

// upgrades reports whether a command line is about an upgrade of the host or its way back, and so about no scroll.
func upgrades(c *cli.Command) bool { return c.Name == "upgrade" || c.Bool("upgrade") }

// checkUpgradeFlags refuses the flags that do not go with an upgrade, or go only with one.
func checkUpgradeFlags(c *cli.Command) error {
	isBack := c.Name == "rollback"
	if !upgrades(c) {
		for _, flag := range []string{"security", "full", "autoremove-kernels"} {
			if c.IsSet(flag) {
				return misuse(c, "--%s goes with --upgrade", flag)
			}
		}
		return nil
	}
	refused := []string{"name", "var", "var-file", "destroy", "drift", "try", "out", "to"}
	for _, flag := range refused {
		if c.IsSet(flag) {
			return misuse(c, "--%s does not go with an upgrade, which is of the whole host and needs no scroll", flag)
		}
	}
	switch {
	case c.IsSet("root"):
		return misuse(c, "--root does not go with an upgrade: packages need a running host")
	case isBack && (c.Args().Present() || c.IsSet("target") || c.IsSet("exclude")):
		return misuse(c, "--upgrade rolls back the whole of the newest upgrade, so it takes no argument, --target or --exclude")
	case slices.Contains(slices.Concat(c.Args().Slice(), c.StringSlice("target"), c.StringSlice("exclude")), ""):
		return misuse(c, "the name of a package is empty; perhaps a variable in it is not set")
	}
	return nil
}

// upgradeGoal returns the goal of golem upgrade, plan --upgrade and rollback --upgrade.
func (s *session) upgradeGoal() (g goal, err error) {
	g = goal{command: "upgrade", lineage: port.UpgradeLineage}
	if s.Name != "plan" && os.Geteuid() != 0 {
		return g, port.WithHint("upgrade: only root can change packages", "run golem with sudo")
	}
	wish := reconcilers.UpgradeWish{
		Security: s.Bool("security"), Full: s.Bool("full"), Reboots: s.Bool("reboot"), Kept: scrolls.DefaultUpgrades,
		Packages: slices.Concat(s.Args().Slice(), s.StringSlice("target")), Excluded: s.StringSlice("exclude"),
	}
	if s.Name == "rollback" {
		g.command, wish.Back, wish.OnlyNewest = apply.CommandRollbackUpgrade, true, s.job != nil
		if wish.Number, err = s.newestUpgrade(); err != nil {
			return g, err
		}
	}
	settings, err := scrolls.ReadHostSettings(s.hostPolicy(), facts.Of(s.host))
	if err != nil {
		return g, err
	}
	wish.Settings, wish.AutoremoveKernels = settings.Upgrade, s.Bool("autoremove-kernels")
	if s.job != nil {
		wish.FailedSources = s.job.FailedSources()
	}
	if settings.Upgrades > 0 {
		wish.Kept = settings.Upgrades
	}
	policies, err := scrolls.HostPolicy(s.hostPolicy(), facts.Of(s.host))
	g.scroll = reconcilers.UpgradeScroll(wish, policies[""])
	return g, err
}

// newestUpgrade returns the number of the upgrade to take back. It is 0 if that was interrupted: recovery takes it back, and the one
// before it has to stay.
func (s *session) newestUpgrade() (int64, error) {
	snap, err := s.snapshot()
	if err != nil {
		return 0, err
	}
	steps := snap.Owed
	if snap.Dead != nil {
		steps = slices.Concat(steps, snap.Dead.Steps)
	}
	for _, step := range steps {
		switch was, err := reconcilers.ReadUpgrade(step); {
		case err != nil:
			return 0, err
		case was != nil && step.Status == state.Done && was.WhyItStays() != nil: // recovery keeps this upgrade
		case was != nil:
			return was.Number, nil
		}
	}
	all, err := reconcilers.Upgrades(snap)
	switch {
	case err != nil:
		return 0, err
	case len(all) > 0:
		return all[len(all)-1].Number, nil
	case snap.Revision(port.UpgradeLineage) == 0:
		return 0, errors.New("roll back the upgrade: golem has not upgraded this host")
	}
	return 0, port.WithHint("roll back the upgrade: no upgrade is left whose originals golem has",
		"golem history lists the upgrades; retention { upgrades = N } in "+s.hostPolicy()+" keeps more of them")
}

// errUpgradesAreNoScroll refuses a command for scrolls that names the lineage of upgrades.
var errUpgradesAreNoScroll = port.WithHint(port.UpgradeLineage+" is no scroll, but the host's upgrades", "golem rollback --upgrade rolls the newest one back")

// endWithoutSources ends an upgrade that is done, though some sources failed: on_failure hears of them, and then the host reboots as
// usual. In a rollout the host counts as done, and the other machine exits 3.
func (s *session) endWithoutSources(ctx context.Context, reboot *reboot) error {
	failed := s.tellFailure(ctx, exitCode(exitPartial))
	if err := reboot.begin(ctx); err != nil || s.job != nil {
		return err
	}
	return toldError{failed}
}

// A toldError is a failure that on_failure has heard of.
type toldError struct{ error }

func (e toldError) Unwrap() error { return e.error }
