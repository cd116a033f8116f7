package enginetest

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
)

// What is declared absent goes, and comes back as it was: a file, a link, an empty directory, and one with all that is in it.
func TestAbsentPathsAreRemovedAndRestoredExactly(t *testing.T) {
	h := applytest.HostWith(t, map[string]string{"/etc/f": "found\n", "/srv/full/deep/x": "x", "/srv/full/y": "y"})
	if err := os.Symlink("../f", h.RootDir+"/etc/l"); err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(h.RootDir+"/srv/empty", 0o2750); err != nil {
		t.Fatal(err)
	}
	was := h.Fingerprint(t, true)
	absent := func(kind, path string, purge bool) *scrolls.Glyph {
		a := scrolls.Attrs{"path": path, "ensure": "absent"}
		if purge {
			a["purge"] = true
		}
		return applytest.Glyph(kind, a)
	}
	s := applytest.ScrollOf(applytest.LeafOf("one", absent("file", "/etc/f", false), absent("file", "/etc/l", false), absent("file", "/etc/none", false),
		absent("directory", "/srv/empty", false), absent("directory", "/srv/full", true)))
	h.MustApply(t, s)
	for _, path := range []string{"/etc/f", "/etc/l", "/srv/empty", "/srv/full"} {
		if _, err := os.Lstat(h.RootDir + path); err == nil {
			t.Errorf("%s is there", path)
		}
	}
	if r := h.MustApply(t, s); !r.Plan.Empty() {
		t.Errorf("there is more to do: %s", applytest.Changes(r))
	}
	h.WriteFile(t, "/etc/f", "written since\n")
	r := h.MustApply(t, s)
	if _, err := os.Lstat(h.RootDir + "/etc/f"); err == nil || len(r.Kept) != 1 {
		t.Errorf("the file stays, or no backup of it: %+v", r.Kept)
	}
	h.MustApply(t, nil)
	if diff := applytest.Compare(was, h.Fingerprint(t, true)); diff != "" {
		t.Error(diff)
	}
}

// A directory that holds something, and is not to be purged, is a mistake in the plan, as is what takes its place.
func TestThePlanRefusesAnAbsentPathThatCannotBeRemoved(t *testing.T) {
	h := applytest.HostWith(t, map[string]string{"/srv/full/x": "x", "/home/ann/x": "x", "/etc/passwd": "ann:x:1000:1000::/home/ann:/bin/sh\n", "/etc/f": ""})
	for want, g := range map[string]*scrolls.Glyph{
		"purge = true removes it all the same": applytest.Glyph("directory", scrolls.Attrs{"path": "/srv/full", "ensure": "absent"}),
		"golem removes no home":                applytest.Glyph("directory", scrolls.Attrs{"path": "/home/ann", "ensure": "absent", "purge": true}),
		"declare a directory with ensure":      applytest.Glyph("file", scrolls.Attrs{"path": "/srv/full", "ensure": "absent"}),
		"declare a file with ensure":           applytest.Glyph("directory", scrolls.Attrs{"path": "/etc/f", "ensure": "absent"}),
	} {
		if _, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("one", g)), "run"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", want, err)
		}
	}
	both := applytest.ScrollOf(applytest.LeafOf("one", applytest.Glyph("file", scrolls.Attrs{"path": "/etc/f", "ensure": "absent"}), applytest.LineGlyph("/etc/f", "x")))
	if _, err := h.Apply(both, "run"); err == nil || !strings.Contains(err.Error(), "is declared absent, and line:/etc/f:x changes it") {
		t.Errorf("a line in it: %v", err)
	}
}

