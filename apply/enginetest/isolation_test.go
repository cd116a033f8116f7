package enginetest

import (
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"golem/apply"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
)

// failsAt lets changes of a path fail.
func failsAt(path string, err error) func(op, at string) error {
	return func(op, at string) error {
		if at == path && (op == "rename" || op == "chmod") {
			return err
		}
		return nil
	}
}

// The plan lets the first leaf bring what both need. It fails before it does: the second
// brings it, and has not to be approved anew for that.
func TestTheNextLeafInstallsASharedDependencyAfterALeafFails(t *testing.T) {
	for _, onExhaust := range []string{"rollback", "keep"} {
		h := applytest.NewPkgHost(t)
		t.Cleanup(h.Remove)
		for _, name := range []string{"a1", "b1"} {
			h.Machine.Archive = append(h.Machine.Archive, &fake.Package{Name: name, Version: "1.0", Arch: "all", Depends: "both"})
		}
		h.Machine.Archive = append(h.Machine.Archive, &fake.Package{Name: "both", Version: "1.0", Arch: "all"})
		if err := h.Machine.Save(); err != nil {
			t.Fatal(err)
		}
		apt := func(name string) *scrolls.Glyph { return applytest.Glyph("apt", scrolls.Attrs{"name": name}) }
		s := func() *scrolls.Scroll {
			first := applytest.LeafOf("first", applytest.FileGlyph("/etc/f", "x"), apt("a1"))
			first.Policy.OnExhaust = onExhaust
			return applytest.ScrollOf(first, applytest.LeafOf("second", apt("b1")))
		}
		report, err := h.ApplyWith(s(), "run", failsAt("/etc/f", unix.ENOSPC))
		if err != nil || report.Leaves[0].Outcome == apply.Settled || report.Leaves[1].Outcome != apply.Settled {
			t.Fatalf("%v %s: %+v", err, report.Outcome, applytest.Failures(report))
		}
		if p := h.Machine.Packages["both"]; p == nil || !p.Auto || h.Machine.Packages["a1"] != nil {
			t.Errorf("on the host are %v", h.Machine.Packages)
		}
		h.MustApply(t, s())
		h.MustApply(t, nil)
		if len(h.Machine.Packages) != 1 {
			t.Errorf("after destroy there are %v", h.Machine.Packages)
		}
	}
}

// The first leaf fails before it comes to the file that both have lines in. The second
// then sees the file as it was, not as the plan had it after the first.
func TestTheNextLeafSeesASharedFileWithoutTheFailedLeafsEdit(t *testing.T) {
	h := applytest.HostWith(t, map[string]string{"/etc/shared": "found\n", "/etc/d/in": "found"})
	s := func() *scrolls.Scroll {
		return applytest.ScrollOf(
			applytest.LeafOf("first", applytest.FileGlyph("/etc/d/in", "x"), applytest.Glyph("directory", scrolls.Attrs{"path": "/etc/d", "mode": "0700"}), // a batch of its own
				applytest.LineGlyph("/etc/shared", "one")),
			applytest.LeafOf("second", applytest.LineGlyph("/etc/shared", "two")))
	}
	report, err := h.ApplyWith(s(), "run", failsAt("/etc/d/in", unix.ENOSPC))
	if err != nil || report.Leaves[0].Outcome != apply.RolledBack || report.Leaves[1].Outcome != apply.Settled {
		t.Fatalf("%v %s: %+v", err, report.Outcome, applytest.Failures(report))
	}
	if got := h.ReadFile(t, "/etc/shared"); got != "found\ntwo\n" {
		t.Errorf("the file is %q", got)
	}
	h.MustApply(t, s())
	h.MustApply(t, nil)
	if got := h.ReadFile(t, "/etc/shared"); got != "found\n" {
		t.Errorf("after destroy the file is %q", got)
	}
}

// What a leaf did to a shared file cannot be taken back: until it is, no other leaf puts
// anything into it that the way back would then take along.
func TestAFileWithAPendingUndoIsNotChanged(t *testing.T) {
	h := applytest.HostWith(t, map[string]string{"/etc/shared": "found\n", "/etc/dir/x": ""})
	s := func() *scrolls.Scroll {
		return applytest.ScrollOf(applytest.LeafOf("first", applytest.LineGlyph("/etc/shared", "one"), applytest.Glyph("directory", scrolls.Attrs{"path": "/etc/dir", "mode": "0711"})),
			applytest.LeafOf("second", applytest.LineGlyph("/etc/shared", "two")), applytest.LeafOf("third", applytest.FileGlyph("/etc/third", "x")))
	}
	failed := false
	report, err := h.ApplyWith(s(), "run", func(op, at string) error {
		failed = failed || op == "chmod" && at == "/etc/dir"
		if failed && (at == "/etc/dir" || at == "/etc/shared") && op != "sync" {
			return unix.EIO
		}
		return nil
	})
	if err != nil || !report.Partial() || report.Leaves[1].Outcome != apply.RolledBack || report.Leaves[2].Outcome != apply.Settled {
		t.Fatalf("%v: %+v", err, applytest.Failures(report))
	}
	if why := report.Leaves[1].Failures[0].Message; !strings.Contains(why, "what first did to it could not be undone") {
		t.Errorf("it says %q", why)
	}
	report = h.MustApply(t, s())
	if report.Recovered == nil {
		t.Error("nothing was recovered")
	}
	if got := h.ReadFile(t, "/etc/shared"); got != "found\none\ntwo\n" {
		t.Errorf("the file is %q", got)
	}
	h.MustApply(t, nil)
	if got := h.ReadFile(t, "/etc/shared"); got != "found\n" {
		t.Errorf("after destroy the file is %q", got)
	}
}

