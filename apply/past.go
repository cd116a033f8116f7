package apply

import (
	"maps"
	"slices"
	"time"

	"golem/reconcilers"
	"golem/reconcilers/port"
	"golem/state"
)

// PastRuns is what one host adds to the question which run a rollback of many hosts undoes.
type PastRuns struct {
	// Newest has the run of each scroll's newest revision.
	Newest []PastRun
	// Undoable has the run that a rollback of each scroll would undo. If that changed nothing, those before it follow.
	Undoable []PastRun
	// Undone has the ids of the runs that were rolled back lately.
	Undone []string
}

// A PastRun is a run that made a revision, or will when it is recovered.
type PastRun struct {
	Lineage  string
	Revision int
	Before   int // the revision that its rollback goes to; 0 for none
	Changed  bool
	Started  time.Time
	Origin   state.Origin
	// Stays says why golem does not undo the run unasked; "" if it does.
	Stays string `json:",omitempty"`
}

// maxUndone bounds PastRuns.Undone for each scroll.
const maxUndone = 100

// ReadPastRuns reads the runs of one scroll, or with an empty name of all. Upgrades are no scroll, and are read only by their name.
func ReadPastRuns(journal *state.Reader, name string) (*PastRuns, error) {
	if name == port.UpgradeLineage {
		return readPastUpgrades(journal)
	}
	snap, err := journal.Outline()
	if err != nil {
		return nil, err
	}
	past := &PastRuns{}
	for _, lineage := range slices.Sorted(maps.Keys(snap.Lineages)) {
		if lineage == port.UpgradeLineage || (name != "" && lineage != name) {
			continue
		}
		all, err := journal.Revisions(lineage)
		if err != nil {
			return nil, err
		}
		revs := revisions{journal, all}
		for _, rev := range all[max(len(all)-maxUndone, 0):] {
			if id := rev.Run.Origin.Undoes; id != "" {
				past.Undone = append(past.Undone, id)
			}
		}
		if len(all) > 0 {
			past.Newest = append(past.Newest, pastRun(all[len(all)-1], 0))
		}
		if dead := snap.Dead; dead != nil && dead.Run.Lineage == lineage {
			run := PastRun{Lineage: lineage, Revision: revs.newest() + 1, Changed: true, Started: dead.Run.Started, Origin: dead.Run.Origin}
			run.Before, err = revs.before(true)
			past.Undoable = append(past.Undoable, run)
		} else {
			past.Undoable, err = revs.appendUndoable(past.Undoable)
		}
		if err != nil {
			return nil, err
		}
	}
	return past, nil
}

// readPastUpgrades returns the run that rollback --upgrade would undo, as Undoable.
func readPastUpgrades(journal *state.Reader) (*PastRuns, error) {
	snap, err := journal.Snapshot()
	if err != nil {
		return nil, err
	}
	if dead := snap.Dead; dead != nil && dead.Run.Lineage == port.UpgradeLineage {
		run := PastRun{Lineage: port.UpgradeLineage, Changed: true, Started: dead.Run.Started, Origin: dead.Run.Origin}
		return &PastRuns{Undoable: []PastRun{run}}, nil
	}
	kept, err := reconcilers.Upgrades(snap)
	if err != nil || len(kept) == 0 {
		return &PastRuns{}, err
	}
	newest := kept[len(kept)-1]
	run := PastRun{Lineage: port.UpgradeLineage, Changed: true} // without an origin, if its revision was pruned
	if why := newest.WhyItStays(); why != nil {
		run.Stays = why.Error()
	}
	all, err := journal.Revisions(port.UpgradeLineage)
	if err != nil {
		return nil, err
	}
	for _, rev := range slices.Backward(all) {
		steps, err := journal.StepsOf(rev.Run.ID)
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(steps, func(s *state.Step) bool { return s.ID == newest.Number }) {
			run.Revision, run.Started, run.Origin = rev.Number, rev.Run.Started, rev.Run.Origin
			break
		}
	}
	return &PastRuns{Undoable: []PastRun{run}}, nil
}

func pastRun(rev *state.Revision, before int) PastRun {
	changed := rev.Outcome == Settled || slices.ContainsFunc(slices.Collect(maps.Values(rev.Counts)), func(n int) bool { return n > 0 })
	changed = changed && rev.Run.Command != state.CommandReturn // which only took its own run back
	return PastRun{Lineage: rev.Lineage, Revision: rev.Number, Before: before, Changed: changed, Started: rev.Run.Started, Origin: rev.Run.Origin}
}

// appendUndoable adds the runs that the scroll's present state comes from, back to one that changed something.
func (r revisions) appendUndoable(runs []PastRun) ([]PastRun, error) {
	for {
		at, err := r.current()
		rev := r.get(at)
		if err != nil || rev == nil || rev.Run.Origin.Undoes != "" { // a destroy that undid the first run
			return runs, err
		}
		before, err := r.before(false)
		if runs = append(runs, pastRun(rev, before)); err != nil || runs[len(runs)-1].Changed {
			return runs, err
		}
		r.all = r.all[:slices.Index(r.all, rev)]
	}
}
