package apt_test

import (
	"context"
	"errors"
	"maps"
	"strings"
	"testing"
	"time"

	"golem/plan"
	theHost "golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
	"golem/state"
)

// TestDestroyRestoresPackagesDespiteConflicts: whatever stands in the way of one step of the way back, a
// destroy is not refused, and the host is as it was found.
func TestDestroyRestoresPackagesDespiteConflicts(t *testing.T) {
	cases := []struct {
		name    string
		archive []*fake.Package
		there   []string
		ways    [][]string
		// between is what is on the host before the destroy.
		between map[string]string
	}{
		{
			name:    "what needs the newer version is taken back after it",
			archive: []*fake.Package{applytest.Pkg("p1", "1.0"), applytest.Pkg("p1", "2.0"), applytest.Pkg("p3", "2.0", "depends p1 (>= 2.0)")},
			there:   []string{"p1=1.0"},
			ways:    [][]string{{"p3", "p1"}},
		}, {
			name:    "what apt never removes by itself stays when its package needs it no more, and goes with that",
			archive: []*fake.Package{applytest.Pkg("kernel-a", "1.0"), applytest.Pkg("p1", "1.0", "depends kernel-a"), applytest.Pkg("p1", "2.0")},
			ways:    [][]string{{"p1=1.0"}, {"p1=2.0"}},
			between: map[string]string{"package p1": "install installed 2.0", "package kernel-a": "install installed 1.0 auto"},
		}, {
			name:    "what needs the newer version is still declared",
			archive: []*fake.Package{applytest.Pkg("p1", "1.0"), applytest.Pkg("p1", "2.0"), applytest.Pkg("p3", "2.0", "depends p1 (>= 2.0)")},
			there:   []string{"p1=1.0"},
			ways:    [][]string{{"p3", "p1"}, {"p3"}},
			between: map[string]string{"package p1": "install installed 2.0 auto", "package p3": "install installed 2.0"},
		}, {
			name: "what had made way comes back in the older version, which does not go with what golem brought",
			archive: []*fake.Package{
				applytest.Pkg("p1", "1.0"), applytest.Pkg("p1", "2.0", "conflicts mta"), applytest.Pkg("p5", "1.0", "provides mta"), applytest.Pkg("p5", "2.0"),
			},
			there: []string{"p1=1.0", "p5=1.0"},
			ways:  [][]string{{"p1=2.0"}, {"p1=2.0", "c/", "p5"}},
		}, {
			name:    "a package that golem dropped and that comes back as another's keeps what it needs",
			archive: []*fake.Package{applytest.Pkg("p1", "1.0"), applytest.Pkg("p2", "1.0", "depends p1"), applytest.Pkg("p3", "1.0", "recommends p2")},
			ways:    [][]string{{"c/", "p1", "b/", "p2"}, {"b/", "p3", "c/"}},
			between: map[string]string{"package p1": "install installed 1.0 auto", "package p2": "install installed 1.0 auto", "package p3": "install installed 1.0"},
		}, {
			name: "what made way for one version, and then for another package, is not blocked by the version found",
			archive: []*fake.Package{
				applytest.Pkg("p0", "1.0", "conflicts p1"), applytest.Pkg("p0", "2.0"), applytest.Pkg("p1", "1.0", "depends p0"), applytest.Pkg("p2", "1.0", "conflicts p1"), applytest.Pkg("p3", "1.0", "depends p2"),
			},
			there: []string{"p0=2.0", "p1=1.0!"},
			ways:  [][]string{{"p0=1.0"}, {"p3", "p0"}},
		}, {
			name: "a version given back takes what it did without before for as long as it must",
			archive: []*fake.Package{
				applytest.Pkg("p0", "1.0"), applytest.Pkg("p0", "2.0"), applytest.Pkg("p2", "1.0"), applytest.Pkg("p3", "1.0", "conflicts p0"), applytest.Pkg("p3", "2.0", "depends p2 | p0"),
			},
			there: []string{"p0=2.0", "p3=2.0"},
			ways:  [][]string{{"c/", "p3=1.0"}, {"b/", "p0=1.0"}},
		},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			h := applytest.AptHost(t, c.archive, c.there...)
			found := h.Print(t)
			for _, way := range c.ways {
				h.MustApply(t, applytest.WantsOf(way...))
			}
			is := h.Print(t)
			for name, want := range c.between {
				if is[name] != want {
					t.Errorf("between, %s is %q, not %q", name, is[name], want)
				}
			}
			h.MustApply(t, nil)
			if diff := applytest.Compare(found, h.Print(t)); diff != "" {
				t.Errorf("destroy did not give the host back:\n%s\n%s", diff, strings.Join(applytest.RunsOf(h.Machine), "\n"))
			}
		})
	}
}

