package scrolls

import (
	"fmt"
	"maps"
	"slices"
)

// checkIdentity rejects a key that is sensitive, or whose bytes HCL has changed. HCL normalizes strings to NFC, which
// could turn a path into a different one.
func (r *glyphReader) checkIdentity(g *Glyph, kind *kindInfo, parts []string) {
	for _, w := range g.attrRanges {
		name, at := w.attr, g.sourceRange(w)
		secret, changed := slices.Contains(g.Secret, name), r.files.isChangedByNFC(at)
		if (!secret && !changed) || !isPartOfKey(kind, g.Attrs, name, parts) {
			continue
		}
		switch {
		case g.IsSensitive(name):
			r.log.fail("Key is sensitive", fmt.Sprintf("%q is part of the glyph's key, which is shown everywhere. It cannot come from a sensitive value.%s", name, withLeadingSpace(kind.attrs[name].Sensitive)), at)
		case changed:
			r.log.fail("Text is not in Unicode normal form C", "HCL would change the bytes of it. No glyph can name what is not in Unicode's normal form C.", at)
		default: // hidden only for coming from a protected file; unhide it, since the key shows it anyway
			g.Secret = deleteName(g.Secret, name)
			delete(g.Masked, name)
		}
	}
}

// isPartOfKey reports whether changing an attribute would change the glyph's key.
func isPartOfKey(kind *kindInfo, attrs Attrs, name string, parts []string) bool {
	text, _ := attrs[name].(string)
	other := maps.Clone(attrs)
	other[name] = text + "x"
	return !slices.Equal(parts, kind.Identity(other))
}
