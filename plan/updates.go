package plan

import (
	"maps"
	"reflect"
	"slices"

	"golem/reconcilers/port"
	"golem/scrolls"
)

// updates finds glyphs that hold already, but are written differently than the journal has them.
func (m *maker) updates() {
	rewritten := map[scrolls.Key]*scrolls.Glyph{}
	for i, g := range m.successors {
		if was := &m.snap.Applied[i]; g != nil && (was.Leaf != g.Leaf || !sameWritten(was.Glyph, g)) {
			rewritten[g.Key] = g
		}
	}
	for key := range m.plan.noops {
		m.plan.unchanged++
		if g := rewritten[key]; g != nil {
			m.plan.Updates = append(m.plan.Updates, Update{Key: key, Leaf: g.Leaf, Glyph: g})
		}
	}
	slices.SortFunc(m.plan.Updates, func(a, b Update) int { return m.bySource(a.Key, b.Key) })
}

// sameWritten says whether two glyphs of one content id are written alike.
func sameWritten(a, b *scrolls.Glyph) bool {
	return a.Protect == b.Protect && a.OnUndeclare == b.OnUndeclare && slices.Equal(a.Secret, b.Secret) &&
		(port.WrittenAlike(a.Attrs, b.Attrs) || reflect.DeepEqual(withoutSources(a.Attrs), withoutSources(b.Attrs)))
}

// withoutSources leaves out where a local file's bytes were read from.
func withoutSources(a scrolls.Attrs) scrolls.Attrs {
	c := maps.Clone(a)
	for name, value := range c {
		if ref, ok := value.(map[string]any); ok && ref["sha256"] != nil {
			c[name] = ref["sha256"]
		}
	}
	return c
}
