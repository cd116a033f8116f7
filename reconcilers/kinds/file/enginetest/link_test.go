package enginetest

import (
	"os"
	"strings"
	"testing"

	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// TestAnEditThatReplacesADeclaredLinkAppliesToTheRestoredFile: a scroll declares a link, and the next one edits the
// path instead. The edit is put on what the link had replaced.
func TestAnEditThatReplacesADeclaredLinkAppliesToTheRestoredFile(t *testing.T) {
	link := func(target string) *scrolls.Glyph {
		return applytest.Glyph("link", scrolls.Attrs{"path": "/etc/a.conf", "target": target})
	}
	at := func() *scrolls.Glyph { return applytest.LineGlyph("/etc/a.conf", "L3") }
	for _, c := range []struct {
		name         string
		found        string // at the link's path; "" for nothing
		first        *scrolls.Scroll
		then         func() *scrolls.Scroll
		want, wantTo string // at the path, and where the link led
	}{
		{
			"in the leaf of the link", "L1\n", applytest.ScrollOf(applytest.LeafOf("a", link("c"))),
			func() *scrolls.Scroll { return applytest.ScrollOf(applytest.LeafOf("a", at())) }, "L1\nL3\n", "C\n",
		},
		{
			"in an earlier leaf", "L1\n", applytest.ScrollOf(applytest.LeafOf("a", applytest.FileGlyph("/etc/x", "")), applytest.LeafOf("b", link("c"), applytest.FileGlyph("/etc/y", ""))),
			func() *scrolls.Scroll {
				return applytest.ScrollOf(applytest.LeafOf("a", applytest.FileGlyph("/etc/x", ""), at()), applytest.LeafOf("b", applytest.FileGlyph("/etc/y", "")))
			}, "L1\nL3\n", "C\n",
		},
		{
			"in a later leaf", "L1\n", applytest.ScrollOf(applytest.LeafOf("a", link("c"), applytest.FileGlyph("/etc/x", "")), applytest.LeafOf("b", applytest.FileGlyph("/etc/y", ""))),
			func() *scrolls.Scroll {
				return applytest.ScrollOf(applytest.LeafOf("a", applytest.FileGlyph("/etc/x", "")), applytest.LeafOf("b", at(), applytest.FileGlyph("/etc/y", "")))
			}, "L1\nL3\n", "C\n",
		},
		{
			"in two leaves around that of the link", "L1\n", applytest.ScrollOf(applytest.LeafOf("b", link("c"), applytest.FileGlyph("/etc/y", ""))),
			func() *scrolls.Scroll {
				return applytest.ScrollOf(applytest.LeafOf("a", at()), applytest.LeafOf("b", applytest.FileGlyph("/etc/y", "")), applytest.LeafOf("c", applytest.LineGlyph("/etc/a.conf", "L4")))
			}, "L1\nL3\nL4\n", "C\n",
		},
		{
			"where the link's leaf is gone", "L1\n", applytest.ScrollOf(applytest.LeafOf("z", link("c"))),
			func() *scrolls.Scroll { return applytest.ScrollOf(applytest.LeafOf("a", at())) }, "L1\nL3\n", "C\n",
		},
		{
			"where the link leads nowhere", "L1\n", applytest.ScrollOf(applytest.LeafOf("a", link("none"))),
			func() *scrolls.Scroll { return applytest.ScrollOf(applytest.LeafOf("a", at())) }, "L1\nL3\n", "C\n",
		},
		{
			"where nothing was", "", applytest.ScrollOf(applytest.LeafOf("a", link("c"))),
			func() *scrolls.Scroll { return applytest.ScrollOf(applytest.LeafOf("a", at())) }, "L3\n", "C\n",
		},
		{
			"where the link led to an edited file", "L1\n", applytest.ScrollOf(applytest.LeafOf("a", link("c"), applytest.LineGlyph("/etc/c", "C2"), at())),
			func() *scrolls.Scroll {
				return applytest.ScrollOf(applytest.LeafOf("a", applytest.LineGlyph("/etc/c", "C2"), at()))
			}, "L1\nL3\n", "C\nC2\n",
		},
		{
			"where a file takes the link's place", "L1\n", applytest.ScrollOf(applytest.LeafOf("b", link("c"), applytest.FileGlyph("/etc/y", ""))),
			func() *scrolls.Scroll {
				return applytest.ScrollOf(applytest.LeafOf("a", at()), applytest.LeafOf("b", applytest.FileGlyph("/etc/a.conf", "F\n"), applytest.FileGlyph("/etc/y", "")))
			}, "F\nL3\n", "C\n",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			files := map[string]string{"/etc/c": "C\n"}
			if c.found != "" {
				files["/etc/a.conf"] = c.found
			}
			h := applytest.HostWith(t, files)
			found := h.Fingerprint(t, true)
			h.MustApply(t, c.first)
			h.MustApply(t, c.then())
			if now := h.ReadFile(t, "/etc/a.conf"); now != c.want {
				t.Errorf("the file says %q, want %q", now, c.want)
			}
			if st, err := os.Lstat(h.RootDir + "/etc/a.conf"); err != nil || !st.Mode().IsRegular() {
				t.Errorf("it is %v %v", st, err)
			}
			if now := h.ReadFile(t, "/etc/c"); now != c.wantTo {
				t.Errorf("where the link led is %q, want %q", now, c.wantTo)
			}
			if r := h.MustApply(t, c.then()); !r.Plan.Empty() {
				t.Error("the next run finds something to do")
			}
			h.MustApply(t, c.first)
			h.MustApply(t, nil)
			if diff := applytest.Compare(found, h.Fingerprint(t, true)); diff != "" {
				t.Errorf("destroy does not give the host back:\n%s", diff)
			}
		})
	}
}

