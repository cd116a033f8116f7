package apply

import (
	"cmp"
	"errors"
	"slices"

	"golem/reconcilers"
	"golem/reconcilers/facts"
	"golem/scrolls"
	"golem/state"
)

// commit makes the run a revision, with every leaf's outcome, partial ones too.
func (e *engine) commitRevision() error {
	e.reportNotUndone()
	e.reportLacking()
	if !e.record.begun {
		// Every leaf failed, or was not reached, before the first intent.
		e.report.finish(e.plan.Revision, e.Now())
		if len(e.ownNotUndone()) > 0 {
			return nil // it is told as a leaf that is not whole
		}
		e.report.untouched = e.report.Recovered == nil
		return e.report.firstFailure()
	}
	rev := &state.Revision{Lineage: e.Lineage, Run: e.record.Run, Outcome: e.report.outcome(), Leaves: e.report.outcomes(), Counts: e.report.upgradeCounts()}
	rules, err := e.rules()
	if err != nil {
		return err
	}
	unsettled := map[string]bool{}
	for _, leaf := range rev.Leaves {
		if leaf.Outcome != Settled {
			unsettled[leaf.Leaf] = true
		}
	}
	checks, hasNewChecks, err := checksToNote(e.Journal, e.plan, e.plan.Revision+1, unsettled)
	if err != nil {
		return err
	}
	if hasNewChecks && !e.guard.returnsAsWorse() {
		e.writer.enqueue(func(tx *state.Tx) error { return state.ChecksRow.Of(e.Lineage).SetText(tx, checks) })
	}
	if err := e.noteBars(); err != nil {
		return err
	}
	e.writer.enqueueFirst(func(tx *state.Tx) error { return tx.WillCommit(&e.record.Run) })
	err = e.writer.do(func(tx *state.Tx) error {
		if err := errors.Join(e.writeUpdates(tx), e.record.journalPending(tx)); err != nil {
			return err
		}
		if err := commitInForce(tx, rev, rules, e.plan.Order(e.report.staysAsItWas)); err != nil || !e.guard.returnsAsWorse() {
			return err
		}
		return journalWorseRun(tx, rev, e.report.Worse)
	})
	if err != nil {
		return err
	}
	e.report.Reboot = facts.WantsReboot(e.Host)
	e.report.finish(rev.Number, e.Now())
	for _, leaf := range e.report.Leaves {
		if !leaf.ended {
			e.events.leafEnded(leaf)
		}
	}
	return nil
}

// finishEmptyPlan handles a plan that changes nothing on the host, and so needs neither approval nor a revision.
func (e *engine) finishEmptyPlan() error {
	if !e.allBlocked && e.plan.Pending == nil { // updates wait for a pending confirmation, too
		if err := e.journalUpdates(); err != nil {
			return err
		}
	}
	if e.allBlocked {
		e.reportLacking()
		e.report.Outcome = partial
	} else if len(e.lacking) > 0 {
		e.reportLacking()
		e.report.Outcome = e.report.outcome()
	}
	return nil
}

// journalUpdates records edits to the scroll that change nothing on the host: checks, order and spelling.
func (e *engine) journalUpdates() error {
	order := e.plan.Reordered()
	if err := e.journalMovedDirs(); err != nil {
		return err
	}
	checks, hasNewChecks, err := checksToNote(e.Journal, e.plan, e.plan.Revision, nil)
	hasUpdates := hasNewChecks || len(e.plan.Updates) > 0 || order != nil
	if err != nil || !hasUpdates {
		return err
	}
	if hasNewChecks {
		e.writer.enqueue(func(tx *state.Tx) error { return state.ChecksRow.Of(e.Lineage).SetText(tx, checks) })
	}
	if order != nil { // a later undo depends on the order
		e.writer.enqueue(func(tx *state.Tx) error { return tx.SetOrder(e.Lineage, order) })
	}
	return e.writer.commitQueued(e.writeUpdates)
}

// staysAsItWas reports whether a key is in force as before the run, since its leaf failed.
func (r *Report) staysAsItWas(key scrolls.Key, leaf string) bool {
	l := r.at[leaf]
	if l == nil || l.Outcome != Kept {
		return l != nil && l.Outcome != Settled
	}
	return l.byKey[key] != nil && l.byKey[key].Outcome != Applied
}

// journalOrder journals the order of the keys as far as the run has got, if steps put a glyph in force whose undo depends on it.
// The run may die before its commit, and the steps stay.
func (x *executor) journalOrder(tx *state.Tx, done []*state.Step) error {
	for _, s := range done {
		for _, part := range s.Glyphs {
			if part.New != nil && reconcilers.UndoNeeds(part.New) {
				return tx.SetOrder(x.record.Lineage, x.plan.Order(func(key scrolls.Key, leaf string) bool {
					return x.report.at[leaf] == nil || x.report.staysAsItWas(key, leaf)
				}))
			}
		}
	}
	return nil
}

