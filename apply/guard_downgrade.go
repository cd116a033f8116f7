package apply

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/port"
	"golem/reconcilers/verify/checks"
)

// A rollback only reports the checks that it breaks. The exception is an old version of a package that fails on migrated
// data: its leaf is undone, so that the host ends on the version that can run (docs/design/checkpoints.md).

const unitCheckPrefix = "unit:"

// downgradedServices returns the services that a leaf restarts in an older version, unless a later trigger restarts them again.
func downgradedServices(p *plan.Plan, leaf string) (services []port.StartedUnit) {
	eachChangingTurn(p, func(of string, t *port.Turn) {
		at := slices.IndexFunc(t.Changes, func(c port.Change) bool { return c.Effect == "downgrade" })
		if of != leaf || at < 0 {
			return
		}
		for _, u := range t.Units {
			awaitsOtherLeaf := slices.ContainsFunc(p.Due, func(d plan.Due) bool { return d.Resource == u.Unit && (d.Leaf != leaf || d.Late) })
			if u.Do == "restart" && !awaitsOtherLeaf {
				services = append(services, port.StartedUnit{Key: t.Changes[at].Key, Unit: u.Unit})
			}
		}
	})
	return services
}

// checkDowngrades returns an error if a service has stopped working because a rollback's leaf has downgraded its package.
func (g *healthGuard) checkDowngrades(ctx context.Context, leaf string) error {
	if g.baseline == nil || g.plan.Back == 0 {
		return nil
	}
	var own []string
	for _, u := range downgradedServices(g.plan, leaf) {
		own = append(own, unitCheckPrefix+u.Unit)
	}
	if len(own) == 0 {
		return nil
	}
	defer g.events.beginActivity(Activity{Leaf: leaf, What: "checking that the old version runs"})()
	worse := slices.DeleteFunc(slices.Clone(g.compare(ctx, false)), func(f checks.Failure) bool { return !slices.Contains(own, f.Check) })
	if len(worse) == 0 {
		return nil
	}
	return &brokenChecksError{broken: worse} // the undo names the way back
}

// judgeUpgradeRollback returns the error for the checks that the rollback of an upgrade has broken. The old versions stay,
// unless they may fail because of their data.
func (g *healthGuard) judgeUpgradeRollback(worse []checks.Failure) error {
	rollback := upgradeOf(g.plan)
	stopsService := slices.ContainsFunc(worse, func(f checks.Failure) bool { return strings.HasPrefix(f.Check, unitCheckPrefix) })
	movesData := slices.ContainsFunc(g.plan.Leaves[0].Turns[0].Changes, func(c port.Change) bool { return port.MovesData(g.host, c.Key) })
	if rollback.WayBack == "" && !stopsService && !movesData {
		return &irreversibleError{&brokenChecksError{broken: worse}, phrases.WithHint("the old versions stay", "mend the host as it is, or run golem upgrade at a terminal")}
	}
	wayBack := cmp.Or(rollback.WayBack, "stop the service, restore that data from your own backup, and then run golem rollback --upgrade")
	return &brokenChecksError{worse, "golem ends on the new versions, since the old ones may refuse migrated data; to roll back, " + wayBack}
}
