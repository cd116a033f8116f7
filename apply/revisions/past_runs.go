package revisions

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"golem/reconcilers/data/history"
	"golem/reconcilers/port"
	"golem/reconcilers/upgrade"
	"golem/scrolls"
	"golem/state"
)

// PastRuns lists one host's recent runs, from which ChooseRollback chooses the release to undo.
type PastRuns struct {
	// Newest has the run of each scroll's newest revision.
	Newest []PastRun `json:"Newest"`
	// Undoable lists each scroll's latest runs whose changes are still applied, newest first. If the scroll's newest
	// run failed without changing anything, it is listed too.
	Undoable []PastRun `json:"Undoable"`
	// Undone has the ids of the runs that somebody rolled back lately.
	Undone []string `json:"Undone"`
	// Attempts has the ids of the recent runs that failed, or changed a scroll's declarations.
	Attempts []string `json:"Attempts"`
	// OfCommit lists the runs of Selection.Commit, including the failed and the undone ones.
	OfCommit []PastRun `json:"OfCommit"`
}

// NewestRevision returns the number of a scroll's newest revision, including the one that a recovery will add.
func (past *PastRuns) NewestRevision(lineage string) (number int) {
	for _, run := range slices.Concat(past.Newest, past.Undoable) {
		if run.Lineage == lineage {
			number = max(number, run.Revision)
		}
	}
	return number
}

// HasLeaver reports whether a scroll was undone because it left the host's list. A rollback then has to look at all scrolls.
func (past *PastRuns) HasLeaver() bool {
	return slices.ContainsFunc(past.Newest, func(run PastRun) bool { return run.HasLeft })
}

// A PastRun is a run that made a revision, or will when it is recovered.
type PastRun struct {
	Lineage  string       `json:"Lineage"`
	Revision int          `json:"Revision"`
	Before   int          `json:"Before"` // the revision that its rollback restores, or 0
	Changed  bool         `json:"Changed"`
	Started  time.Time    `json:"Started"`
	Origin   state.Origin `json:"Origin"`
	// Stays is the reason why the run cannot be rolled back automatically, or "".
	Stays string `json:"Stays,omitempty"`

	Commit        string `json:"Commit"` // the scroll's git commit and content digest
	Digest        string `json:"Digest"`
	Versions      string `json:"Versions"`      // the commits of checkouts and the "latest" package versions that the run chose
	FollowsSource bool   `json:"FollowsSource"` // the run chose a new version for an unchanged glyph
	IsRollback    bool   `json:"IsRollback"`    // somebody ran golem rollback
	IsDestroy     bool   `json:"IsDestroy"`     // the run was a destroy
	IsFirst       bool   `json:"IsFirst"`       // no earlier run has changed the scroll
	IsInterrupted bool   `json:"IsInterrupted"` // the run awaits recovery
	HasLeft       bool   `json:"HasLeft"`       // the scroll was undone, because it left its host's list
	Position      int    `json:"Position"`      // the scroll's place in that list
	HasWrongClock bool   `json:"HasWrongClock"` // set by the caller if Started cannot be compared with other hosts' times
}

// maxUndone and maxUndoable limit how far back PastRuns.Undone and PastRuns.Undoable go for each scroll.
const (
	maxUndone   = 100
	maxUndoable = 10
)

// ReadPastRuns reads the runs of the named lineage. An empty name selects all scrolls, but not the upgrades.
func ReadPastRuns(journal *state.Reader, name string) (*PastRuns, error) {
	return Selection{}.ReadPastRuns(journal, name)
}

// ReadPastRuns is like the function ReadPastRuns, but reads the runs from which s chooses.
func (s Selection) ReadPastRuns(journal *state.Reader, name string) (*PastRuns, error) {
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
		var listing scrolls.Listing
		if err := cmp.Or(past.addScroll(journal, lineage, snap.Dead, s), state.ListingRow.Of(lineage).Load(journal, &listing)); err != nil {
			return nil, err
		}
		if at := slices.IndexFunc(past.Newest, func(run PastRun) bool { return run.Lineage == lineage }); at >= 0 {
			past.Newest[at].HasLeft, past.Newest[at].Position = listing.HasLeft, listing.Position
		}
	}
	if name == "" && s.Commit == "" {
		return past, past.passOverDestroyed(journal, snap)
	}
	return past, nil
}