// rules are the policy, the checks and the needs of leaves, by path: what a revision declares beside glyphs.
type rules map[string]state.Declared

// rules are those that hold after the run. A leaf has the scroll's if it settled, and keeps the earlier ones
// if it did not, or if the run left out something of it.
func (e *engine) rules() (rules, error) {
	all := rules{}
	for _, leaf := range e.plan.Leaves {
		if leaf.Gone {
			continue
		}
		d := state.Declared{Policy: &leaf.Policy, Needs: leaf.Needs}
		for _, c := range e.plan.ChecksOf(leaf.Path) {
			d.Checks = append(d.Checks, c.Glyph)
		}
		all[leaf.Path] = d
	}
	if e.report.outcome() == Settled && e.plan.LeftOut == nil {
		return all, nil // nothing earlier is left
	}
	before, err := rulesAt(e.Journal, e.Lineage, e.plan.Revision)
	for leaf, was := range before {
		if l := e.report.at[leaf]; l == nil || l.Outcome != Settled || !e.plan.Whole(leaf) {
			all[leaf] = was
		}
	}
	return all, err
}

// rulesAt are the rules that a revision declares; none for revision 0.
func rulesAt(h history, lineage string, revision int) (rules, error) {
	all := rules{}
	if revision == 0 {
		return all, nil
	}
	rev, err := h.Revision(lineage, revision)
	if err != nil {
		return nil, err
	}
	for _, d := range rev.Declared {
		if _, ok := all[d.Leaf]; !ok {
			all[d.Leaf] = state.Declared{Policy: d.Policy, Checks: d.Checks, Needs: d.Needs}
		}
	}
	return all, nil
}

// commitInForce commits a revision that declares what is in force in its lineage, leaf by leaf in an order of
// keys. What is not in that stands last in its leaf, in the order of application.
func commitInForce(tx *state.Tx, rev *state.Revision, rules rules, order []scrolls.Key) error {
	applied, err := tx.InForce(rev.Lineage)
	if err != nil {
		return err
	}
	applied = bySlots(applied)
	keys, leafAt := make([]scrolls.Key, len(applied)), map[string]int{}
	for i, a := range sortInForce(applied, order) {
		keys[i] = a.Key
		at, listed := leafAt[a.Leaf]
		if !listed {
			declared := rules[a.Leaf]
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

// bySlots returns what is in force with each shared key once for each leaf that holds it, under its slot.
func bySlots(applied []state.InForce) []state.InForce {
	if !slices.ContainsFunc(applied, func(a state.InForce) bool { return a.Glyph.Shares != nil }) {
		return applied
	}
	var all []state.InForce
	for _, a := range applied {
		if a.Glyph.Shares == nil {
			all = append(all, a)
		}
		for _, share := range a.Glyph.Shares {
			if !share.Gone {
				all = append(all, state.InForce{Key: state.Slot(a.Key, share.Leaf), Leaf: share.Leaf, Glyph: share.Glyph})
			}
		}
	}
	return all
}

// sortLeaves puts each leaf behind what its last command may need. A run of a part can leave the glyphs of leaves mixed in the
// order of keys, and a rollback applies them leaf by leaf.
func sortLeaves(leaves []state.Declared, keys []scrolls.Key) {
	if !slices.ContainsFunc(leaves, func(d state.Declared) bool { return slices.ContainsFunc(d.Glyphs, reconcilers.UndoNeeds) }) {
		return
	}
	places := make(map[scrolls.Key]int, len(keys))
	for i, key := range keys {
		places[key] = i
	}
	place := func(d state.Declared) int {
		g := d.Glyphs[0]
		for _, later := range d.Glyphs {
			if reconcilers.UndoNeeds(later) {
				g = later
			}
		}
		return max(places[g.Key], places[state.Slot(g.Key, d.Leaf)]) // it has one of the two
	}
	slices.SortStableFunc(leaves, func(a, b state.Declared) int { return place(a) - place(b) })
}

// sortInForce returns glyphs in an order of keys, and behind them those that it lacks, as they stand.
func sortInForce(applied []state.InForce, order []scrolls.Key) []*state.InForce {
	places := make(map[scrolls.Key]int, len(order))
	for i, key := range order {
		places[key] = i
	}
	sorted := make([]*state.InForce, len(order))
	for i := range applied {
		a := &applied[i]
		at, placed := places[a.Key]
		if key := state.KeyOfSlot(a.Key); !placed && key != a.Key { // it has been shared since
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

// commitUnder is commitInForce in the order that the journal has, under the rules of an earlier revision.
func commitUnder(tx *state.Tx, j *state.Journal, rev *state.Revision, earlier int) error {
	rules, err1 := rulesAt(j, rev.Lineage, earlier)
	order, err2 := tx.Order(rev.Lineage)
	if err := cmp.Or(err1, err2); err != nil {
		return err
	}
	return commitInForce(tx, rev, rules, order)
}
