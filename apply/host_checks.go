package apply

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"

	"golem/apply/revisions"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
	"golem/state"
)

// HostChecks compares a host's health before and after changes on other hosts (docs/design/rollouts.md). It runs the checks of the
// applied scrolls, and the built-in checks of units. The other built-in checks read only this host's files.
type HostChecks struct {
	checker healthChecker
	applied []appliedCheck
	// Policy has the on_worse and ignore_checks of the host and its applied scrolls. The caller may replace it.
	Policy scrolls.Policy
}

// A HealthRecord lists the checks that passed on a host. It leaves the host, so it has only hashes of the scrolls' checks.
type HealthRecord struct {
	Boot    string         `json:"Boot"`
	Checks  []string       `json:"Checks"`
	BuiltIn *checks.Health `json:"BuiltIn"`
}

// A HealthComparison is the result of running the checks of a HealthRecord again.
type HealthComparison struct {
	Worse  []checks.Failure `json:"Worse"`  // the checks that fail repeatedly
	Passed []string         `json:"Passed"` // the names of the other checks
	Notes  []string         `json:"Notes"`  // the units that were started again
}

// ComparisonOptions says what has happened since a HealthRecord was made.
type ComparisonOptions struct {
	Expected    checks.Expected `json:"Expected"`    // the announced effects of a run on this host
	IsAfterUndo bool            `json:"IsAfterUndo"` // a rollback has ended, so units that have failed are started once
	WarmsUp     bool            `json:"WarmsUp"`     // hosts were upgraded or rebooted, so a check gets more time
}

// ReadHostChecks reads the applied checks and policies. hostPolicy comes from the host's golem.hcl.
func ReadHostChecks(j *state.Reader, h *host.Host, hostPolicy scrolls.Policy) (*HostChecks, error) {
	snap, err := j.Snapshot()
	if err != nil {
		return nil, err
	}
	plan.LearnSecrets(&h.Secrets, nil, snap, nil)
	c := &HostChecks{checker: healthChecker{host: h, upTime: scrolls.BuiltinPolicy.UpTime()}}
	if c.Policy, err = combinePolicies(j, snap, hostPolicy); err != nil {
		return nil, err
	}
	c.applied, err = listChecks(j, h, "")
	return c, err
}

// combinePolicies adds the ignore_checks of all applied scrolls to the host's policy. If the host sets no on_worse, the
// result has "ignore" only if every scroll has.
func combinePolicies(j revisions.HistoryReader, snap *state.Snapshot, policy scrolls.Policy) (scrolls.Policy, error) {
	isIgnored := map[bool]bool{}
	for lineage := range snap.Lineages {
		leaves, err := readLeafSettings(j, lineage, snap.Revision(lineage))
		if err != nil {
			return policy, err
		}
		for _, leaf := range slices.Sorted(maps.Keys(leaves)) {
			if was := leaves[leaf].Policy; was != nil && lineage != port.UpgradeLineage {
				isIgnored[was.OnWorse == ignoreWorse] = true
				policy.IgnoreChecks += "\n" + was.IgnoreChecks
				break // every leaf inherits these settings from the outermost scroll
			}
		}
	}
	if isIgnored[true] && !isIgnored[false] {
		policy.OnWorse = cmp.Or(policy.OnWorse, ignoreWorse)
	}
	return policy, nil
}

// Record runs each check once. It returns nil if the policy is on_worse = "ignore".
func (c *HostChecks) Record(ctx context.Context) *HealthRecord {
	if c.Policy.OnWorse == ignoreWorse {
		return nil
	}
	counted := slices.DeleteFunc(slices.Clone(c.applied), func(check appliedCheck) bool { return checks.IsIgnored(c.Policy.IgnoredChecks(), check.pattern()) })
	now := c.checker.passingChecks(ctx, counted, checks.Scope{Ignore: c.Policy.IgnoredChecks()})
	record := &HealthRecord{Boot: c.checker.host.BootID(), BuiltIn: now.BuiltIn}
	for _, check := range now.Checks {
		record.Checks = append(record.Checks, check.hash())
	}
	return record
}

// Compare runs the recorded checks again, except those that a run has since changed or removed.
func (c *HostChecks) Compare(ctx context.Context, record *HealthRecord, o ComparisonOptions) (result HealthComparison) {
	before := passedChecks{BuiltIn: record.BuiltIn}
	for _, check := range c.applied {
		if slices.Contains(record.Checks, check.hash()) {
			before.Checks, result.Passed = append(before.Checks, check), append(result.Passed, check.name())
		}
	}
	if record.BuiltIn != nil {
		for unit := range record.BuiltIn.Units {
			result.Passed = append(result.Passed, "unit:"+unit)
		}
	}
	checker := c.checker
	if o.WarmsUp {
		checker.warmUp = warmUpTime
	}
	o.Expected.Rebooted = record.Boot != checker.host.BootID()
	var started []string
	if o.IsAfterUndo {
		started = checker.restartFailedUnits(ctx, before, o.Expected)
	}
	result.Worse, _ = checker.brokenChecks(ctx, before, o.Expected) // the remarks are about this host's own runs, which report them
	result.Notes = describeStarts(started, result.Worse)
	broken := checkNames(result.Worse)
	result.Passed = slices.DeleteFunc(result.Passed, func(name string) bool { return slices.Contains(broken, name) })
	return result
}

// contentHash identifies a check in the same way as equals.
func (c appliedCheck) contentHash() string {
	c.Lineage = ""
	return c.hash()
}

// hash identifies a check and its scroll.
func (c appliedCheck) hash() string {
	content := host.Encode(port.Without(c.Glyph.Attrs, "description"))
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%s\n%s\n%s", c.Lineage, c.Glyph.Key, content)))
}

// ExpectedEffects returns the stops, removals and restarts that the plan announced, and that the run did not undo.
func (r *Report) ExpectedEffects() checks.Expected { return expectedEffects(r) }

// IsOnlyWorse reports whether every leaf succeeded and stays, but a check fails that passed before the run.
func (r *Report) IsOnlyWorse() bool {
	return len(r.Worse) > 0 && len(r.RolledBackFor) == 0 && r.outcome() == Settled
}
