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
