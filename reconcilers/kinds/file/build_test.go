package file

import (
	"testing"

	"golem/scrolls"
)

func TestTheBuilderPutsEditsOnTheDeclaredContent(t *testing.T) {
	r := newPartsRig(t, "found\n")
	file, line := glyphOnFile(&FileKind, scrolls.Attrs{"content": "whole\n"}), glyphOnFile(&LineKind, scrolls.Attrs{"line": "added"})
	want := r.build(r.observe([]*scrolls.Glyph{file, line}, nil))
	r.wantContent("the file without edits", want.withoutEdits, "whole\n")
	r.wantContent("the final file", want.final, "whole\nadded\n")
}

func TestTheBuilderWritesUndoDataOnlyIntoItsOwnLayers(t *testing.T) {
	r := newPartsRig(t, "found\n")
	mode, line := glyphOnFile(&FileKind, scrolls.Attrs{"mode": "0600"}), glyphOnFile(&LineKind, scrolls.Attrs{"line": "added"})
	seen := r.observe([]*scrolls.Glyph{mode, line}, nil)
	want := r.build(seen)
	if want.final.Mode != 0o600 || !want.part.Changed || !want.edits[0].Changed {
		t.Errorf("the builder returns the mode %o, and the layers %+v and %+v", want.final.Mode, want.part, want.edits)
	}
	if seen.part.Changed || seen.edits[0].Changed {
		t.Errorf("the builder has changed the observer's layers: %+v and %+v", seen.part, seen.edits)
	}
}

func TestTheBuilderReturnsTheOriginalOnceNoLayerIsLeft(t *testing.T) {
	r := newPartsRig(t, "found\n")
	line := glyphOnFile(&LineKind, scrolls.Attrs{"line": "added"})
	r.apply(line)
	r.wantContent("the final file", r.build(r.observe(nil, []*scrolls.Glyph{line})).final, "found\n")
}