// TestDestroySucceedsIfAPurgeDeletesTheDirectoryOfAManagedFile: a purge removes directories that golem knows as those around
// its file. They are gone already when it is their turn, and the removal goes on.
func TestDestroySucceedsIfAPurgeDeletesTheDirectoryOfAManagedFile(t *testing.T) {
	common, fpm := applytest.Pkg("php-common", "1.0"), applytest.Pkg("php-fpm", "1.0", "depends php-common")
	common.Conffiles = map[string]string{"/etc/php/8/mods/opcache.ini": "opcache\n"}
	fpm.Conffiles = map[string]string{"/etc/php/8/fpm/php.ini": "ini\n"}
	common.Makes = map[string]string{"/etc/php/8/fpm/conf.d/10-opcache.ini": "made\n"}
	common.Postrm = "rm -rf /etc/php\n"
	h := applytest.AptHost(t, []*fake.Package{common, fpm})
	found := h.Print(t)
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("web", applytest.Glyph("apt", scrolls.Attrs{"name": "php-fpm", "purge": "true"}), applytest.FileGlyph("/etc/php/8/fpm/conf.d/90-x.ini", "x"))))
	r := h.MustApply(t, nil)
	if r.Partial() {
		t.Errorf("it did not settle: %+v", applytest.Failures(r))
	}
	if diff := applytest.Compare(found, h.Print(t)); diff != "" {
		t.Errorf("destroy did not give the host back:\n%s\n%s", diff, strings.Join(applytest.RunsOf(h.Machine), "\n"))
	}
}

// A version that a stranger's package needs is not given back, and the plan says so.
func TestAnUpgradeThatAnUnmanagedPackageNeedsIsNotUndone(t *testing.T) {
	archive := []*fake.Package{applytest.Pkg("p1", "1.0"), applytest.Pkg("p1", "2.0"), applytest.Pkg("p3", "2.0", "depends p1 (>= 2.0)")}
	h := applytest.AptHost(t, archive, "p1=1.0")
	h.MustApply(t, applytest.WantsOf("p1=2.0"))
	h.Machine.Install(archive[2], false)
	if err := h.Machine.Save(); err != nil {
		t.Fatal(err)
	}
	before := maps.Clone(h.Print(t))
	report := h.MustApply(t, nil)
	if len(report.Plan.Changes()) != 1 {
		t.Fatalf("planned %s", applytest.Changes(report))
	}
	c := report.Plan.Changes()[0]
	if c.Op != state.Remove || !strings.Contains(c.Reason, "p3 would have to go to restore version 1.0, so it stays at 2.0") || len(c.Irreversible) == 0 {
		t.Errorf("told %+v", c)
	}
	before["package p1"] = "install installed 2.0 auto" // the mark is given back all the same
	if diff := applytest.Compare(before, h.Print(t)); diff != "" {
		t.Error(diff)
	}
}

// A name that only a newer version of a package provides has that version come.
func TestDeclaringAVirtualPackageUpgradesItsProviderIfOnlyANewerVersionProvidesIt(t *testing.T) {
	h := applytest.AptHost(t, []*fake.Package{applytest.Pkg("p0", "1.0"), applytest.Pkg("p0", "2.0", "provides role")}, "p0=1.0")
	found := h.Print(t)
	s := func() *scrolls.Scroll {
		leaf := applytest.LeafOf("a", applytest.Glyph("apt", scrolls.Attrs{"name": "role"}))
		return applytest.ScrollOf(leaf)
	}
	h.MustApply(t, s())
	if is := h.Print(t)["package p0"]; is != "install installed 2.0" {
		t.Errorf("p0 is %s", is)
	}
	var again *plan.Plan
	if report := h.MustApply(t, s()); !report.Plan.Empty() {
		again = report.Plan
		t.Errorf("a second apply finds %+v", again.Changes())
	}
	h.MustApply(t, nil)
	if diff := applytest.Compare(found, h.Print(t)); diff != "" {
		t.Error(diff)
	}
}

