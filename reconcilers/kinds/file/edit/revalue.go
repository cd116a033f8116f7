package edit

import (
	"encoding/json"
	"slices"

	"golem/reconcilers/kinds/file/formats"
	"golem/scrolls"
	"golem/state"
)

// Revalue changes the value of a YAML entry in place. That is faster than undoing and reapplying the entry and all edits
// applied after it, which the third argument lists. ok is false unless the result is certain to be the same, and the undo
// data of those later edits remains valid. content must be unchanged since golem wrote it.
func Revalue(was *state.Layer, g *scrolls.Glyph, above []state.Layer, content []byte) (out []byte, inverse json.RawMessage, ok bool) {
	if !isYAMLEntry(was.Glyph) || !isYAMLEntry(g) {
		return nil, nil, false
	}
	old, now := EntrySetting(was.Glyph.Attrs), EntrySetting(g.Attrs)
	if old.Document != now.Document || !slices.EqualFunc(old.Steps, now.Steps, sameName) {
		return nil, nil, false
	}
	for i := range above {
		if !isYAMLEntry(above[i].Glyph) {
			return nil, nil, false
		}
		if steps, _ := entrySteps(above[i].Glyph.Attrs); !diverge(steps, now.Steps) {
			return nil, nil, false
		}
	}
	if r := formats.ReadingOf(was.Inverse); r == nil || r.Steps != nil || r.Doubt != nil {
		return nil, nil, false
	}
	out, inverse, ok = formats.RevalueYAML(content, old, now, was.Inverse)
	if formats.IsLegacy(inverse) { // RevalueYAML has made the receipt anew
		inverse = formats.WithReading(inverse, formats.Reading{})
	}
	return out, inverse, ok
}

func isYAMLEntry(g *scrolls.Glyph) bool {
	return g.Kind == EntryKind.Name && FormatOf(g.Attrs) == "yaml"
}

func sameName(a, b formats.Step) bool { return isName(a) && isName(b) && a.Name == b.Name }

func isName(s formats.Step) bool { return !s.Place && s.Where == nil }

// diverge reports whether two keys lead into separate branches of a mapping, like a.b and a.c. It returns false if one key
// is a prefix of the other, or if they first differ in a list index.
func diverge(a, b []formats.Step) bool {
	for i := range min(len(a), len(b)) {
		if !sameName(a[i], b[i]) {
			return isName(a[i]) && isName(b[i])
		}
	}
	return false
}
