package apply

import (
	"maps"
	"slices"

	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// Several leaves may declare the same key. The plan assumes that all of them succeed (docs/design/shared-keys.md). This file tracks the
// actual state of such keys, so that a leaf can take over the change of an earlier leaf that failed.

// sharedKeys tracks the current state of the keys that several leaves declare.
type sharedKeys struct {
	versions    map[scrolls.Key][]keyVersion   // oldest first
	wanted      map[*plan.Share]*scrolls.Glyph // the glyph that each started turn should leave applied
	substitutes map[*state.Step]*port.Turn     // maps a substitute's placeholder step to the planned turn
	written     map[string]bool                // the leaves of a group that wait for their shared action
}

// A keyVersion is the glyph of a shared key after one change. glyph is nil if the key was removed, and step is nil if
// only the journal changed.
type keyVersion struct {
	glyph *scrolls.Glyph
	step  *state.Step
}

func newSharedKeys() sharedKeys {
	return sharedKeys{map[scrolls.Key][]keyVersion{}, map[*plan.Share]*scrolls.Glyph{}, map[*state.Step]*port.Turn{}, map[string]bool{}}
}

// currentGlyph returns the glyph that is now applied for a shared key, or nil.
func (s *sharedKeys) currentGlyph(share *plan.Share) *scrolls.Glyph {
	for _, v := range slices.Backward(s.versions[share.Key]) {
		if v.step == nil || v.step.Status != state.Reversed {
			return v.glyph
		}
	}
	return share.Was()
}

// recordStep records the new versions of the shared keys in a successful step.
func (s *sharedKeys) recordStep(p *plan.Plan, step *state.Step) {
	for _, part := range step.Glyphs {
		if p.IsShared(part.Key) {
			s.versions[part.Key] = append(s.versions[part.Key], keyVersion{part.New, step})
		}
	}
}

func (s *sharedKeys) isSubstitute(t *port.Turn) bool { return s.substitutes[t.Step] != nil }

// sharesChangingKey reports whether a leaf shares a key that the run changes, on the host or in the journal.
func sharesChangingKey(p *plan.Plan, leaf *plan.Leaf) bool {
	return slices.ContainsFunc(p.SharesOf(leaf.Path), func(s *plan.Share) bool {
		return slices.Contains(leaf.Turns, s.Turn) && !s.AtRest()
	})
}

func (r *Report) hasSucceeded(leaf string) bool {
	l := r.leafByPath[leaf]
	return l != nil && l.Outcome == Settled
}

// hasSucceeded reports whether later leaves can rely on a leaf's shared keys.
func (x *executor) hasSucceeded(leaf string) bool {
	return x.shared.written[leaf] || x.report.hasSucceeded(leaf)
}

// adjustSharedTurns returns the leaf with a substitute turn for each key that it shares with an earlier, failed leaf.
func (x *executor) adjustSharedTurns(leaf *plan.Leaf) *plan.Leaf {
	own := leaf
	for _, s := range x.plan.SharesOf(leaf.Path) {
		at := slices.Index(leaf.Turns, s.Turn)
		if at < 0 {
			continue
		}
		x.shared.wanted[s] = s.After
		if s.AtRest() || !slices.ContainsFunc(s.Earlier(), func(o *plan.Share) bool { return !x.hasSucceeded(o.Leaf) }) {
			continue
		}
		if own == leaf {
			own = new(*leaf)
			own.Turns = slices.Clone(leaf.Turns)
			for _, t := range own.Turns {
				t.BatchPlan = nil // computed for different batches, so no longer valid
			}
		}
		own.Turns[at] = x.substituteTurn(own.Turns[at], s)
	}
	return own
}

// substituteTurn returns a turn that takes a shared key from its actual state to the state that this leaf declares.
func (x *executor) substituteTurn(planned *port.Turn, s *plan.Share) *port.Turn {
	current := x.shared.currentGlyph(s)
	next := s.Next(current, x.hasSucceeded)
	x.shared.wanted[s] = next
	if next == nil {
		return planned
	}
	t := &port.Turn{Request: planned.Request, Acts: planned.Acts, Leaves: planned.Leaves, Deferred: planned.Deferred}
	isKey := func(g *scrolls.Glyph) bool { return g.Key == s.Key }
	t.Set, t.Drop = slices.DeleteFunc(slices.Clone(t.Set), isKey), maps.Clone(planned.Drop)
	delete(t.Drop, s.Key)
	if plan.IsIdle(planned) {
		t.Set = nil
	}
	if s.Declares() || !plan.SameContent(current, next) {
		t.Set, t.Leave = append(t.Set, next), false
	}
	x.report.removeGlyph(s.Leaf, s.Key)
	if t.ByProduct() { // true if the turn has no glyph left to set or drop
		t.Set = []*scrolls.Glyph{next}
		return t
	}
	t.Changes, t.Step = slices.Clone(planned.Changes), &state.Step{Sort: t.Sort, Resource: t.Resource, Glyphs: []state.StepGlyph{{Key: s.Key}}}
	for _, earlier := range s.Earlier() { // the changes approved for earlier leaves are approved for this one too
		t.Changes = append(t.Changes, earlier.Turn.Changes...)
		if d := earlier.Turn.Deferred; d != nil && t.Deferred == nil {
			t.Deferred = &port.Deferral{Subject: d.Subject, After: append(slices.Clip(d.After), t), Requires: d.Requires}
		}
	}
	x.shared.substitutes[t.Step] = s.Turn
	return t
}

// nextBatch returns the leading turns that form one batch. A substitute turn is a batch of its own, because no
// reconciler has planned it yet.
func (x *executor) nextBatch(turns []*port.Turn) []*port.Turn {
	at := -1
	if len(x.shared.substitutes) > 0 {
		at = slices.IndexFunc(turns, x.shared.isSubstitute)
	}
	switch {
	case at == 0:
		return turns[:1]
	case at > 0:
		turns = turns[:at]
	}
	return plan.Batch(turns)
}

// updateShares returns a write that journals the leaf's use of keys that other leaves also declare, where no step has
// recorded it. If the leaf did not succeed, it stays an owner of the keys that it no longer declares.
func (x *executor) updateShares(leaf string, outcome state.Outcome) func(*state.Tx) error {
	writes := x.recordNewSources(leaf, outcome)
	for _, s := range x.plan.SharesOf(leaf) {
		current, after := x.shared.currentGlyph(s), x.shared.wanted[s]
		if after == nil || !plan.SameContent(current, after) || plan.SameShares(current, after) {
			continue
		}
		if _, blocked := x.blockedResources[host.RecordKey(s.Turn.Sort, s.Turn.Resource)]; !blocked && (outcome == Settled || s.Declares()) {
			writes = append(writes, x.updateShare(s, current, after))
			x.shared.versions[s.Key] = append(x.shared.versions[s.Key], keyVersion{glyph: after})
		}
	}
	return inSequence(writes)
}

// updateShare returns a function that journals the new glyph of a key that several leaves declare. If the run may be
// rolled back, it journals a step, because only steps can be undone. So it does if the scroll begins or stops to share
// the key with other scrolls.
func (x *executor) updateShare(s *plan.Share, current, after *scrolls.Glyph) func(*state.Tx) error {
	changesHolders := plan.HolderOp(current, after) != ""
	if !changesHolders && (!x.mayRollBack || !x.record.hasBegun) {
		return func(tx *state.Tx) error { return tx.UpdateGlyph(x.record.Lineage, s.Key, after.Leaf, after) }
	}
	record := x.world.Record(s.Turn.Sort, s.Turn.Resource)
	step := &state.Step{
		Run: x.record.ID, Lineage: x.record.Lineage, Leaf: s.Leaf, Sort: s.Turn.Sort, Resource: s.Turn.Resource, Before: record, After: record,
		Glyphs: []state.StepGlyph{{
			Op: state.Noop, Key: s.Key, CID: port.CID(after), Old: current, New: after, Leaf: after.Leaf, Reason: "other leaves declare it",
		}},
	}
	if changesHolders {
		step.Glyphs[0].Reason = "another scroll declares it"
		x.labelSharedParts(step)
		x.reportApplied(s.Leaf, []*port.Turn{{Request: port.Request{Set: []*scrolls.Glyph{after}}, Step: step}})
	}
	return func(tx *state.Tx) error {
		if err := tx.Intend([]*state.Step{step}); err != nil {
			return err
		}
		return tx.Done(step)
	}
}
