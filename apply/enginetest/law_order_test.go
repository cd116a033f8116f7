package enginetest

import (
	"context"
	"os"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	theHost "golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
	"golem/state"
)

// An orderHost is a host on which the undo of each command looks whether all is there that stood before the
// command in the scroll that was applied last.
type orderHost struct {
	*applytest.ProgramHost
	last   []scrolls.Key // of the scroll that was applied last
	missed []string
}

func newOrderHost(t *rapid.T) *orderHost {
	h := &orderHost{ProgramHost: applytest.ProgramsAt(applytest.NewTempHost(t))}
	arrange := h.Arrange
	h.Arrange = func(host *theHost.Host) {
		arrange(host)
		exec := host.Exec
		host.Exec = func(ctx context.Context, c theHost.Command) (theHost.Output, error) {
			if c.Argv[0] == "take" {
				h.looks(c.Argv[1])
			}
			return exec(ctx, c)
		}
	}
	return h
}

// at is where a glyph of the law leaves its trace: a file at its path, and what a command makes.
func at(key scrolls.Key) string {
	_, name, _ := strings.Cut(string(key), ":")
	return "/" + strings.TrimPrefix(name, "/")
}

// looks notes what an undo misses.
func (h *orderHost) looks(undone string) {
	for _, key := range h.last {
		if at(key) == undone {
			return
		}
		if _, err := os.Stat(h.RootDir + at(key)); err != nil {
			h.missed = append(h.missed, undone+" is undone when "+string(key)+" is gone")
		}
	}
}

// drawOrder draws a scroll of files and commands, in any order and in any leaves.
func drawOrder(t *rapid.T) *scrolls.Scroll {
	names := rapid.Permutation([]string{"a", "b", "c", "d", "e", "f"}).Draw(t, "order")
	leaves := []*scrolls.Leaf{}
	for _, path := range rapid.Permutation([]string{"one", "two", "three"}).Draw(t, "leaves") {
		leaf := applytest.LeafOf(path)
		count := min(len(names), rapid.IntRange(0, 4).Draw(t, "glyphs"))
		for _, name := range names[:count] {
			g := applytest.Command(name, "run", "put /"+name+" x", "undo", "take /"+name)
			if name < "d" {
				g = applytest.FileGlyph("/"+name, rapid.SampledFrom([]string{"x", "y"}).Draw(t, name))
			}
			g.Leaf = path
			leaf.Glyphs = append(leaf.Glyphs, g)
		}
		if names = names[count:]; count > 0 {
			leaves = append(leaves, leaf)
		}
	}
	if len(leaves) == 0 {
		return nil
	}
	return applytest.ScrollOf(leaves...)
}

// TestLawGlyphsAreUndoneInReverseOrderOfTheLastScroll: after any scrolls, each glyph that goes is undone while all is still there that
// stood before it in the last one, whatever changed since, and the plan tells that order.
func TestLawGlyphsAreUndoneInReverseOrderOfTheLastScroll(t *testing.T) {
	applytest.TryLaw(t, 4, func(t *rapid.T) {
		h := newOrderHost(t)
		defer h.Remove()
		for range rapid.IntRange(2, 5).Draw(t, "runs") {
			h.follows(t, drawOrder(t))
		}
		h.follows(t, nil)
		h.CheckJournal(t)
	})
}

// follows applies a scroll, and wants what goes to be undone in reverse of the last one's order.
func (h *orderHost) follows(t *rapid.T, s *scrolls.Scroll) {
	t.Logf("%s", applytest.Describe(s))
	r := h.MustApply(t, s)
	if len(h.missed) > 0 {
		t.Fatalf("%s", strings.Join(h.missed, "\n"))
	}
	var removes []scrolls.Key
	for _, c := range r.Plan.Changes() {
		if c.Op == state.Remove {
			removes = append(removes, c.Key)
		}
	}
	if !slices.IsSortedFunc(removes, func(a, b scrolls.Key) int { return slices.Index(h.last, b) - slices.Index(h.last, a) }) {
		t.Fatalf("what goes is undone as %q, and the last scroll's order is %q", removes, h.last)
	}
	h.last = nil
	if s != nil {
		for _, g := range s.Glyphs() {
			h.last = append(h.last, g.Key)
		}
	}
}
