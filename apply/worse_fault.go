package apply

import (
	"context"
	"maps"
	"slices"

	"golem/plan"
	"golem/reconcilers/port"
	"golem/reconcilers/verify/checks"
	"golem/state"
)

// Without on_worse, golem undoes the leaf that has made the host worse, if it knows that leaf: the only one that has changed
// anything, or one whose file a failing configuration test names. healthGuard.checkAfterLeaf judges a leaf that also
// fires all triggers of the run. This file judges the others, at the end of the run.

// undoLeavesAtFault undoes those leaves, even after an interrupt. An error comes from the journal.
func (x *executor) undoLeavesAtFault(ctx context.Context) error {
	if x.guard.onWorse() != failLeafOnWorse || x.plan.Upgrade != nil || !x.record.hasBegun {
		return nil
	}
	isSearched := map[checks.Failure]bool{}
	for {
		s := x.searchForWorse(x.guard.lookAfterRun(ctx), isSearched)
		if s == nil {
			return nil
		}
		if err := s.undoUntilItWorks(); err != nil {
			return err
		}
		if err := s.end(ctx); err != nil {
			return err
		}
		if err := x.fireLateTriggers(undoContext()); err != nil {
			return err
		}
	}
}

// noteLoadedIfWorse counts the unproven changes that the run has loaded among its own, if the host stays worse. The way back
// then leads to a revision before those changes.
func (x *executor) noteLoadedIfWorse(ctx context.Context) {
	if len(x.history.loaded) == 0 || x.guard.onWorse() == ignoreWorse || len(x.guard.lookAfterRun(ctx)) == 0 {
		return
	}
	for _, change := range x.history.loaded {
		if len(change.Steps) > 0 {
			x.report.leaf(change.Leaf).noteUnproven(change)
		}
	}
}

// searchForWorse returns the search for a broken check that has suspects, or nil. It marks that check in isSearched.
func (x *executor) searchForWorse(worse []checks.Failure, isSearched map[checks.Failure]bool) *faultSearch {
	if only := x.onlyChange(); only != nil && len(worse) > 0 && len(isSearched) == 0 {
		for _, f := range worse {
			isSearched[f] = true
		}
		return &faultSearch{
			x: x, subject: "the host", cause: "made the host worse", failure: newBrokenChecksError(worse), suspects: []*suspect{only},
			probe: func(bool) error { return nil }, // no other change can be at fault
		}
	}
	for _, f := range worse {
		files := checks.FilesNamedBy(x.world.Host, f)
		suspects := x.changesOf(files)
		if isSearched[f] || len(suspects) == 0 {
			continue
		}
		isSearched[f] = true
		failure := newBrokenChecksError([]checks.Failure{f})
		return &faultSearch{
			x: x, subject: f.Check, cause: "broken " + f.Check, failure: failure, suspects: suspects,
			probe: func(bool) error {
				if x.guard.stillNames(f.Check, files) {
					return failure
				}
				return nil
			},
		}
	}
	return nil
}

// onlyChange returns the one change that the run has brought to the host, or nil. That may be an earlier run's unproven change.
func (x *executor) onlyChange() *suspect {
	changing := map[string]bool{}
	eachChangingTurn(x.plan, func(leaf string, _ *port.Turn) { changing[leaf] = true })
	delete(changing, plan.WaveLeaf)
	var all []*suspect
	for leaf := range changing {
		all = append(all, &suspect{x: x, leaf: leaf})
	}
	for _, change := range x.history.loaded {
		all = append(all, &suspect{x: x, leaf: change.Leaf, earlier: change})
	}
	if len(all) != 1 || !all[0].isApplied() {
		return nil
	}
	isJudged := all[0].earlier == nil && x.guard.isOnlyChangingLeaf(all[0].leaf)
	for pair := range x.history.isCleared {
		isJudged = isJudged || pair[1] == all[0].name()
	}
	if isJudged {
		return nil
	}
	return all[0]
}

// changesOf returns the finished leaves that have changed one of some files, newest first.
func (x *executor) changesOf(files []string) (suspects []*suspect) {
	newest := map[string]int64{}
	for leaf, run := range x.history.finished {
		for _, s := range run.done {
			isChange := slices.ContainsFunc(s.Glyphs, func(part state.StepGlyph) bool { return part.Changed })
			if isChange && s.Sort == port.PathSort && slices.Contains(files, s.Resource) {
				newest[leaf] = s.ID
			}
		}
	}
	delete(newest, plan.WaveLeaf)
	for _, leaf := range slices.SortedFunc(maps.Keys(newest), func(a, b string) int { return int(newest[b] - newest[a]) }) {
		suspects = append(suspects, &suspect{x: x, leaf: leaf})
	}
	return suspects
}

// stillNames runs the built-in checks again, and reports whether one still fails on one of some files.
func (g *healthGuard) stillNames(check string, files []string) bool {
	g.forgetResults()
	return slices.ContainsFunc(g.compare(undoContext(), false), func(f checks.Failure) bool {
		return f.Check == check && slices.ContainsFunc(checks.FilesNamedBy(g.host, f), func(file string) bool { return slices.Contains(files, file) })
	})
}
