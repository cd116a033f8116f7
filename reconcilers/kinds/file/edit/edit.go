package edit

import (
	"bytes"
	"encoding/json"
	"errors"
	"reflect"

	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// ChangedPart compares two texts. It returns the lengths of their common prefix and of the common suffix after that.
// If they differ by a single insertion or deletion, the third result is its earliest possible offset, and otherwise -1.
// For "ab" and "abb" it returns 2, 0 and 1, because the new "b" may be at offset 1 or 2.
func ChangedPart(from, to []byte) (head, tail, first int) {
	head, tail = port.CommonEnds(from, to)
	long, n := to, len(to)-len(from)
	if n < 0 {
		long, n = from, -n
	}
	if n == 0 || head+tail < len(long)-n {
		return head, tail, -1
	}
	first = head
	for first > 0 && long[first-1] == long[first+n-1] {
		first--
	}
	return head, tail, first
}

var errCarriageReturns = errors.New("its lines end in carriage returns alone; convert them to newlines, or declare the whole file instead")

// CheckEndings refuses to edit a text whose lines end in bare carriage returns, which Linux programs read as one line.
// The editors of entries have their own check.
func CheckEndings(g *scrolls.Glyph, content []byte) error {
	if g.Kind == FstabKind.Name && hasJoinedRows(content) {
		return errCarriageReturns
	}
	if g.Kind == EntryKind.Name || bytes.IndexByte(content, '\n') >= 0 {
		return nil
	}
	if i := bytes.IndexByte(content, '\r'); i >= 0 && i < len(content)-1 {
		return errCarriageReturns
	}
	return nil
}

// OnlyRemoves reports whether a glyph declares that something is absent from a file.
func OnlyRemoves(g *scrolls.Glyph) bool { return port.Absent(g.Attrs) || g.Attrs["absent"] == true }

// SamePlace reports whether two glyphs have the same "before" and "after" arguments, which position an edit in its file.
func SamePlace(a, b *scrolls.Glyph) bool {
	return a == b || (reflect.DeepEqual(a.Attrs["before"], b.Attrs["before"]) && reflect.DeepEqual(a.Attrs["after"], b.Attrs["after"]))
}

// A Summary describes an applied edit for the plan.
type Summary struct {
	// Adds is true if the edit only added text, so that an undo only removes text.
	Adds bool
	// Did describes an edit that does more than add text, like "replaces 2 lines". Back describes the edit's undo.
	Did, Back string
}

// added is the summary of an edit that only added a line, a block or an entry.
func added(noun string) Summary { return Summary{Adds: true, Back: "only this " + noun} }

// Summarize describes an edit, based on its undo data. It returns an empty summary for an unknown kind.
func Summarize(g *scrolls.Glyph, inverse json.RawMessage) Summary {
	switch g.Kind {
	case "line", "fstab":
		return summarizeLine(g, inverse)
	case "region":
		return summarizeRegion(inverse)
	case "entry":
		return summarizeEntry(g, inverse)
	}
	return Summary{}
}

// describe implements the port.Edit function that describes an edit and its undo.
func describe(g *scrolls.Glyph, inverse json.RawMessage) (did, back string) {
	s := Summarize(g, inverse)
	if s.Adds {
		return "added", s.Back
	}
	return s.Did, s.Back
}

// AsPut returns an applied edit's glyph with the formatting that golem chose at the time, like a value's quotes.
func AsPut(l *state.Layer) *scrolls.Glyph {
	switch l.Glyph.Kind {
	case RegionKind.Name:
		return regionAsPut(l.Glyph, l.Inverse)
	case EntryKind.Name:
		return entryAsPut(l.Glyph, l.Inverse)
	}
	return l.Glyph
}
