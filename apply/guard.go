package apply

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/internal/lists"
	"golem/plan"
	"golem/reconcilers/port"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
	"golem/state"
)

// The values of the policy on_worse.
const (
	failLeafOnWorse = "" // undo the leaf at fault if golem knows it (worse_fault.go); otherwise only report
	rollBackOnWorse = "rollback"
	reportOnWorse   = "report"
	ignoreWorse     = "ignore"
)

// A healthGuard compares the host's health before a run's first change with its health at the end (docs/design/checks.md). Its
// baseline is nil if the run makes no comparison.
type healthGuard struct {
	healthChecker
	report         *Report
	events         *emitter
	baseline       *baseline
	changingLeaves map[string]bool // the leaves that change the host
	// cached holds the results of checks since the run last wrote to the host.
	cached checkResults
	// started has the failed units that lookAfterRun has started, and rolledBack the number of undone leaves at that time.
	started    []string
	rolledBack int
}

// checkResults caches recent results, so that the final comparison does not repeat those checks.
type checkResults struct {
	ranBuiltIn, ranScrollChecks bool             // whether all checks of each group have run
	passed                      []*scrolls.Glyph // the checks that already passed in their leaves
	broken                      []checks.Failure
	messages                    []string
}

// forgetResults drops the cached results, because the host has changed, or a change has just taken effect.
func (g *healthGuard) forgetResults() { g.cached = checkResults{} }

// runPolicy returns the policy for the whole run. In a rollback or destroy, any on_worse other than "ignore" becomes "report".
func runPolicy(o Options, p *plan.Plan) (scrolls.Policy, error) {
	policy, err := writtenPolicy(o, p)
	if (o.Back != nil || o.Destroy) && policy.OnWorse != ignoreWorse {
		policy.OnWorse = reportOnWorse
	}
	return policy, err
}

// writtenPolicy returns the outermost scroll's policy. A rollback or destroy may have no scroll, so it gets the host's policy
// combined with the last apply's.
func writtenPolicy(o Options, p *plan.Plan) (scrolls.Policy, error) {
	if o.Back == nil && !o.Destroy {
		return p.PolicyAt(""), nil
	}
	policy := scrolls.PolicyAt(o.Policies, "")
	applied, err := readLeafSettings(o.Journal, o.Lineage, p.Revision)
	for _, leaf := range slices.Sorted(maps.Keys(applied)) {
		if was := applied[leaf].Policy; was != nil {
			policy.OnWorse = cmp.Or(policy.OnWorse, was.OnWorse)
			policy.IgnoreChecks += "\n" + was.IgnoreChecks
			break
		}
	}
	return policy, err
}

// recordBaseline records which checks pass, if the run will change a booted host.
func (g *healthGuard) recordBaseline(ctx context.Context, o Options) error {
	if !g.host.IsUp() {
		return nil
	}
	scope, changing := healthScope(g.plan)
	policy, err := runPolicy(o, g.plan)
	if err != nil || len(changing) == 0 {
		return err
	}
	if g.plan.Upgrade != nil {
		policy.OnWorse = failLeafOnWorse
	}
	scope.All, scope.Ignore = scope.All || o.Reboots, policy.IgnoredChecks()
	if policy.OnWorse == ignoreWorse && !o.Reboots {
		checks.IgnoreConfigTests(g.host, scope.Ignore)
		g.noteServers(nil)
		return nil
	}
	defer g.events.beginActivity(Activity{What: "looking at what works on the host"})()
	applied, err := relevantChecks(o, g.plan, changing)
	if err != nil {
		return err
	}
	applied = slices.DeleteFunc(applied, func(c appliedCheck) bool { return checks.IsIgnored(scope.Ignore, c.pattern()) })
	g.upTime, g.changingLeaves = policy.UpTime(), changing
	for leaf := range changing {
		g.upTime = min(g.upTime, g.plan.PolicyAt(leaf).UpTime())
	}
	before := g.passingChecks(ctx, applied, scope)
	g.baseline = &baseline{Boot: g.host.BootID(), OnWorse: policy.OnWorse, Before: before, Expected: expectedEffects(g.report)}
	g.noteServers(&before)
	g.report.Notes = append(g.report.Notes, before.BuiltIn.Unseen...)
	if n := len(applied) - len(before.Checks); n > 0 && g.plan.Upgrade != nil {
		g.report.Notes = append(g.report.Notes, plan.Count(n, "check", "checks")+" failed before this run, and did not count: golem check shows why.")
	}
	return ctx.Err()
}

