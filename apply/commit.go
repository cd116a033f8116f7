package apply

import (
	"cmp"
	"errors"
	"maps"
	"slices"

	"golem/apply/revisions"
	"golem/plan"
	"golem/reconcilers/port"
	"golem/reconcilers/system/facts"
	"golem/scrolls"
	"golem/state"
)

// commitRevision journals the run as a revision with the outcome of every leaf, even if some failed.
func (e *engine) commitRevision() error {
	e.reportFailedUndos()
	e.reportExcluded()
	if !e.record.hasBegun {
		// Nothing was journaled: every leaf failed or was skipped before its first change.
		e.report.finish(e.plan.Revision, e.Now())
		if len(e.ownFailedUndos()) > 0 {
			return nil // the report already shows the leaf's incomplete undo
		}
		e.report.wroteNothing = e.report.Recovered == nil
		return e.report.firstFailure()
	}
	rev := &state.Revision{Lineage: e.Lineage, Run: e.record.Run, Outcome: e.report.outcome(), Leaves: e.report.leafOutcomes(), Counts: e.report.upgradeCounts()}
	settings, err := e.settingsAfterRun()
	if err != nil {
		return err
	}
	failed := map[string]bool{}
	for _, leaf := range rev.Leaves {
		if leaf.Outcome != Settled {
			failed[leaf.Leaf] = true
		}
	}
	checks, hasNewChecks, err := encodeChecks(e.Journal, e.plan, e.plan.Revision+1, failed)
	if err != nil {
		return err
	}
	if hasNewChecks && !e.guard.requiresRollback() {
		e.writer.enqueue(func(tx *state.Tx) error { return state.ChecksRow.Of(e.Lineage).SetText(tx, checks) })
	}
	if err := e.updateFailureLog(); err != nil {
		return err
	}
	e.writer.enqueueFirst(func(tx *state.Tx) error { return tx.WillCommit(&e.record.Run) })
	err = e.writer.commit(func(tx *state.Tx) error {
		if err := errors.Join(e.writeUpdates(tx), e.record.journalPending(tx)); err != nil {
			return err
		}
		if err := commitManaged(tx, rev, settings, e.plan.Order(e.report.keepsOldVersion)); err != nil {
			return err
		}
		if !e.guard.requiresRollback() {
			return rememberBreaks(tx, e.Journal, rev, e.guard.baseline, e.report.Worse)
		}
		return scheduleRollback(tx, rev, e.report.Worse)
	})
	if err != nil {
		return err
	}
	e.report.Reboot = facts.WantsReboot(e.Host)
	e.report.finish(rev.Number, e.Now())
	for _, leaf := range e.report.Leaves {
		if !leaf.hasEnded {
			e.events.leafEnded(leaf)
		}
	}
	return nil
}

// finishEmptyPlan handles a plan that changes nothing on the host, and so needs neither approval nor a revision.
func (e *engine) finishEmptyPlan() error {
	// Skip even journal-only updates if --no-repeat blocked every change, or while a run awaits golem confirm.
	if !e.allBlocked && e.plan.Pending == nil {
		if err := errors.Join(e.journalUpdates(), e.journalList()); err != nil {
			return err
		}
	}
	e.reportExcluded()
	if e.allBlocked {
		e.report.Outcome = outcomePartial
	} else if len(e.excluded) > 0 {
		e.report.Outcome = e.report.outcome()
	}
	return nil
}

// journalUpdates records scroll edits that need no change on the host: checks, claims, key order and reworded declarations.
func (e *engine) journalUpdates() error {
	order := e.plan.Reordered()
	if err := e.journalMovedDirs(); err != nil {
		return err
	}
	checks, hasNewChecks, err := encodeChecks(e.Journal, e.plan, e.plan.Revision, nil)
	hasUpdates := hasNewChecks || len(e.plan.Updates) > 0 || order != nil || e.plan.NewClaims != nil
	if err != nil || !hasUpdates {
		return err
	}
	if hasNewChecks {
		e.writer.enqueue(func(tx *state.Tx) error { return state.ChecksRow.Of(e.Lineage).SetText(tx, checks) })
	}
	if claims := e.plan.NewClaims; claims != nil {
		e.writer.enqueue(func(tx *state.Tx) error { return tx.SetClaims(e.Lineage, claims) })
	}
	if order != nil { // removing a command glyph later depends on the order of the keys
		e.writer.enqueue(func(tx *state.Tx) error { return tx.SetOrder(e.Lineage, order) })
	}
	return e.writer.commitWithoutSync(e.writeUpdates)
}

