// Package health runs the built-in checks on a live host, and finds the checks that a run has broken.
//
// units.go records the units before a run, and units_worse.go compares them afterwards. restarts.go distinguishes crashes
// from clean exits. All other checks are probes (probes.go): start.go checks that services could start, system.go checks
// dpkg and the CA bundle, logins.go checks logins, and package configtest runs the programs' own tests.
//
// A check that cannot run yields a message, never an error. The package waits only for units that have just started or
// are unhealthy. The tests on booted hosts are in e2e/health.
//
// docs/reference/check-rules.md has the rules for users. These are the finer ones:
//
//   - A unit's successor counts for the unit. The unit's file must still exist, and an upgrade must not have disabled the
//     unit, or removed it without a replacement.
//   - A program that the run installs must pass its configuration test, too.
//   - A configuration test is skipped if the run's changes cannot affect it, and is not repeated after a reload unless
//     something else has changed. The empty logs and directories that a test creates are removed.
//   - PAM and cron have no test, so golem parses their files. The test of sudo includes its files' owners and modes.
package health

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/configtest"
)

// A Scope lists the paths and units that a run may change, so that unaffected checks can be skipped.
type Scope struct {
	// All reports that anything may change, as by packages, commands or accounts. Otherwise only Paths and Units change.
	All   bool     `json:"all,omitempty"`
	Paths []string `json:"paths,omitempty"`
	Units []string `json:"units,omitempty"`
	// Ignore has patterns of the checks that never count.
	Ignore []string `json:"ignore,omitempty"`
	// Only, if set, has the names of the only checks that count.
	Only []string `json:"only,omitempty"`
}

func (s Scope) ignores(check string) bool {
	return configtest.Matches(s.Ignore, check) || (s.Only != nil && !slices.Contains(s.Only, check))
}

// touches reports whether the run may change any of the paths, their parents or their children.
func (s Scope) touches(paths ...string) bool {
	return s.All || slices.ContainsFunc(s.Paths, func(changed string) bool {
		return slices.ContainsFunc(paths, func(p string) bool { return p == changed || host.Beneath(changed, p) || host.Beneath(p, changed) })
	})
}

// A Health is a snapshot of a host's check results. The journal stores it, so it contains no program output.
type Health struct {
	Scope Scope `json:"scope"`
	// Units are the active units, except scheduled jobs and services in a crash loop. It is nil if they could not be listed.
	Units map[string]Unit `json:"units"`
	// Passed has the result of each check other than unit states; false if it was skipped. If the map is nil, those checks
	// are not compared after the run.
	Passed map[string]bool `json:"passed"`
	// Unseen has a sentence for each reason why some checks could not be made.
	Unseen []string `json:"unseen,omitempty"`
}

// Expected lists a run's intended changes, which do not count as failures.
type Expected struct {
	Stopped    []string          `json:"stopped,omitempty"`   // units whose stop, disabling or removal the plan announced
	Removed    []string          `json:"removed,omitempty"`   // packages that the plan removes
	Restarted  []string          `json:"restarted,omitempty"` // units that the run started, restarted or reloaded
	Successors map[string]string `json:"successors,omitempty"`
	// Named are the files that the plan warns about, because they use a removed resource. Checks that read them are skipped.
	Named []string `json:"named,omitempty"`
	// MustRun are services that are checked even though their package is removed: an upgrade must provide a replacement.
	MustRun []string `json:"must_run,omitempty"`
	// CleanStopCounts makes a clean stop a failure. It is set for upgrades and reboots, which should stop no unit.
	CleanStopCounts bool `json:"clean_stop_counts,omitempty"`
	Rebooted        bool `json:"rebooted,omitempty"`
}

// A Failure is a failed check, with its cause as one redacted line.
type Failure struct {
	Check string `json:"check"`
	Cause string `json:"cause"`
	// Leaf and Hash identify a check of a scroll. They are empty for a built-in check.
	Leaf string `json:"-"`
	Hash string `json:"-"`
}

// Pattern returns the entry of ignore_checks that covers the check.
func (f Failure) Pattern() string {
	if f.Leaf != "" {
		return LeafPattern(f.Leaf)
	}
	return f.Check
}

// LeafPattern returns the entry of ignore_checks for the checks of a leaf. An entry has no blanks.
func LeafPattern(leaf string) string { return "check:" + strings.Join(strings.Fields(leaf), "?") }

// Look runs the checks in a scope and returns their results. It checks nothing unless the host is booted.
func Look(ctx context.Context, w *port.World, s Scope) *Health {
	now := &Health{Scope: s}
	if !w.Host.IsUp() {
		return now
	}
	configtest.Ignore(w.Host, s.Ignore)
	var results []result
	var beside sync.WaitGroup
	beside.Go(func() {
		results = runAll(ctx, hostProbes(w.Host, s), func(p probe) bool { return s.All || p.isAffected() })
	})
	var starts []result
	v, err := readView(ctx, w.Host)
	if err == nil {
		probes := v.startProbes(w.Host, s)
		beside.Go(func() { starts = runAll(ctx, probes, nil) })
		now.Units, err = v.activeUnits(ctx, w.Host, s)
	}
	beside.Wait()
	results = append(results, starts...)
	now.Passed = map[string]bool{}
	for _, r := range results {
		now.Passed[r.key()] = r.passed()
	}
	now.Unseen = append(unseen(w.Host, results, err), configtest.Mistyped(s.Ignore)...)
	return now
}

