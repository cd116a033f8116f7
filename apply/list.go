package apply

import (
	"cmp"
	"reflect"
	"slices"

	"golem/plan"
	"golem/scrolls"
	"golem/state"
)

// This file journals what a run has to do with the other scrolls of its host (docs/design/lists.md).

// journalList journals the hand-overs between the host's scrolls, and which inventory has listed this scroll.
func (e *engine) journalList() error {
	var writes []func(*state.Tx) error
	if handOvers := e.plan.NewHandOvers; len(handOvers) > 0 && !e.plan.Empty() {
		snap, err := e.Journal.Snapshot()
		if err != nil {
			return err
		}
		writes = append(writes, func(tx *state.Tx) error { return tx.HandOver(snap, handOvers) })
	}
	appliesScroll := e.Scroll != nil && e.Back == nil
	if list := e.scrollList(); appliesScroll && (list == nil || list.Listing != nil) {
		var was *scrolls.Listing
		if err := state.ListingRow.Of(e.Lineage).Load(e.Journal, &was); err != nil {
			return err
		}
		if listing := cmp.Or(list, &scrolls.List{}).Listing; !reflect.DeepEqual(was, listing) {
			writes = append(writes, func(tx *state.Tx) error { return tx.SetListing(e.Lineage, listing) })
		}
	}
	if len(writes) == 0 {
		return nil
	}
	return e.writer.commitWithoutSync(inSequence(writes))
}

// scrollList returns the list that an apply's scroll has brought, or nil.
func (o *Options) scrollList() *scrolls.List {
	if o.Scroll == nil || o.Back != nil {
		return nil
	}
	return o.Scroll.List
}

// takeOverDue moves the rows of the triggers that the run takes over from other scrolls. newTriggerQueue has written them anew.
func takeOverDue(p *plan.Plan, writer *journalWriter) {
	for _, d := range p.TakenOver {
		writer.enqueue(func(tx *state.Tx) error { return tx.ClearDue(d) })
	}
}

// AwaitsCorrection reports whether the run has failed only in leaves whose triggers watch something that a later scroll changes.
// That scroll may have the correction, so it must run.
func (r *Report) AwaitsCorrection() bool {
	failed := slices.DeleteFunc(slices.Clone(r.Leaves), func(l *LeafReport) bool { return l.Outcome == Settled })
	return r.Plan != nil && len(failed) > 0 && !slices.ContainsFunc(failed, func(l *LeafReport) bool {
		return !r.Plan.AwaitsCorrection(l.Leaf) || l.hasEdits()
	})
}

// hasEdits reports whether the scroll has changed the declaration of one of the leaf's glyphs, which may be the cause of its failure.
func (l *LeafReport) hasEdits() bool {
	return slices.ContainsFunc(l.Glyphs, func(g GlyphReport) bool { return g.Op != state.Repair && g.Op != state.Noop })
}

// removalsOfHost returns how many glyphs the run removes in all scrolls of the host, how many those scrolls manage, and the
// lowest max_removes among them, or nil.
func (e *engine) removalsOfHost() (removes, managed int, limit *int) {
	s := e.plan.Summary()
	removes, managed = e.plan.RemovalsElsewhere()
	managed += s.Remove + s.Replace + s.Repair + s.Unchanged + e.plan.LeftOut.StaysInForce()
	own := plan.OutlineOf(&scrolls.Scroll{Policies: e.Scroll.Policies})
	if isEmptied := len(e.Scroll.Glyphs()) == 0 && !e.Scroll.Written; !isEmptied || e.Scroll.IsLeaving() {
		removes += s.Remove
	}
	for _, o := range append(e.Scroll.List.Others(e.Lineage), own) {
		if counts := o.MaxRemoves != nil && (o.IsInRun || o == own); counts && (limit == nil || *o.MaxRemoves < *limit) {
			limit = o.MaxRemoves
		}
	}
	return removes, managed, limit
}