// A directory that a step made, and that could not be taken back before a sibling put a
// file into it, still goes with the last that needs it.
func TestACreatedDirectoryIsStillRemovedAfterADelayedUndo(t *testing.T) {
	h := applytest.HostWith(t, map[string]string{"/etc/dir/x": ""})
	s := func() *scrolls.Scroll {
		return applytest.ScrollOf(applytest.LeafOf("first", applytest.FileGlyph("/new/one", "x"), applytest.Glyph("directory", scrolls.Attrs{"path": "/etc/dir", "mode": "0711"})),
			applytest.LeafOf("second", applytest.FileGlyph("/new/two", "x")))
	}
	failed := false
	report, err := h.ApplyWith(s(), "run", func(op, at string) error {
		failed = failed || op == "chmod" && at == "/etc/dir"
		if failed && (at == "/etc/dir" || at == "/new/one") && op != "sync" {
			return unix.EIO
		}
		return nil
	})
	if err != nil || !report.Partial() || report.Leaves[1].Outcome != apply.Settled {
		t.Fatalf("%v: %+v", err, applytest.Failures(report))
	}
	second := applytest.ScrollOf(applytest.LeafOf("second", applytest.FileGlyph("/new/two", "x")))
	if report = h.MustApply(t, second); report.Recovered == nil {
		t.Error("nothing was recovered")
	}
	h.MustApply(t, nil)
	if prints := h.Fingerprint(t, false); prints["/new"] != "" {
		t.Errorf("after destroy there is /new: %s", prints["/new"])
	}
}

// Under keep, the glyphs before the one that failed are enacted once more on their own. If
// one of them fails then, those before it stand all the same.
func TestKeepPreservesTheGlyphsBeforeASecondFailure(t *testing.T) {
	h := applytest.HostWith(t, map[string]string{"/etc/a": "old", "/etc/b": "old", "/etc/c": "old"})
	leaf := applytest.LeafOf("abc", applytest.FileGlyph("/etc/a", "new"), applytest.FileGlyph("/etc/b", "new"), applytest.FileGlyph("/etc/c", "new"))
	leaf.Policy.OnExhaust = "keep"
	renames := 0
	report, err := h.ApplyWith(applytest.ScrollOf(leaf), "run", func(op, at string) error {
		if op != "rename" {
			return nil
		}
		if at == "/etc/b" {
			renames++ // there, back, and there again
		}
		if at == "/etc/c" || at == "/etc/b" && renames == 3 {
			return unix.ENOSPC
		}
		return nil
	})
	if err != nil || report.Leaves[0].Outcome != apply.Kept || renames < 3 {
		t.Fatalf("%v %s, %d renames: %+v", err, report.Outcome, renames, applytest.Failures(report))
	}
	if a, b, c := h.ReadFile(t, "/etc/a"), h.ReadFile(t, "/etc/b"), h.ReadFile(t, "/etc/c"); a != "new" || b != "old" || c != "old" {
		t.Errorf("kept are %q, %q and %q", a, b, c)
	}
	if keys := len(h.Snapshot(t).Applied); keys != 1 {
		t.Errorf("%d keys are in force", keys)
	}
}

// TestAFailedLeafKeepsTheDirectoryThatItWouldHaveRemoved: the directory's turn is in a part of its own, before the first leaf.
func TestAFailedLeafKeepsTheDirectoryThatItWouldHaveRemoved(t *testing.T) {
	h := applytest.HostWith(t, map[string]string{"/etc/other": ""})
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", applytest.FileGlyph("/etc/a", "a")), applytest.LeafOf("two", applytest.Glyph("directory", scrolls.Attrs{"path": "/etc/d"}))))
	r, err := h.ApplyWith(applytest.ScrollOf(applytest.LeafOf("one"), applytest.LeafOf("two", applytest.FileGlyph("/etc/b", "b"))), "run", func(_, path string) error {
		if path == "/etc/b" {
			return unix.ENOSPC
		}
		return nil
	})
	if _, gone := os.Stat(h.RootDir + "/etc/d"); err != nil || !r.Partial() || gone != nil {
		t.Errorf("%v, %s, %v", err, r.Outcome, gone)
	}
}