// addScroll adds the runs of one scroll. dead is the journal's interrupted run, or nil.
func (past *PastRuns) addScroll(journal HistoryReader, lineage string, dead *state.Dead, selection Selection) error {
	all, err := journal.Revisions(lineage)
	if err != nil {
		return err
	}
	revs := List{journal, all}
	for _, rev := range all[max(len(all)-maxUndone, 0):] {
		if id := rev.Run.Origin.Undoes; id != "" && !IsAutoRollback(rev) {
			past.Undone = append(past.Undone, id)
		}
		if id := rev.Run.Origin.Run; id != "" && (hasFailed(rev) || rev.ChangesScroll()) {
			past.Attempts = append(past.Attempts, id)
		}
	}
	if len(all) > 0 {
		last := all[len(all)-1]
		run := newPastRun(last)
		hasSteps := last.Outcome == state.Settled || slices.ContainsFunc(slices.Collect(maps.Values(last.Counts)), func(n int) bool { return n > 0 })
		// A run and its automatic rollback add up to no change.
		run.Changed = hasSteps && last.Run.Command != state.CommandReturn
		past.Newest = append(past.Newest, run)
	}
	isInterrupted := dead != nil && dead.Run.Lineage == lineage
	if isInterrupted {
		revs.All = append(all, revisionAfterRecovery(dead, revs.Newest()+1))
	}
	ofCommit, err := revs.runsOfCommit(selection.Commit)
	if err != nil {
		return err
	}
	past.OfCommit = append(past.OfCommit, ofCommit...)
	limit := maxUndoable
	if len(ofCommit) > 0 { // reach the commit, however old it is
		limit += revs.Newest() - ofCommit[0].Revision
	}
	runs, err := revs.UndoableRuns(limit, selection)
	if err != nil {
		return err
	}
	if len(runs) > 0 {
		runs[0].IsInterrupted = isInterrupted
	}
	past.Undoable = append(past.Undoable, runs...)
	return nil
}

