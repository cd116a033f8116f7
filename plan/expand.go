package plan

import (
	"context"
	"fmt"

	"golem/reconcilers"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// Expand returns a scroll in which each glyph that stands for several is replaced by those (ADR 0064). A key that the scroll
// declares itself keeps that glyph. Glyphs of renamed blocks get their MovedFrom.
// Make expands its scroll; whoever picks glyphs by key before that needs to, too.
func Expand(ctx context.Context, w *port.World, s *scrolls.Scroll, lineage string, snap *state.Snapshot) (*scrolls.Scroll, error) {
	if s == nil {
		return nil, nil
	}
	s = followRenames(s, lineage, snap)
	x := expansion{w: w, scroll: s, lineage: lineage, snap: snap}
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
	if x.declared == nil {
		return s, nil
	}
	return &expanded, nil
}

// An expansion holds what Expand knows of a scroll.
type expansion struct {
	w       *port.World
	scroll  *scrolls.Scroll
	lineage string
	snap    *state.Snapshot

	applied []*scrolls.Glyph // of the lineage; nil until a reconciler needs them
	// declared has, for each key, the key that stands for it; "" if the scroll has it. It is nil until a glyph is replaced.
	declared map[scrolls.Key]scrolls.Key
}

// appendExpanded appends a glyph to all, or the glyphs that it stands for.
func (x *expansion) appendExpanded(ctx context.Context, all []*scrolls.Glyph, g *scrolls.Glyph) ([]*scrolls.Glyph, error) {
	expander := reconcilers.ExpanderOf(g.Kind)
	if expander == nil {
		return append(all, g), nil
	}
	several, replaced, err := expander.Expand(ctx, x.w, g, x.appliedGlyphs())
	if err != nil {
		return nil, fmt.Errorf("expand %s: %w", g.Key, err)
	}
	if !replaced {
		return append(all, g), nil
	}
	if x.declared == nil {
		x.declared = map[scrolls.Key]scrolls.Key{}
		for _, other := range x.scroll.Glyphs() {
			x.declared[other.Key] = ""
		}
	}
	for _, attrs := range several {
		one := *g
		one.Attrs, one.Key, one.MovedFrom = attrs, reconcilers.KindOf(g.Kind).KeyOf(attrs), ""
		if one.Key == g.Key { // it stays among those that it stands for
			all = append(all, g)
		} else if by, taken := x.declared[one.Key]; !taken || by == g.Key { // leaves that share g share all that it stands for
			all, x.declared[one.Key] = append(all, &one), g.Key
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