// What a package brought along cannot be removed. Only the scroll whose run failed at that is held up: it exits 3, and
// the runs of others say so in one line, and do nothing about it.
func TestAnUnremovableDependencyFailsOnlyItsOwnScroll(t *testing.T) {
	lib := applytest.Pkg("lib", "1.0")
	lib.FailsToRemove = true
	h := applytest.AptHost(t, []*fake.Package{applytest.Pkg("app", "1.0", "depends lib"), lib})
	arrange := h.Arrange
	h.Arrange = func(host *theHost.Host) {
		arrange(host)
		host.Sleep = func(context.Context, time.Duration) error { return nil }
	}
	h.MustApply(t, applytest.WantsOf("app"))
	for range 2 {
		r, err := h.Apply(nil, "run")
		if err != nil || !r.Partial() {
			t.Fatalf("the scroll itself: %v %s", err, applytest.ReportText(t, r))
		}
		applytest.Says(t, applytest.ReportText(t, r), "the next run of run tries again; to leave it as it is, run: golem state forget lib")
		for _, other := range []*scrolls.Scroll{applytest.WantsOf(), applytest.ScrollOf(applytest.LeafOf("b", applytest.FileGlyph("/b", "x"))), nil} {
			h.Machine.Runs = nil
			r, err = h.Apply(other, "other")
			if err != nil || r.Partial() || len(h.Machine.Runs) > 0 {
				t.Fatalf("another scroll: %v, it ran %q\n%s", err, h.Machine.Runs, applytest.ReportText(t, r))
			}
			applytest.Says(t, applytest.PlanText(t, r.Plan), "lib  stays for now: a run of run could not remove it")
		}
	}
	h.Machine.Packages["lib"].FailsToRemove = false
	h.MustApply(t, nil)
	if h.Machine.Packages["lib"] != nil {
		t.Errorf("lib is still there")
	}
	h.CheckJournal(t)
}

// absent is a leaf that declares a package absent.
func absent(name string) *scrolls.Leaf {
	return applytest.LeafOf(name, applytest.Glyph("apt", scrolls.Attrs{"name": name, "ensure": "absent"}))
}

func TestADependencyThatGolemInstalledIsPurgedWhenDeclaredAbsent(t *testing.T) {
	lib := applytest.Pkg("lib", "1.0")
	lib.Conffiles = map[string]string{"/etc/lib.conf": "shipped\n"}
	h := applytest.AptHost(t, []*fake.Package{lib, applytest.Pkg("tool", "1.0", "depends lib")})
	found := h.Print(t)
	h.MustApply(t, applytest.WantsOf("tool"))
	h.MustApply(t, applytest.ScrollOf(absent("lib")))
	if diff := applytest.Compare(found, h.Print(t)); diff != "" {
		t.Errorf("the dependency left something:\n%s", diff)
	}
}

func TestDestroyRemovesTheNewRecommendsOfAReinstalledPackage(t *testing.T) {
	tool := applytest.Pkg("tool", "1.0")
	tool.Recommends = "extra"
	h := applytest.AptHost(t, []*fake.Package{applytest.Pkg("extra", "1.0"), tool}, "tool=1.0!")
	found := h.Print(t)
	for _, s := range []*scrolls.Scroll{applytest.ScrollOf(absent("tool")), applytest.WantsOf("tool"), nil} {
		h.MustApply(t, s)
	}
	if diff := applytest.Compare(found, h.Print(t)); diff != "" {
		t.Errorf("destroy did not give the host back:\n%s", diff)
	}
}