// keepsOldVersion reports whether a key keeps its version from before the run, because its leaf failed.
func (r *Report) keepsOldVersion(key scrolls.Key, leaf string) bool {
	l := r.leafByPath[leaf]
	if l == nil || l.Outcome != Kept {
		return l != nil && l.Outcome != Settled
	}
	return l.byKey[key] != nil && l.byKey[key].Outcome != Applied
}

// leafSettings maps the path of each leaf to its policy, checks, needs and claims.
type leafSettings map[string]state.Declared

// settingsAfterRun returns the leaf settings for the new revision. A leaf gets the scroll's settings if it succeeded.
// It keeps its earlier ones if it failed, or if the run excluded part of it.
func (e *engine) settingsAfterRun() (leafSettings, error) {
	all := leafSettings{}
	for _, leaf := range e.plan.Leaves {
		if leaf.Gone {
			continue
		}
		d := state.Declared{Policy: &leaf.Policy, Needs: leaf.DeclaredNeeds, Claims: leaf.Claims, InModule: leaf.InModule}
		for _, c := range e.plan.ChecksOf(leaf.Path) {
			d.Checks = append(d.Checks, c.Glyph)
		}
		all[leaf.Path] = d
	}
	if e.report.outcome() == Settled && e.plan.LeftOut == nil {
		return all, nil // every leaf succeeded in full, so none keeps its earlier settings
	}
	before, err := readLeafSettings(e.Journal, e.Lineage, e.plan.Revision)
	for leaf, was := range before {
		if l := e.report.leafByPath[leaf]; l == nil || l.Outcome != Settled || !e.plan.Whole(leaf) {
			all[leaf] = was
		}
	}
	return all, err
}

// readLeafSettings returns the leaf settings of a revision. Revision 0 has none.
func readLeafSettings(h revisions.HistoryReader, lineage string, revision int) (leafSettings, error) {
	all := leafSettings{}
	if revision == 0 {
		return all, nil
	}
	rev, err := h.Revision(lineage, revision)
	if err != nil {
		return nil, err
	}
	for _, d := range rev.Declared {
		if _, ok := all[d.Leaf]; !ok {
			all[d.Leaf] = state.Declared{Policy: d.Policy, Checks: d.Checks, Needs: d.Needs, Claims: d.Claims, InModule: d.InModule}
		}
	}
	return all, nil
}

// commitManaged fills rev.Declared with the lineage's managed glyphs, grouped by leaf, and commits rev. Glyphs follow
// the given key order; unlisted keys come last in their leaf.
func commitManaged(tx *state.Tx, rev *state.Revision, settings leafSettings, order []scrolls.Key) error {
	applied, err := tx.InForce(rev.Lineage)
	if err != nil {
		return err
	}
	applied = expandSharedKeys(applied)
	keys, leafAt := make([]scrolls.Key, len(applied)), map[string]int{}
	for i, a := range sortByKeyOrder(applied, order) {
		keys[i] = a.Key
		at, listed := leafAt[a.Leaf]
		if !listed {
			declared := settings[a.Leaf]
			declared.Leaf, at = a.Leaf, len(rev.Declared)
			rev.Declared, leafAt[a.Leaf] = append(rev.Declared, declared), at
		}
		rev.Declared[at].Glyphs = append(rev.Declared[at].Glyphs, a.Glyph)
	}
	sortLeaves(rev.Declared, keys)
	if err := tx.SetOrder(rev.Lineage, keys); err != nil {
		return err
	}
	return tx.Commit(rev)
}

// expandSharedKeys replaces each key that several leaves declare by one element per leaf, keyed by state.Slot.
func expandSharedKeys(applied []state.InForce) []state.InForce {
	if !slices.ContainsFunc(applied, func(a state.InForce) bool { return a.Glyph.Shares != nil }) {
		return applied
	}
	var all []state.InForce
	for _, a := range applied {
		if a.Glyph.Shares == nil {
			all = append(all, a)
		}
		for _, share := range a.Glyph.Shares {
			if share.IsOwn() {
				all = append(all, state.InForce{Key: state.Slot(a.Key, share.Leaf), Leaf: share.Leaf, Glyph: share.Glyph})
			}
		}
	}
	return all
}

