package apply

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/plan"
	"golem/reconcilers/checks"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// The values of the policy on_worse.
const (
	failLeafOnWorse = "" // if one leaf makes all changes; otherwise as reportOnWorse
	rollBackOnWorse = "rollback"
	reportOnWorse   = "report"
	ignoreWorse     = "ignore"
)

// A healthGuard compares the host before a run's first change with the host at its end (ADR 0098).
// The guard of a run that does not look has no baseline.
type healthGuard struct {
	checkup
	report   *Report
	events   *emitter
	baseline *baseline
	changing map[string]bool // the leaves that change the host
	// answers are the results of checks since the run last wrote to the host.
	answers answers
}

// answers spare the last look the checks that have just been made.
type answers struct {
	builtIn, scrolls bool             // all checks of that sort were made
	passed           []*scrolls.Glyph // the checks that leaves have made themselves
	worse            []checks.Failure
	notes            []string
}

// runPolicy returns the policy that holds for a whole run. A rollback, and a destroy by name, read no scroll: they have the
// host's policy, with the settings that the scroll was last applied with.
func runPolicy(o Options, p *plan.Plan) (scrolls.Policy, error) {
	if o.Back == nil && !o.Destroy {
		return p.PolicyAt(""), nil
	}
	policy := scrolls.PolicyAt(o.Policies, "")
	applied, err := rulesAt(o.Journal, o.Lineage, p.Revision)
	for _, leaf := range slices.Sorted(maps.Keys(applied)) {
		if was := applied[leaf].Policy; was != nil {
			policy.OnWorse = cmp.Or(policy.OnWorse, was.OnWorse)
			policy.IgnoreChecks += "\n" + was.IgnoreChecks
			break
		}
	}
	if policy.OnWorse != ignoreWorse {
		policy.OnWorse = reportOnWorse
	}
	return policy, err
}

// lookBefore notes what works on the host, if the run changes a live host.
func (g *healthGuard) lookBefore(ctx context.Context, o Options) error {
	if !g.host.Booted {
		return nil
	}
	scope, changing := scopeOf(g.plan)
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
		return nil
	}
	defer g.events.begin(Activity{What: "looking at what works on the host"})()
	applied, err := checksAround(o, g.plan, changing)
	if err != nil {
		return err
	}
	g.upTime, g.changing = policy.UpTime(), changing
	for leaf := range changing {
		g.upTime = min(g.upTime, g.plan.PolicyAt(leaf).UpTime())
	}
	before := g.look(ctx, applied, scope)
	g.baseline = &baseline{Boot: g.host.BootID(), OnWorse: policy.OnWorse, Before: before, Expected: announcedBy(g.report)}
	g.report.Notes = append(g.report.Notes, before.BuiltIn.Unseen...)
	if n := len(applied) - len(before.Checks); n > 0 && g.plan.Upgrade != nil {
		g.report.Notes = append(g.report.Notes, plan.Count(n, "check", "checks")+" failed before this run, and did not count: golem check shows why.")
	}
	return ctx.Err()
}