func TestADirectoryThatIsDeclaredAbsentHoldsOnlyAbsentGlyphs(t *testing.T) {
	h := applytest.HostWith(t, map[string]string{"/srv/full/deep/x": "x"})
	found := h.Fingerprint(t, true)
	dir := applytest.Glyph("directory", scrolls.Attrs{"path": "/srv/full", "ensure": "absent", "purge": true})
	if _, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("one", dir, applytest.LineGlyph("/srv/full/y", "y"))), "run"); err == nil || !strings.Contains(err.Error(), "nothing can be declared in it") {
		t.Errorf("a line in it: %v", err)
	}
	s := applytest.ScrollOf(applytest.LeafOf("one", dir, applytest.Glyph("file", scrolls.Attrs{"path": "/srv/full/deep/x", "ensure": "absent"})))
	h.MustApply(t, s)
	if r := h.MustApply(t, s); !r.Plan.Empty() {
		t.Errorf("there is more to do: %s", applytest.Changes(r))
	}
	h.MustApply(t, nil)
	if diff := applytest.Compare(found, h.Fingerprint(t, true)); diff != "" {
		t.Errorf("destroy did not give the host back:\n%s", diff)
	}
}

func TestADirectoryKeepsItsFilesBetweenPresentAndAbsent(t *testing.T) {
	present := applytest.ScrollOf(applytest.LeafOf("one", applytest.Glyph("directory", scrolls.Attrs{"path": "/srv/full", "mode": "0700"})))
	absent := applytest.ScrollOf(applytest.LeafOf("one", applytest.Glyph("directory", scrolls.Attrs{"path": "/srv/full", "ensure": "absent", "purge": true})))
	for _, runs := range [][]*scrolls.Scroll{{present, absent}, {absent, present}, {absent, present, absent}, {present, absent, present}} {
		h := applytest.HostWith(t, map[string]string{"/srv/full/deep/x": "x"})
		found := h.Fingerprint(t, true)
		for _, s := range runs {
			if h.MustApply(t, s); s == present {
				h.Content(t, "/srv/full/deep/x", "x")
			}
			if r := h.MustApply(t, s); !r.Plan.Empty() {
				t.Errorf("there is more to do: %s", applytest.Changes(r))
			}
		}
		h.MustApply(t, nil)
		if diff := applytest.Compare(found, h.Fingerprint(t, true)); diff != "" {
			t.Errorf("destroy after %d runs did not give the host back:\n%s", len(runs), diff)
		}
	}
	h := applytest.HostWith(t, map[string]string{"/srv/other": ""})
	h.MustApply(t, present)
	h.WriteFile(t, "/srv/full/data", "somebody's")
	h.MustApply(t, absent)
	h.MustApply(t, nil)
	h.Content(t, "/srv/full/data", "somebody's")
}

func TestSettingTheModeOfAFileThatTheRunRemovesIsRefused(t *testing.T) {
	h := applytest.HostWith(t, map[string]string{"/etc/other": ""})
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("two", applytest.LineGlyph("/etc/f", "x"))))
	_, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("one", applytest.Glyph("file", scrolls.Attrs{"path": "/etc/f", "mode": "0600"})), applytest.LeafOf("two")), "run")
	if !errors.As(err, new(*scrolls.Diagnostics)) || !strings.Contains(err.Error(), "is no file /etc/f") {
		t.Errorf("%T: %v", err, err)
	}
}

func TestAFileIsRemovedThoughAnotherLeafOrScrollSetsItsMode(t *testing.T) {
	mode := func() *scrolls.Glyph { return applytest.Glyph("file", scrolls.Attrs{"path": "/etc/f", "mode": "0600"}) }
	h := applytest.HostWith(t, map[string]string{"/etc/other": ""})
	found := h.Fingerprint(t, true)
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", applytest.LineGlyph("/etc/f", "x")), applytest.LeafOf("two", mode())))
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("two")))
	if diff := applytest.Compare(found, h.Fingerprint(t, true)); diff != "" {
		t.Errorf("without both glyphs:\n%s", diff)
	}
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", applytest.LineGlyph("/etc/f", "x"))))
	if _, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("two", mode())), "other"); err != nil {
		t.Fatal(err)
	}
	h.MustApply(t, nil)
	if _, err := h.Apply(nil, "other"); err != nil {
		t.Fatal(err)
	}
	if diff := applytest.Compare(found, h.Fingerprint(t, true)); diff != "" {
		t.Errorf("without both scrolls:\n%s", diff)
	}
}

