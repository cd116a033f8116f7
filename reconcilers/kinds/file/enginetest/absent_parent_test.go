package enginetest

import (
	"context"
	"os"
	"slices"
	"strings"
	"testing"

	"golem/apply"
	"golem/apply/revisions"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

func absent(kind, path string) *scrolls.Glyph {
	return applytest.Glyph(kind, scrolls.Attrs{"path": path, "ensure": "absent"})
}

// hostWithApp returns a host whose /srv/app is a link to a directory, a file, or nothing.
func hostWithApp(t *testing.T, found string) *applytest.TempHost {
	h := applytest.HostWith(t, map[string]string{"/srv/real/data": "data\n"})
	switch found {
	case "link":
		if err := os.Symlink("real", h.RootDir+"/srv/app"); err != nil {
			t.Fatal(err)
		}
	case "file":
		h.WriteFile(t, "/srv/app", "found\n")
	}
	return h
}

func mustEqual(t applytest.Tester, want, got map[string]string) {
	if diff := applytest.Compare(want, got); diff != "" {
		t.Fatalf("the host differs:\n%s", diff)
	}
}

func mustBeSettled(t applytest.Tester, h *applytest.TempHost, s *scrolls.Scroll) {
	if r := h.MustApply(t, s); !r.Plan.Empty() {
		t.Fatalf("a second apply has something to do: %s", applytest.Changes(r))
	}
}

func TestAnAbsentFileOrLinkComesBackAfterSomethingWasDeclaredBeneathIt(t *testing.T) {
	gone := func() *scrolls.Glyph { return absent("link", "/srv/app") }
	inner := func() *scrolls.Glyph { return applytest.FileGlyph("/srv/app/deep/x", "k\n") }
	both := func() *scrolls.Scroll { return applytest.ScrollOf(applytest.LeafOf("a", gone(), inner())) }
	alone := func() *scrolls.Scroll { return applytest.ScrollOf(applytest.LeafOf("a", gone())) }
	for name, revisions := range map[string][]func() *scrolls.Scroll{
		"in one leaf": {both},
		"in two leaves": {func() *scrolls.Scroll {
			return applytest.ScrollOf(applytest.LeafOf("a", gone()), applytest.LeafOf("b", inner()))
		}},
		"in two revisions": {alone, both},
		"without the file": {both, alone},
		"under another key": {both, func() *scrolls.Scroll {
			return applytest.ScrollOf(applytest.LeafOf("a", absent("file", "/srv/app"), inner()))
		}},
		"with the file, again": {both, alone, both},
	} {
		for _, found := range []string{"link", "file", "nothing"} {
			t.Run(name+" over "+found, func(t *testing.T) {
				h := hostWithApp(t, found)
				before := h.Fingerprint(t, true)
				for _, s := range revisions {
					h.MustApply(t, s())
					mustBeSettled(t, h, s())
				}
				if text := applytest.PlanText(t, h.MustApply(t, nil).Plan); strings.Contains(text, "did not create") {
					t.Errorf("the plan takes golem's directory for a stranger's:\n%s", text)
				}
				mustEqual(t, before, h.Fingerprint(t, true))
				mustBeSettled(t, h, nil)
				h.CheckJournal(t)
			})
		}
	}
}

func TestALinkThatBecameADirectoryIsRolledBack(t *testing.T) {
	h := hostWithApp(t, "link")
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", applytest.Glyph("link", scrolls.Attrs{"path": "/srv/app", "target": "other"}))))
	first := h.Fingerprint(t, true)
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", absent("link", "/srv/app"), applytest.FileGlyph("/srv/app/x", "k\n"))))
	r, err := h.ApplyAs(context.Background(), apply.Options{Lineage: "run", Back: &revisions.Back{}}, nil)
	if err != nil || r.Partial() {
		t.Fatalf("rollback: %v %+v", err, applytest.Failures(r))
	}
	mustEqual(t, first, h.Fingerprint(t, true))
}

func TestAFileBeneathARestoredLinkMovesToTheLinkTarget(t *testing.T) {
	h := hostWithApp(t, "link")
	before := h.Fingerprint(t, true)
	inner := func() *scrolls.Glyph { return applytest.FileGlyph("/srv/app/x", "k\n") }
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", absent("link", "/srv/app"), inner())))
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", inner())))
	h.Content(t, "/srv/real/x", "k\n")
	mustBeSettled(t, h, applytest.ScrollOf(applytest.LeafOf("a", inner())))
	h.MustApply(t, nil)
	mustEqual(t, before, h.Fingerprint(t, true))
}

func TestAnUndoBacksUpALinkThatItCannotRestoreBecauseADirectoryIsInTheWay(t *testing.T) {
	h := hostWithApp(t, "link")
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", absent("link", "/srv/app"), applytest.FileGlyph("/srv/app/x", "k\n"))))
	h.WriteFile(t, "/srv/app/upload", "a stranger's\n")
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", absent("link", "/srv/app"))))
	mustBeSettled(t, h, applytest.ScrollOf(applytest.LeafOf("a", absent("link", "/srv/app"))))
	applytest.Says(t, applytest.PlanText(t, h.MustApply(t, nil).Plan), "a directory is in its place; the original is kept as a backup")
	h.Content(t, "/srv/app/upload", "a stranger's\n")
	if kept := h.Backups(t); !slices.ContainsFunc(kept, func(k string) bool { return strings.Contains(k, `"real"`) }) {
		t.Errorf("the link is not among the backups: %q", kept)
	}
}

// An older golem let a file stand in an absent directory. An archive leaves the same journal.
func TestAnAbsentDirectoryComesBackInPlaceOfAParentThatGolemCreated(t *testing.T) {
	h := applytest.HostWith(t, map[string]string{"/srv/other": "x"})
	if err := os.Mkdir(h.RootDir+"/srv/old", 0o700); err != nil {
		t.Fatal(err)
	}
	before := h.Fingerprint(t, true)
	inner := applytest.Archive("/srv/old/new", "plug.tar.xz", nil)
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", absent("directory", "/srv/old")), applytest.LeafOf("b", inner)))
	applytest.Says(t, applytest.PlanText(t, h.MustApply(t, nil).Plan), "the original directory comes back (0700")
	mustBeSettled(t, h, nil)
	mustEqual(t, before, h.Fingerprint(t, true))
}
