package apt

import (
	"slices"

	"golem/state"
)

// unpinned reports whether the installed version is left over from a pin: golem installed it because a glyph named that
// version or a .deb file. Call it only when no glyph pins the package any more.
func (t *turn) unpinned() bool {
	isAsLeft := t.now.Installed() && t.now.Version == t.record.Left.Version
	if t.record.found == nil || !isAsLeft || t.record.found.Version == t.now.Version {
		return false
	}
	return t.record.pinned || slices.ContainsFunc(t.record.layers, func(l state.Layer) bool {
		args := argumentsOf(l.Glyph.Attrs)
		isPinned := args.version != "" && args.version != latest
		return t.Owns(l) && (isPinned || args.hasSource)
	})
}

// unpinnedVersion returns the version for a package whose pin was removed. That is the original version, or the current
// one if the original does not provide a declared virtual name.
func (t *turn) unpinnedVersion() (string, error) {
	glyphs := slices.Clone(t.Set)
	for _, l := range t.remaining() {
		if t.w.InForce(l.Key) != nil {
			glyphs = append(glyphs, l.Glyph)
		}
	}
	for _, g := range glyphs {
		if namedBy(t.db, g) == t.Resource {
			continue
		}
		provides, err := t.wouldProvide(t.Resource, g, func(version string) bool { return version == t.record.found.Version })
		if err != nil || !provides {
			return t.now.Version, err
		}
	}
	return t.record.found.Version, nil
}
