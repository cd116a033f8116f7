package plan

import (
	"context"
	"fmt"

	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// Expand returns a scroll in which glyphs like package patterns are replaced by the glyphs that they match.
// An explicit declaration of a key wins over an expanded one. Expand also sets MovedFrom on the glyphs of renamed
// blocks, and on commands that have only moved.
//
// Make calls Expand itself. Callers need it only to select glyphs by key before planning.
func Expand(ctx context.Context, w *port.World, s *scrolls.Scroll, lineage string, snap *state.Snapshot) (*scrolls.Scroll, error) {
	if s == nil {
		return nil, nil
	}
	s = followMoves(followRenames(s, lineage, snap), lineage, snap)
	x := expansion{world: w, scroll: s, lineage: lineage, snap: snap}
	expanded := *s
	expanded.Leaves = nil
	for _, leaf := range s.Leaves {
		own := *leaf
		own.Glyphs = make([]*scrolls.Glyph, 0, len(leaf.Glyphs))
		for _, g := range leaf.Glyphs {
			var err error
			if own.Glyphs, err = x.appendExpanded(ctx, own.Glyphs, g); err != nil {
				return nil, err
			}
		}
		expanded.Leaves = append(expanded.Leaves, &own)
	}
	if x.expandedFrom == nil {
		return s, nil
	}
	return &expanded, nil
}

// An expansion holds the state of one call to Expand.
type expansion struct {
	world   *port.World
	scroll  *scrolls.Scroll
	lineage string
	snap    *state.Snapshot

	applied []*scrolls.Glyph // the lineage's applied glyphs, built lazily
	// expandedFrom maps each key to the key that it was expanded from, or to "" if it is declared explicitly. It is nil
	// until a glyph is expanded.
	expandedFrom map[scrolls.Key]scrolls.Key
}

// appendExpanded appends the glyphs that g expands to, or g itself if g needs no expansion.
func (x *expansion) appendExpanded(ctx context.Context, all []*scrolls.Glyph, g *scrolls.Glyph) ([]*scrolls.Glyph, error) {
	kind := port.KindOf(g.Kind)
	if kind == nil || port.TypeOf(kind.Sort).Expand == nil {
		return append(all, g), nil
	}
	several, replaced, err := port.TypeOf(kind.Sort).Expand(ctx, x.world, g, x.appliedGlyphs())
	if err != nil {
		return nil, fmt.Errorf("expand %s: %w", g.Key, err)
	}
	if !replaced {
		return append(all, g), nil
	}
	if x.expandedFrom == nil {
		x.expandedFrom = map[scrolls.Key]scrolls.Key{}
		for _, other := range x.scroll.Glyphs() {
			x.expandedFrom[other.Key] = ""
		}
	}
	for _, attrs := range several {
		one := *g
		one.Attrs, one.Key, one.MovedFrom = attrs, port.KindOf(g.Kind).KeyOf(attrs), ""
		if one.Key == g.Key { // the expansion includes g itself
			all = append(all, g)
		} else if by, taken := x.expandedFrom[one.Key]; !taken || by == g.Key { // several leaves may declare g
			all, x.expandedFrom[one.Key] = append(all, &one), g.Key
		}
	}
	return all, nil
}

func (x *expansion) appliedGlyphs() []*scrolls.Glyph {
	if x.applied == nil {
		x.applied = []*scrolls.Glyph{}
		for _, a := range x.snap.Applied {
			if a.Lineage == x.lineage {
				x.applied = append(x.applied, a.Glyph)
			}
		}
	}
	return x.applied
}
