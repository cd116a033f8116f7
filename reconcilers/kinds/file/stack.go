package file

import (
	"bytes"
	"cmp"
	"slices"

	"golem/reconcilers/kinds/file/edit"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A stack has a path's layers before and after one change.
type stack struct {
	recorded *surface      // the layers before the change, from the journal
	base     *state.Layer  // the whole file, directory or link after the change; nil for none
	part     *state.Layer  // the glyph that manages only the mode and owner after the change; nil for none
	edits    []state.Layer // the edits after the change
}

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
func (s *surface) stack(r *port.Request) stack {
	var base, part *state.Layer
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
		layers[i].Inverse = edit.InverseFor(&layers[i], g)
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
	return stack{recorded: s, base: base, part: part, edits: editsOf(layers)}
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

// leavesNoLayers reports whether no glyph manages the path after this change.
func (s *stack) leavesNoLayers() bool { return s.base == nil && s.part == nil && len(s.edits) == 0 }

// hasBase reports whether a glyph declares the whole file, directory or link, before or after this change.
func (s *stack) hasBase() bool { return s.base != nil || s.recorded.base != nil }

// hasEdits reports whether the path has edits before or after this change.
func (s *stack) hasEdits() bool { return len(s.edits)+len(s.recorded.edits) > 0 }

// hasInitial reports whether the file is declared with overwrite = false after this change.
func (s *stack) hasInitial() bool { return s.part != nil && isInitial(s.part.Glyph.Attrs) }

// losesInitial reports whether golem wrote the file's content for overwrite = false, and that is no longer declared.
func (s *stack) losesInitial() bool { return s.recorded.inPart.Initial != nil && !s.hasInitial() }

// restoresContent reports whether the last glyph that affects the file's content is being undone.
func (s *stack) restoresContent() bool {
	if s.base != nil || s.hasInitial() {
		return false
	}
	return s.recorded.base != nil || (len(s.recorded.edits) > 0 && len(s.edits) == 0)
}

// wasBase returns the journal's entry for the glyph that declared the whole file, directory or link until now. If there is
// none, it returns the entry for an earlier version of g that set only the mode or owner, or nil.
func (s *stack) wasBase(g *scrolls.Glyph) *state.Layer {
	if s.recorded.base == nil && s.recorded.part != nil && s.recorded.part.Key == g.Key {
		return s.recorded.part
	}
	return s.recorded.base
}
