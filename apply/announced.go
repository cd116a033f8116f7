package apply

import (
	"slices"
	"strings"

	"golem/plan"
	"golem/reconcilers/checks"
	"golem/reconcilers/port"
	"golem/state"
)

// maxScopePaths limits the paths in a checks.Scope, because the journal stores them. A larger run gets all checks.
const maxScopePaths = 200

// eachChangingTurn calls visit for each turn that may change the host. The cleanup's turns come last.
func eachChangingTurn(p *plan.Plan, visit func(leaf string, t *port.Turn)) {
	for _, leaf := range append(slices.Clip(p.Leaves), &plan.Leaf{Path: plan.WaveLeaf, Turns: p.Wave}) {
		for _, t := range leaf.Turns {
			if t.Acts || t.Deferred != nil {
				visit(leaf.Path, t)
			}
		}
	}
}

// healthScope returns the units and paths that a plan may change, and the leaves that change them.
func healthScope(p *plan.Plan) (scope checks.Scope, changing map[string]bool) {
	changing = map[string]bool{}
	eachChangingTurn(p, func(leaf string, t *port.Turn) {
		changing[leaf] = true
		switch {
		case t.Sort == port.UnitSort:
			scope.Units = append(scope.Units, t.Resource)
		case t.Sort == port.PathSort && len(scope.Paths) < maxScopePaths:
			scope.Paths = append(append(scope.Paths, t.Resource), t.Touches...)
		default:
			scope.All = true
		}
	})
	for _, d := range p.Due {
		changing[d.Leaf] = true
		if d.Sort == port.UnitSort {
			scope.Units = append(scope.Units, d.Resource)
		} else {
			scope.All = true
		}
	}
	if scope.All {
		scope.Paths = nil
	}
	return scope, changing
}

// expectedEffects returns the stops, removals, restarts and broken dependents that the plan announced, so that the
// health checks do not count them as damage. A leaf that was rolled back excuses no stop or removal.
func expectedEffects(r *Report) (expected checks.Expected) {
	isApplied := func(leaf string) bool { return r.leafByPath[leaf] == nil || r.leafByPath[leaf].Outcome != RolledBack }
	for _, u := range r.Plan.EffectsWith(r.substitutes, func(leaf string, u port.UnitEffect, _ bool) bool { return isApplied(leaf) || !stopsUnit(u.Do) }) {
		switch {
		case stopsUnit(u.Do):
			expected.Stopped = append(expected.Stopped, u.Unit)
		case u.Do != "forget":
			expected.Restarted = append(expected.Restarted, u.Unit)
		}
	}
	eachChangingTurn(r.Plan, func(leaf string, t *port.Turn) {
		if !isApplied(leaf) {
			return
		}
		for _, user := range t.Breaks {
			if strings.HasPrefix(user, "/") {
				expected.Named = append(expected.Named, user)
			} else {
				expected.Stopped = append(expected.Stopped, user)
			}
		}
		switch {
		case t.Sort == port.UnitSort && slices.ContainsFunc(t.Changes, func(c port.Change) bool { return stopsUnit(string(c.Effect)) }):
			expected.Stopped = append(expected.Stopped, t.Resource)
		case len(t.Set) > 0 && t.Set[0].Attrs["enabled"] == false: // a unit, or a process with its two units
			expected.Stopped = append(expected.Stopped, t.Resource, t.Resource+".service", t.Resource+".timer")
		case t.Sort == port.PackageSort && removesPackages(t):
			expected.Removed = append(expected.Removed, t.Resource)
		case t.Upgrade != nil:
			expected.Successors, expected.Restarted = t.Upgrade.Successors, append(expected.Restarted, t.Upgrade.Restarted...)
			for _, c := range t.Changes {
				if c.Op == state.Remove {
					expected.Removed = append(expected.Removed, strings.TrimPrefix(string(c.Key), c.Kind+":"))
				}
			}
		}
	})
	expected.CleanStopCounts = r.Plan.Upgrade != nil
	if r.Plan.Upgrade != nil && !r.Plan.Upgrade.Back {
		expected.MustRun = expected.Stopped
	}
	return expected
}

// stopsUnit reports whether an effect stops a unit, now or from the next boot on.
func stopsUnit(effect string) bool {
	return slices.Contains([]string{"stop", "restore", "disable", "mask"}, effect)
}

// removesPackages reports whether the turn of a package removes that package, or may remove others.
func removesPackages(t *port.Turn) bool {
	return len(t.Set) == 0 || port.Absent(t.Set[0].Attrs) || t.Set[0].Attrs["allow_removal"] == true
}
