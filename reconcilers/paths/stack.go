package paths

import (
	"bytes"
	"cmp"
	"slices"

	"golem/reconcilers/paths/internal/edit"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// An index finds a path's applied glyphs by key. It uses a linear search for the first few lookups and then builds a
// map, so it is fast both for one lookup and for thousands.
type index struct {
	asked int
	at    map[scrolls.Key]int
}

// fewAsked is the number of lookups before an index builds its map.
const fewAsked = 4

// of returns the index of the applied glyph with the given key, or -1. Every call must pass the same slice.
func (x *index) of(key scrolls.Key, layers []state.Layer) int {
	if x.asked++; x.asked <= fewAsked {
		return slices.IndexFunc(layers, func(l state.Layer) bool { return l.Key == key })
	}
	if x.at == nil {
		x.at = make(map[scrolls.Key]int, len(layers))
		for i := range layers {
			x.at[layers[i].Key] = i
		}
	}
	if i, ok := x.at[key]; ok {
		return i
	}
	return -1
}

func isBaseLayer(l state.Layer) bool { return kindOf(l.Glyph).IsBase() }

func isNoEdit(l state.Layer) bool { return !edits(l.Glyph) }

// editsOf returns the applied glyphs that edit a part of the file, like a line, in order. In the common case, it
// returns a subslice of its argument.
func editsOf(layers []state.Layer) []state.Layer {
	if len(layers) > 0 && isNoEdit(layers[0]) {
		layers = layers[1:]
	}
	if slices.ContainsFunc(layers, isNoEdit) {
		layers = slices.DeleteFunc(slices.Clone(layers), isNoEdit)
	}
	return slices.Clip(layers)
}

// stack returns the glyphs on the path after the change: the applied glyphs minus r.Drop plus r.Set, sorted by r.Order.
// Glyphs that r.Order does not list come last, applied ones before new ones.
func (s *surface) stack(r port.Request) (base, part *state.Layer, edits []state.Layer) {
	var layers []state.Layer
	if s.record != nil {
		layers = append(make([]state.Layer, 0, len(s.record.Layers)+len(r.Set)), s.record.Layers...)
		if len(r.Drop) > 0 {
			layers = slices.DeleteFunc(layers, func(l state.Layer) bool { return r.Drop[l.Key] != nil })
		}
	}
	var at index
	there := layers
	for _, g := range r.Set {
		i := at.of(g.Key, there)
		if i < 0 {
			i, layers = len(layers), append(layers, state.Layer{})
		}
		layers[i].Key, layers[i].Lineage, layers[i].Glyph = g.Key, r.Lineage, g
	}
	layersInOrder(layers, r.Order)
	for _, layer := range layers {
		baseIsReplaceable := base == nil || (s.base != nil && base.Key == s.base.Key)
		switch kind := kindOf(layer.Glyph); {
		case kind.IsBase() && baseIsReplaceable:
			base = new(layer) // a newly declared file, directory or link replaces the applied one
		case kind == &partOfFile:
			part = new(layer)
		}
	}
	return base, part, editsOf(layers)
}

// layersInOrder sorts a path's glyphs in place. The map gives the position for each glyph's key.
func layersInOrder(layers []state.Layer, order map[scrolls.Key]int) {
	if len(order) == 0 {
		return
	}
	place := make([]int, len(layers))
	sorted := true
	for i := range layers {
		at, named := order[layers[i].Key]
		if !named {
			at = len(order)
		}
		place[i] = at
		sorted = sorted && (i == 0 || place[i-1] <= at)
	}
	if sorted {
		return
	}
	by := make([]int, len(layers))
	for i := range by {
		by[i] = i
	}
	slices.SortStableFunc(by, func(a, b int) int { return cmp.Compare(place[a], place[b]) })
	was := slices.Clone(layers)
	for i, from := range by {
		layers[i] = was[from]
	}
}

// sameStack reports whether the given glyphs equal those in the journal, in keys, content and order.
func (s *surface) sameStack(base, part *state.Layer, edits []state.Layer) bool {
	if len(s.edits) != len(edits) || !sameOptionalLayer(s.base, base) || !sameOptionalLayer(s.part, part) {
		return false
	}
	return commonPrefix(s.edits, edits) == len(edits)
}

// sameOptionalLayer reports whether a and b are both nil, or are glyphs with the same key and content.
func sameOptionalLayer(a, b *state.Layer) bool {
	if a == nil || b == nil {
		return a == b
	}
	return sameLayer(*a, *b)
}

func sameLayer(a, b state.Layer) bool {
	if a.Key != b.Key {
		return false
	}
	return a.Glyph == b.Glyph || (a.Glyph.Kind == b.Glyph.Kind && kindOf(a.Glyph).SameContent(a.Glyph, b.Glyph))
}

// sameInverse reports whether two applied glyphs are equal, including their undo data.
func sameInverse(a, b state.Layer) bool { return sameLayer(a, b) && bytes.Equal(a.Inverse, b.Inverse) }

// commonPrefix returns how many leading glyphs of a and b are equal.
func commonPrefix(a, b []state.Layer) int {
	n := 0
	for n < len(a) && n < len(b) && sameLayer(a[n], b[n]) {
		n++
	}
	return n
}

// peelAll undoes all recorded edits in content with the function peel, newest first, and also returns the result for each
// edit. It stops early if the run is cancelled.
func (t *turn) peelAll(content []byte, peel func(i int, content []byte) port.PeelResult) (bare []byte, peels []port.PeelResult) {
	peels = make([]port.PeelResult, len(t.surface.edits))
	for i := len(peels) - 1; i >= 0 && t.ctx.Err() == nil; i-- {
		off := peel(i, content)
		content, off.Content = off.Content, nil
		peels[i] = off
	}
	return content, peels
}

// findPositions returns the positions of the edits in the file, so that they can be reapplied in the same places.
func (t *turn) findPositions() *anchors {
	all, content := &anchors{}, t.now.Data
	for i := len(t.surface.edits) - 1; i >= 0; i-- {
		off := t.peelOne(i, content)
		all.take(t.surface.edits[i].Key, content, off.Content, off.Tail)
		content = off.Content
	}
	return all
}

// hasDefaultPositions reports whether each edit is where golem would put it by default. It reapplies the edits to the
// unedited text (bare), and compares the result with the given content.
func (s *surface) hasDefaultPositions(bare, content []byte) bool {
	var adder edit.LineAdder
	for i := range s.edits {
		g := edit.AsPut(&s.edits[i])
		put, quickly := adder.Put(g, bare, -1)
		if !quickly {
			var err error
			if put, err = kindOf(g).Edit.Put(g, slices.Clip(bare), -1); err != nil {
				return false // the edit only works at its old position
			}
		}
		bare = put.Content
	}
	return bytes.Equal(bare, content)
}

// peelOne undoes the edit with index i in content.
func (s *surface) peelOne(i int, content []byte) port.PeelResult {
	layer := &s.edits[i]
	return kindOf(layer.Glyph).Edit.Peel(layer.Glyph, layer.Inverse, content)
}