// checksAround lists the checks of all applied scrolls that may count after a plan's run. changing are the leaves that change the host.
func checksAround(o Options, p *plan.Plan, changing map[string]bool) (counted []appliedCheck, err error) {
	except := ""
	if len(p.AllChecks) == 0 && p.LeftOut == nil {
		except = o.Lineage // which spares reading its revision
	}
	all, err := listChecks(o.Journal, o.Host, except)
	for _, was := range all {
		isLeftOut := p.LeftOut != nil && !changing[was.Leaf]
		if was.Lineage != o.Lineage || slices.ContainsFunc(p.AllChecks, func(c plan.Check) bool { return was.is(c.Glyph) }) {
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

// onWorse returns the policy's value for this run.
func (g *healthGuard) onWorse() string {
	if g.baseline == nil {
		return ignoreWorse
	}
	return g.baseline.OnWorse
}

// isSoleLeaf reports whether a leaf makes all changes of the run. The last wave only finishes the work of leaves.
func (g *healthGuard) isSoleLeaf(leaf string) bool {
	for other := range g.changing {
		if other != leaf && other != plan.WaveLeaf {
			return false
		}
	}
	return g.changing[leaf] && leaf != plan.WaveLeaf
}

// compare makes the built-in checks, and with all also the scrolls' checks, unless they have their answers.
func (g *healthGuard) compare(ctx context.Context, all bool) []checks.Failure {
	var open health
	if !g.answers.builtIn {
		open.BuiltIn = g.baseline.Before.BuiltIn
	}
	if all && !g.answers.scrolls {
		open.Checks = slices.DeleteFunc(g.baseline.Before.after(g.report.outcomes()).Checks, func(c appliedCheck) bool {
			return slices.ContainsFunc(g.answers.passed, c.is)
		})
	}
	worse, notes := g.worse(ctx, open, announcedBy(g.report))
	if ctx.Err() != nil {
		return nil
	}
	g.answers.builtIn, g.answers.scrolls = true, all
	g.answers.worse, g.answers.notes = append(g.answers.worse, worse...), append(g.answers.notes, notes...)
	return g.answers.worse
}

// judgeLeaf fails a leaf that has made all changes of the run, and left the host worse. The checks of other leaves and scrolls
// count only against an upgrade.
func (g *healthGuard) judgeLeaf(ctx context.Context, leaf string) error {
	upgrade := g.plan.Upgrade
	if g.onWorse() != failLeafOnWorse || !g.isSoleLeaf(leaf) {
		return nil
	}
	defer g.events.begin(Activity{Leaf: leaf, What: "checking that the host still works"})()
	if upgrade != nil && len(g.plan.Effects()) > 0 {
		g.warmUp = warmUpTime
	}
	worse := g.compare(ctx, upgrade != nil)
	switch {
	case len(worse) == 0 && upgrade != nil:
		g.report.leaf(leaf).held += len(g.baseline.Before.Checks)
		return nil
	case len(worse) == 0:
		return nil
	case upgrade == nil:
		return &worseError{worse, fmt.Sprintf(
			"this worked before the run; if that is meant, add %q to ignore_checks in the scroll's or the host's policy", worse[0].Check)}
	case upgrade.Back:
		return &staysError{&worseError{worse: worse}, port.WithHint("the old versions stay", "mend the host as it is, or run golem upgrade at a terminal")}
	}
	return &worseError{worse, "to find the package, upgrade some at a time: golem upgrade PACKAGE…, or --exclude PACKAGE"}
}

// lookAfter puts into the report what no longer works. An interrupt does not end it: the run may have stopped between two leaves
// that belong together.
func (g *healthGuard) lookAfter(ctx context.Context) {
	r := g.report
	if g.onWorse() == ignoreWorse {
		return
	}
	isInterrupted := ctx.Err() != nil
	ctx = context.WithoutCancel(ctx)
	if isInterrupted && g.host.Systemd() && checks.IsShuttingDown(ctx, g.host) {
		return
	}
	defer g.events.begin(Activity{What: "checking that the host still works"})()
	if slices.ContainsFunc(r.Leaves, func(l *LeafReport) bool { return l.Outcome == RolledBack }) {
		g.answers = answers{notes: g.startFailed(ctx, g.baseline.Before, announcedBy(r))}
	}
	r.Worse = append(r.Worse, g.compare(ctx, true)...)
	if !g.returnsAsWorse() { // which looks again
		r.Notes = append(r.Notes, g.answers.notes...)
	}
}

// A worseError fails a leaf for the checks that it broke.
type worseError struct {
	worse []checks.Failure
	hint  string
}

func (e *worseError) Error() string { return strings.Join(failureLines(e.worse), "\n") }

// Hint returns the next step.
func (e *worseError) Hint() string { return e.hint }

// returnsAsWorse reports whether this run is rolled back after its commit.
func (g *healthGuard) returnsAsWorse() bool {
	return g.onWorse() == rollBackOnWorse && len(g.report.Worse) > 0 && len(g.report.changedLeaves()) > 0
}
