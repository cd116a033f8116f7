package enginetest

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// listBlocks makes the blocks of the law from a version, which is "1", "2", or for a unit's file a mistake.
var listBlocks = []func(version string) *scrolls.Glyph{
	func(v string) *scrolls.Glyph { return settingFor("a", "x", v) },
	func(v string) *scrolls.Glyph { return settingFor("a", "y", v) },
	func(v string) *scrolls.Glyph { return settingFor("b", "x", v) },
	func(string) *scrolls.Glyph { return triggerOf("a", "restart_on") },
	func(string) *scrolls.Glyph { return triggerOf("b", "reload_on") },
	func(v string) *scrolls.Glyph { return applytest.FileGlyph("/etc/shared", v) },
	func(v string) *scrolls.Glyph { return applytest.LineGlyph("/etc/lines", "shared "+v) },
	func(v string) *scrolls.Glyph { return applytest.LineGlyph("/etc/lines", "own "+v) },
	func(v string) *scrolls.Glyph {
		if v == "2" {
			return applytest.Glyph("link", scrolls.Attrs{"path": "/etc/found", "target": "shared"})
		}
		return applytest.FileGlyph("/etc/found", v)
	},
	func(string) *scrolls.Glyph {
		return applytest.Glyph("command", scrolls.Attrs{"name": "key", "run": []any{"probe", "make"}, "undo": []any{"probe", "drop"}})
	},
}

const unitFileBlocks, triggerBlocks, sharedBlocks = 3, 5, 7 // where those kinds of listBlocks end

// A listRelease has each block's version, or "" for none. A division has the scrolls that declare each block.
type (
	listRelease []string
	division    [][]int
)

func drawListRelease(t *rapid.T, was listRelease) listRelease {
	next := slices.Clone(was)
	for i := range next {
		if isTrigger := i >= unitFileBlocks && i < triggerBlocks; isTrigger {
			next[i] = "1"
		} else if rapid.IntRange(0, 2).Draw(t, "edited") == 0 {
			next[i] = rapid.SampledFrom([]string{"1", "2", ""}).Draw(t, "version")
		}
	}
	return next
}

func drawDivision(t *rapid.T, was division) division {
	next, scroll := slices.Clone(was), rapid.IntRange(0, 3)
	for i := range next {
		if next[i] != nil && rapid.Bool().Draw(t, "stays") {
			continue
		}
		next[i] = []int{scroll.Draw(t, "scroll")}
		if mayShare := i >= unitFileBlocks && i < sharedBlocks; mayShare && rapid.Bool().Draw(t, "shared") {
			next[i] = append(next[i], scroll.Draw(t, "second scroll"))
		}
	}
	return next
}

// scrolls returns the release as a list. A nil division gives one scroll. Each block has a leaf, and all scrolls name theirs alike.
func (r listRelease) scrolls(d division) (all []*scrolls.Scroll) {
	for n := range 4 {
		var leaves []*scrolls.Leaf
		for i, version := range r {
			if isHere := (d == nil && n == 0) || (d != nil && slices.Contains(d[i], n)); isHere && version != "" {
				leaves = append(leaves, withoutJitter(applytest.LeafOf(fmt.Sprint("leaf", i), listBlocks[i](version))))
			}
		}
		if len(leaves) > 0 {
			all = append(all, named(fmt.Sprint("s", n), leaves...))
		}
	}
	return all
}

// state describes the files, and the result of the command. Lines of several scrolls have no order.
func (h *listHost) state() string {
	read := func(path string) string {
		if target, err := os.Readlink(h.RootDir + path); err == nil {
			return "-> " + target
		}
		text, err := os.ReadFile(h.RootDir + path)
		return fmt.Sprint(slices.Sorted(strings.Lines(string(text))), err == nil)
	}
	return fmt.Sprint(h.Config("/etc/a.d"), h.Config("/etc/b.d"), read("/etc/shared"), read("/etc/lines"), read("/etc/found"), h.hasKey)
}

// listTwins are two hosts with the same life. One has a single scroll.
type listTwins struct {
	one, several *listHost
	release      listRelease
	division     division
}

func (w *listTwins) wantSame(t *rapid.T, when string) {
	w.several.wantInEffect(when + "\n" + w.several.told())
	if want, got := w.one.state(), w.several.state(); got != want {
		t.Fatalf("%s, one scroll has\n%s\nbut several have\n%s\n%s", when, want, got, w.several.told())
	}
	w.several.CheckJournal(t)
}

