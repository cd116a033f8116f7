package scrolls

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"unicode"
	"unicode/utf8"

	"github.com/hashicorp/hcl/v2"
	"golang.org/x/text/unicode/norm"

	"golem/scrolls/pattern"
)

// checkIdentity rejects a key that is sensitive, or whose bytes HCL has changed. HCL normalizes strings to NFC, which
// could turn a path into a different one.
func (l *loader) checkIdentity(g *Glyph, kind *kindInfo, parts []string) {
	for _, w := range g.attrRanges {
		name, at := w.attr, g.sourceRange(w)
		secret, changed := slices.Contains(g.Secret, name), l.isChangedByNFC(at)
		if (!secret && !changed) || !isPartOfKey(kind, g.Attrs, name, parts) {
			continue
		}
		switch {
		case g.IsSensitive(name):
			l.fail("Identity is sensitive", fmt.Sprintf("%q is part of the glyph's key, which is shown everywhere. It cannot come from a sensitive value.%s", name, withLeadingSpace(kind.attrs[name].Sensitive)), at)
		case changed:
			l.fail("Text is not in normal form C", "HCL would change the bytes of it. No glyph can name what is not in Unicode's normal form C.", at)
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

// isChangedByNFC reports whether Unicode normalization changes the source text in a range.
func (l *loader) isChangedByNFC(at hcl.Range) bool {
	file := l.result.Files[at.Filename]
	if file == nil || !at.CanSliceBytes(file.Bytes) {
		return false
	}
	text := at.SliceBytes(file.Bytes)
	if bytes.Contains(text, []byte(`\u`)) || bytes.Contains(text, []byte(`\U`)) {
		text = unescapeRunes(text)
	}
	return !norm.NFC.IsNormal(text)
}

// escapedRune matches a \u or \U escape in an HCL string.
var escapedRune = pattern.Of(`\\u[0-9A-Fa-f]{4}|\\U[0-9A-Fa-f]{8}`)

// unescapeRunes replaces the \u and \U escapes in src with their characters.
func unescapeRunes(src []byte) []byte {
	return escapedRune().ReplaceAllFunc(src, func(escape []byte) []byte {
		r, err := strconv.ParseUint(string(escape[2:]), 16, 32)
		if err != nil || r > unicode.MaxRune {
			return escape
		}
		return utf8.AppendRune(nil, rune(r))
	})
}
