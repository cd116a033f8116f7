package enginetest

import (
	"fmt"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"

	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// sites returns a leaf for each value, with an entry in one YAML file.
func sites(values ...string) (leaves [][]*scrolls.Glyph) {
	for i, value := range values {
		leaves = append(leaves, []*scrolls.Glyph{applytest.Glyph("entry", scrolls.Attrs{"path": "/a.yaml", "key": fmt.Sprint("sites.s", i), "value": value})})
	}
	return leaves
}

// allocationsForEachPair returns what a change of every leaf allocates, divided by the square of their number. The second
// difference of three sizes leaves out what each run and each leaf costs by itself.
func allocationsForEachPair(t *testing.T, found map[string]string, leaf func(i, version int) *scrolls.Glyph) float64 {
	const step = 30
	allocations := func(n int) float64 {
		scroll := func(version int) *scrolls.Scroll {
			var leaves [][]*scrolls.Glyph
			for i := range n {
				leaves = append(leaves, []*scrolls.Glyph{leaf(i, version)})
			}
			return applytest.Leaves(leaves...)
		}
		h, next := applytest.HostWith(t, found), scroll(2)
		h.MustApply(t, scroll(1))
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		h.MustApply(t, next)
		runtime.ReadMemStats(&after)
		return float64(after.Mallocs - before.Mallocs)
	}
	allocations(1) // for what only the first run sets up
	return (allocations(2+2*step) - 2*allocations(2+step) + allocations(2)) / (2 * step * step)
}

func TestChangingOneOfManyManagedYAMLValuesDoesNotReparseTheFileForEach(t *testing.T) {
	for name, found := range map[string]map[string]string{"found": {"/a.yaml": "name: x\n"}, "created": {}} {
		each := allocationsForEachPair(t, found, func(i, version int) *scrolls.Glyph {
			return applytest.Glyph("entry", scrolls.Attrs{"path": "/a.yaml", "key": fmt.Sprint("sites.s", i), "value": fmt.Sprint("v", version)})
		})
		if each > 40 { // one parse for each leaf, and half a one to take it off
			t.Errorf("in a file that golem %s, a leaf takes %.1f allocations for each other leaf", name, each)
		}
	}
}

func TestChangingOneOfManyManagedLinesAllocatesLittleMemory(t *testing.T) {
	each := allocationsForEachPair(t, map[string]string{"/hosts": "127.0.0.1 localhost\n"}, func(i, version int) *scrolls.Glyph {
		return applytest.LineGlyph("/hosts", fmt.Sprintf("10.0.0.%d h%d", version, i))
	})
	if each > 15 {
		t.Errorf("a leaf takes %.1f allocations for each other leaf", each)
	}
}

func TestRollingBackOneYAMLValueKeepsTheOtherChangesToTheFile(t *testing.T) {
	h := applytest.HostWith(t, map[string]string{"/a.yaml": "sites:\n  s1: 'found'\n"})
	h.MustApply(t, applytest.Leaves(sites("a", "a", "a", "a")...))
	next := sites("b", "b", "b", "b")
	next[1] = append(next[1], applytest.FileGlyph("/later/f", "x"))
	r, err := h.ApplyWith(applytest.Leaves(next...), "run", func(op, path string) error {
		if op == "rename" && path == "/later/f" {
			return unix.ENOSPC
		}
		return nil
	})
	if err != nil || !r.Partial() {
		t.Fatal(err, r.Outcome)
	}
	h.Content(t, "/a.yaml", "sites:\n  s1: 'a'\n  s0: b\n  s2: b\n  s3: b\n")
	h.MustApply(t, applytest.ScrollOf())
	h.Content(t, "/a.yaml", "sites:\n  s1: 'found'\n")
}
