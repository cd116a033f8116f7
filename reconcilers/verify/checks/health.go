package checks

import (
	"context"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/configtest"
	"golem/reconcilers/verify/health"
)

// The types of the built-in checks, exported here for package apply.
type (
	// A Scope describes the parts of the host that a run may change.
	Scope = health.Scope
	// A Health is a snapshot of the working parts of a host. It can be stored as JSON, and compared after a reboot.
	Health = health.Health
	// Expected describes a run's intended changes, which do not count as failures.
	Expected = health.Expected
	// A Failure is a built-in check that fails.
	Failure = health.Failure
)

// Look takes a snapshot of a running host's health. As a side effect, configuration tests that the scope ignores, like
// nginx -t, no longer block a restart or reload.
func Look(ctx context.Context, w *port.World, s Scope) *Health { return health.Look(ctx, w, s) }

// IgnoreConfigTests lets a service restart or reload even if its configuration test, like nginx -t, fails. It applies to the
// tests whose names match the given patterns.
func IgnoreConfigTests(h *host.Host, patterns []string) { configtest.Ignore(h, patterns) }

// CheckHost runs each built-in check of a running host once. The last result describes the checks that gave no answer.
func CheckHost(ctx context.Context, w *port.World, ignore []string) (passed []string, failed []Failure, unseen []string) {
	return health.Check(ctx, w, ignore)
}

// FailedUnits lists the units that have failed or restart again and again, as CheckHost does.
func FailedUnits(ctx context.Context, w *port.World, ignore []string) ([]Failure, error) {
	return health.FailedUnits(ctx, w, ignore)
}

// IsIgnored reports whether a built-in check matches one of the patterns of ignore_checks.
func IsIgnored(patterns []string, check string) bool { return configtest.Matches(patterns, check) }

// LeafPattern returns the entry of ignore_checks for the checks of a leaf.
func LeafPattern(leaf string) string { return health.LeafPattern(leaf) }

// FilesNamedBy returns the files that a failed configuration test names, and nil for any other check.
func FilesNamedBy(h *host.Host, f Failure) []string {
	if !strings.HasPrefix(f.Check, "config:") {
		return nil
	}
	return configtest.NamedFiles(h, f.Cause)
}
