package revisions

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"golem/plan"
)

// A Rollback lists the runs that golem rollback without --to undoes (docs/design/rollbacks.md). Its slices are indexed by host.
type Rollback struct {
	// Release has each host's last run of the newest release, with Before set to the revision before the whole release.
	// An element is nil if the host lacks the release. The slice is nil if no host has any release.
	Release []*PastRun
	// Failed holds the later runs that failed without changing anything, or is nil. If it is set, an unattended
	// rollback must not undo Release: a script that runs "apply || rollback" would lose a good release.
	Failed []*PastRun
	// IsAmbiguous is true if a host's wrong clock makes it uncertain which release is the newest.
	IsAmbiguous bool
}

// ChooseRollback finds the newest release in the histories of one or more hosts. The history of an unreachable host is
// nil. isAncestor compares two git commits, and may be nil. ChooseRollback does no I/O.
func ChooseRollback(hosts []*PastRuns, isAncestor func(older, newer string) bool) Rollback {
	var current, failures []*release
	for host, past := range hosts {
		for _, r := range groupReleases(host, past) {
			if !r.Changed {
				if !isSuperseded(r, hosts) {
					failures = append(failures, r)
				}
				r = r.previous
			}
			if r != nil {
				current = append(current, r)
			}
		}
	}
	if len(current) == 0 {
		return Rollback{}
	}
	newest, isAmbiguous := newestRelease(current, isAncestor)
	chosen := slices.DeleteFunc(current, func(r *release) bool { return !r.isSame(newest) })
	failures = slices.DeleteFunc(failures, func(f *release) bool { return !f.failedAfter(chosen) })
	return Rollback{runsByHost(chosen, len(hosts)), runsByHost(failures, len(hosts)), isAmbiguous}
}

// A release is one version of a scroll on one host. A failed attempt has the same form, with Changed unset.
type release struct {
	PastRun  // the last run that applied this release
	host     int
	runIDs   []string
	previous *release // the preceding release of this scroll on this host, or nil
}

// groupReleases returns the last release of each scroll of a host. Consecutive runs of one commit are one release,
// unless they applied different variables or versions.
func groupReleases(host int, past *PastRuns) (last []*release) {
	for _, run := range slices.Backward(cmp.Or(past, &PastRuns{}).Undoable) {
		r := &release{PastRun: run, host: host, runIDs: []string{run.Origin.Run}}
		if n := len(last) - 1; n >= 0 && last[n].Lineage == run.Lineage {
			r.previous, last = last[n], last[:n]
		}
		if p := r.previous; p != nil && r.completes(p) {
			r.Before, r.runIDs, r.previous = p.Before, append(r.runIDs, p.runIDs...), p.previous
		}
		last = append(last, r)
	}
	return last
}

// completes reports whether r only applied more of an earlier release, as after --target or a failed leaf.
func (r *release) completes(earlier *release) bool {
	return r.Changed && !r.FollowsSource && r.sharesCommit(earlier) && r.Digest == earlier.Digest
}

// sharesCommit reports whether two releases come from the same commit of a scroll, without uncommitted changes.
func (r *release) sharesCommit(other *release) bool {
	return r.isCommitted() && r.Commit == other.Commit && r.Lineage == other.Lineage
}

func (r *release) isCommitted() bool { return r.Commit != "" && !strings.HasSuffix(r.Commit, "-dirty") }

// isMergeOf reports whether two commits produced exactly the same scroll, like a canary's branch and its squash merge.
// It is false if either host had that scroll in an earlier release, because that indicates a revert.
func (r *release) isMergeOf(other *release) bool {
	hasSameScroll := func(o *release) bool {
		return o.Lineage == r.Lineage && o.Digest == r.Digest && o.Versions == r.Versions
	}
	isRevert := r.countEarlier(hasSameScroll)+other.countEarlier(hasSameScroll) > 0
	areCommitted := r.isCommitted() && other.isCommitted()
	areUpdates := r.previous != nil && other.previous != nil // a new host's first apply is a release of its own
	isComparable := areCommitted && areUpdates && r.Digest != ""
	return isComparable && hasSameScroll(other) && !isRevert
}

func (r *release) sharesRun(other *release) bool {
	return slices.ContainsFunc(r.runIDs, func(id string) bool { return id != "" && slices.Contains(other.runIDs, id) })
}

func (r *release) sharesInputs(other *release) bool {
	return r.sharesCommit(other) && r.Digest == other.Digest && r.Versions == other.Versions
}

func (r *release) countEarlier(matches func(*release) bool) (n int) {
	for p := r.previous; p != nil; p = p.previous {
		if matches(p) {
			n++
		}
	}
	return n
}

