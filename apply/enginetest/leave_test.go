package enginetest

import (
	"errors"
	"testing"

	"pgregory.net/rapid"

	"golem/plan"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// leave returns a scroll whose glyphs are left as they are when they go, where pick says so.
func leave(s *scrolls.Scroll, pick func(*scrolls.Glyph) bool) *scrolls.Scroll {
	next := *s
	next.Leaves = nil
	for _, leaf := range s.Leaves {
		other := *leaf
		other.Glyphs = nil
		for _, g := range leaf.Glyphs {
			left := *g
			if pick(g) {
				left.OnUndeclare = "leave"
			}
			other.Glyphs = append(other.Glyphs, &left)
		}
		next.Leaves = append(next.Leaves, &other)
	}
	return &next
}

// TestLawOnUndeclareLeaveChangesOnlyTheJournal: what is left as it is when it goes stays to the last byte, and nothing of
// it stays in the journal.
func TestLawOnUndeclareLeaveChangesOnlyTheJournal(t *testing.T) {
	applytest.TryLawIn(t, 4, func(t *rapid.T, met *struct{ changesTheHost bool }) {
		h := applytest.DrawHost(t)
		defer h.Remove()
		found, s := h.Fingerprint(t, true), applytest.DrawScroll(t, "law", applytest.Everything)
		if h.RunChecked(t, s, "law") {
			return
		}
		applied := h.Fingerprint(t, true)
		met.changesTheHost = applytest.Compare(found, applied) != ""
		s = leave(s, func(*scrolls.Glyph) bool { return true })
		if h.RunChecked(t, s, "law") {
			t.Fatal("the same scroll, whose glyphs are to be left, is refused")
		}
		h.Settled(t, s, "law")
		if h.RunChecked(t, nil, "law") {
			t.Fatal("destroy was refused")
		}
		if diff := applytest.Compare(applied, h.Fingerprint(t, true)); diff != "" {
			t.Fatalf("what was to be left is not as it was:\n%s", diff)
		}
		h.Settled(t, nil, "law")
	})
}

// TestLawMixingLeaveAndUndoSucceedsOrIsRefusedUpFront: whatever is left and whatever is given back, it either can be done or
// is refused before anything is touched. A file cannot be left while an edit of it stays.
func TestLawMixingLeaveAndUndoSucceedsOrIsRefusedUpFront(t *testing.T) {
	applytest.TryLawIn(t, 4, func(t *rapid.T, met *struct{ succeeds, leavesAnEditedFile bool }) {
		h := applytest.DrawHost(t)
		defer h.Remove()
		s := leave(applytest.DrawScroll(t, "law", applytest.Everything), func(*scrolls.Glyph) bool { return rapid.IntRange(0, 2).Draw(t, "leave") == 0 })
		left, edited := applytest.FileGlyph("/etc/left", "a\n"), applytest.FileGlyph("/etc/edited", "a\n")
		edit := applytest.LineGlyph("/etc/edited", "b")
		left.OnUndeclare, edited.OnUndeclare, edit.OnUndeclare = "leave", "leave", "leave"
		if h.RunChecked(t, applytest.WithLeaf(s, left, edited, edit, applytest.FileGlyph("/etc/undone", "a\n")), "law") {
			return
		}
		next, before := applytest.DrawScroll(t, "law", applytest.Everything), h.Fingerprint(t, true)
		keepsEdit := rapid.Bool().Draw(t, "the edit stays")
		if keepsEdit {
			applytest.WithLeaf(next, edit)
		}
		r, err := h.Apply(next, "law")
		switch now := h.Fingerprint(t, true); {
		case err != nil:
			if diff := applytest.Compare(before, now); diff != "" {
				t.Fatalf("a refused scroll changed the host: %v\n%s", err, diff)
			}
			met.leavesAnEditedFile = keepsEdit && errors.As(err, new(*plan.LeaveError))
		case r.Partial():
			t.Fatalf("apply %s: %s: %+v", applytest.Describe(next), r.Outcome, applytest.Failures(r))
		case keepsEdit:
			t.Fatal("a file was left, though an edit of it stays")
		case now["/etc/left"] != before["/etc/left"] || now["/etc/undone"] != "":
			t.Fatalf("the file to leave is %q, and the file to undo is %q", now["/etc/left"], now["/etc/undone"])
		default:
			h.Settled(t, next, "law")
			met.succeeds = true
		}
		h.RunChecked(t, nil, "law")
	})
}

func TestAnEditIsRemovedDespiteLeaveIfItsFileStaysDeclared(t *testing.T) {
	h := applytest.HostWith(t, map[string]string{"/etc/other": ""})
	h.MustApply(t, leave(applytest.ScrollOf(applytest.LeafOf("one", applytest.FileGlyph("/etc/f", "a\n"), applytest.LineGlyph("/etc/f", "b"))), func(g *scrolls.Glyph) bool { return g.Kind == "line" }))
	s := applytest.ScrollOf(applytest.LeafOf("one", applytest.FileGlyph("/etc/f", "a\n")))
	h.MustApply(t, s)
	h.Content(t, "/etc/f", "a\n")
	if r := h.MustApply(t, s); !r.Plan.Empty() {
		t.Errorf("there is more to do: %s", applytest.Changes(r))
	}
}
