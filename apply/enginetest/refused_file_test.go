package enginetest

import (
	"slices"
	"strings"
	"testing"

	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

func TestAFileThatValidateRefusesFiresNoTrigger(t *testing.T) {
	glyphs := func(content string, middle *scrolls.Glyph) []*scrolls.Glyph {
		all := []*scrolls.Glyph{applytest.FileGlyph("/a", content), middle, applytest.FileGlyph("/c", content)}
		for _, name := range []string{"a", "b", "c"} {
			all = append(all, applytest.Command(name, "run", "put /read-"+name+" x", "undo", "take /read-"+name, "triggered_by", "file:/"+name))
		}
		return all
	}
	h := toolsAt(applytest.HostWith(t, nil))
	good := applytest.Leaves(glyphs("old", applytest.FileGlyph("/b", "old")))
	h.MustApply(t, good)
	h.Ran = nil
	refused := applytest.Glyph("file", scrolls.Attrs{"path": "/b", "content": "new", "validate": []any{"fail", "%s"}})
	if r, err := h.Apply(applytest.Leaves(glyphs("new", refused)), "run"); err != nil || !r.Partial() {
		t.Fatalf("the run is %s, %v", r.Outcome, err)
	}
	h.Ran = slices.DeleteFunc(h.Ran, func(command string) bool { return strings.HasPrefix(command, "fail") })
	h.Did(t, "only the file above the refused one was in place", "put /read-a x")
	h.MustApply(t, good)
	h.Did(t, "no trigger stays due")
}