// isSame reports whether two hosts have the same release. Normally that means the same run or git commit; if a host
// released one commit several times, the inputs are compared too. Scroll digests alone are not enough, since each host
// may have its own variables.
func (r *release) isSame(other *release) bool {
	own, others := r.countEarlier(r.sharesCommit), other.countEarlier(r.sharesCommit)
	switch {
	case r == other, r.sharesRun(other):
		return true
	case r.countEarlier(other.sharesRun)+other.countEarlier(r.sharesRun) > 0:
		return false
	case !r.sharesCommit(other):
		return r.isMergeOf(other)
	case own+others == 0:
		return true
	case r.sharesInputs(other):
		return r.countEarlier(r.sharesInputs) == other.countEarlier(r.sharesInputs)
	case r.FollowsSource || other.FollowsSource:
		return r.Versions == other.Versions
	}
	return own == others && r.countEarlier(other.sharesInputs)+other.countEarlier(r.sharesInputs) == 0
}

// newestRelease picks the newest of the hosts' current releases. It orders them by the journals and git history first,
// and by start time last, because a host may have applied an old release late.
func newestRelease(current []*release, isAncestor func(older, newer string) bool) (newest *release, isAmbiguous bool) {
	candidates := slices.DeleteFunc(slices.Clone(current), func(r *release) bool {
		return slices.ContainsFunc(current, func(other *release) bool { return other.countEarlier(r.isSame) > 0 })
	})
	if len(candidates) == 0 { // the hosts got the releases in different orders
		candidates = current
	} else if isAncestor != nil {
		candidates = slices.DeleteFunc(slices.Clone(candidates), func(r *release) bool {
			return slices.ContainsFunc(candidates, func(other *release) bool {
				usesHostClock := r.Origin.Run == "" || other.Origin.Run == ""
				return usesHostClock && r.Lineage == other.Lineage && isAncestor(r.Commit, other.Commit)
			})
		})
	}
	newest = slices.MaxFunc(candidates, compareStart)
	return newest, slices.ContainsFunc(candidates, func(r *release) bool {
		clocksMayDiffer := (r.HasWrongClock || newest.HasWrongClock) && r.host != newest.host
		return clocksMayDiffer && !r.isSame(newest)
	})
}

func compareStart(a, b *release) int { return a.Started.Compare(b.Started) }

// isSuperseded reports whether somebody has run golem rollback on any of the hosts since the failed run.
func isSuperseded(failure *release, hosts []*PastRuns) bool {
	isLaterRollback := func(run PastRun) bool {
		isLater := run.Started.After(failure.Started) && !run.HasWrongClock && !failure.HasWrongClock
		return run.IsRollback && isLater
	}
	return slices.ContainsFunc(hosts, func(past *PastRuns) bool {
		return past != nil && (slices.Contains(past.Undone, failure.Origin.Run) || slices.ContainsFunc(past.Newest, isLaterRollback))
	})
}

// failedAfter reports whether the failed attempt r may have come after the chosen release, and is no part of it.
func (r *release) failedAfter(chosen []*release) bool {
	switch {
	case slices.ContainsFunc(chosen, r.sharesRun):
		return false
	case slices.Contains(chosen, r.previous):
		return true
	case slices.ContainsFunc(chosen, r.isSame):
		return false
	}
	last := slices.MaxFunc(chosen, compareStart)
	return r.HasWrongClock || last.HasWrongClock || r.Started.After(last.Started)
}

func runsByHost(releases []*release, hosts int) []*PastRun {
	if len(releases) == 0 {
		return nil
	}
	runs := make([]*PastRun, hosts)
	for _, r := range releases {
		runs[r.host] = &r.PastRun
	}
	return runs
}

// FailureNote explains that the newest run left nothing to roll back. r.Failed must be set. goFurther is the golem
// command line that undoes the preceding release, or "" if the plan being shown already undoes it.
func (r Rollback) FailureNote(goFurther string) string {
	subject := "the release before it"
	if commit := cmp.Or(r.Release...).Commit; commit != "" {
		subject += " (commit " + plan.ShortCommit(commit) + ")"
	}
	note := fmt.Sprintf("The newest run of %s failed and changed nothing that is declared, so it left nothing to roll back.", cmp.Or(r.Failed...).Lineage)
	if goFurther == "" {
		return fmt.Sprintf("%s This plan goes further back, and undoes %s.", note, subject)
	}
	return fmt.Sprintf("%s To undo %s: %s", note, subject, goFurther)
}