func TestAPackageIsNotRestoredWhileItsDependencyIsDeclaredAbsent(t *testing.T) {
	h := applytest.AptHost(t, []*fake.Package{applytest.Pkg("lib", "1.0"), applytest.Pkg("tool", "1.0", "depends lib"), applytest.Pkg("other", "1.0")}, "lib=1.0", "tool=1.0!", "other=1.0!")
	found := h.Print(t)
	h.MustApply(t, applytest.ScrollOf(absent("tool"), absent("lib"), absent("other")))
	h.MustApply(t, applytest.ScrollOf(absent("lib"), absent("other")))
	if is := h.Print(t)["package tool"]; is != "" {
		t.Fatalf("without the package that it needs, tool is %q", is)
	}
	h.MustApply(t, applytest.ScrollOf(absent("other")))
	if is, was := h.Print(t)["package tool"], found["package tool"]; is != was {
		t.Errorf("with that package back, tool is %q, not %q", is, was)
	}
	h.MustApply(t, nil)
	if diff := applytest.Compare(found, h.Print(t)); diff != "" {
		t.Errorf("destroy did not give the host back:\n%s", diff)
	}
}

func TestAnOldVersionIsNotRestoredWhileItsDependencyIsDeclaredAbsent(t *testing.T) {
	h := applytest.AptHost(t, []*fake.Package{applytest.Pkg("app", "1.0", "depends lib"), applytest.Pkg("app", "2.0"), applytest.Pkg("lib", "1.0")}, "app=1.0!", "lib=1.0")
	found := h.Print(t)
	h.MustApply(t, applytest.ScrollOf(applytest.WantsOf("app=2.0").Leaves[0], absent("lib")))
	applytest.Says(t, applytest.Changes(h.MustApply(t, applytest.ScrollOf(absent("lib")))), "version 1.0 comes back when lib is no longer declared absent")
	h.MustApply(t, nil)
	if diff := applytest.Compare(found, h.Print(t)); diff != "" {
		t.Errorf("destroy did not give the host back:\n%s", diff)
	}
}

func TestDestroyRestoresOldConffilesAfterAPackageWasInstalledAndThenDeclaredAbsent(t *testing.T) {
	old, next := applytest.Pkg("tool", "1.0"), applytest.Pkg("tool", "2.0")
	old.Conffiles, next.Conffiles = map[string]string{"/etc/tool.conf": "old\n"}, map[string]string{"/etc/tool.conf": "new\n"}
	h := applytest.AptHost(t, []*fake.Package{old, next}, "tool=1.0!")
	if a, err := h.Machine.Run([]string{"dpkg", "--remove", "tool"}, ""); err != nil || a.Code != 0 {
		t.Fatal(err, a.Err)
	}
	found := h.Print(t)
	for _, s := range []*scrolls.Scroll{applytest.WantsOf("tool"), applytest.ScrollOf(absent("tool")), nil} {
		h.MustApply(t, s)
	}
	if diff := applytest.Compare(found, h.Print(t)); diff != "" {
		t.Errorf("destroy did not give the host back:\n%s", diff)
	}
}

func TestDeclaringAnUpgradedPackageAbsentKeepsTheNewVersionsConffiles(t *testing.T) {
	old, next := applytest.Pkg("tool", "1.0"), applytest.Pkg("tool", "2.0")
	old.Conffiles, next.Conffiles = map[string]string{"/etc/tool.conf": "old\n"}, map[string]string{"/etc/tool.conf": "new\n"}
	h := applytest.AptHost(t, []*fake.Package{old, next}, "tool=1.0!")
	found := h.Print(t)
	upgraded, gone := applytest.ScrollOf(pinned("tool", "2.0")), applytest.ScrollOf(absent("tool"))
	for i, s := range []*scrolls.Scroll{upgraded, gone, upgraded, gone} {
		h.MustApply(t, s)
		if is := h.Print(t)["/etc/tool.conf"]; is != "new\n" {
			t.Fatalf("after scroll %d, the configuration is %q", i+1, is)
		}
	}
	h.MustApply(t, nil)
	if diff := applytest.Compare(found, h.Print(t)); diff != "" {
		t.Errorf("destroy did not give the host back:\n%s", diff)
	}
}