// sortLeaves orders leaves by the position in keys of their last command glyph with an undo, or else their first glyph.
// Each command then follows the glyphs that it may need. A partial run can interleave the keys of different leaves, but
// a rollback applies whole leaves.
func sortLeaves(leaves []state.Declared, keys []scrolls.Key) {
	if !slices.ContainsFunc(leaves, func(d state.Declared) bool { return slices.ContainsFunc(d.Glyphs, port.UndoNeeds) }) {
		return
	}
	places := make(map[scrolls.Key]int, len(keys))
	for i, key := range keys {
		places[key] = i
	}
	place := func(d state.Declared) int {
		g := d.Glyphs[0]
		for _, later := range d.Glyphs {
			if port.UndoNeeds(later) {
				g = later
			}
		}
		return max(places[g.Key], places[state.Slot(g.Key, d.Leaf)]) // listed under its plain key or, if shared, its per-leaf key
	}
	slices.SortStableFunc(leaves, func(a, b state.Declared) int { return place(a) - place(b) })
}

// sortByKeyOrder sorts glyphs by the position of their key in order. Unlisted glyphs come last, in input order.
func sortByKeyOrder(applied []state.InForce, order []scrolls.Key) []*state.InForce {
	places := make(map[scrolls.Key]int, len(order))
	for i, key := range order {
		places[key] = i
	}
	sorted := make([]*state.InForce, len(order))
	for i := range applied {
		a := &applied[i]
		at, placed := places[a.Key]
		if key := state.KeyOfSlot(a.Key); !placed && key != a.Key { // the key became shared after the order was stored
			at, placed = places[key]
		} else if !placed {
			at, placed = places[state.Slot(key, a.Leaf)]
		}
		if placed && sorted[at] == nil {
			sorted[at] = a
		} else {
			sorted = append(sorted, a)
		}
	}
	return slices.DeleteFunc(sorted, func(a *state.InForce) bool { return a == nil })
}

// CommitWithOldSettings calls commitManaged with the journal's key order and the leaf settings of an earlier revision.
func CommitWithOldSettings(tx *state.Tx, j *state.Journal, rev *state.Revision, earlier int) error {
	settings, err1 := readLeafSettings(j, rev.Lineage, earlier)
	order, err2 := tx.Order(rev.Lineage)
	if err := cmp.Or(err1, err2); err != nil {
		return err
	}
	return commitManaged(tx, rev, settings, order)
}

// writeUpdates journals the glyphs whose declaration changed without an effect on the host.
func (e *engine) writeUpdates(tx *state.Tx) error {
	for _, u := range e.plan.Updates {
		if wasExecuted := e.record != nil; wasExecuted && e.plan.IsShared(u.Key) {
			continue // each leaf has already journaled its declaration of the shared key
		}
		if e.report.undoneKeys[u.Key] {
			continue // the journal has an older version again
		}
		if err := tx.UpdateGlyph(e.Lineage, u.Key, u.Leaf, u.Glyph); err != nil {
			return err
		}
	}
	return nil
}

// ownFailedUndos returns the failed undos of this lineage. Those of other lineages do not fail this run.
func (e *engine) ownFailedUndos() []*state.Step {
	return slices.DeleteFunc(e.failedUndos.steps(), func(s *state.Step) bool { return s.Lineage != e.Lineage })
}

// reportFailedUndos reports the steps that earlier runs of this lineage could not undo.
func (e *engine) reportFailedUndos() {
	for _, s := range e.ownFailedUndos() {
		e.report.leaf(s.Leaf).Outcome = RolledBack
		e.report.markUndoIncomplete(s.Leaf)
		e.report.addFailure(s.Leaf, e.failedUndos[s])
	}
}

// reportExcluded reports the leaves that were left out of the plan as skipped.
func (e *engine) reportExcluded() {
	for _, leaf := range slices.Sorted(maps.Keys(e.excluded)) {
		for _, err := range plan.Reasons(e.excluded[leaf]) {
			e.events.leafFailed(e.report, leaf, err)
		}
		e.report.leaf(leaf).Outcome = Skipped
	}
}