// A package that is declared absent goes, but for its configuration, and comes back in its version, also where the archive
// has another one by then. What another package needs does not go.
func TestAnAbsentPackageIsRemovedAndRestoredInItsVersion(t *testing.T) {
	tool := &fake.Package{Name: "tool", Version: "1.0", Arch: "all", Conffiles: map[string]string{"/etc/tool.conf": "shipped\n"}}
	h := applytest.AptHost(t, []*fake.Package{tool, applytest.Pkg("lib", "1.0"), applytest.Pkg("app", "1.0", "depends lib")}, "tool=1.0!", "lib=1.0", "app=1.0!")
	h.WriteFile(t, "/etc/tool.conf", "edited\n")
	was := h.Print(t)
	absent := func(name string) *scrolls.Glyph {
		return applytest.Glyph("apt", scrolls.Attrs{"name": name, "ensure": "absent"})
	}
	s := applytest.ScrollOf(applytest.LeafOf("one", absent("tool"), absent("never-heard-of")))
	h.MustApply(t, s)
	if p := h.Machine.Packages["tool"]; p != nil && p.Status == "installed" {
		t.Errorf("the package is %s", p.Status)
	}
	h.Content(t, "/etc/tool.conf", "edited\n")
	if r := h.MustApply(t, s); !r.Plan.Empty() {
		t.Errorf("there is more to do: %s", applytest.Changes(r))
	}
	h.Machine.Archive = []*fake.Package{applytest.Pkg("tool", "2.0"), applytest.Pkg("lib", "1.0"), applytest.Pkg("app", "1.0", "depends lib")}
	if err := h.Machine.Save(); err != nil {
		t.Fatal(err)
	}
	h.MustApply(t, nil)
	if diff := applytest.Compare(was, h.Print(t)); diff != "" {
		t.Errorf("destroy did not give the host back:\n%s", diff)
	}
	if _, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("one", absent("lib"))), "run"); err == nil || !strings.Contains(err.Error(), "package app needs lib; to remove both") {
		t.Errorf("what another package needs: %v", err)
	}
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", absent("app"), absent("lib"))))
	h.MustApply(t, nil)
	if diff := applytest.Compare(was, h.Print(t)); diff != "" {
		t.Errorf("destroy did not give both back:\n%s", diff)
	}
}

func TestDeclaringAPackageAbsentUndoesGolemsInstallOfIt(t *testing.T) {
	for purge, config := range map[string]string{"auto": "", "false": "shipped\n"} {
		h := applytest.AptHost(t, []*fake.Package{{Name: "tool", Version: "1.0", Arch: "all", Conffiles: map[string]string{"/etc/tool.conf": "shipped\n"}}})
		h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", applytest.Glyph("apt", scrolls.Attrs{"name": "tool", "purge": purge}))))
		h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", applytest.Glyph("apt", scrolls.Attrs{"name": "tool", "ensure": "absent"}))))
		if text, err := os.ReadFile(h.RootDir + "/etc/tool.conf"); string(text) != config {
			t.Errorf("with purge = %s, its configuration is %q, %v", purge, text, err)
		}
	}
}

func TestNoInstallationPullsInAnAbsentPackage(t *testing.T) {
	fan := applytest.Pkg("fan", "1.0")
	lib := applytest.Pkg("lib", "1.0")
	fan.Recommends, lib.Provides = "lib", "role"
	h := applytest.AptHost(t, []*fake.Package{lib, applytest.Pkg("app", "1.0", "depends lib"), fan})
	found := h.Print(t)
	absent, apt := applytest.Glyph("apt", scrolls.Attrs{"name": "lib", "ensure": "absent"}), func(name string) *scrolls.Glyph { return applytest.Glyph("apt", scrolls.Attrs{"name": name}) }
	if _, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("one", absent, apt("app"))), "run"); err == nil || !strings.Contains(err.Error(), "lib, which is declared absent") {
		t.Errorf("a dependency: %v", err)
	}
	if _, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("one", absent), applytest.LeafOf("two", apt("role"))), "run"); err == nil || !strings.Contains(err.Error(), "apt:role means this package") {
		t.Errorf("a name that it provides: %v", err)
	}
	s := applytest.ScrollOf(applytest.LeafOf("one", absent, apt("fan")))
	h.MustApply(t, s)
	if r := h.MustApply(t, s); !r.Plan.Empty() {
		t.Errorf("a recommended package is left to do: %s", applytest.Changes(r))
	}
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", apt("fan"), apt("app")))) // in the run that no longer keeps it absent
	h.MustApply(t, nil)
	if diff := applytest.Compare(found, h.Print(t)); diff != "" {
		t.Errorf("destroy did not give the host back:\n%s", diff)
	}
}