func TestAPreexistingDeclaredPackageIsRestoredAfterAConflictRemovedIt(t *testing.T) {
	h := applytest.AptHost(t, []*fake.Package{applytest.Pkg("old", "1.0", "conflicts new"), applytest.Pkg("new", "1.0"), applytest.Pkg("other", "1.0")}, "old=1.0!")
	found := h.Print(t)
	apt := func(name string) *scrolls.Glyph {
		return applytest.Glyph("apt", scrolls.Attrs{"name": name, "allow_removal": true})
	}
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("b", apt("old"))))
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", apt("new")), applytest.LeafOf("b", apt("other"))))
	h.MustApply(t, nil)
	if diff := applytest.Compare(found, h.Print(t)); diff != "" {
		t.Errorf("destroy did not give the host back:\n%s", diff)
	}
}

func TestAHeldPackageThatWasDeclaredAbsentIsRestoredOnHold(t *testing.T) {
	h := applytest.AptHost(t, []*fake.Package{applytest.Pkg("tool", "1.0")}, "tool=1.0!")
	h.Machine.Packages["tool"].Want = "hold"
	if err := h.Machine.Save(); err != nil {
		t.Fatal(err)
	}
	found := h.Print(t)
	if !strings.HasPrefix(found["package tool"], "hold") {
		t.Fatalf("it is found as %q", found["package tool"])
	}
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", applytest.Glyph("apt", scrolls.Attrs{"name": "tool", "hold": false}))))
	h.MustApply(t, applytest.ScrollOf(absent("tool")))
	for _, s := range []*scrolls.Scroll{applytest.WantsOf("tool"), nil} {
		h.MustApply(t, s)
		if diff := applytest.Compare(found, h.Print(t)); diff != "" {
			t.Errorf("it is not as it was found:\n%s", diff)
		}
	}
}

// TestARefusedTransactionNamesTheGlyphThatCausesIt: before it stand a package that gets its old version back, and a harmless one.
func TestARefusedTransactionNamesTheGlyphThatCausesIt(t *testing.T) {
	for name, want := range map[string]string{
		"needy": "apt:needy: This would install lib, which is declared absent",
		"rival": "apt:rival: This would remove found",
	} {
		t.Run(name, func(t *testing.T) {
			h := applytest.AptHost(t, []*fake.Package{
				applytest.Pkg("old", "1.0"), applytest.Pkg("old", "2.0"), applytest.Pkg("found", "1.0"), applytest.Pkg("lib", "1.0"), applytest.Pkg("harmless", "1.0", "recommends lib"),
				applytest.Pkg("needy", "1.0", "depends lib"), applytest.Pkg("rival", "1.0", "conflicts found"),
			}, "old=1.0!", "found=1.0!")
			apt := func(name string) *scrolls.Glyph { return applytest.Glyph("apt", scrolls.Attrs{"name": name}) }
			h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", applytest.Glyph("apt", scrolls.Attrs{"name": "old", "version": "2.0"}))))
			_, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("a", apt("harmless"), apt(name)), absent("lib")), "run")
			if _, placed := errors.AsType[*scrolls.Diagnostics](err); !placed {
				t.Fatalf("the error has no place in the scroll: %v", err)
			}
			applytest.Says(t, err.Error(), want)
		})
	}
}

// TestAnAlternativeDependencyIsRemovedWhenTheOriginalDependencyIsReinstalled: what needs it meanwhile did without it before golem.
func TestAnAlternativeDependencyIsRemovedWhenTheOriginalDependencyIsReinstalled(t *testing.T) {
	for name, needs := range map[string]string{"as an alternative": "old | new", "by a name that both provide": "role"} {
		for when, leaf := range map[string]string{"in an earlier run": "old", "in the same transaction": "b"} {
			t.Run(name+", "+when, func(t *testing.T) {
				app := applytest.Pkg("app", "1.0")
				app.Depends = needs
				h := applytest.AptHost(t, []*fake.Package{app, applytest.Pkg("old", "1.0", "provides role"), applytest.Pkg("new", "1.0", "provides role")}, "app=1.0!", "old=1.0")
				found := h.Print(t)
				standIn := func() *scrolls.Leaf {
					return applytest.LeafOf("b", applytest.Glyph("apt", scrolls.Attrs{"name": "new"}))
				}
				h.MustApply(t, applytest.ScrollOf(standIn()))
				if leaf == "old" {
					h.MustApply(t, applytest.ScrollOf(absent("old"), standIn()))
				}
				h.MustApply(t, applytest.ScrollOf(applytest.LeafOf(leaf, absent("old").Glyphs...)))
				h.MustApply(t, nil)
				if diff := applytest.Compare(found, h.Print(t)); diff != "" {
					t.Errorf("destroy did not give the host back:\n%s", diff)
				}
			})
		}
	}
}

