package plan

import "golem/scrolls"

func (b *SavedBody) glyphsAndChecks() (all []*scrolls.Glyph) {
	if b.Scroll != nil {
		for _, leaf := range b.Scroll.Leaves {
			all = append(append(all, leaf.Glyphs...), leaf.Checks...)
		}
	}
	return all
}

// noteExact fills in Exact.
func (b *SavedBody) noteExact() {
	b.Exact = map[int]scrolls.ExactAttrs{}
	for i, g := range b.glyphsAndChecks() {
		if exact := g.Attrs.Exact(); exact != nil {
			b.Exact[i] = exact
		}
	}
}

// restoreExact gives the glyphs of a body that was read the attributes that they were planned with.
func (b *SavedBody) restoreExact() (err error) {
	for i, g := range b.glyphsAndChecks() {
		if exact := b.Exact[i]; exact != nil && err == nil {
			g.Attrs, err = exact.Attrs()
		}
	}
	return err
}