func TestNoScrollTakesThePlaceOfADirectoryThatAnotherMovedAside(t *testing.T) {
	h := applytest.HostWith(t, map[string]string{"/srv/full/x": "x"})
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", applytest.Glyph("directory", scrolls.Attrs{"path": "/srv/full", "ensure": "absent", "purge": true}))))
	if _, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("one", applytest.FileGlyph("/srv/full/y", "y"))), "other"); err == nil || !strings.Contains(err.Error(), `absent by the scroll "run"`) {
		t.Errorf("a file in it: %v", err)
	}
}

// A unit that is declared absent neither runs nor starts at boot, and need not exist.
func TestAUnitThatIsDeclaredAbsentNeedNotExist(t *testing.T) {
	h := applytest.NewUnitHost(t)
	h.Ctl("enable", "--now", "docker.service")
	h.Declare(applytest.Service("docker.service", "ensure", "absent"), applytest.Service("never.service", "ensure", "absent"))
	h.Is("docker.service", "inactive")
	if r := h.Declare(applytest.Service("docker.service", "ensure", "absent"), applytest.Service("never.service", "ensure", "absent")); !r.Plan.Empty() {
		t.Errorf("there is more to do: %s", applytest.Changes(r))
	}
	h.MustApply(t, nil)
	if !strings.Contains(h.Print(), "docker.service") {
		t.Error("the unit is gone")
	}
}

// TestADirectoryIsMovedAsideOnlyWithoutManagedFiles: whichever of the two leaves comes first, the run is refused or is undone exactly.
func TestADirectoryIsMovedAsideOnlyWithoutManagedFiles(t *testing.T) {
	purge := func(leaf string) *scrolls.Leaf {
		return applytest.LeafOf(leaf, applytest.Glyph("directory", scrolls.Attrs{"path": "/srv/full", "ensure": "absent", "purge": true}))
	}
	stays := func() *scrolls.Glyph { return applytest.LineGlyph("/etc/f", "x") }
	for name, inside := range map[string]func() *scrolls.Glyph{
		"a line": func() *scrolls.Glyph { return applytest.LineGlyph("/srv/full/x", "y") },
		"a new file": func() *scrolls.Glyph {
			return applytest.Glyph("file", scrolls.Attrs{"path": "/srv/full/new", "content": "y"})
		},
		"an absent file": func() *scrolls.Glyph {
			return applytest.Glyph("file", scrolls.Attrs{"path": "/srv/full/x", "ensure": "absent"})
		},
	} {
		h := applytest.HostWith(t, map[string]string{"/srv/full/x": "x\n", "/srv/full/other": "", "/etc/f": ""})
		found := h.Fingerprint(t, true)
		h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("m", inside(), stays())))
		if _, err := h.Apply(applytest.ScrollOf(purge("a"), applytest.LeafOf("m", stays())), "run"); err == nil || !strings.Contains(err.Error(), "undoes that only later") {
			t.Errorf("%s, undone later: %v", name, err)
		}
		h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("m", stays()), purge("z")))
		h.MustApply(t, nil)
		if diff := applytest.Compare(found, h.Fingerprint(t, true)); diff != "" {
			t.Errorf("%s: destroy did not give the host back:\n%s", name, diff)
		}
	}
}

