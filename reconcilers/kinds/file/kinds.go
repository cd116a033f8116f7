package file

import (
	"encoding/json"

	"golem/reconcilers/kinds/file/edit"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// The kinds that edit a file which others edit, too. Package edit defines them.
var (
	LineKind   = edit.LineKind
	RegionKind = edit.RegionKind
	EntryKind  = edit.EntryKind
	FstabKind  = edit.FstabKind
)

// kinds lists the kinds of glyphs that this package applies.
var kinds = []*port.Kind{&FileKind, &DirectoryKind, &LinkKind, &LineKind, &RegionKind, &EntryKind, &FstabKind}

// kindOf returns the port.Kind that handles g. That depends on g's arguments: an absent file has its own, for example.
func kindOf(g *scrolls.Glyph) *port.Kind { return kindNamed(g.Kind).Of(g) }

func kindNamed(name string) *port.Kind {
	for _, k := range kinds {
		if k.Name == name {
			return k
		}
	}
	return &laterKind
}

// edits reports whether g is a line, region, entry or other edit of a file. That does not depend on its arguments.
func edits(g *scrolls.Glyph) bool { return isEdit(kindNamed(g.Kind)) }

// laterKind represents kinds of edits that only a newer golem knows. Their text is left alone, like text that others wrote.
var laterKind = port.Kind{Edit: &port.Edit{
	Put: func(_ *scrolls.Glyph, content []byte, _ int) (port.PutResult, error) {
		return port.PutResult{Content: content}, nil
	},
	Peel: func(_ *scrolls.Glyph, _ json.RawMessage, content []byte) port.PeelResult {
		return port.PeelResult{Content: content, Tail: -1}
	},
	Holds: func(*scrolls.Glyph, []byte) bool { return true },
	Tell:  func(*scrolls.Glyph, json.RawMessage) (did, back string) { return "", "" },
}}

// isLater reports whether an applied glyph has a kind that only a newer golem knows.
func isLater(l *state.Layer) bool { return kindOf(l.Glyph) == &laterKind }

// cid returns the glyph's content id, a hash of its normalized arguments.
func cid(g *scrolls.Glyph) scrolls.ContentID { return kindOf(g).CID(g) }

// StepTexts returns the components of an entry's key as text.
func StepTexts(a scrolls.Attrs) []string { return edit.StepTexts(a) }

// FstabWords returns the first four fields that a glyph wants in /etc/fstab: source, target, type and options.
func FstabWords(a scrolls.Attrs) []string { return edit.FstabWords(edit.FstabArgumentsOf(a)) }

// FstabRow returns the line of /etc/fstab for a target, or for a swap space by its source; "" for none.
func FstabRow(content []byte, target string, swap bool) string {
	return edit.FstabRow(content, target, swap)
}