// noteServers records where the units listen that the run may restart, if a check may have to wait for one of them.
func (g *healthGuard) noteServers(before *passedChecks) {
	hasOtherChecks := before != nil && len(before.Checks) > 0
	if len(g.plan.AllChecks) == 0 && !hasOtherChecks {
		return
	}
	units := unitsStartedBy(g.plan)
	if before != nil && before.BuiltIn.Scope.All { // a package's script or a command may restart any service
		units = append(units, before.BuiltIn.Running()...)
	}
	g.starts = recordServers(g.host, units)
}

// passedBefore reports whether a check of the scroll is in the baseline, and counts.
func (g *healthGuard) passedBefore(c plan.Check) bool {
	return g.onWorse() != ignoreWorse && slices.ContainsFunc(g.baseline.Before.Checks, func(passed appliedCheck) bool { return passed.equals(c.Glyph) })
}

// isLive reports whether the run has looked at a live host, on which a trigger's unit was running.
func (g *healthGuard) isLive(t plan.Trigger) bool {
	if g.baseline == nil {
		return false
	}
	unit := port.UnitOf(t.Sort, t.Resource)
	_, isActive := g.baseline.Before.BuiltIn.Units[unit]
	return unit == "" || isActive
}

// relevantChecks lists the checks of all applied scrolls that may have to pass after the run. The changing map holds
// the leaves that change the host.
func relevantChecks(o Options, p *plan.Plan, changing map[string]bool) (counted []appliedCheck, err error) {
	except := ""
	if len(p.AllChecks) == 0 && p.LeftOut == nil {
		except = o.Lineage // avoids reading this scroll's revision
	}
	all, err := listChecks(o.Journal, o.Host, except)
	for _, was := range all {
		isLeftOut := p.LeftOut != nil && !changing[was.Leaf]
		if was.Lineage != o.Lineage || slices.ContainsFunc(p.AllChecks, func(c plan.Check) bool { return was.equals(c.Glyph) }) {
			counted = append(counted, was)
			continue
		}
		leaves := []string{was.Leaf}
		for _, c := range p.AllChecks {
			if c.Glyph.Key == was.Glyph.Key {
				leaves = append(leaves, c.Leaf)
			}
		}
		was.ReplacedBy = slices.DeleteFunc(leaves, func(leaf string) bool { return !changing[leaf] })
		if len(was.ReplacedBy) > 0 || isLeftOut {
			counted = append(counted, was)
		}
	}
	return counted, err
}

// onWorse returns the run's on_worse policy, or ignoreWorse if no baseline was recorded.
func (g *healthGuard) onWorse() string {
	if g.baseline == nil {
		return ignoreWorse
	}
	return g.baseline.OnWorse
}

// isOnlyChangingLeaf reports whether one leaf makes all changes of the run. The cleanup does not count as a leaf.
func (g *healthGuard) isOnlyChangingLeaf(leaf string) bool {
	for other := range g.changingLeaves {
		if other != leaf && other != plan.WaveLeaf {
			return false
		}
	}
	return g.changingLeaves[leaf] && leaf != plan.WaveLeaf
}

// onlyFiresForEarlierRun reports whether a leaf changes nothing itself, and brings an unproven change to its unit. That change
// is then the suspect, which worse_fault.go judges.
func (g *healthGuard) onlyFiresForEarlierRun(leaf string) bool {
	isChanging := false
	eachChangingTurn(g.plan, func(other string, _ *port.Turn) { isChanging = isChanging || other == leaf })
	return !isChanging && g.plan.HasUnprovenCause(leaf)
}

// compare returns the checks that passed before the run and fail now, using cached results where possible. It runs the
// built-in checks and, if the argument all is true, the scrolls' checks too. The ending leaves count as settled.
func (g *healthGuard) compare(ctx context.Context, all bool, ending ...string) []checks.Failure {
	var open passedChecks
	if !g.cached.ranBuiltIn {
		open.BuiltIn = g.baseline.Before.BuiltIn
	}
	if all && !g.cached.ranScrollChecks {
		outcomes := g.report.leafOutcomes()
		for _, leaf := range ending {
			outcomes = append(outcomes, state.LeafOutcome{Leaf: leaf, Outcome: Settled})
		}
		open.Checks = slices.DeleteFunc(g.baseline.Before.withoutReplaced(outcomes).Checks, func(c appliedCheck) bool {
			return slices.ContainsFunc(g.cached.passed, c.equals)
		})
	}
	worse, notes := g.brokenChecks(ctx, open, expectedEffects(g.report))
	if ctx.Err() != nil {
		return nil
	}
	g.cached.ranBuiltIn, g.cached.ranScrollChecks = true, all || g.cached.ranScrollChecks
	g.cached.broken, g.cached.messages = append(g.cached.broken, worse...), append(g.cached.messages, notes...)
	return g.cached.broken
}