func TestACreatedParentThatWasMovedAsideIsRestoredWithUnmanagedFiles(t *testing.T) {
	h := applytest.HostWith(t, map[string]string{"/srv/other": ""})
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", applytest.LineGlyph("/srv/full/x", "y"))))
	h.WriteFile(t, "/srv/full/data", "somebody's")
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", applytest.Glyph("directory", scrolls.Attrs{"path": "/srv/full", "ensure": "absent", "purge": true}))))
	h.MustApply(t, nil)
	h.Content(t, "/srv/full/data", "somebody's")
}

func TestAFileInAnAbsentDirectoryIsRestoredOnlyWithThatDirectory(t *testing.T) {
	file := func(leaf string) *scrolls.Leaf {
		return applytest.LeafOf(leaf, applytest.Glyph("file", scrolls.Attrs{"path": "/srv/full/x", "ensure": "absent"}))
	}
	dir := func() *scrolls.Leaf {
		return applytest.LeafOf("m", applytest.Glyph("directory", scrolls.Attrs{"path": "/srv/full", "ensure": "absent", "purge": true}))
	}
	for _, both := range []*scrolls.Scroll{applytest.ScrollOf(file("a"), dir()), applytest.ScrollOf(dir(), file("a"))} {
		h := applytest.HostWith(t, map[string]string{"/srv/full/x": "x\n", "/srv/full/other": ""})
		found := h.Fingerprint(t, true)
		h.MustApply(t, applytest.ScrollOf(file("a")))
		h.MustApply(t, both)
		if _, err := h.Apply(applytest.ScrollOf(dir()), "run"); err == nil || !strings.Contains(err.Error(), "lies aside") {
			t.Errorf("the file alone: %v", err)
		}
		h.MustApply(t, nil)
		if diff := applytest.Compare(found, h.Fingerprint(t, true)); diff != "" {
			t.Errorf("destroy did not give the host back:\n%s", diff)
		}
	}
}

func TestRestoringAFileBeforeItsDirectoryFailsAndSuggestsTwoRuns(t *testing.T) {
	file := applytest.Glyph("file", scrolls.Attrs{"path": "/srv/full/x", "ensure": "absent"})
	dir := func() *scrolls.Glyph { return applytest.Glyph("directory", scrolls.Attrs{"path": "/srv/full"}) }
	h := applytest.HostWith(t, map[string]string{"/srv/full/x": "x\n", "/srv/full/other": ""})
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", file), applytest.LeafOf("m", applytest.Glyph("directory", scrolls.Attrs{"path": "/srv/full", "ensure": "absent", "purge": true}))))
	_, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("a"), applytest.LeafOf("m", dir())), "run")
	if want := "apply the scroll once without directory:/srv/full, and then with it"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("the error is %v, want %q", err, want)
	}
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a"), applytest.LeafOf("m")))
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a"), applytest.LeafOf("m", dir())))
	h.Content(t, "/srv/full/x", "x\n")
}

func TestNoGlyphLeadsThroughALinkInAnAbsentDirectory(t *testing.T) {
	h := applytest.HostWith(t, map[string]string{"/srv/full/x": "", "/etc/f": ""})
	if err := os.Symlink("/etc/f", h.RootDir+"/srv/full/f"); err != nil {
		t.Fatal(err)
	}
	dir := applytest.Glyph("directory", scrolls.Attrs{"path": "/srv/full", "ensure": "absent", "purge": true})
	for _, g := range []*scrolls.Glyph{applytest.LineGlyph("/srv/full/f", "y"), applytest.Glyph("line", scrolls.Attrs{"path": "/srv/full/f", "line": "y", "ensure": "absent"})} {
		if _, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("one", dir, g)), "run"); err == nil || !strings.Contains(err.Error(), "nothing can be declared in it") {
			t.Errorf("%s through it: %v", g.Key, err)
		}
	}
}

func TestAnAbsentPackageIsRestoredThoughAConflictRemovedIt(t *testing.T) {
	h := applytest.AptHost(t, []*fake.Package{applytest.Pkg("old", "1.0"), applytest.Pkg("new", "1.0", "conflicts old")}, "old=1.0!")
	was := h.Print(t)
	h.MustApply(t, applytest.WantsOf("old"))
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a",
		applytest.Glyph("apt", scrolls.Attrs{"name": "new", "allow_removal": true}), applytest.Glyph("apt", scrolls.Attrs{"name": "old", "ensure": "absent"}))))
	h.MustApply(t, nil)
	if diff := applytest.Compare(was, h.Print(t)); diff != "" {
		t.Errorf("destroy did not give the host back:\n%s", diff)
	}
}