// TestOrphanedConffilesAreRemovedWithTheirGlyph: the leaf that purged the package failed, so the files came back.
func TestOrphanedConffilesAreRemovedWithTheirGlyph(t *testing.T) {
	tool, broken := applytest.Pkg("tool", "1.0"), applytest.Pkg("broken", "1.0")
	tool.Conffiles = map[string]string{"/etc/tool.conf": "a\n", "/etc/edited.conf": "b\n", "/etc/found.conf": "c\n"}
	broken.FailsToConfigure = true
	h := applytest.AptHost(t, []*fake.Package{tool, broken})
	h.WriteFile(t, "/etc/found.conf", "c\n")
	want := h.Print(t)
	h.MustApply(t, applytest.WantsOf("tool"))
	if a, err := h.Machine.Run([]string{"dpkg", "--remove", "tool"}, ""); err != nil || a.Code != 0 {
		t.Fatal(err, a.Err)
	}
	h.WriteFile(t, "/etc/edited.conf", "ours\n")
	want["/etc/edited.conf"] = "ours\n"
	for range 2 { // the second time, golem undoes its removal of the files
		if r, err := h.Apply(applytest.WantsOf("broken"), "run"); err != nil || !r.Partial() {
			t.Fatalf("the leaf did not fail: %v", err)
		}
		if now := h.Print(t); now["/etc/tool.conf"] != "a\n" || now["package tool"] != "" {
			t.Fatalf("after the failed leaf, the host is %q", now)
		}
	}
	applytest.Says(t, applytest.Changes(h.MustApply(t, nil)), "apt:tool: already gone; removes its configuration too")
	if diff := applytest.Compare(want, h.Print(t)); diff != "" {
		t.Errorf("destroy did not give the host back:\n%s", diff)
	}
}

func TestOrphanedConffilesOfADependencyAreRemoved(t *testing.T) {
	lib := applytest.Pkg("lib", "1.0")
	lib.Conffiles = map[string]string{"/etc/lib.conf": "a\n"}
	h := applytest.AptHost(t, []*fake.Package{lib, applytest.Pkg("app", "1.0", "depends lib")})
	found := h.Print(t)
	h.MustApply(t, applytest.WantsOf("app"))
	if a, err := h.Machine.Run([]string{"dpkg", "--purge", "app", "lib"}, ""); err != nil || a.Code != 0 {
		t.Fatal(err, a.Err)
	}
	h.WriteFile(t, "/etc/lib.conf", "a\n") // as the undo of a purge leaves it
	h.MustApply(t, nil)
	if diff := applytest.Compare(found, h.Print(t)); diff != "" {
		t.Errorf("destroy did not give the host back:\n%s", diff)
	}
}

func TestDestroyRestoresAnOldVersionAndItsDependencyThatAConflictRemoved(t *testing.T) {
	h := applytest.AptHost(t, []*fake.Package{
		applytest.Pkg("app", "1.0", "depends lib"), applytest.Pkg("app", "2.0"), applytest.Pkg("lib", "1.0"), applytest.Pkg("rival", "1.0", "conflicts lib"),
	}, "app=1.0!", "lib=1.0")
	found := h.Print(t)
	for _, s := range []*scrolls.Scroll{applytest.WantsOf("rival", "app=2.0"), applytest.WantsOf("rival"), nil} {
		h.MustApply(t, s)
	}
	if diff := applytest.Compare(found, h.Print(t)); diff != "" {
		t.Errorf("destroy did not give the host back:\n%s", diff)
	}
}