// TestALinkOrDirectoryIsRemovedBeforeItsReplacementIsCreated: a link stood for a directory on the way, or a directory where a file
// is edited now.
func TestALinkOrDirectoryIsRemovedBeforeItsReplacementIsCreated(t *testing.T) {
	link := applytest.Glyph("link", scrolls.Attrs{"path": "/etc/d", "target": "/srv/d"})
	keep := func() *scrolls.Glyph { return applytest.FileGlyph("/etc/y", "") }
	for _, c := range []struct {
		name, path string
		first      *scrolls.Scroll
		then       func(g *scrolls.Glyph) *scrolls.Scroll
	}{
		{"one leaf", "/etc/d/f", applytest.ScrollOf(applytest.LeafOf("a", link)), func(g *scrolls.Glyph) *scrolls.Scroll { return applytest.ScrollOf(applytest.LeafOf("a", g)) }},
		{"an earlier leaf", "/etc/d/f", applytest.ScrollOf(applytest.LeafOf("b", link, keep())), func(g *scrolls.Glyph) *scrolls.Scroll {
			return applytest.ScrollOf(applytest.LeafOf("a", g), applytest.LeafOf("b", keep()))
		}},
		{"a later leaf", "/etc/d/f", applytest.ScrollOf(applytest.LeafOf("a", link, keep())), func(g *scrolls.Glyph) *scrolls.Scroll {
			return applytest.ScrollOf(applytest.LeafOf("a", keep()), applytest.LeafOf("b", g))
		}},
		{"a directory", "/etc/d", applytest.ScrollOf(applytest.LeafOf("b", applytest.Glyph("directory", scrolls.Attrs{"path": "/etc/d"}), keep())), func(g *scrolls.Glyph) *scrolls.Scroll {
			return applytest.ScrollOf(applytest.LeafOf("a", g), applytest.LeafOf("b", keep()))
		}},
	} {
		for _, g := range []*scrolls.Glyph{applytest.LineGlyph(c.path, "L"), applytest.FileGlyph(c.path, "L\n")} {
			t.Run(c.name+"/"+g.Kind, func(t *testing.T) {
				h := applytest.HostWith(t, map[string]string{"/srv/d/f": "found\n", "/etc/x": ""})
				found := h.Fingerprint(t, true)
				h.MustApply(t, c.first)
				h.MustApply(t, c.then(g))
				if now := h.ReadFile(t, c.path); now != "L\n" {
					t.Errorf("it says %q", now)
				}
				if now := h.ReadFile(t, "/srv/d/f"); now != "found\n" {
					t.Errorf("behind the link is %q", now)
				}
				h.MustApply(t, nil)
				if diff := applytest.Compare(found, h.Fingerprint(t, true)); diff != "" {
					t.Errorf("destroy does not give the host back:\n%s", diff)
				}
			})
		}
	}
}

// TestALinkCanReplaceAParentDirectoryThatGolemCreated: a file becomes part of a release, and a link stands for its
// directory. That is so whether the directory was declared, or made for the file.
func TestALinkCanReplaceAParentDirectoryThatGolemCreated(t *testing.T) {
	files := applytest.ScrollOf(applytest.LeafOf("a", applytest.FileGlyph("/srv/app/f", "v1\n")))
	release := func() *scrolls.Scroll {
		return applytest.ScrollOf(applytest.LeafOf("a", applytest.FileGlyph("/srv/r1/f", "v1\n"), applytest.Glyph("link", scrolls.Attrs{"path": "/srv/app", "target": "r1"})))
	}
	h := applytest.HostWith(t, map[string]string{"/srv/x": ""})
	found := h.Fingerprint(t, true)
	h.MustApply(t, files)
	before := h.Fingerprint(t, false)
	h.MustApply(t, release())
	if now := h.ReadFile(t, "/srv/app/f"); now != "v1\n" {
		t.Errorf("behind the link is %q", now)
	}
	h.MustApply(t, files)
	if diff := applytest.Compare(before, h.Fingerprint(t, false)); diff != "" {
		t.Errorf("the directory is not as it was:\n%s", diff)
	}
	h.MustApply(t, release())
	h.MustApply(t, nil)
	if diff := applytest.Compare(found, h.Fingerprint(t, true)); diff != "" {
		t.Errorf("destroy does not give the host back:\n%s", diff)
	}
}

func TestALinkToItselfReplacesNoFile(t *testing.T) {
	for _, target := range []string{"/usr/bin/tool", "tool", "../../bin/tool"} {
		h := applytest.HostWith(t, map[string]string{"/usr/bin/tool": "program"})
		if err := os.Symlink("usr/bin", h.RootDir+"/bin"); err != nil {
			t.Fatal(err)
		}
		_, err := h.Apply(applytest.Once(applytest.Glyph("link", scrolls.Attrs{"path": "/bin/tool", "target": target})), "run")
		if err == nil || !strings.Contains(err.Error(), "is its own target") {
			t.Errorf("a link to %s gives %v", target, err)
		}
		h.Content(t, "/usr/bin/tool", "program")
	}
}
