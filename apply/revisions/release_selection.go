package revisions

import (
	"fmt"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/scrolls"
)

// A Selection narrows down the release that a rollback undoes (docs/design/rollbacks.md). The zero value selects the newest release.
type Selection struct {
	Commit string       `json:"Commit"` // --commit, as a possibly abbreviated id
	Choice *plan.Choice `json:"Choice"` // with --target, only the releases that changed the chosen glyphs count
}

func (s Selection) hasTargets() bool { return s.Choice != nil && len(s.Choice.Targets) > 0 }

// isChangedBy reports whether a run changed a glyph that --target selects. Without --target it returns true.
func (s Selection) isChangedBy(changes []glyphChange) bool {
	return !s.hasTargets() || slices.ContainsFunc(changes, func(c glyphChange) bool {
		return !s.Choice.LeavesOut(&scrolls.Glyph{Key: c.key, Leaf: c.leaf})
	})
}

// Flags returns --target and --exclude as command-line arguments.
func (s Selection) Flags() (words []string) {
	if s.Choice == nil {
		return nil
	}
	for _, target := range s.Choice.Targets {
		words = append(words, "--target", target)
	}
	for _, exclude := range s.Choice.Excludes {
		words = append(words, "--exclude", exclude)
	}
	return words
}

// UndoArgs returns, as shell text, the arguments of the golem command that undoes the selected part of a release.
func (s Selection) UndoArgs(release *PastRun) string {
	words := []string{"rollback", "--name", release.Lineage, "--to", fmt.Sprint(release.Before)}
	if release.Before == 0 {
		words = []string{"destroy", "--name", release.Lineage}
	}
	return host.CommandText(append(words, s.Flags()...))
}

// Choose is like ChooseRollback, for histories that s.ReadPastRuns has read. With s.Commit, it chooses that commit's
// release on each host that still has it, and fails if a newer release lies on top.
func (s Selection) Choose(hosts []*PastRuns, isAncestor func(older, newer string) bool) (Rollback, error) {
	if s.Commit == "" {
		return ChooseRollback(hosts, isAncestor), nil
	}
	var chosen, others []*release
	for i, past := range hosts {
		for _, r := range groupReleases(i, past) {
			if !r.Changed {
				r = r.previous
			}
			switch {
			case r == nil, past.hasUndoneCommit(r):
			case s.isCoveredBy(r):
				return Rollback{}, s.newerReleaseError(r)
			case !s.hasCommit(r):
				others = append(others, r)
			case len(chosen) > 0 && chosen[len(chosen)-1].host == i:
				return Rollback{}, phrases.WithHint(
					fmt.Sprintf("roll back commit %s: it changed several scrolls of one host", plan.ShortCommit(s.Commit)),
					"roll them back one by one, beginning with --name "+r.Lineage)
			default:
				chosen = append(chosen, r)
			}
		}
	}
	canaries := slices.DeleteFunc(others, func(r *release) bool { return !slices.ContainsFunc(chosen, r.isMergeOf) })
	return Rollback{Release: runsByHost(append(canaries, chosen...), len(hosts))}, nil
}

func (s Selection) hasCommit(r *release) bool { return strings.HasPrefix(r.Commit, s.Commit) }

// isCoveredBy reports whether a release lies on top of s.Commit. Uncommitted changes on top of that commit do, too.
func (s Selection) isCoveredBy(r *release) bool {
	isExact := func(r *release) bool { return s.hasCommit(r) && r.isCommitted() }
	if s.hasCommit(r) {
		return !isExact(r) && r.countEarlier(isExact) > 0
	}
	return r.countEarlier(s.hasCommit) > 0
}

func (s Selection) newerReleaseError(newer *release) error {
	name, hint := newer.Lineage, "golem history lists it; roll it back first, or revert the commit in git and apply"
	if newer.Commit != "" {
		name += " (commit " + plan.ShortCommit(newer.Commit) + ")"
	}
	if newer.isCommitted() {
		hint = "roll that one back first, with --commit " + plan.ShortCommit(newer.Commit) + ", or revert the commit in git and apply"
	}
	return phrases.WithHint(fmt.Sprintf("roll back commit %s: a newer release of %s lies on top", plan.ShortCommit(s.Commit), name), hint)
}

// hasUndoneCommit reports whether the selected commit had a release after the current one, which is therefore undone.
// If a host got one commit several times, a repeated rollback must not go on to the earlier releases.
func (past *PastRuns) hasUndoneCommit(current *release) bool {
	return slices.ContainsFunc(past.OfCommit, func(run PastRun) bool {
		isLater := run.Lineage == current.Lineage && run.Revision > current.Revision
		return isLater && run.Changed && !(&release{PastRun: run}).completes(current)
	})
}

// runsOfCommit returns the runs that applied a commit or tried to, oldest first.
func (r List) runsOfCommit(commit string) (runs []PastRun, err error) {
	for _, rev := range r.All {
		if commit == "" || rev.Run.GoesBack() || !strings.HasPrefix(releasedCommit(rev), commit) {
			continue
		}
		run, _, err := r.describeRun(rev)
		if err != nil {
			return nil, err
		}
		runs = append(runs, run)
	}
	return runs, nil
}

// NothingToUndo explains why Choose found no release of s.Commit. It returns an error if no host has ever tried that
// commit, unless a host is unreachable or the caller knows that an apply has just failed.
func (s Selection) NothingToUndo(hosts []*PastRuns, hasApplyFailed bool) (string, error) {
	commit := plan.ShortCommit(s.Commit)
	if hasApplyFailed || slices.ContainsFunc(hosts, func(past *PastRuns) bool { return past == nil || len(past.OfCommit) > 0 }) {
		return fmt.Sprintf("There is nothing to roll back: the last run of commit %s changed nothing, or is undone already.", commit), nil
	}
	return "", phrases.WithHint(fmt.Sprintf("roll back commit %s: no host has a release of it", commit), "golem history lists the commit of each release")
}
