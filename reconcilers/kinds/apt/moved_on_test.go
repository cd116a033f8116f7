package apt_test

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"golem/apply"
	"golem/apply/revisions"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
)

// watchedHost is a host with the shared files of package fake, on which golem watches scripts.
func watchedHost(t *testing.T, archive ...*fake.Package) *applytest.PkgHost {
	t.Helper()
	t.Parallel()
	h := applytest.AptHost(t, archive)
	h.Watched = true
	h.InstallBase(t)
	return h
}

// byHand runs apt outside golem.
func byHand(t applytest.Tester, h *applytest.PkgHost, words ...string) {
	if a, err := h.Machine.Run(append([]string{"apt-get"}, words...), ""); err != nil || a.Code != 0 {
		t.Fatalf("apt-get %s: %v %s%s", words, err, a.Out, a.Err)
	}
}

// destroy returns the plan's text on one line.
func destroy(t *testing.T, h *applytest.PkgHost) string {
	t.Helper()
	return strings.Join(strings.Fields(applytest.PlanText(t, h.MustApply(t, nil).Plan)), " ")
}

func rollBack(t applytest.Tester, h *applytest.PkgHost) string {
	report, err := h.ApplyAs(context.Background(), apply.Options{Lineage: "run", Back: &revisions.Back{}}, nil)
	if err != nil || report.Partial() {
		t.Fatalf("rollback: %v %+v", err, applytest.Failures(report))
	}
	return strings.Join(strings.Fields(applytest.PlanText(t, report.Plan)), " ")
}

func wantSame(t *testing.T, h *applytest.PkgHost, want map[string]string) {
	t.Helper()
	if diff := applytest.Compare(want, h.Print(t)); diff != "" {
		t.Fatalf("the host differs:\n%s", diff)
	}
	h.CheckJournal(t)
}

func wantBackup(t *testing.T, h *applytest.PkgHost, text string) {
	t.Helper()
	if all := h.Backups(t); !slices.Contains(all, text) {
		t.Errorf("the backups %q lack %q", all, text)
	}
}

func purged(name string) *scrolls.Scroll {
	return applytest.Leaves([]*scrolls.Glyph{applytest.Glyph("apt", scrolls.Attrs{"name": name, "purge": "true"})})
}

func TestDestroyUndoesTheChangesOfMaintainerScripts(t *testing.T) {
	h := watchedHost(t, applytest.Pkg("app", "1.0").With(fake.GeneratesConfiguration, fake.AddsLine, fake.AddsUser, fake.WritesIndex, fake.Diverts))
	found := h.Print(t)
	h.MustApply(t, applytest.WantsOf("app"))
	h.Content(t, "/etc/app.d/made", "made by app\n")
	destroy(t, h)
	wantSame(t, h, found)
}

func TestAFileThatARemovalScriptRegeneratedIsKept(t *testing.T) {
	h := watchedHost(t, applytest.Pkg("one", "1.0").With(fake.WritesIndex, fake.Diverts), applytest.Pkg("two", "1.0").With(fake.WritesIndex, fake.Diverts))
	twin := copyOf(h, t)
	defer twin.Remove()
	h.MustApply(t, applytest.WantsOf("one"))
	byHand(t, h, "install", "two")
	byHand(t, twin, "install", "two")
	if said := destroy(t, h); strings.Contains(said, "Cannot be undone") || strings.Contains(said, "Data that stays") {
		t.Errorf("nothing stays, and the plan says: %s", said)
	}
	wantSame(t, h, twin.Print(t))
}

func TestLinesInASharedFileAreRemovedWithOrWithoutARemovalScript(t *testing.T) {
	h := watchedHost(t, applytest.Pkg("tidy", "1.0").With(fake.TidiesLine), applytest.Pkg("untidy", "1.0").With(fake.AddsLine))
	h.MustApply(t, applytest.WantsOf("tidy", "untidy"))
	h.WriteFile(t, fake.SharedFile, h.ReadFile(t, fake.SharedFile)+"10.0.0.9 mine\n")
	destroy(t, h)
	h.Content(t, fake.SharedFile, "127.0.0.1 localhost\n10.0.0.9 mine\n")
}

