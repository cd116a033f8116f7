package enginetest

import (
	"os"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// A program writes some files in its package's directory. Whether a scroll declares their modes or first contents, before or
// after that, and whether it removes those glyphs with the package or keeps them, the written bytes stay in place.
func TestLawDeclaringAModeOrAFirstContentLetsNoPurgeDeleteData(t *testing.T) {
	applytest.TryLaw(t, 18, func(t *rapid.T) {
		h, toy := newPackageHost(t), applytest.WantsOf("toy").Leaves[0].Glyphs[0]
		defer h.Remove()
		h.MustApply(t, applytest.Once(toy))
		files := rapid.SliceOfNDistinct(rapid.SampledFrom([]string{"users.db", "sub/rows", "version"}), 1, 2, rapid.ID).Draw(t, "files")
		var glyphs []*scrolls.Glyph
		for _, name := range files {
			attrs := scrolls.Attrs{"path": "/var/lib/toy/" + name, "content": firstText, "overwrite": false}
			isThere := rapid.Bool().Draw(t, "exists before the glyph")
			if isThere {
				h.add(t, "/var/lib/toy/"+name, "EARLY=1\n")
			}
			if isThere && rapid.Bool().Draw(t, "only the mode") {
				attrs = scrolls.Attrs{"path": attrs["path"], "mode": "0644"}
			}
			glyphs = append(glyphs, applytest.Glyph("file", attrs))
		}
		h.MustApply(t, applytest.Once(append([]*scrolls.Glyph{toy}, glyphs...)...))
		for _, name := range files {
			h.add(t, "/var/lib/toy/"+name, "ROW=1\n")
		}
		if rapid.Bool().Draw(t, "the package goes first") {
			h.MustApply(t, applytest.Once(glyphs...))
		}
		h.MustApply(t, nil)
		for _, name := range files {
			if text, err := os.ReadFile(h.RootDir + "/var/lib/toy/" + name); !strings.HasSuffix(string(text), "ROW=1\n") {
				t.Fatalf("%s has %q: %v", name, text, err)
			}
		}
	})
}
