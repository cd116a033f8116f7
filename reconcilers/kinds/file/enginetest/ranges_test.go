package enginetest

import (
	"fmt"
	"strings"
	"testing"

	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// lineIn declares the line x=1 for one section of /etc/conf.
func lineIn(section, ensure string) *scrolls.Glyph {
	return applytest.Glyph("line", scrolls.Attrs{"path": "/etc/conf", "line": "x=1", "ensure": ensure, "after": `^\[` + section + `\]`, "before": `^\[`})
}

// inEachOrder runs a test with a scroll of two glyphs: in both orders, in one leaf and in two.
func inEachOrder(t *testing.T, a, b func() *scrolls.Glyph, test func(t *testing.T, s *scrolls.Scroll)) {
	for name, s := range map[string]*scrolls.Scroll{
		"one leaf":             applytest.ScrollOf(applytest.LeafOf("one", a(), b())),
		"one leaf, reversed":   applytest.ScrollOf(applytest.LeafOf("one", b(), a())),
		"two leaves":           applytest.ScrollOf(applytest.LeafOf("one", a()), applytest.LeafOf("two", b())),
		"two leaves, reversed": applytest.ScrollOf(applytest.LeafOf("one", b()), applytest.LeafOf("two", a())),
	} {
		t.Run(name, func(t *testing.T) { test(t, s) })
	}
}

func TestALineMovesFromOneSectionToAnother(t *testing.T) {
	const found, moved = "[a]\nx=1\ny=2\n[b]\nz=3\n", "[a]\ny=2\n[b]\nz=3\nx=1\n"
	byText := func() *scrolls.Glyph { return lineIn("a", "absent") }
	byMatch := func() *scrolls.Glyph {
		return applytest.Glyph("line", scrolls.Attrs{"path": "/etc/conf", "match": "^x=", "ensure": "absent", "after": `^\[a\]`, "before": `^\[`})
	}
	for _, remover := range []func() *scrolls.Glyph{byText, byMatch} {
		inEachOrder(t, remover, func() *scrolls.Glyph { return lineIn("b", "present") }, func(t *testing.T, s *scrolls.Scroll) {
			for _, byHand := range []string{"", "# mine\n"} {
				h := applytest.HostWith(t, map[string]string{"/etc/conf": found})
				h.MustApply(t, s)
				h.Content(t, "/etc/conf", moved)
				if byHand != "" {
					h.WriteFile(t, "/etc/conf", byHand+moved)
				}
				if r := h.MustApply(t, s); byHand == "" && !r.Plan.Empty() {
					t.Errorf("there is more to do: %s", applytest.Changes(r))
				}
				h.Content(t, "/etc/conf", byHand+moved)
				h.MustApply(t, applytest.ScrollOf())
				h.Content(t, "/etc/conf", byHand+found)
			}
		})
	}
}

func TestALineThatComesAndGoesInOverlappingRangesIsRefused(t *testing.T) {
	for name, c := range map[string]struct{ found, from, to string }{
		"one section":                 {"[a]\nx=1\n[b]\n", "a", "a"},
		"two patterns of one section": {"[a]\nx=1\n[b]\n", "a", "(a|c)"},
		"the old section is missing":  {"[b]\nx=1\n", "a", "b"},
		"the new section is missing":  {"[a]\nx=1\n", "a", "b"},
	} {
		t.Run(name, func(t *testing.T) {
			remover, adder := func() *scrolls.Glyph { return lineIn(c.from, "absent") }, func() *scrolls.Glyph { return lineIn(c.to, "present") }
			inEachOrder(t, remover, adder, func(t *testing.T, s *scrolls.Scroll) {
				h := applytest.HostWith(t, map[string]string{"/etc/conf": c.found})
				if _, err := h.Apply(s, "run"); !strings.Contains(fmt.Sprint(err), "Conflicting edits") {
					t.Errorf("the apply ends with %v", err)
				}
				h.Content(t, "/etc/conf", c.found)
			})
		})
	}
}
