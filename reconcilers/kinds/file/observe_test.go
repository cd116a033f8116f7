package file

import (
	"strings"
	"testing"

	"golem/scrolls"
)

func TestTheObserverUndoesOnlyGolemsEdits(t *testing.T) {
	r := newPartsRig(t, "found\n")
	line := glyphOnFile(&LineKind, scrolls.Attrs{"line": "golem"})
	r.apply(line)
	r.write("found\ngolem\nby hand\n")
	seen := r.observe([]*scrolls.Glyph{line}, nil)
	r.wantContent("the current file", seen.current, "found\ngolem\nby hand\n")
	r.wantContent("the file without edits", seen.withoutEdits, "found\nby hand\n")
	r.wantContent("the original", seen.original, "found\nby hand\n")
	if !holds(seen) {
		t.Error("a line by somebody else counts as drift")
	}
}

func TestTheOriginalOfADeclaredFileIsNotItsDrift(t *testing.T) {
	r := newPartsRig(t, "found\n")
	file := glyphOnFile(&FileKind, scrolls.Attrs{"content": "golem\n"})
	first := r.observe([]*scrolls.Glyph{file}, nil).original
	r.apply(file)
	r.write("by hand\n")
	seen := r.observe([]*scrolls.Glyph{file}, nil)
	if !seen.original.SameContent(first) || holds(seen) {
		t.Errorf("the original is %+v, want %+v; the file holds: %v", seen.original, first, holds(seen))
	}
}

func TestARefusalNeedsOnlyTheObservedState(t *testing.T) {
	r := newPartsRig(t, "found\n")
	err := r.observe([]*scrolls.Glyph{glyphOnFile(&DirectoryKind, scrolls.Attrs{})}, nil).refuse()
	if err == nil || !strings.Contains(err.Error(), "/f is a file; a directory is declared there") {
		t.Errorf("got %v", err)
	}
}