// checkAfterLeaf returns an error if the leaf broke a built-in check or any scroll's check. If on_worse is set, or if other
// leaves change the host too, it only calls checkDowngrades.
func (g *healthGuard) checkAfterLeaf(ctx context.Context, leaf string) error {
	upgrade := g.plan.Upgrade
	if g.onWorse() != failLeafOnWorse || !g.isOnlyChangingLeaf(leaf) || g.onlyFiresForEarlierRun(leaf) {
		return g.checkDowngrades(ctx, leaf)
	}
	defer g.events.beginActivity(Activity{Leaf: leaf, What: "checking that the host still works"})()
	if upgrade != nil && len(g.plan.Effects()) > 0 {
		g.warmUp = warmUpTime
	}
	worse := g.compare(ctx, true, leaf)
	switch {
	case len(worse) == 0 && upgrade != nil:
		g.report.leaf(leaf).passedChecks += len(g.baseline.Before.Checks)
		return nil
	case len(worse) == 0:
		return nil
	case upgrade == nil:
		return newBrokenChecksError(worse)
	case upgrade.Back:
		return g.judgeUpgradeRollback(worse)
	}
	return &brokenChecksError{worse, "to find the package, upgrade some at a time: golem upgrade PACKAGE…, or --exclude PACKAGE"}
}

// lookAfterRun returns the checks that the run broke. After an undo, it first starts the units that have failed. It runs
// even after an interrupt, unless the host is shutting down, because the run may have stopped between two leaves that depend
// on each other.
func (g *healthGuard) lookAfterRun(ctx context.Context) []checks.Failure {
	r, isInterrupted := g.report, ctx.Err() != nil
	ctx = context.WithoutCancel(ctx)
	if isInterrupted && g.host.Systemd() && checks.IsShuttingDown(ctx, g.host) {
		return nil
	}
	defer g.events.beginActivity(Activity{What: "checking that the host still works"})()
	if undone := slices.DeleteFunc(slices.Clone(r.Leaves), func(l *LeafReport) bool { return l.Outcome != RolledBack }); len(undone) > g.rolledBack {
		g.forgetResults()
		started := g.restartFailedUnits(ctx, g.baseline.Before, expectedEffects(r))
		r.unitActions.addStarts(started)
		g.started, g.rolledBack = lists.Union(g.started, started), len(undone)
	}
	return g.compare(ctx, true)
}

// checkAfterRun adds the checks that the run broke to the report.
func (g *healthGuard) checkAfterRun(ctx context.Context) {
	r := g.report
	if g.onWorse() == ignoreWorse {
		return
	}
	r.Worse = append(r.Worse, g.lookAfterRun(ctx)...)
	if !g.requiresRollback() { // a rollback runs the checks again, and reports its own messages
		r.Notes = slices.Concat(r.Notes, describeStarts(g.started, r.Worse), g.cached.messages)
	}
}

// A brokenChecksError fails a leaf for the checks that it broke.
type brokenChecksError struct {
	broken []checks.Failure
	hint   string
}

func newBrokenChecksError(broken []checks.Failure) error {
	return &brokenChecksError{broken, fmt.Sprintf(
		"this worked before the run; if that is meant, add %q to ignore_checks in the scroll's or the host's policy", broken[0].Pattern())}
}

func (e *brokenChecksError) Error() string { return strings.Join(failureLines(e.broken), "\n") }

// Hint returns advice for the user.
func (e *brokenChecksError) Hint() string { return e.hint }

// requiresRollback reports whether the run broke a check, and must be rolled back after its commit.
func (g *healthGuard) requiresRollback() bool {
	return g.onWorse() == rollBackOnWorse && len(g.report.Worse) > 0 && len(g.report.changedLeaves()) > 0
}

// maxScopePaths limits the paths in a checks.Scope, which the journal stores. Beyond it, the whole host is checked.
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
// health checks do not count them as damage. It omits the stops and removals of rolled-back leaves.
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
		case port.TraitsOfSort(t.Sort).IsPackage && removesPackages(t):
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
