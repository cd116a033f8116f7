package plan

import (
	"slices"

	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// Order returns the declared and the previously applied keys, in the order that the journal should store. Declared keys
// follow source order, and any other key stays after its old predecessor.
//
// The stays callback reports whether a key keeps its old version because its leaf did not complete. Such keys keep
// their old order within the leaf, and come after the glyphs that their undo may need.
func (p *Plan) Order(stays func(key scrolls.Key, leaf string) bool) []scrolls.Key {
	if p.isOrderUnchanged() {
		return p.declaredKeys
	}
	was := make([]scrolls.Key, len(p.oldApplied))
	for i, a := range p.oldApplied {
		was[i] = a.Key
	}
	left := map[scrolls.Key]bool{}
	if p.LeftOut != nil {
		for _, k := range p.LeftOut.Glyphs {
			left[k.Key] = true
		}
	}
	if p.Back != 0 { // in a rollback, treat unchanged keys as excluded: a revision stores only the order within a leaf
		for key := range p.unchangedKeys {
			left[key] = true
		}
	}
	stay, leafOf := map[string][]scrolls.Key{}, map[scrolls.Key]string{}
	for _, a := range p.oldApplied {
		leaf := a.Leaf
		if g := p.managedGlyphs[a.Key]; g != nil {
			leaf = g.Leaf
		}
		if stays(a.Key, leaf) {
			stay[leaf], leafOf[a.Key] = append(stay[leaf], a.Key), leaf
		}
	}
	order := state.MergeOrder(p.declaredKeys, was)
	for i, key := range order {
		if leaf, ok := leafOf[key]; ok {
			order[i], stay[leaf] = stay[leaf][0], stay[leaf][1:]
		}
	}
	for i, a := range p.oldApplied {
		if _, ok := leafOf[a.Key]; port.UndoNeeds(a.Glyph) && (left[a.Key] || ok) {
			order = movePredecessorsBefore(order, p.oldApplied[:i], a.Key)
		}
	}
	return order
}

// movePredecessorsBefore returns order with the given glyphs moved ahead of key. A glyph that has an undo command is
// not moved, because its undo may need the glyphs that now precede it.
func movePredecessorsBefore(order []scrolls.Key, before []*state.Applied, key scrolls.Key) []scrolls.Key {
	free := map[scrolls.Key]bool{}
	for _, a := range before {
		free[a.Key] = !port.UndoNeeds(a.Glyph)
	}
	at := slices.Index(order, key)
	var moved, rest []scrolls.Key
	for _, other := range order[at:] {
		if free[other] {
			moved = append(moved, other)
		} else {
			rest = append(rest, other)
		}
	}
	if len(moved) == 0 {
		return order
	}
	return slices.Concat(order[:at], moved, rest)
}

// Reordered returns the new order of the managed keys, for a run that changes nothing else. It returns nil if the order
// is unchanged.
func (p *Plan) Reordered() []scrolls.Key {
	if p.isOrderUnchanged() {
		return nil
	}
	places := p.oldPositions()
	order := slices.DeleteFunc(p.Order(func(scrolls.Key, string) bool { return false }), func(key scrolls.Key) bool {
		// Keep a slot only if its leaf shares the key after the run. Even a run without steps can change those leaves.
		if k := p.sharedKeys[state.KeyOfSlot(key)]; k != nil && k.finalGlyph != nil {
			return !slices.ContainsFunc(k.finalGlyph.LeavesIn(k.finalGlyph.Leaf), func(leaf string) bool { return state.Slot(k.key, leaf) == key })
		}
		_, inForce := places[key]
		return !inForce
	})
	isNew := func(key scrolls.Key) bool { _, had := places[key]; return !had }
	if len(order) == len(p.oldApplied) && !slices.ContainsFunc(order, isNew) && slices.IsSortedFunc(order, func(a, b scrolls.Key) int { return places[a] - places[b] }) {
		return nil
	}
	return order
}

// isOrderUnchanged reports whether the applied keys equal the declared keys, in order, or nothing is applied yet.
func (p *Plan) isOrderUnchanged() bool {
	return len(p.oldApplied) == 0 || slices.EqualFunc(p.declaredKeys, p.oldApplied, func(key scrolls.Key, a *state.Applied) bool { return key == a.Key })
}

// oldPositions maps each applied key to its index in the last applied scroll.
func (p *Plan) oldPositions() map[scrolls.Key]int {
	if p.oldPositionCache == nil {
		p.oldPositionCache = make(map[scrolls.Key]int, len(p.oldApplied))
		for i, a := range p.oldApplied {
			p.oldPositionCache[a.Key], p.oldPositionCache[a.Glyph.Key] = i, i // a shared key gets the position of its last declaration
		}
	}
	return p.oldPositionCache
}
