package archives_test

import (
	"errors"
	"os"
	"testing"

	. "golem/reconcilers/suite/applytest"
	"golem/scrolls"
)

// A directory that an earlier leaf gives another mode has not moved: the archives that have
// it, too, were planned with that.
func TestAnArchivesDirectoryThatAnEarlierLeafChanges(t *testing.T) {
	h := NewTempHost(t)
	defer h.Remove()
	if err := errors.Join(os.MkdirAll(h.RootDir+"/srv/app", 0o700), os.Symlink("/etc/hosts", h.RootDir+"/srv/app/conf")); err != nil {
		t.Fatal(err)
	}
	plug := func() *scrolls.Glyph { return Archive("/srv/app", "plug.tar.xz", nil) }
	for i, s := range []*scrolls.Scroll{
		ScrollOf(LeafOf("c", Archive("/srv/app", "app-3.zip", nil)), LeafOf("b", plug(), Glyph("directory", scrolls.Attrs{"path": "/srv/app/lib"}))),
		ScrollOf(LeafOf("a", plug()), LeafOf("c", Archive("/new/app", "app-2.tar.gz", nil))),
		nil,
	} {
		if r, err := h.Apply(s, "law"); err != nil || r.Partial() {
			t.Fatalf("run %d: %v %+v", i, err, Failures(r))
		}
	}
	h.CheckJournal(t)
}

// What the plan foresaw for the second archive in a directory is what the run finds, though the first one had nothing to do.
func TestAnArchiveBesideOneThatStaysHasNotMoved(t *testing.T) {
	plug, app := Archive("/new/app", "plug.tar.xz", nil), Archive("/new/app", "app-3.zip", nil)
	link := Glyph("link", scrolls.Attrs{"path": "/new/app/cur", "target": "own"})
	closed := Glyph("directory", scrolls.Attrs{"path": "/new/app", "mode": "0750"})
	for name, then := range map[string]*scrolls.Scroll{
		"right behind it":                     ScrollOf(LeafOf("a", link, plug), LeafOf("c", app)),
		"behind a leaf that changes the mode": ScrollOf(LeafOf("a", link, plug), LeafOf("b", closed), LeafOf("c", app)),
	} {
		t.Run(name, func(t *testing.T) {
			h := NewTempHost(t)
			defer h.Remove()
			for i, s := range []*scrolls.Scroll{ScrollOf(LeafOf("a", plug, link)), then, nil} {
				if r, err := h.Apply(s, "law"); err != nil || r.Partial() {
					t.Fatalf("run %d: %v %+v", i, err, Failures(r))
				}
			}
			h.CheckJournal(t)
		})
	}
}

// An archive that gives a directory up later in the run no longer sets its mode.
func TestAnArchiveSetsTheModeOfADirectoryThatALaterOneGivesUp(t *testing.T) {
	h := NewTempHost(t)
	defer h.Remove()
	h.MustApply(t, ScrollOf(LeafOf("a", Archive("/new/app", "app-3.zip", nil))))
	h.MustApply(t, ScrollOf(
		LeafOf("c", Archive("/new/app", "plug.tar.xz", nil)),
		LeafOf("a", Archive("/new/app", "app-3.zip", scrolls.Attrs{"exclude": []any{"lib"}})),
	))
	st, err := os.Stat(h.RootDir + "/new/app/lib")
	if err != nil {
		t.Fatal(err)
	}
	if mode := st.Mode().Perm(); mode != 0o750 {
		t.Errorf("lib has the mode %04o, and 0750 in its only archive", mode)
	}
}
