package enginetest

import (
	"fmt"
	"os"
	"path"
	"testing"

	"golang.org/x/sys/unix"
	"pgregory.net/rapid"

	"golem/e2e/steady"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// A scroll gives a directory to one user and a file in it to another: a host that has neither yet takes it, as one
// does on which both are in force.
func TestADirectoryAndAFileInItCanBeCreatedWithDifferentOwners(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root gives files away")
	}
	h := applytest.HostWith(t, map[string]string{"/srv/found": ""})
	found := h.Fingerprint(t, true)
	wants := func() *scrolls.Scroll {
		return applytest.ScrollOf(applytest.LeafOf("a",
			applytest.Glyph("directory", scrolls.Attrs{"path": "/srv/app", "owner": "8"}),
			applytest.Glyph("file", scrolls.Attrs{"path": "/srv/app/f", "content": "x\n", "owner": "33"}),
			applytest.Glyph("line", scrolls.Attrs{"path": "/srv/app/f", "line": "y"}),
			applytest.Glyph("directory", scrolls.Attrs{"path": "/srv/app/sub", "owner": "33"}),
			applytest.Glyph("link", scrolls.Attrs{"path": "/srv/app/sub/l", "target": "../f"})))
	}
	h.MustApply(t, wants())
	if r := h.MustApply(t, wants()); !r.Plan.Empty() {
		t.Errorf("a second apply has something to do: %s", applytest.Changes(r))
	}
	h.MustApply(t, nil)
	if diff := applytest.Compare(found, h.Fingerprint(t, true)); diff != "" {
		t.Errorf("destroy did not give the host back:\n%s", diff)
	}
}

// TestANewlyDeclaredParentGetsTheSameOwnerAsOnAFirstApply: a parent has the owner of the directory above, and a new directory golem's.
func TestANewlyDeclaredParentGetsTheSameOwnerAsOnAFirstApply(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root gives files away")
	}
	file := func() *scrolls.Glyph {
		return applytest.Glyph("file", scrolls.Attrs{"path": "/srv/app/conf/f", "content": "x\n"})
	}
	dir := func() *scrolls.Glyph {
		return applytest.Glyph("directory", scrolls.Attrs{"path": "/srv/app/conf", "mode": "0750"})
	}
	for _, c := range []struct {
		name, lineage string
		glyphs        []*scrolls.Glyph
		byHand        int
		want          string
	}{
		{"before its file", "own", []*scrolls.Glyph{dir(), file()}, -1, "0:0"},
		{"without its file", "own", []*scrolls.Glyph{dir()}, -1, "0:0"},
		{"behind its file", "own", []*scrolls.Glyph{file(), dir()}, -1, "8:8"},
		{"with the file of another scroll", "other", []*scrolls.Glyph{dir()}, -1, "8:8"},
		{"with a group set by hand", "own", []*scrolls.Glyph{dir(), file()}, 33, "0:33"},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := applytest.HostWith(t, map[string]string{"/srv/app/found": ""})
			if err := os.Chown(h.RootDir+"/srv/app", 8, 8); err != nil {
				t.Fatal(err)
			}
			found := h.Fingerprint(t, true)
			run := func(s *scrolls.Scroll, lineage string) {
				t.Helper()
				if r, err := h.Apply(s, lineage); err != nil || r.Partial() {
					t.Fatalf("apply: %v %+v", err, applytest.Failures(r))
				}
			}
			run(applytest.ScrollOf(applytest.LeafOf("a", file())), c.lineage)
			if err := os.Chown(h.RootDir+"/srv/app/conf", -1, c.byHand); err != nil {
				t.Fatal(err)
			}
			run(applytest.ScrollOf(applytest.LeafOf("a", c.glyphs...)), "own")
			var st unix.Stat_t
			if err := unix.Stat(h.RootDir+"/srv/app/conf", &st); err != nil {
				t.Fatal(err)
			}
			if got := fmt.Sprintf("%d:%d", st.Uid, st.Gid); got != c.want {
				t.Errorf("the directory belongs to %s, want %s", got, c.want)
			}
			run(nil, "own")
			run(nil, c.lineage)
			if diff := applytest.Compare(found, h.Fingerprint(t, true)); diff != "" {
				t.Errorf("destroy did not give the host back:\n%s", diff)
			}
		})
	}
}

// The parents that golem creates have the owner of the declared directory above them, whichever owner that had before.
func TestLawTheParentsThatGolemCreatesFollowTheOwnerAboveThem(t *testing.T) {
	steady.NeedRoot(t, "give files to others")
	applytest.TryLawIn(t, 3, func(t *rapid.T, met *struct{ changesTheOwner bool }) {
		h := applytest.NewTempHost(t)
		defer h.Remove()
		file := rapid.SampledFrom([]string{"/app/made/f", "/app/made/deep/f"}).Draw(t, "file")
		owners := rapid.SliceOfN(rapid.SampledFrom([]uint32{0, 8, 33}), 2, 3).Draw(t, "owners")
		met.changesTheOwner = owners[0] != owners[1]
		for _, owner := range owners {
			dir := applytest.Glyph("directory", scrolls.Attrs{"path": "/app", "owner": fmt.Sprint(owner)})
			h.MustApply(t, applytest.Once(dir, applytest.FileGlyph(file, "x")))
			for parent := path.Dir(file); parent != "/"; parent = path.Dir(parent) {
				var st unix.Stat_t
				if err := unix.Stat(h.RootDir+parent, &st); err != nil || st.Uid != owner {
					t.Fatalf("%s belongs to %d (%v), want %d", parent, st.Uid, err, owner)
				}
			}
		}
	})
}