// revisionAfterRecovery predicts the revision that the recovery of an interrupted run will add.
func revisionAfterRecovery(dead *state.Dead, number int) *state.Revision {
	rev := &state.Revision{Lineage: dead.Run.Lineage, Number: number, Run: dead.Run, Outcome: state.Recovered, Counts: map[state.Op]int{}}
	for _, step := range dead.Settled {
		for _, g := range step.Glyphs {
			rev.Counts[g.Op]++
		}
	}
	return rev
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
	kept, err := upgrade.InSnapshot(snap)
	if err != nil || len(kept) == 0 {
		return &PastRuns{}, err
	}
	newest := kept[len(kept)-1]
	run := PastRun{Lineage: port.UpgradeLineage, Changed: true} // Origin stays empty if the upgrade's revision was pruned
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

func newPastRun(rev *state.Revision) PastRun {
	return PastRun{
		Lineage: rev.Lineage, Revision: rev.Number, Started: rev.Run.Started, Origin: rev.Run.Origin,
		Commit: releasedCommit(rev), Digest: rev.Run.Digest, IsRollback: rev.Run.GoesBack() && !IsAutoRollback(rev),
		IsDestroy: rev.Run.Command == "destroy",
	}
}

// releasedCommit returns the git commit that a revision applied. A destroy records its checkout too, but applies no commit.
func releasedCommit(rev *state.Revision) string {
	if rev.Run.Command == "destroy" {
		return ""
	}
	return rev.Run.Checkout.Commit
}

func IsAutoRollback(rev *state.Revision) bool { return history.IsAutoRollback(rev) }

// hasFailed reports whether a revision's run failed wholly or partly, or left the host worse.
func hasFailed(rev *state.Revision) bool {
	return rev.Outcome != state.Settled || slices.ContainsFunc(rev.Leaves, func(l state.LeafOutcome) bool { return len(l.Worse) > 0 })
}

// UndoableRuns returns the runs for PastRuns.Undoable, with at most limit changes. It skips repairs, rollbacks, and
// the runs that were rolled back.
func (r List) UndoableRuns(limit int, selection Selection) (runs []PastRun, err error) {
	at, unreachedTarget := r.Newest(), 0
	switch last := r.Get(at); {
	case last == nil:
	case last.Run.Command == state.CommandRollback && last.Outcome != state.Settled && r.Get(last.Run.Target) != nil:
		at--
		if !IsLimitedRollback(last) && !selection.hasTargets() && selection.Commit == "" {
			unreachedTarget = last.Run.Target
		}
	case IsAutoRollback(last):
		failure := newPastRun(cmp.Or(r.Get(at-1), last))
		if failure.Before, err = r.revisionBefore(at + 1); err != nil {
			return nil, err
		}
		runs = append(runs, failure)
	}
	standing, err := r.standingRuns(at, limit, selection)
	if unreachedTarget > 0 && len(standing) > 0 { // the last rollback failed, so try its target again
		standing[0].Before = unreachedTarget
	}
	return append(runs, standing...), err
}

// standingRuns does the search for undoableRuns, from the revision at backwards.
func (r List) standingRuns(at, limit int, selection Selection) (runs []PastRun, err error) {
	restored := restoredKeys{}
	for ; at > 0 && limit > 0; at-- {
		if at, err = r.followRollbacks(at); err != nil {
			return nil, err
		}
		rev := r.Get(at)
		if IsLimitedRollback(rev) {
			if err := restored.add(r, rev); err != nil {
				return nil, err
			}
		}
		if rev == nil || rev.Run.GoesBack() { // pruned, or a partial rollback
			continue
		}
		if rev.Run.Origin.Undoes != "" { // a destroy that undid the first release
			break
		}
		run, changes, err := r.describeRun(rev)
		if err != nil {
			return nil, err
		}
		if restored.hasUndoneAll(changes, at) {
			if last := len(runs) - 1; last >= 0 && runs[last].Before == at {
				runs[last].Before = run.Before
			}
			continue
		}
		run.Changed = run.Changed && selection.isChangedBy(changes)
		if isNewestFailure := at == r.Newest() && hasFailed(rev); run.Changed || isNewestFailure {
			runs = append(runs, run)
		}
		if run.Changed {
			limit--
		}
	}
	return runs, nil
}

// describeRun is like readChanges, and also finds the revision that the run's rollback restores.
func (r List) describeRun(rev *state.Revision) (run PastRun, changes []glyphChange, err error) {
	if run, changes, err = r.readChanges(rev); err == nil {
		run.Before, err = r.revisionBefore(rev.Number)
	}
	switch {
	case undoesUnproven(rev) && !run.Changed: // the run has left nothing to roll back
		run.Before = rev.Number
	case keepsUnproven(rev):
		run.Changed = true
	case r.hasFailedLater(rev) && len(changes) == 0:
		run.Changed = false
	}
	run.IsFirst = run.Before == 0 && r.Get(1) != nil
	return run, changes, err
}

// readChanges builds a revision's PastRun from its steps, and lists the glyphs that the run changed.
func (r List) readChanges(rev *state.Revision) (run PastRun, changes []glyphChange, err error) {
	run = newPastRun(rev)
	steps, err := r.StepsOf(rev.Run.ID)
	if err != nil {
		return run, nil, err
	}
	attemptedChange := false
	for _, s := range steps {
		for _, g := range s.Glyphs {
			isEdit := g.Op != state.Repair && g.Op != state.Noop
			version, followsSource, err := newVersion(s, g)
			if err != nil {
				return run, nil, fmt.Errorf("read the version of %s: %w", g.Key, err)
			}
			attemptedChange = attemptedChange || isEdit
			run.Versions, run.FollowsSource = run.Versions+version, run.FollowsSource || followsSource
			if s.Status == state.Done && (isEdit || followsSource) {
				changes = append(changes, glyphChange{g.Key, cmp.Or(g.Leaf, s.Leaf), followsSource})
				if g.Old != nil && g.Old.Key != g.Key {
					changes = append(changes, glyphChange{key: g.Old.Key, leaf: s.Leaf})
				}
			}
		}
	}
	run.Changed = rev.ChangesScroll() || run.FollowsSource
	if !run.Changed && !attemptedChange {
		run.Commit = "" // a run that only repaired drift does not count as a release of its commit
	}
	return run, changes, nil
}

// newVersion returns the commit, package version or image to which a step moved a glyph, followed by a space, or "".
// followsSource is true if the glyph's declaration did not cause that move.
func newVersion(s *state.Step, g state.StepGlyph) (version string, followsSource bool, err error) {
	was, err1 := ResolvedVersion(g.Old, s.Before)
	is, err2 := ResolvedVersion(g.New, s.After)
	pulled, err3 := pulledVersion(s, g)
	switch err := cmp.Or(err1, err2, err3); {
	case err != nil:
		return "", false, err
	case pulled != "":
		return pulled + " ", true, nil
	case is != "" && is != was && s.Status == state.Done:
		return is + " ", was != "" && port.CID(g.Old) == port.CID(g.New), nil
	}
	return "", false, nil
}

// ResolvedVersion returns the commit of a checkout or the version of a "latest" package, and "" for any other glyph.
func ResolvedVersion(g *scrolls.Glyph, record *state.Record) (string, error) {
	if g == nil || record == nil || len(record.After) == 0 {
		return "", nil
	}
	if isLatest := port.TraitsOfSort(record.Sort).IsPackage && g.Attrs["version"] == "latest"; !isLatest && g.Kind != "git" {
		return "", nil
	}
	var resolved struct {
		Commit string `json:"Commit"` // of a checkout
		Left   struct {
			Version string `json:"Version"`
		} // of a package
	}
	err := json.Unmarshal(record.After, &resolved)
	return resolved.Commit + resolved.Left.Version, err
}