func TestAnEditedFileOfAPurgedPackageIsBackedUpAndDeleted(t *testing.T) {
	h := watchedHost(t, applytest.Pkg("app", "1.0").With(fake.GeneratesConfiguration))
	found := h.Print(t)
	h.MustApply(t, applytest.WantsOf("app"))
	h.WriteFile(t, "/etc/app.d/made", "made by app\nmine = 1\n")
	destroy(t, h)
	wantSame(t, h, found)
	wantBackup(t, h, "made by app\nmine = 1\n")
}

func TestDestroyKeepsAPackagesAccountThatCronSudoersOrAGroupMemberUses(t *testing.T) {
	for name, c := range map[string]struct{ file, line, says, stays string }{
		"a cron job": {"/etc/cron.d/mine", "17 * * * * app true\n", "user app stays, because /etc/cron.d/mine names it", "/etc/passwd"},
		"sudoers":    {"/etc/sudoers.d/mine", "%app ALL=(ALL) ALL\n", "group app stays, because /etc/sudoers.d/mine names it", "/etc/group"},
		"a member":   {"/etc/group", "root:x:0:\napp:x:100:root\n", "group app stays, because root joined it", "/etc/group"},
	} {
		t.Run(name, func(t *testing.T) {
			h := watchedHost(t, applytest.Pkg("app", "1.0").With(fake.AddsUser))
			h.MustApply(t, applytest.WantsOf("app"))
			h.WriteFile(t, c.file, c.line)
			applytest.Says(t, destroy(t, h), c.says)
			applytest.Says(t, h.ReadFile(t, c.stays), "app:x:100:")
		})
	}
}

var keeper = []fake.Habit{fake.GeneratesKey, fake.AddsUser, fake.AddsLine, fake.PurgesItsDirectory}

func TestAReplacementPackageKeepsTheFilesOfThePackageItReplaced(t *testing.T) {
	for name, habits := range map[string][]fake.Habit{"of a package that left its configuration": keeper, "of one that dpkg forgot": keeper[:3]} {
		t.Run(name, func(t *testing.T) {
			h := watchedHost(t,
				applytest.Pkg("store", "1.0", "depends store1"), applytest.Pkg("store1", "1.0").WithAs("store", habits...))
			found := h.Print(t)
			h.MustApply(t, applytest.WantsOf("store"))
			h.Machine.Archive = append(h.Machine.Archive,
				applytest.Pkg("store", "2.0", "depends store2"), applytest.Pkg("store2", "2.0", "conflicts store1", "replaces store1").WithAs("store", keeper[:3]...))
			byHand(t, h, "install", "store")
			upgraded := h.Print(t)
			h.MustApply(t, applytest.WantsOf("store"))
			wantSame(t, h, upgraded)

			applytest.Says(t, destroy(t, h), "also removes store2", "/etc/store.d/key")
			wantSame(t, h, found)
			wantBackup(t, h, "key 1\n")
			rollBack(t, h)
			h.Content(t, "/etc/store.d/key", "key 1\n")
		})
	}
}

func TestDeclaringARenamedPackageByItsNewNameKeepsItsFiles(t *testing.T) {
	h := watchedHost(t,
		applytest.Pkg("agent4", "4.0").WithAs("agent", keeper...), applytest.Pkg("agent5", "5.0", "conflicts agent4", "replaces agent4").WithAs("agent", keeper...))
	h.MustApply(t, applytest.WantsOf("agent4"))
	byHand(t, h, "install", "agent5")
	renamed := h.Print(t)
	applytest.Says(t, applytest.Changes(h.MustApply(t, applytest.WantsOf("agent5"))), "agent5 took its place")
	wantSame(t, h, renamed)
}

func TestAPackageIsNotPurgedWhileANewerPackageMayUseItsFiles(t *testing.T) {
	shipsItsDirectory := applytest.Pkg("next", "1.0")
	shipsItsDirectory.Ships = map[string]string{"/etc/app.d/next": "shipped\n"}
	for name, next := range map[string]*fake.Package{
		"it ships its directory":   shipsItsDirectory,
		"its script names the key": applytest.Pkg("next", "1.0").WithAs("app", fake.GeneratesKey),
		"it provides it":           applytest.Pkg("next", "1.0", "provides app"),
	} {
		t.Run(name, func(t *testing.T) {
			h := watchedHost(t, applytest.Pkg("app", "1.0").With(keeper...), next)
			h.MustApply(t, applytest.WantsOf("app"))
			byHand(t, h, "install", "next")
			want := "next may use its files"
			if name == "it provides it" {
				want = "next took its place"
			}
			applytest.Says(t, destroy(t, h), want)
			h.Content(t, "/etc/app.d/key", "key 1\n")
		})
	}
}