func TestARestoredPackageDoesNotKeepRecommendsInstalledInItsAbsence(t *testing.T) {
	h := applytest.AptHost(t, []*fake.Package{applytest.Pkg("tool", "1.0", "recommends lib"), applytest.Pkg("lib", "1.0"), applytest.Pkg("app", "1.0", "depends lib")}, "tool=1.0!")
	found := h.Print(t)
	for _, s := range []*scrolls.Scroll{applytest.ScrollOf(absent("tool"), applytest.WantsOf("app").Leaves[0]), applytest.WantsOf("app"), nil} {
		h.MustApply(t, s)
	}
	if diff := applytest.Compare(found, h.Print(t)); diff != "" {
		t.Errorf("destroy did not give the host back:\n%s", diff)
	}
}

// TestAKilledUndoStillDowngradesAnUpgradedDependency: golem dies with apt at each part of the failing upgrade, and of its undo.
func TestAKilledUndoStillDowngradesAnUpgradedDependency(t *testing.T) {
	next := applytest.Pkg("app", "2.0", "depends lib (= 2.0)")
	next.FailsToConfigure = true
	s := applytest.WantsOf("app=2.0")
	s.Leaves[0].Policy.Retry.MaxAttempts = 1
	for n, at := 1, "start"; at != ""; n++ {
		h := applytest.AptHost(t, []*fake.Package{
			applytest.Pkg("app", "1.0", "depends lib (= 1.0)"), next, applytest.Pkg("lib", "1.0"), applytest.Pkg("lib", "2.0"), applytest.Pkg("other", "1.0"),
		}, "app=1.0!", "lib=1.0", "other=1.0")
		found := h.Print(t)
		at = killedAt(h, t, s, n, "golem and apt")
		if _, err := h.Apply(nil, "law"); err != nil {
			t.Fatalf("killed at %s: %v", at, err)
		}
		clear(h.Stays) // more comes back than the plan promised
		if diff := applytest.Compare(found, h.Print(t)); diff != "" {
			t.Errorf("killed at %s, the host did not come back:\n%s\n%s", at, diff, strings.Join(applytest.RunsOf(h.Machine), "\n"))
		}
	}
}

func TestRemovingAConflictingPackageReinstallsThePackageItDisplaced(t *testing.T) {
	h := applytest.AptHost(t, []*fake.Package{applytest.Pkg("mailer", "1.0"), applytest.Pkg("rival", "1.0", "conflicts mailer"), applytest.Pkg("tool", "1.0")}, "mailer=1.0!")
	want := h.Print(t)["package mailer"]
	for _, s := range []*scrolls.Scroll{applytest.WantsOf("tool", "rival"), applytest.WantsOf("tool")} {
		h.MustApply(t, s)
	}
	if is := h.Print(t)["package mailer"]; is != want {
		t.Errorf("mailer is %q, and was %q", is, want)
	}
}

// TestADependencyThatAnUndoReinstallsIsRemovedLater: a leaf fails after its removal, and after another leaf removed what the removed package needs.
func TestADependencyThatAnUndoReinstallsIsRemovedLater(t *testing.T) {
	bad := applytest.Pkg("bad", "1.0")
	bad.FailsToConfigure = true
	h := applytest.AptHost(t, []*fake.Package{applytest.Pkg("lib", "1.0"), applytest.Pkg("app", "1.0", "depends lib"), bad})
	found := h.Print(t)
	h.MustApply(t, applytest.WantsOf("lib", "b/", "app"))
	s := applytest.WantsOf("b/", "bad")
	s.Leaves = s.Leaves[1:]
	s.Leaves[0].Policy.Retry.MaxAttempts = 1
	if report, err := h.Apply(s, "run"); err != nil || !report.Partial() || h.Print(t)["package app"] == "" {
		t.Fatalf("app did not come back: %v", err)
	}
	h.MustApply(t, nil)
	if diff := applytest.Compare(found, h.Print(t)); diff != "" {
		t.Errorf("destroy did not give the host back:\n%s", diff)
	}
}
