package archive_test

import (
	"errors"
	"os"
	"testing"

	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// A directory that an earlier leaf gives another mode has not moved: the archives that have
// it, too, were planned with that.
func TestAnArchiveStillAppliesIfTheSameRunFirstChangesADirectoryMode(t *testing.T) {
	h := applytest.NewTempHost(t)
	defer h.Remove()
	if err := errors.Join(os.MkdirAll(h.RootDir+"/srv/app", 0o700), os.Symlink("/etc/hosts", h.RootDir+"/srv/app/conf")); err != nil {
		t.Fatal(err)
	}
	plug := func() *scrolls.Glyph { return applytest.Archive("/srv/app", "plug.tar.xz", nil) }
	for i, s := range []*scrolls.Scroll{
		applytest.ScrollOf(applytest.LeafOf("c", applytest.Archive("/srv/app", "app-3.zip", nil)), applytest.LeafOf("b", plug(), applytest.Glyph("directory", scrolls.Attrs{"path": "/srv/app/lib"}))),
		applytest.ScrollOf(applytest.LeafOf("a", plug()), applytest.LeafOf("c", applytest.Archive("/new/app", "app-2.tar.gz", nil))),
		nil,
	} {
		if r, err := h.Apply(s, "law"); err != nil || r.Partial() {
			t.Fatalf("run %d: %v %+v", i, err, applytest.Failures(r))
		}
	}
	h.CheckJournal(t)
}

// What the plan foresaw for the second archive in a directory is what the run finds, though the first one had nothing to do.
func TestASecondArchiveCanBeUnpackedIntoTheDirectoryOfAnUnchangedArchive(t *testing.T) {
	plug, app := applytest.Archive("/new/app", "plug.tar.xz", nil), applytest.Archive("/new/app", "app-3.zip", nil)
	link := applytest.Glyph("link", scrolls.Attrs{"path": "/new/app/cur", "target": "own"})
	closed := applytest.Glyph("directory", scrolls.Attrs{"path": "/new/app", "mode": "0750"})
	for name, then := range map[string]*scrolls.Scroll{
		"right behind it":                     applytest.ScrollOf(applytest.LeafOf("a", link, plug), applytest.LeafOf("c", app)),
		"behind a leaf that changes the mode": applytest.ScrollOf(applytest.LeafOf("a", link, plug), applytest.LeafOf("b", closed), applytest.LeafOf("c", app)),
	} {
		t.Run(name, func(t *testing.T) {
			h := applytest.NewTempHost(t)
			defer h.Remove()
			for i, s := range []*scrolls.Scroll{applytest.ScrollOf(applytest.LeafOf("a", plug, link)), then, nil} {
				if r, err := h.Apply(s, "law"); err != nil || r.Partial() {
					t.Fatalf("run %d: %v %+v", i, err, applytest.Failures(r))
				}
			}
			h.CheckJournal(t)
		})
	}
}

// An archive that gives a directory up later in the run no longer sets its mode.
func TestASharedDirectoryGetsItsModeFromTheArchiveThatStillContainsIt(t *testing.T) {
	h := applytest.NewTempHost(t)
	defer h.Remove()
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", applytest.Archive("/new/app", "app-3.zip", nil))))
	h.MustApply(t, applytest.ScrollOf(
		applytest.LeafOf("c", applytest.Archive("/new/app", "plug.tar.xz", nil)),
		applytest.LeafOf("a", applytest.Archive("/new/app", "app-3.zip", scrolls.Attrs{"exclude": []any{"lib"}})),
	))
	st, err := os.Stat(h.RootDir + "/new/app/lib")
	if err != nil {
		t.Fatal(err)
	}
	if mode := st.Mode().Perm(); mode != 0o750 {
		t.Errorf("lib has the mode %04o, and 0750 in its only archive", mode)
	}
}