func TestARenamedPackageThatProvidesItsOldNameCountsAsInstalled(t *testing.T) {
	h := watchedHost(t, applytest.Pkg("lib", "1.0"))
	h.MustApply(t, applytest.WantsOf("lib"))
	h.Machine.Archive = []*fake.Package{applytest.Pkg("libt64", "2.0", "provides lib", "conflicts lib", "replaces lib")}
	byHand(t, h, "install", "libt64")
	renamed := h.Print(t)
	h.MustApply(t, applytest.WantsOf("lib"))
	wantSame(t, h, renamed)
	if again := h.MustApply(t, applytest.WantsOf("lib")); !again.Plan.Empty() {
		t.Errorf("a second apply finds something to do: %s", applytest.Changes(again))
	}
}

func TestThePlanNamesADependencyThatAnUpgradePulledIn(t *testing.T) {
	h := watchedHost(t, applytest.Pkg("app", "1.0"))
	h.MustApply(t, applytest.WantsOf("app"))
	h.Machine.Archive = []*fake.Package{applytest.Pkg("app", "2.0", "depends lib"), applytest.Pkg("lib", "1.0")}
	byHand(t, h, "install", "app")
	applytest.Says(t, destroy(t, h), "lib stays, because golem did not install it")
}

// An upgrade has removed lib1, whose data keeps its configuration. The package other only came in the same transaction.
func TestAReplacedDependencyIsReportedUnderThePackageThatPulledItIn(t *testing.T) {
	h := watchedHost(t, applytest.Pkg("app", "1.0", "depends lib1"), applytest.Pkg("lib1", "1.0").With(fake.GeneratesConfiguration),
		applytest.Pkg("other", "1.0").With(fake.GeneratesConfiguration))
	h.MustApply(t, applytest.WantsOf("app", "other"))
	h.WriteFile(t, "/etc/lib1.d/mine", "rows\n")
	h.Machine.Archive = append(h.Machine.Archive, applytest.Pkg("app", "2.0"))
	byHand(t, h, "install", "app")
	byHand(t, h, "remove", "lib1")
	p, _, err := h.Planned(nil, "run")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range p.Changes() {
		if (len(c.KeptData) > 0) != (c.Key == "apt:app") {
			t.Errorf("%s keeps the data %v", c.Key, c.KeptData)
		}
	}
	said := destroy(t, h)
	applytest.Says(t, said, "Data that stays /etc/lib1.d", "lib1 already gone; what it left stays with its data")
	if state, stays := h.Print(t)["package other"]; stays {
		t.Errorf("other is %s: %s", state, said)
	}
}

// logger cannot return beside the new version of syslog, either. That holds no dependency up.
func TestDependenciesThatAnUpgradeDroppedAreRemovedInOneRun(t *testing.T) {
	h := watchedHost(t, applytest.Pkg("logger", "1.0"), applytest.Pkg("syslog", "1.0", "conflicts logger", "depends lib"),
		applytest.Pkg("lib", "1.0", "depends tables"), applytest.Pkg("tables", "1.0"))
	byHand(t, h, "install", "logger")
	h.MustApply(t, applytest.WantsOf("syslog"))
	h.Machine.Archive = append(h.Machine.Archive, applytest.Pkg("syslog", "2.0", "conflicts logger"))
	byHand(t, h, "install", "syslog")
	h.MustApply(t, applytest.WantsOf("syslog"))
	if again := h.MustApply(t, applytest.WantsOf("syslog")); !again.Plan.Empty() {
		t.Errorf("a second apply finds something to do: %s", applytest.PlanText(t, again.Plan))
	}
}

