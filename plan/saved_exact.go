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

// storeExactAttrs fills in b.Exact with the attributes that JSON encoding would alter.
func (b *SavedBody) storeExactAttrs() {
	b.Exact = map[int]scrolls.ExactAttrs{}
	for i, g := range b.glyphsAndChecks() {
		if exact := g.Attrs.Exact(); exact != nil {
			b.Exact[i] = exact
		}
	}
}

// restoreExactAttrs copies the attributes in b.Exact back to the decoded glyphs.
func (b *SavedBody) restoreExactAttrs() (err error) {
	for i, g := range b.glyphsAndChecks() {
		if exact := b.Exact[i]; exact != nil && err == nil {
			g.Attrs, err = exact.Attrs()
		}
	}
	return err
}