// wantUntouched runs a function, which must neither write a file nor run a command nor load a unit. Only two lines that come
// together in one scroll may take that scroll's order.
func (h *listHost) wantUntouched(t *rapid.T, when string, run func() bool) {
	look := func() map[string]string {
		all := h.Fingerprint(t, true)
		if lines, _ := os.ReadFile(h.RootDir + "/etc/lines"); strings.Contains(string(lines), "shared") && strings.Contains(string(lines), "own") {
			all["/etc/lines"], all["/etc"] = h.state(), ""
		}
		return all
	}
	before, commands := look(), h.commands
	isDone := run()
	if diff := applytest.Compare(before, look()); !isDone || diff+h.loads() != "" || h.commands != commands {
		t.Fatalf("%s touches the host: %s %s\n%s", when, diff, h.loads(), h.told())
	}
}

func (w *listTwins) divideAnew(t *rapid.T) {
	next := drawDivision(t, w.division)
	w.several.wantUntouched(t, "a new division", func() bool { return w.several.applyList(w.release.scrolls(next)...) })
	if !rapid.Bool().Draw(t, "rolled back") {
		w.division = next
		return
	}
	w.several.wantUntouched(t, "the rollback of a new division", w.several.rollBackList)
	w.several.mustApplyList(w.release.scrolls(w.division)...)
	for name, r := range w.several.reports {
		if !r.Plan.Empty() {
			t.Fatalf("the rollback has not restored %s:\n%s", name, w.several.told())
		}
	}
}

// failFirst applies the release with a mistake in a unit's file.
func (w *listTwins) failFirst(t *rapid.T, next listRelease, d division) {
	sick := slices.Clone(next)
	sick[rapid.IntRange(0, 1).Draw(t, "sick file")] = rapid.SampledFrom([]string{"fails", "dies"}).Draw(t, "mistake")
	if w.several.applyList(sick.scrolls(d)...) {
		t.Fatalf("a run with a mistake succeeds:\n%s", w.several.told())
	}
	w.several.wantRunning("after a mistake\n" + w.several.told())
}

// killFirst applies the release, and kills the run at a step.
func (w *listTwins) killFirst(t *rapid.T, next listRelease, d division) {
	left := rapid.IntRange(1, 80).Draw(t, "step")
	w.several.onRunStep(func(op string) {
		if left--; left == 0 {
			panic(applytest.Death{At: op})
		}
	})
	applytest.Dies(func() { w.several.applyList(next.scrolls(d)...) })
	w.several.onStep = nil
}

func (w *listTwins) releaseAnew(t *rapid.T) {
	next, d := drawListRelease(t, w.release), drawDivision(t, w.division)
	event := rapid.SampledFrom([]string{"apply", "rollback", "mistake", "kill"}).Draw(t, "event")
	t.Logf("%s %q in %v", event, next, d)
	switch event {
	case "mistake":
		w.failFirst(t, next, d)
	case "kill":
		w.killFirst(t, next, d)
	}
	w.one.mustApplyList(next.scrolls(nil)...)
	w.several.mustApplyList(next.scrolls(d)...)
	if w.wantSame(t, "after the "+event); event != "rollback" {
		w.release, w.division = next, d
	} else if !w.one.rollBackList() || !w.several.rollBackList() {
		t.Fatalf("the rollback fails:\n%s", w.several.told())
	}
}

func TestLawAHostEndsTheSameHoweverItsBlocksAreDivided(t *testing.T) {
	applytest.TryLaw(t, 8, func(t *rapid.T) {
		w := &listTwins{one: newListHost(t), several: newListHost(t)}
		for _, h := range []*listHost{w.one, w.several} {
			h.WriteFile(t, "/etc/lines", "found\n")
			h.WriteFile(t, "/etc/found", "found\n")
		}
		found := w.several.state()
		w.release, w.division = drawListRelease(t, make(listRelease, len(listBlocks))), drawDivision(t, make(division, len(listBlocks)))
		t.Logf("first %q in %v", w.release, w.division)
		w.one.mustApplyList(w.release.scrolls(nil)...)
		w.several.mustApplyList(w.release.scrolls(w.division)...)
		for range rapid.IntRange(1, 4).Draw(t, "events") {
			if rapid.IntRange(0, 2).Draw(t, "only divided anew") == 0 {
				w.divideAnew(t)
			} else {
				w.releaseAnew(t)
			}
			w.wantSame(t, "after an event")
		}
		if w.several.mustApplyList(); w.several.state() != found {
			t.Fatalf("without scrolls, the host has\n%s\nbut had\n%s\n%s", w.several.state(), found, w.several.told())
		}
	})
}