func TestAnAbsentPackageThatIsDeclaredAgainHasItsVersion(t *testing.T) {
	h := applytest.AptHost(t, []*fake.Package{applytest.Pkg("tool", "1.0"), applytest.Pkg("tool", "2.0")}, "tool=1.0!")
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", applytest.Glyph("apt", scrolls.Attrs{"name": "tool", "ensure": "absent"}))))
	h.MustApply(t, applytest.WantsOf("tool"))
	if version := h.Machine.Packages["tool"].Version; version != "1.0" {
		t.Errorf("it has version %s", version)
	}
}

func TestADirectoryWithAManagedEditIsNotMovedAside(t *testing.T) {
	h := applytest.HostWith(t, map[string]string{"/srv/full/x": "a\nb\n"})
	line := applytest.Glyph("line", scrolls.Attrs{"path": "/srv/full/x", "line": "a", "ensure": "absent"})
	dir := applytest.Glyph("directory", scrolls.Attrs{"path": "/srv/full", "ensure": "absent", "purge": true})
	if _, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("one", line, dir)), "run"); err == nil || !strings.Contains(err.Error(), "could not undo there") {
		t.Errorf("it is not refused: %v", err)
	}
	h.Content(t, "/srv/full/x", "a\nb\n")
}

func TestLeavesCanShareAFileInADirectoryThatWasMovedAside(t *testing.T) {
	leaves := map[rune]func() *scrolls.Leaf{
		'a': func() *scrolls.Leaf {
			return applytest.LeafOf("a", applytest.Glyph("line", scrolls.Attrs{"path": "/srv/full/x", "line": "one", "ensure": "absent"}))
		},
		'b': func() *scrolls.Leaf {
			return applytest.LeafOf("b", applytest.Glyph("line", scrolls.Attrs{"path": "/srv/full/x", "line": "two", "ensure": "absent"}))
		},
		'd': func() *scrolls.Leaf {
			return applytest.LeafOf("d", applytest.Glyph("directory", scrolls.Attrs{"path": "/srv/full", "ensure": "absent", "purge": true}))
		},
	}
	// Each word is a scroll, and each letter a leaf.
	for runs, text := range map[string]string{"abd": "three\n", "adb": "two\n", "dab": "one\ntwo\n", "d abd": "one\ntwo\n", "d abd ad": "one\ntwo\n"} {
		t.Run(runs, func(t *testing.T) {
			h := applytest.HostWith(t, map[string]string{"/srv/full/x": text})
			found := h.Fingerprint(t, true)
			for run := range strings.FieldsSeq(runs) {
				var all []*scrolls.Leaf
				for _, name := range run {
					all = append(all, leaves[name]())
				}
				h.MustApply(t, applytest.ScrollOf(all...))
			}
			h.MustApply(t, nil)
			if diff := applytest.Compare(found, h.Fingerprint(t, true)); diff != "" {
				t.Errorf("destroy did not give the host back:\n%s", diff)
			}
		})
	}
}

func TestThePlanRefusesToMoveAFileAsideThatALaterLeafUndoes(t *testing.T) {
	h := applytest.HostWith(t, map[string]string{"/srv/full/x": "x\n", "/etc/f": ""})
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("z", applytest.LineGlyph("/srv/full/x", "y"), applytest.LineGlyph("/etc/f", "x"))))
	_, _, err := h.Planned(applytest.ScrollOf(
		applytest.LeafOf("a", applytest.Glyph("line", scrolls.Attrs{"path": "/srv/full/x", "line": "none", "ensure": "absent"})),
		applytest.LeafOf("m", applytest.Glyph("directory", scrolls.Attrs{"path": "/srv/full", "ensure": "absent", "purge": true})),
		applytest.LeafOf("z", applytest.LineGlyph("/etc/f", "x")),
	), "run")
	if err == nil || !strings.Contains(err.Error(), "undoes that only later") {
		t.Errorf("the plan ends with %v", err)
	}
}

