package plan

import (
	"errors"
	"maps"
	"reflect"
	"slices"

	"golem/reconcilers/port"
	"golem/scrolls"
)

// compare finds the glyphs that are written differently than the journal has them. A plan with any, or with more or fewer
// glyphs, has something to do: nobody needs a trace of what it reads.
func (m *maker) compare() {
	for i, g := range m.successors {
		if g == nil || m.plan.IsShared(g.Key) {
			continue
		}
		if was := &m.snap.Applied[i]; was.Leaf != g.Leaf || !sameWritten(was.Glyph, g) {
			put(&m.rewritten, g.Key, g)
		}
	}
	resummed := slices.ContainsFunc(m.sharedKeys(), func(k *sharedKey) bool { return !SameShares(k.Was, k.whole) })
	if len(m.rewritten) > 0 || resummed || len(m.sources) != len(m.own) {
		m.World.Host.Trace.Lose(errors.New("the scroll has changed"))
	}
}

// updates finds glyphs that hold already, but are written differently than the journal has them.
func (m *maker) updates() {
	m.updateShared()
	for key := range m.plan.noops {
		m.plan.unchanged++
		if g := m.rewritten[key]; g != nil {
			m.plan.Updates = append(m.plan.Updates, Update{Key: key, Leaf: g.Leaf, Glyph: g})
		}
	}
	slices.SortFunc(m.plan.Updates, func(a, b Update) int { return m.bySource(a.Key, b.Key) })
}

// sameWritten says whether two glyphs of one content id are written alike.
func sameWritten(a, b *scrolls.Glyph) bool {
	areTreatedAlike := a.Protect == b.Protect && a.OnUndeclare == b.OnUndeclare && hideAlike(a, b)
	return areTreatedAlike && (port.WrittenAlike(a.Attrs, b.Attrs) || reflect.DeepEqual(withoutSources(a.Attrs), withoutSources(b.Attrs)))
}

// hideAlike says whether the journal's glyph hides what the scroll's does. One that hides a whole map or text may stay: an older
// golem knew no sensitive parts, and an upgrade alone rewrites no record.
func hideAlike(stored, declared *scrolls.Glyph) bool {
	sameEntries := stored.SecretEntries == nil || maps.EqualFunc(stored.SecretEntries, declared.SecretEntries, slices.Equal)
	sameMasks := len(stored.Masked) == 0 || maps.Equal(stored.Masked, declared.Masked)
	sameArguments := slices.Equal(stored.Secret, declared.Secret) &&
		!slices.ContainsFunc(stored.Secret, func(attr string) bool { return stored.IsSensitive(attr) != declared.IsSensitive(attr) })
	return sameArguments && sameEntries && sameMasks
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
