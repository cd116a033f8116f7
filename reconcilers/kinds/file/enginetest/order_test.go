package enginetest

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"golem/e2e/steady"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// Entries, lines and regions of several leaves in one file stand as the last scroll alone would put them, whatever scrolls
// came before it.
func TestEditsOfSeveralLeavesAreOrderedAsOnAFirstApply(t *testing.T) {
	const path, found = "/a.yaml", "# top\na: 0\n\n# of d\nd:\n  z: 1\n  # in d\n# end\n"
	entry := func(value string, key ...any) *scrolls.Glyph {
		return applytest.Glyph("entry", scrolls.Attrs{"path": path, "key": key, "value": value})
	}
	line, region := applytest.Glyph("line", scrolls.Attrs{"path": path, "line": "# line 12"}), applytest.Glyph("region", scrolls.Attrs{"path": path, "name": "r", "content": "# text\n"})
	all := []*scrolls.Glyph{line, region, entry("2", "c", "x"), entry("3", "c", "y"), entry("1", "d", "b")}
	// of is a scroll of a leaf for each of these.
	of := func(which ...int) *scrolls.Scroll {
		var each [][]*scrolls.Glyph
		for _, i := range which {
			each = append(each, []*scrolls.Glyph{all[i]})
		}
		return applytest.Leaves(each...)
	}
	for _, c := range [][2]*scrolls.Scroll{
		{of(2, 0), of(0, 2)}, {of(0, 2, 1), of(2, 0)}, {of(3, 1, 0, 2), of(0, 2)}, {of(1, 2, 3), of(3, 0, 2)}, {of(4, 3, 2, 1, 0), of(0, 1, 4)}, {of(2), of(0, 1, 2, 3, 4)},
	} {
		h, alone := applytest.HostWith(t, map[string]string{path: found}), applytest.HostWith(t, map[string]string{path: found})
		h.MustApply(t, c[0])
		h.MustApply(t, c[1])
		alone.MustApply(t, c[1])
		if got, want := h.ReadFile(t, path), alone.ReadFile(t, path); got != want {
			t.Errorf("first %s\nthen %s\ngives\n%s\nand not\n%s", applytest.Describe(c[0]), applytest.Describe(c[1]), got, want)
		}
	}
}

// The same holds for drawn scrolls, on files whose last line has no ending.
func TestTheOrderOfEditsDoesNotDependOnEarlierScrolls(t *testing.T) {
	for path, found := range map[string]string{"/a.yaml": "a: 0\nc:\n  n0: 1", "/b.yaml": "c:\n  n0: 1\nz: 0", "/c.yaml": "a: 0", "/a.env": "# top\nn0=1"} {
		for _, seed := range steady.First(t, 100, 3) {
			draw := rand.New(rand.NewPCG(uint64(seed), 0))
			var all []*scrolls.Glyph
			next := func() *scrolls.Scroll {
				all = all[:0]
				for i := range 10 {
					key := map[bool]any{true: fmt.Sprint("n", i), false: []any{"c", fmt.Sprint("n", i)}}[path == "/a.env"]
					all = append(all, applytest.Glyph("entry", scrolls.Attrs{"path": path, "key": key, "value": fmt.Sprint("v", draw.IntN(2))}))
				}
				for i := range 3 {
					all = append(all, applytest.LineGlyph(path, fmt.Sprint("# line ", i)))
				}
				all = append(all, applytest.Glyph("region", scrolls.Attrs{"path": path, "name": "r", "content": fmt.Sprintln("# text", draw.IntN(2))}))
				rand.New(rand.NewPCG(uint64(seed), 1)).Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
				leaves, places := make([][]*scrolls.Glyph, 3), rand.New(rand.NewPCG(uint64(seed), 2))
				for _, g := range all {
					if leaf := places.IntN(3); draw.IntN(2+seed%5) > 0 {
						leaves[leaf] = append(leaves[leaf], g)
					}
				}
				return applytest.Leaves(leaves...)
			}
			first, last := next(), next()
			h, alone := applytest.HostWith(t, map[string]string{path: found}), applytest.HostWith(t, map[string]string{path: found})
			h.MustApply(t, first)
			between := h.ReadFile(t, path)
			h.MustApply(t, last)
			alone.MustApply(t, last)
			if got, want := h.ReadFile(t, path), alone.ReadFile(t, path); got != want {
				t.Errorf("%s %d: first %s\ngives\n%s\nthen %s\ngives\n%s\nand not\n%s", path, seed, applytest.Describe(first), between, applytest.Describe(last), got, want)
				break
			}
		}
	}
}

func TestAnEntryUsesTheQuotesOfTheRestoredFile(t *testing.T) {
	h := applytest.HostWith(t, map[string]string{"/etc/app.env": "OPTS=\"--a --b\"\n"})
	entry := applytest.Glyph("entry", scrolls.Attrs{"path": "/etc/app.env", "format": "env", "key": "OPTS", "value": "fast"})
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", applytest.FileGlyph("/etc/app.env", "OPTS=\n"), entry)))
	h.Content(t, "/etc/app.env", "OPTS=fast\n")
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", entry)))
	h.Content(t, "/etc/app.env", "OPTS=\"fast\"\n")
}

func TestTheOrderOfEditsDoesNotDependOnEarlierScrollsAfterAnEditByHand(t *testing.T) {
	for path, found := range map[string]string{
		"/a.env":  "# top\nA=1\nexport B='two'  # c\n# mid\nC=\"3\"",
		"/b.env":  "# top\nA=1\n",
		"/a.yaml": "# top\nA: 1\nC: 3",
	} {
		entry := []*scrolls.Glyph{applytest.Glyph("entry", scrolls.Attrs{"path": path, "key": "N6", "value": "6"})}
		for _, above := range []*scrolls.Glyph{applytest.Glyph("region", scrolls.Attrs{"path": path, "name": "r", "content": "# text\n"}), applytest.LineGlyph(path, "# line")} {
			byHand := func(text string) string { return strings.Replace(text, "# top", "# mine", 1) }
			h, alone := applytest.HostWith(t, map[string]string{path: found}), applytest.HostWith(t, map[string]string{path: byHand(found)})
			h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("b", entry...)))
			h.WriteFile(t, path, byHand(h.ReadFile(t, path)))
			both := applytest.ScrollOf(applytest.LeafOf("a", above), applytest.LeafOf("b", entry...))
			h.MustApply(t, both)
			alone.MustApply(t, both)
			h.Content(t, path, alone.ReadFile(t, path))
			h.MustApply(t, applytest.ScrollOf())
			h.Content(t, path, byHand(found))
		}
	}
}

func TestANewEditMovesNoEditThatSomebodyPlacedByHand(t *testing.T) {
	h := applytest.HostWith(t, map[string]string{"/a.env": "A=1\n"})
	entry := applytest.LeafOf("b", applytest.Glyph("entry", scrolls.Attrs{"path": "/a.env", "key": "N", "value": "6"}))
	h.MustApply(t, applytest.ScrollOf(entry))
	h.WriteFile(t, "/a.env", "# mine\nN=6\nA=1\n")
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", applytest.LineGlyph("/a.env", "# line")), entry))
	h.Content(t, "/a.env", "# mine\nN=6\nA=1\n# line\n")
}
