package enginetest

import (
	"slices"
	"strings"
	"testing"

	"golem/scrolls"
)

func TestAnUndoIsOrderedWhileItsPrerequisitesExist(t *testing.T) {
	x, y, k := file("/x", "1"), file("/y", "1"), file("/k", "1")
	derived := command("c", "1", `triggered_by = ["file:/x"]`)
	namesX := block("command", "c", `run = ["put", "/c", "1"]`, `undo = ["take", "/x"]`, `triggered_by = ["file:/x"]`)
	for _, c := range []struct{ rule, was, is, want string }{
		{"a command goes before the file above it", in("a", x, command("c", "1")), "", "a -command:c, a -/x"},
		{"a triggered command goes after its file", in("a", x, derived), "", "a -/x, a -command:c"},
		{"unless its undo names that file", in("a", x, namesX), "", "a -command:c, a -/x"},
		{"it waits for its file in another leaf", in("a", x) + in("b", derived), "", "a -/x, b -command:c"},
		{"it waits for no other file", in("a", y, x, derived), in("a", x), "a -command:c, a -/y"},
		{
			"an old version is undone before what stood above it goes", in("a", x, k, command("c", "1")),
			in("a", k, command("c", "2")), "a undo c, a -/x, a ~command:c",
		},
		{
			"it changes in one step if only what stood below it goes", in("a", command("c", "1"), x),
			in("a", command("c", "2")), "a -/x, a ~command:c",
		},
		{
			"commands that change together are undone in reverse", in("a", command("c", "1"), command("d", "1")),
			in("a", command("c", "2"), command("d", "2")), "a undo d, a undo c, a ~command:c, a ~command:d",
		},
	} {
		t.Run(c.rule, func(t *testing.T) {
			h := newBootedTree(t)
			h.apply(c.was)
			equal(t, "the plan", steps(h.plan(c.is)), c.want)
		})
	}
}

func TestABlockingGlyphIsRemovedInTheLeafThatNeedsItsPath(t *testing.T) {
	k, link := file("/k", "1"), block("link", "/x", `target = "/k"`)
	line := block("line", "l", `path = "/x"`, `line = "more"`)
	for _, c := range []struct{ rule, was, is, want string }{
		{
			"a file that becomes a parent", leaf("a", "/j") + leaf("b", "/x", "/k"),
			leaf("a", "/j", "/x/y") + leaf("b", "/k"), "a -/x, a +/x/y",
		},
		{
			"a link that becomes a file", leaf("a", "/j") + in("b", k, link),
			leaf("a", "/j", "/x") + in("b", k), "a ~/x",
		},
		{
			"an edit goes with its file", in("a", file("/x", "1\n"), file("/j", "1")) + in("b", line, k),
			leaf("a", "/j") + in("b", k), "a -line:/x:more, a -/x",
		},
	} {
		t.Run(c.rule, func(t *testing.T) {
			h := newTree(t)
			h.apply(c.was)
			equal(t, "the plan", steps(h.plan(c.is)), c.want)
		})
	}
}

func TestRemovesFollowTheOrderThatWasAppliedLast(t *testing.T) {
	h := newTree(t)
	h.apply(leaf("a", "/x", "/y", "/z"))
	h.apply(leaf("a", "/x=2", "/y", "/z"))
	equal(t, "after a change of the first glyph", steps(h.plan("")), "a -/z, a -/y, a -/x")
	equal(t, "the same order", h.plan(leaf("a", "/x=2", "/y", "/z")).Reordered(), "[]")
	equal(t, "a new glyph in between", h.plan(leaf("a", "/x=2", "/n", "/y", "/z")).Reordered(), "[]")
	equal(t, "another order", h.plan(leaf("a", "/z", "/x=2", "/y")).Reordered(), "[file:/z file:/x file:/y]")
	h.apply(leaf("a", "/z", "/x=2", "/y"))
	equal(t, "after a change of the order", steps(h.plan("")), "a -/y, a -/x, a -/z")
}

func TestGlyphsThatStayKeepTheirPositionInTheJournalsOrder(t *testing.T) {
	x, y, z, c := file("/x", "1"), file("/y", "1"), file("/z", "1"), command("c", "1")
	for _, row := range []struct{ rule, was, is, failed, excludes, want string }{
		{"a leaf that settles has the scroll's order", in("a", x, y), in("a", y, x), "", "", "/y /x"},
		{"a leaf that fails keeps its order", in("a", x, y), in("a", y, x), "a", "", "/x /y"},
		{"an undeclared glyph stays after its neighbour", in("a", x, y, z), in("a", z, x), "", "", "/z /x /y"},
		{"a file may move after a command that settles", in("a", x) + in("b", c), in("b", c) + in("a", x), "", "", "c /x"},
		{"but not after one whose leaf fails", in("a", x) + in("b", c), in("b", c) + in("a", x), "b", "", "/x c"},
		{"nor after one that is left out", in("a", x) + in("b", c), in("b", c) + in("a", x), "", "b", "/x c"},
	} {
		t.Run(row.rule, func(t *testing.T) {
			h := newBootedTree(t)
			h.apply(row.was)
			stays := func(_ scrolls.Key, leaf string) bool { return leaf == row.failed }
			var names []string
			for _, key := range h.plan(row.is, choose("", row.excludes)).Order(stays) {
				names = append(names, key.Parts()[0])
			}
			equal(t, "the order", strings.Join(names, " "), row.want)
		})
	}
}

func TestAPlanKnowsWhichGlyphsPrecededAGlyph(t *testing.T) {
	h := newTree(t)
	h.apply(leaf("a", "/x", "/y", "/z"))
	p := h.plan(leaf("a", "/z", "/x"))
	if gone := p.Undeclared(); len(gone) != 1 || gone[0].Key != "file:/y" {
		t.Errorf("undeclared: %+v", gone)
	}
	remove := p.Leaves[0].Turns[0]
	if !p.StoodBefore(remove, "file:/z") || p.StoodBefore(remove, "file:/x") {
		t.Errorf("%s stood between /x and /z", remove.Resource)
	}
}

func TestAPlanWarnsIfItRemovesAFileThatAnUndoCommandUses(t *testing.T) {
	h := newBootedTree(t)
	needsX := block("command", "c", `run = ["put", "/c", "1"]`, `undo = ["take", "/x"]`)
	h.apply(in("a", file("/x", "1"), file("/y", "1"), needsX))
	for _, c := range h.plan(in("a", needsX)).Changes() {
		if warns := slices.Contains(c.Irreversible, "command:c stays, and its undo needs this"); warns != (c.Key == "file:/x") {
			t.Errorf("%s cannot be undone: %q", c.Key, c.Irreversible)
		}
	}
}