func TestNothingIsDeclaredInAnEmptyDirectoryThatAnotherScrollRemoved(t *testing.T) {
	h := applytest.HostWith(t, map[string]string{"/srv/other": ""})
	if err := os.Mkdir(h.RootDir+"/srv/empty", 0o750); err != nil {
		t.Fatal(err)
	}
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", applytest.Glyph("directory", scrolls.Attrs{"path": "/srv/empty", "ensure": "absent"}))))
	_, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("one", applytest.FileGlyph("/srv/empty/x", "x"))), "other")
	if err == nil || !strings.Contains(err.Error(), "nothing can be declared in it") {
		t.Errorf("the other scroll ends with %v", err)
	}
}

func TestAnAbsentPackageReinstalledAsADependencyCountsAsTheOriginal(t *testing.T) {
	h := applytest.AptHost(t, []*fake.Package{applytest.Pkg("lib", "1.0"), applytest.Pkg("app", "1.0", "depends lib")}, "lib=1.0!")
	found := h.Print(t)
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("z", applytest.Glyph("apt", scrolls.Attrs{"name": "lib", "ensure": "absent"}))))
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", applytest.Glyph("apt", scrolls.Attrs{"name": "app"})), applytest.LeafOf("z")))
	h.MustApply(t, nil)
	if diff := applytest.Compare(found, h.Print(t)); diff != "" {
		t.Errorf("destroy did not give the host back:\n%s", diff)
	}
}

func TestADirectoryKeepsItsModeWhenARollbackMovesItAsideAgain(t *testing.T) {
	h := applytest.HostWith(t, map[string]string{"/srv/full/x": "x"})
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", applytest.Glyph("directory", scrolls.Attrs{"path": "/srv/full", "ensure": "absent", "purge": true}))))
	was := h.Fingerprint(t, true)
	open := applytest.LeafOf("one", applytest.Glyph("directory", scrolls.Attrs{"path": "/srv/full", "mode": "0777"}), applytest.FileGlyph("/etc/bad", "x"))
	open.Policy.Retry.MaxAttempts = 1
	failed := false
	r, err := h.ApplyWith(applytest.ScrollOf(open), "run", func(_, path string) error {
		if !failed && path == "/etc/bad" {
			failed = true
			return os.ErrPermission
		}
		return nil
	})
	if err != nil || !r.Partial() {
		t.Fatalf("the leaf did not fail: %v", err)
	}
	if diff := applytest.Compare(was, h.Fingerprint(t, true)); diff != "" {
		t.Errorf("the leaf was not undone exactly:\n%s", diff)
	}
}

func TestAPurgeSparesAHomeHoweverLongTheListOfUsersIs(t *testing.T) {
	var users strings.Builder
	for i := range 30_000 {
		fmt.Fprintf(&users, "user%d:x:%d:100:One of many:/home/user%[1]d:/bin/sh\n", i, 2000+i)
	}
	users.WriteString("ada:x:1000:1000::/srv/data/ada:/bin/sh\n")
	h := applytest.HostWith(t, map[string]string{"/srv/data/ada/thesis": "x", "/etc/passwd": users.String()})
	purge := applytest.ScrollOf(applytest.LeafOf("one", applytest.Glyph("directory", scrolls.Attrs{"path": "/srv/data", "ensure": "absent", "purge": true})))
	if _, err := h.Apply(purge, "run"); err == nil || !strings.Contains(err.Error(), "is the home of ada") {
		t.Errorf("with many users: %v", err)
	}
	if err := os.Truncate(h.RootDir+"/etc/passwd", 65<<20); err != nil {
		t.Fatal(err)
	}
	if _, err := h.Apply(purge, "run"); err == nil || !strings.Contains(err.Error(), "/etc/passwd") {
		t.Errorf("with a list that golem cannot read whole: %v", err)
	}
	if h.ReadFile(t, "/srv/data/ada/thesis") != "x" {
		t.Error("the home is gone")
	}
}
