package packages

import (
	"slices"
	"strings"

	"golem/reconcilers/port"
	"golem/state"
)

// unpinned says that golem installed the present version for a glyph that no longer asks for one.
func (t *turn) unpinned() bool {
	if t.record.found == nil || !t.now.Installed() || t.now.Version != t.record.Left.Version || t.record.found.Version == t.now.Version {
		return false
	}
	return t.record.pinned || slices.ContainsFunc(t.record.layers, func(l state.Layer) bool {
		pin := port.Str(l.Glyph.Attrs, "version")
		return l.Lineage == t.Lineage && (pin != "" && pin != latest || hasSource(l.Glyph))
	})
}

// unpinnedVersion returns the original version, as if the package had never been pinned. It returns the present one if the original
// does not provide a name by which a glyph declares the package.
func (t *turn) unpinnedVersion() (string, error) {
	glyphs := slices.Clone(t.Set)
	for _, l := range t.remaining() {
		if t.w.InForce(l.Key) != nil {
			glyphs = append(glyphs, l.Glyph)
		}
	}
	for _, g := range glyphs {
		if t.db.named(g) == t.Resource {
			continue
		}
		name, _, _ := strings.Cut(port.Str(g.Attrs, "name"), ":")
		all, err := t.providers(name)
		if err != nil {
			return "", err
		}
		if !slices.ContainsFunc(all, func(r Relation) bool { return r.Name == t.Resource && r.version == t.record.found.Version }) {
			return t.now.Version, nil
		}
	}
	return t.record.found.Version, nil
}
