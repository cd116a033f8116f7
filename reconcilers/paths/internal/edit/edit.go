package edit

import (
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// ChangedPart returns how many bytes two texts have in common at their beginning, and how many of the
// rest at their end. If one text is the other with something inserted, that may have been inserted at
// any offset from first to head; otherwise first is -1.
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

// OnlyRemoves reports whether a glyph declares that something is absent from a file.
func OnlyRemoves(g *scrolls.Glyph) bool { return port.Absent(g.Attrs) || g.Attrs["absent"] == true }

// Adds is what an edit says if nothing of it was there before.
const Adds = "added"

// Goes is how an edit begins to say that nothing else changes when it goes.
const Goes = "only this "

// AsPut returns the glyph of a layer as it was spelled when it was put on.
func AsPut(l *state.Layer) *scrolls.Glyph {
	switch l.Glyph.Kind {
	case RegionKind.Name:
		return regionAsPut(l.Glyph, l.Inverse)
	case EntryKind.Name:
		return entryAsPut(l.Glyph, l.Inverse)
	}
	return l.Glyph
}
