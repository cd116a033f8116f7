package apply

import (
	"cmp"
	"fmt"
	"slices"

	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// Several scrolls may declare the same key (ADR 0134). When a scroll begins or stops to do so, the journal gets a step,
// even if the host does not change.

// labelSharedParts rewrites a step's changes to keys that other scrolls declare, as changes of this scroll. The
// reconciler took the old glyph from the record, where another scroll may have written it.
func (x *executor) labelSharedParts(step *state.Step) {
	for _, s := range x.plan.SharesOf(step.Leaf) {
		at := slices.IndexFunc(step.Glyphs, func(part state.StepGlyph) bool { return part.Key == s.Key })
		if current := x.shared.currentGlyph(s); at >= 0 && current.HasForeignShare() {
			part := &step.Glyphs[at]
			part.Old, part.Op = current, cmp.Or(plan.HolderOp(current, part.New), part.Op)
			if part.Op == state.Remove {
				part.Leaf = step.Leaf
			}
		}
	}
}

// prepareHolderChanges makes sure that updateShares can journal the keys that a leaf begins or stops to share with
// other scrolls. A failure fails the leaf; err comes from the journal.
func (x *executor) prepareHolderChanges(leaf string) (failure, err error) {
	for _, s := range x.plan.SharesOf(leaf) {
		if plan.HolderOp(x.shared.currentGlyph(s), x.shared.wanted[s]) == "" {
			continue
		}
		if blocked := x.checkNotBlocked(s.Turn); blocked != nil {
			return &stepError{s.Key, blocked}, nil
		}
		if err := x.ensureBegun(); err != nil {
			return nil, err
		}
		if unread := x.storeSources(x.shared.wanted[s]); unread != nil {
			return &stepError{s.Key, unread}, nil
		}
	}
	return nil, nil
}

// storeSources saves a glyph's source files for a rollback. The other scroll may have written the same content inline.
func (x *executor) storeSources(g *scrolls.Glyph) error {
	for attr, file := range g.Files {
		if err := port.StoreLocal(x.store, file, port.Str(port.Fields(g.Attrs[attr]), "sha256")); err != nil {
			return err
		}
	}
	return nil
}

// holderToForget returns a managed key as the lineage holds it that should forget it, or false if none should. name is
// needed only if several lineages declare the key.
func holderToForget(snap *state.Snapshot, key scrolls.Key, name string) (state.Applied, bool, error) {
	a, ok := snap.InForce(key)
	if !ok {
		return a, false, nil
	}
	holders := snap.Holders(a)
	if owed := OwedOf(snap, key); len(owed) > 0 && slices.ContainsFunc(owed[0].Glyphs, state.StepGlyph.CrossesLineages) {
		return a, false, nil // dropping the failed undo must not take the key from another scroll
	}
	switch at := slices.IndexFunc(holders, func(h state.Applied) bool { return h.Lineage == name }); {
	case at >= 0:
		return holders[at], true, nil
	case len(holders) > 1:
		return a, false, port.WithHint(fmt.Sprintf("forget %s: the scrolls %s share it", key, lineagesOf(holders)),
			"name the one that should forget it, like --name "+holders[0].Lineage)
	case name != "":
		return a, false, port.WithHint(fmt.Sprintf("forget %s: the scroll %q does not manage it, but %q does", key, name, a.Lineage),
			"golem state list shows the keys of each scroll")
	}
	return a, true, nil
}

func lineagesOf(holders []state.Applied) string {
	var names []string
	for _, a := range holders {
		names = append(names, host.Quoted(a.Lineage))
	}
	return port.AndList(names)
}

// withoutOwnShares returns the merged glyph of the other scrolls that declare a key, or nil if there are none.
func withoutOwnShares(a state.Applied) *scrolls.Glyph {
	if !a.Glyph.HasForeignShare() {
		return nil
	}
	return scrolls.Sum{Kind: &port.KindOf(a.Glyph.Kind).Kind, Was: a.Glyph}.Next(a.Glyph, nil, a.Leaves())
}