func TestARunThatOnlyRemovesADependencyDoesNotSayThatNothingChanged(t *testing.T) {
	h := watchedHost(t, applytest.Pkg("app", "1.0", "depends lib"), applytest.Pkg("lib", "1.0"))
	h.MustApply(t, applytest.WantsOf("app"))
	byHand(t, h, "purge", "app")
	if said := applytest.ReportText(t, h.MustApply(t, nil)); !strings.Contains(said, "1 left alone") || strings.Contains(said, "nothing changed") {
		t.Errorf("lib is removed, and the report says: %s", said)
	}
}

func TestAPackageIsRestoredInANewerVersionIfTheOldOneCannotBeInstalled(t *testing.T) {
	release := func(version string) []*fake.Package {
		needs := "depends common (= " + version + ")"
		return []*fake.Package{applytest.Pkg("common", version), applytest.Pkg("editor", version, needs), applytest.Pkg("logger", version, needs), applytest.Pkg("pager", version)}
	}
	h := watchedHost(t, append(release("1.0"), applytest.Pkg("syslog", "1.0", "conflicts logger"))...)
	byHand(t, h, "install", "common", "editor", "logger", "pager")
	s := applytest.WantsOf("syslog")
	for _, name := range []string{"editor", "pager"} {
		s.Leaves[0].Glyphs = append(s.Leaves[0].Glyphs, applytest.Glyph("apt", scrolls.Attrs{"name": name, "ensure": "absent"}))
	}
	h.MustApply(t, applytest.Leaves(s.Leaves[0].Glyphs))
	h.Machine.Archive = append(release("2.0"), applytest.Pkg("syslog", "1.0", "conflicts logger"))
	byHand(t, h, "install", "common")
	applytest.Says(t, destroy(t, h), "pager comes back in its original version 1.0, and the archive has 2.0")
	prints := h.Print(t)
	for name, version := range map[string]string{"editor": "2.0", "logger": "2.0", "pager": "1.0"} {
		applytest.Says(t, prints["package "+name], "installed "+version)
	}
}

func TestRollingBackAPackageRemovalRestoresItsFilesAccountsAndData(t *testing.T) {
	app := applytest.Pkg("app", "1.0", "depends lib").With(keeper...)
	app.Conffiles = map[string]string{"/etc/app.conf": "shipped\n", "/etc/app.example": "shipped\n"}
	used := func(t *testing.T) (*applytest.PkgHost, map[string]string) {
		h := watchedHost(t, app, applytest.Pkg("lib", "1.0").With(fake.GeneratesKey))
		h.MustApply(t, purged("app"))
		h.WriteFile(t, "/var/lib/app/rows", "1,2,3\n")
		h.WriteFile(t, "/etc/app.conf", "mine\n")
		if err := errors.Join(h.Machine.AddUser("later"), os.Remove(h.RootDir+"/etc/app.example")); err != nil {
			t.Fatal(err)
		}
		before := h.Print(t)
		applytest.Says(t, destroy(t, h), "/etc/app.d/key generated by the scripts of app", "/etc/lib.d/key generated by the scripts of lib")
		h.Content(t, "/var/lib/app/rows", "")
		return h, before
	}
	t.Run("with the same keys, accounts and data", func(t *testing.T) {
		h, before := used(t)
		applytest.Says(t, rollBack(t, h), "its data comes back: /var/lib/app")
		wantSame(t, h, before)
		destroy(t, h)
		for _, at := range []string{"/etc/app.d/key", "/etc/lib.d/key", "/var/lib/app/rows"} {
			h.Content(t, at, "")
		}
		h.Content(t, "/etc/passwd", "root:x:0:0::/root:/bin/sh\nlater:x:101:101::/nonexistent:/usr/sbin/nologin\n")
	})
	t.Run("over nothing that is in the place", func(t *testing.T) {
		h, _ := used(t)
		h.WriteFile(t, "/var/lib/app/rows", "new\n")
		h.WriteFile(t, "/etc/app.d/key", "new\n")
		applytest.Says(t, rollBack(t, h), "/var/lib/app does not come back", "/etc/app.d/key does not come back")
		h.Content(t, "/var/lib/app/rows", "new\n")
		h.Content(t, "/etc/app.d/key", "new\n")
	})
	t.Run("under a free number if another account has the old one", func(t *testing.T) {
		h, _ := used(t)
		if err := h.Machine.AddUser("squatter"); err != nil {
			t.Fatal(err)
		}
		rollBack(t, h)
		applytest.Says(t, h.ReadFile(t, "/etc/passwd"), "app:x:102:102:", "squatter:x:100:100:")
	})
	t.Run("without data whose backup was deleted", func(t *testing.T) {
		h, _ := used(t)
		h.DeleteBackups(t)
		applytest.Says(t, rollBack(t, h), "/var/lib/app does not come back, because its backup was deleted")
	})
	t.Run("and the rollback can fail", func(t *testing.T) {
		h, before := used(t)
		gone := h.Print(t)
		h.Machine.Deny = "no"
		if report, err := h.ApplyAs(context.Background(), apply.Options{Lineage: "run", Back: &revisions.Back{}}, nil); err != nil || !report.Partial() {
			t.Fatalf("the rollback did not fail in its leaf: %v", err)
		}
		wantSame(t, h, gone)
		h.Machine.Deny = ""
		if _, err := h.ApplyAs(context.Background(), apply.Options{Lineage: "run", Back: &revisions.Back{To: 1}}, nil); err != nil {
			t.Fatal(err)
		}
		wantSame(t, h, before)
	})
}

