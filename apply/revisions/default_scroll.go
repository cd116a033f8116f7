package revisions

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/port"
	"golem/state"
)

// This file chooses the scroll for a rollback or a show that names none.

// A Candidate is a scroll that a command without a scroll's name may mean.
type Candidate struct {
	Name        string
	IsDestroyed bool // the scroll manages nothing
}

// Candidates lists such scrolls. The first has the newest release.
type Candidates []Candidate

// ReadCandidates returns the host's scrolls that are in use. A destroyed scroll counts only if it had the host's newest run,
// or if no other scroll does. Upgrades do not count as a scroll.
func ReadCandidates(journal HistoryReader, snap *state.Snapshot) (Candidates, error) {
	names := scrollNames(snap)
	all, err := journal.Revisions("")
	if err != nil {
		return nil, err
	}
	var newest state.Run
	lastRuns, releasedAt := map[string]state.Run{}, map[string]int{}
	for i, rev := range all {
		newest, lastRuns[rev.Lineage] = rev.Run, rev.Run
		if rev.ChangesScroll() {
			releasedAt[rev.Lineage] = i + 1
		}
	}
	if snap.Dead != nil {
		newest = snap.Dead.Run
		releasedAt[newest.Lineage] = len(all) + 1
	}
	slices.SortStableFunc(names, func(a, b string) int { return releasedAt[b] - releasedAt[a] })
	var every, inUse Candidates
	for _, name := range names {
		isDestroyed, err := managesNothing(journal, snap, name)
		if err != nil {
			return nil, err
		}
		every = append(every, Candidate{name, isDestroyed})
		if !isDestroyed || belongsTo(lastRuns[name], newest) {
			inUse = append(inUse, Candidate{name, isDestroyed})
		}
	}
	if len(inUse) == 0 {
		return every, nil
	}
	return inUse, nil
}

// belongsTo reports whether a scroll's last run is the host's newest one. A command for several scrolls counts as one run, and
// so does a rollback that has undone only a part of that command.
func belongsTo(last, newest state.Run) bool {
	id := last.Origin.Run
	isSameCommand := id != "" && (id == newest.Origin.Run || id == newest.Origin.Undoes)
	return last.Lineage == newest.Lineage || isSameCommand
}

// passOverDestroyed drops the runs of the destroyed scrolls that are no candidates. A scroll that has left its host's list
// keeps its runs, since its undo is part of a release.
func (past *PastRuns) passOverDestroyed(journal HistoryReader, snap *state.Snapshot) error {
	candidates, err := ReadCandidates(journal, snap)
	if err != nil {
		return err
	}
	for _, newest := range past.Newest {
		if newest.IsDestroy && !newest.HasLeft && !candidates.Has(newest.Lineage) {
			past.Undoable = slices.DeleteFunc(past.Undoable, func(run PastRun) bool { return run.Lineage == newest.Lineage })
		}
	}
	return nil
}

// scrollNames returns the sorted names of the scrolls that have had a run.
func scrollNames(snap *state.Snapshot) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(snap.Lineages)), func(name string) bool {
		return name == port.UpgradeLineage || (snap.Revision(name) == 0 && !wasInterrupted(snap, name))
	})
}

func wasInterrupted(snap *state.Snapshot, name string) bool {
	return snap.Dead != nil && snap.Dead.Run.Lineage == name
}

func managesNothing(journal HistoryReader, snap *state.Snapshot, name string) (bool, error) {
	if wasInterrupted(snap, name) {
		return false, nil
	}
	rev, err := journal.Revision(name, snap.Revision(name))
	if err != nil {
		return false, err
	}
	return !slices.ContainsFunc(rev.Declared, func(d state.Declared) bool { return len(d.Glyphs)+len(d.Checks) > 0 }), nil
}

// Has reports whether the named scroll is a candidate.
func (all Candidates) Has(name string) bool {
	return slices.ContainsFunc(all, func(c Candidate) bool { return c.Name == name })
}

// String lists the names in alphabetical order, like "demo (destroyed), web".
func (all Candidates) String() string {
	var names []string
	for _, c := range all {
		if c.IsDestroyed {
			c.Name += " (destroyed)"
		}
		names = append(names, c.Name)
	}
	slices.Sort(names)
	return strings.Join(names, ", ")
}

// ForRollback returns the only candidate. It fails if there are none or several.
func (all Candidates) ForRollback(snap *state.Snapshot) (string, error) {
	switch {
	case len(all) == 0 && snap.Lineages[port.UpgradeLineage] != nil:
		return "", phrases.WithHint("roll back: no scroll was applied here yet", "golem rollback --upgrade rolls the newest upgrade back")
	case len(all) == 0:
		return "", errors.New("roll back: nothing was applied here yet")
	case len(all) == 1:
		return all[0].Name, nil
	}
	hint := "name one with --name, or give the path of its scroll; the newest release is that of --name %s"
	if all[0].IsDestroyed {
		hint = "name one with --name, or give the path of its scroll; --name %s undoes the destroy"
	}
	return "", phrases.WithHint("roll back: there are several scrolls here: "+all.String(), fmt.Sprintf(hint, all[0].Name))
}