// Worse returns the checks that passed in h and now fail twice in a row. The second result has messages about units that
// were stopped cleanly or disabled, and about checks that can no longer run.
func (h *Health) Worse(ctx context.Context, w *port.World, e Expected) (worse []Failure, notes []string) {
	if h == nil || !w.Host.IsUp() {
		return nil, nil
	}
	worse, notes, unseen := h.compare(ctx, w, e)
	return worse, append(notes, slices.DeleteFunc(unseen, func(sentence string) bool { return slices.Contains(h.Unseen, sentence) })...)
}

// Recheck is Worse for the named checks alone. isAnswered is false if one of them could not run. h may be nil without names.
func (h *Health) Recheck(ctx context.Context, w *port.World, names []string, e Expected) (failures []Failure, isAnswered bool) {
	if len(names) == 0 {
		return nil, true
	}
	only := *h
	only.Scope.Only = names
	failures, _, unseen := only.compare(ctx, w, e)
	return failures, len(unseen) == 0
}

// compare is Worse, with the messages about the checks that cannot run as a third result.
func (h *Health) compare(ctx context.Context, w *port.World, e Expected) (worse []Failure, notes, notSeen []string) {
	var results []result
	var beside sync.WaitGroup
	named := probesOf(w.Host, e.Named)
	counts := func(p probe) bool {
		passed, isKnown := h.Passed[p.key()]
		isNew := !isKnown && h.Passed != nil && p.countsIfNew
		mayFailAsPlanned := named[p.key()] || slices.Contains(e.Stopped, p.unit)
		return (passed || isNew) && !mayFailAsPlanned
	}
	beside.Go(func() { results = runAll(ctx, hostProbes(w.Host, h.Scope), counts) })
	c := &comparison{before: h, w: w, Expected: e}
	var starts []result
	var err error
	if h.Units != nil {
		if worse, notes, err = c.worseUnits(ctx); err == nil {
			starts = runAll(ctx, c.startProbes(w.Host, h.Scope), func(p probe) bool { return counts(p) && !c.isAnnounced(p.unit) })
		}
	}
	beside.Wait()
	results = slices.DeleteFunc(results, func(r result) bool {
		isAsShipped := !h.Passed[r.key()] && configtest.IsShippedFault(r.fault)
		return isAsShipped || (c.view != nil && c.isSwitchedOff(r.unit))
	})
	results = append(results, starts...)
	if slices.ContainsFunc(results, result.failed) && w.Host.Wait(ctx, recheckDelay) == nil {
		probes := hostProbes(w.Host, h.Scope)
		if len(starts) > 0 {
			probes = append(probes, c.startProbes(w.Host, h.Scope)...)
		}
		again := runAll(ctx, probes, func(p probe) bool {
			return slices.ContainsFunc(results, func(r result) bool { return r.failed() && r.key() == p.key() })
		})
		worse, results = append(worse, failures(w.Host, again)...), append(results, again...)
	}
	return sorted(worse), notes, unseen(w.Host, results, err)
}

// probesOf returns the keys of the probes that read one of some files.
func probesOf(h *host.Host, files []string) map[string]bool {
	if len(files) == 0 {
		return nil
	}
	keys := map[string]bool{}
	for _, p := range hostProbes(h, Scope{Paths: files}) {
		keys[p.key()] = p.isAffected()
	}
	return keys
}

// Check runs every health check once, and reports all failures, however old. A unit's check fails if the unit has
// failed or is in a crash loop.
func Check(ctx context.Context, w *port.World, ignore []string) (passed []string, failed []Failure, notSeen []string) {
	s := Scope{All: true, Ignore: ignore}
	probes := hostProbes(w.Host, s)
	v, err := readView(ctx, w.Host)
	if err == nil {
		probes = append(probes, v.startProbes(w.Host, s)...)
		passed, failed, err = v.checkUnits(ctx, w, s)
	}
	results := runAll(ctx, probes, nil)
	failed = sorted(append(failed, failures(w.Host, results)...))
	for _, r := range results {
		if r.passed() && !slices.ContainsFunc(failed, func(f Failure) bool { return f.Check == r.check }) {
			passed = append(passed, r.check)
		}
	}
	slices.Sort(passed)
	return slices.Compact(passed), failed, unseen(w.Host, results, err)
}

// sorted orders failures by their checks, and keeps the first of each.
func sorted(all []Failure) []Failure {
	slices.SortStableFunc(all, func(a, b Failure) int { return strings.Compare(a.Check, b.Check) })
	return slices.CompactFunc(all, func(a, b Failure) bool { return a.Check == b.Check })
}

// Running lists the services that had a process, and that a boot would start.
func (h *Health) Running() (ids []string) {
	if h == nil {
		return nil
	}
	for _, id := range slices.Sorted(maps.Keys(h.Units)) {
		if u := h.Units[id]; u.Boots && u.HasProcess {
			ids = append(ids, id)
		}
	}
	return ids
}

// Services returns the number of services that Running lists.
func (h *Health) Services() int { return len(h.Running()) }

// Merge copies into h, the snapshot taken before a reboot, the earlier state of each unit that an upgrade unexpectedly
// disabled. Such a unit is then still required to run after the boot. Stopped units are skipped: they were already
// checked.
func (h *Health) Merge(earlier *Health, e Expected) {
	if h == nil || earlier == nil {
		return
	}
	for id, was := range earlier.Units {
		id = cmp.Or(e.Successors[id], id)
		now, isActive := h.Units[id]
		isDisabled := isActive && !now.Boots && was.EnabledIn != ""
		if isDisabled && !earlier.isStopped(id, e) {
			h.Units[id] = was
		}
	}
}
