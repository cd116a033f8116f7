package edit

import (
	"encoding/json"
	"maps"

	"golem/reconcilers/kinds/file/formats"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// The internal arguments that say how an entry was applied, and to which file. Scrolls cannot set them.
const (
	spelledThen     = "spelled then"
	appliedByGolem1 = "applied by golem 1"
	inNewFile       = "in a new file"
)

// InNewFile returns the glyph with which to apply an edit to a file that is missing.
func InNewFile(g *scrolls.Glyph) *scrolls.Glyph {
	if _, isList := g.Attrs["key"].([]any); g.Kind != EntryKind.Name || !isList { // only a key with fields needs to know
		return g
	}
	marked := *g
	marked.Attrs = maps.Clone(g.Attrs)
	marked.Attrs[inNewFile] = true
	return &marked
}

// entryAsPut returns an entry's glyph with the exact text that golem wrote for its value, and with the rules of the golem
// that applied it. Another version of golem may read or format the entry differently, which must not rewrite the file.
func entryAsPut(g *scrolls.Glyph, inverse json.RawMessage) *scrolls.Glyph {
	var receipt struct {
		Ops []struct {
			Raw []byte `json:"Raw"`
		}
	}
	hasText := json.Unmarshal(inverse, &receipt) == nil && len(receipt.Ops) > 0 && len(receipt.Ops[0].Raw) > 0
	isLegacy := formats.IsLegacy(inverse)
	if !hasText && !isLegacy {
		return g
	}
	was := *g
	was.Attrs = maps.Clone(g.Attrs)
	was.Attrs[appliedByGolem1] = isLegacy
	if hasText {
		was.Attrs[spelledThen] = string(receipt.Ops[0].Raw)
	}
	return &was
}

// InverseFor returns the undo data with which an applied layer passes to the glyph g, which has its key. An entry of golem 1
// gets today's rules when the scroll changes it.
func InverseFor(l *state.Layer, g *scrolls.Glyph) json.RawMessage {
	if g.Kind == EntryKind.Name && formats.IsLegacy(l.Inverse) && !EntryKind.SameContent(l.Glyph, g) {
		return formats.WithReading(l.Inverse, formats.Reading{})
	}
	return l.Inverse
}

// Doubt returns the harm of an entry for which golem had to guess what the file's program reads, or nil.
func Doubt(l *state.Layer) *port.Harm {
	if l.Glyph.Kind != EntryKind.Name {
		return nil
	}
	r := formats.ReadingOf(l.Inverse)
	if r == nil || r.Doubt == nil {
		return nil
	}
	return &port.Harm{Key: l.Key, Argument: r.Doubt.Argument, What: r.Doubt.What, Cures: r.Doubt.Cures, Where: r.Doubt.Where}
}

// Misapplied returns the harm of an entry that golem 1 has applied to content, if the file's program misreads it, or nil.
func Misapplied(l *state.Layer, content []byte) *port.Harm {
	if l.Glyph.Kind != EntryKind.Name || !formats.IsLegacy(l.Inverse) {
		return nil
	}
	editor, known := editorOf(l.Glyph.Attrs)
	if !known {
		return nil
	}
	doubt := editor.Misapplied(content, EntrySetting(AsPut(l).Attrs), EntrySetting(l.Glyph.Attrs), l.Inverse)
	if doubt == nil {
		return nil
	}
	return &port.Harm{Key: l.Key, What: doubt.What, Left: doubt.What, Cures: doubt.Cures, Where: doubt.Where}
}

// GetEntry returns the value at an entry's key in content, as formats.Get does.
func GetEntry(a scrolls.Attrs, content []byte) (value any, there bool, err error) {
	editor, known := editorOf(a)
	if !known {
		return formats.Get(FormatOf(a), content, EntrySetting(a)) // it reports the format
	}
	return editor.Get(content, EntrySetting(a))
}
