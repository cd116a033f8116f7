package apply

import (
	"maps"
	"slices"
	"time"

	"golem/reconcilers"
	"golem/reconcilers/port"
	"golem/state"
)

// PastRuns lists one host's recent runs, from which a rollback of several hosts chooses the run to undo.
type PastRuns struct {
	// Newest has the run of each scroll's newest revision.
	Newest []PastRun
	// Undoable has the run that a rollback of each scroll would undo. If it changed nothing, earlier runs follow.
	Undoable []PastRun
	// Undone has the ids of the runs that were rolled back lately.
	Undone []string
}

// A PastRun is a run that made a revision, or will when it is recovered.
type PastRun struct {
	Lineage  string
	Revision int
	Before   int // the revision that its rollback restores, or 0
	Changed  bool
	Started  time.Time
	Origin   state.Origin
	// Stays is the reason why the run cannot be rolled back automatically, or "".
	Stays string `json:",omitempty"`
}

// maxUndone bounds PastRuns.Undone for each scroll.
const maxUndone = 100

// ReadPastRuns reads the runs of one scroll, or of all scrolls if name is empty. It reads upgrades only if name is
// their lineage.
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
		revs := revisionList{journal, all}
		for _, rev := range all[max(len(all)-maxUndone, 0):] {
			if id := rev.Run.Origin.Undoes; id != "" {
				past.Undone = append(past.Undone, id)
			}
		}
		if len(all) > 0 {
			past.Newest = append(past.Newest, newPastRun(all[len(all)-1], 0))
		}
		if dead := snap.Dead; dead != nil && dead.Run.Lineage == lineage {
			run := PastRun{Lineage: lineage, Revision: revs.newest() + 1, Changed: true, Started: dead.Run.Started, Origin: dead.Run.Origin}
			run.Before, err = revs.defaultTarget(true)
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

func newPastRun(rev *state.Revision, before int) PastRun {
	changed := rev.Outcome == Settled || slices.ContainsFunc(slices.Collect(maps.Values(rev.Counts)), func(n int) bool { return n > 0 })
	changed = changed && rev.Run.Command != state.CommandReturn // an automatic rollback only undoes its own run
	return PastRun{Lineage: rev.Lineage, Revision: rev.Number, Before: before, Changed: changed, Started: rev.Run.Started, Origin: rev.Run.Origin}
}

// appendUndoable appends the runs that led to the current state, newest first, up to the first that changed something.
func (r revisionList) appendUndoable(runs []PastRun) ([]PastRun, error) {
	for {
		at, err := r.current()
		rev := r.get(at)
		if err != nil || rev == nil || rev.Run.Origin.Undoes != "" { // a destroy that undid the first run
			return runs, err
		}
		before, err := r.defaultTarget(false)
		if runs = append(runs, newPastRun(rev, before)); err != nil || runs[len(runs)-1].Changed {
			return runs, err
		}
		r.all = r.all[:slices.Index(r.all, rev)]
	}
}