func TestAHalfConfiguredPackageDoesNotStopChangesThatNeedNoApt(t *testing.T) {
	h := watchedHost(t, applytest.Pkg("app", "1.0").With(keeper...), applytest.Pkg("other", "1.0"))
	note := func(text string) []*scrolls.Glyph { return []*scrolls.Glyph{applytest.FileGlyph("/etc/note", text)} }
	h.MustApply(t, applytest.Leaves(note("first"), applytest.WantsOf("app").Glyphs()))
	byHand(t, h, "install", "other")
	h.Machine.Packages["other"].Status = "half-configured"
	if err := h.Machine.Save(); err != nil {
		t.Fatal(err)
	}
	report, err := h.Apply(applytest.Leaves(note("second")), "run")
	if err != nil || !report.Partial() {
		t.Fatalf("the apply was not partial: %v", err)
	}
	applytest.Says(t, applytest.ReportText(t, report), "other (install ok half-configured)")
	h.Content(t, "/etc/note", "second")
	h.Content(t, "/etc/app.d/key", "key 1\n")
}

func TestDestroyDoesNotRestoreALineThatAManualPurgeRemoved(t *testing.T) {
	t.Parallel()
	for _, habit := range []fake.Habit{fake.Diverts, fake.WritesIndex, fake.TidiesLine} {
		t.Run(string(habit), func(t *testing.T) {
			h := watchedHost(t, applytest.Pkg("alder", "1.0").With(habit), applytest.Pkg("birch", "1.0").With(habit), applytest.Pkg("cedar", "1.0", "depends birch"))
			found := h.Print(t)
			h.MustApply(t, applytest.WantsOf("alder", "cedar"))
			byHand(t, h, "purge", "alder")
			h.MustApply(t, applytest.WantsOf("alder", "cedar"))
			destroy(t, h)
			wantSame(t, h, found)
		})
	}
}

func TestKeptDataIsListedUnderItsOwnHeadingInTextAndAsIrreversibleInJSON(t *testing.T) {
	h := watchedHost(t, applytest.Pkg("app", "1.0", "depends lib").With(keeper...), applytest.Pkg("lib", "1.0"))
	applytest.Says(t, h.MustApply(t, applytest.WantsOf("app")).Plan.ChangesJSON()[0].Reason, "also installs lib 1.0")
	h.WriteFile(t, "/var/lib/app/rows", "1,2,3\n")
	r := h.MustApply(t, nil)
	for _, text := range []string{applytest.PlanText(t, r.Plan), applytest.ReportText(t, r)} {
		applytest.Says(t, text, "Data that stays\n  /var/lib/app (")
		if strings.Count(text, "/var/lib/app") != 1 || strings.Contains(text, "be undone") {
			t.Errorf("the data is repeated, or called irreversible:\n%s", text)
		}
	}
	applytest.Says(t, strings.Join(r.Plan.ChangesJSON()[0].Irreversible, "\n"), "its data stays: /var/lib/app (", "); purge = true")
}
