package apt_test

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"golem/plan"
	theHost "golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
)

// lateHost is a host whose apt can read an archive in /srv/apt once the directory has an index. The archive has a newer tool
// than the host's own.
func lateHost(t *testing.T) *applytest.PkgHost {
	t.Helper()
	own := []*fake.Package{applytest.Pkg("lib", "1.0"), applytest.Pkg("tool", "1.0")}
	late := []*fake.Package{applytest.Pkg("tool", "2.0", "depends lib"), applytest.Pkg("far", "3.0")}
	h := applytest.AptHost(t, own)
	there := func(file string) bool { _, err := os.Stat(h.RootDir + file); return err == nil }
	const list = "/var/lib/apt/lists/_srv_apt_._Packages"
	if err := os.MkdirAll(h.RootDir+"/var/lib/apt/lists", 0o755); err != nil {
		t.Fatal(err)
	}
	h.Arrange = func(host *theHost.Host) {
		applytest.RunByApt(host, h.Machine)
		run := host.Exec
		host.Sleep = func(context.Context, time.Duration) error { return nil }
		host.Exec = func(ctx context.Context, c theHost.Command) (theHost.Output, error) {
			words := strings.Join(c.Argv, " ")
			if strings.Contains(words, "Dir::Etc::sourceparts=") && slices.Contains(c.Argv, "update") {
				const said = "E: The repository 'file:/srv/apt ./ Release' does not have a Release file."
				if !there("/srv/apt/Packages") {
					return theHost.Output{Stderr: []byte(said)}, &theHost.CommandError{Argv: c.Argv, Code: 100, Message: said, Err: errors.New("exit status 100")}
				}
				if strings.Contains(words, "Dir::State::lists=") { // the plan's own
					return theHost.Output{}, nil
				}
				return theHost.Output{}, os.WriteFile(h.RootDir+list, nil, 0o644)
			}
			if h.Machine.Archive = own; there(list) {
				h.Machine.Archive = slices.Concat(own, late)
			}
			return run(ctx, c)
		}
	}
	return h
}

func apts(names ...string) []*scrolls.Glyph {
	var all []*scrolls.Glyph
	for _, name := range names {
		all = append(all, applytest.Glyph("apt", scrolls.Attrs{"name": name}))
	}
	return all
}

// lateScroll makes the archive readable, brings it, and then some packages.
func lateScroll(names ...string) *scrolls.Scroll {
	return applytest.ScrollOf(applytest.LeafOf("a", append([]*scrolls.Glyph{applytest.FileGlyph("/srv/apt/Packages", "an index"), lateArchive()}, apts(names...)...)...))
}

func lateArchive() *scrolls.Glyph {
	return applytest.Glyph("repository", scrolls.Attrs{"name": "late", "url": "file:/srv/apt", "suites": []any{"./"}})
}

// TestPackagesAreInstalledFromARepositoryThatOnlyBecomesReadableDuringTheRun plans packages whose version only the apply can know.
func TestPackagesAreInstalledFromARepositoryThatOnlyBecomesReadableDuringTheRun(t *testing.T) {
	t.Parallel()
	h := lateHost(t)
	found := h.Print(t)
	scroll := lateScroll("tool", "far")
	gives := func(how string) {
		t.Helper()
		is := h.Print(t)
		if is["package tool"] != "install installed 2.0" || is["package far"] != "install installed 3.0" || is["package lib"] != "install installed 1.0 auto" {
			t.Errorf("%s gives %v", how, is)
		}
		if again := h.MustApply(t, scroll); len(again.Plan.Changes()) > 0 {
			t.Errorf("a second apply changes %s", applytest.Changes(again))
		}
		h.MustApply(t, nil)
		if diff := applytest.Compare(found, h.Print(t)); diff != "" {
			t.Errorf("destroy did not give the host back:\n%s", diff)
		}
	}
	report := h.MustApply(t, scroll)
	for _, says := range []string{"repository:late: file:/srv/apt ./; apt cannot read it before the run", "apt:tool: version known during the run, after repository:late", "apt:far: version known during the run, after repository:late"} {
		if !strings.Contains(applytest.Changes(report), says) {
			t.Errorf("the plan does not say %q:%s", says, applytest.Changes(report))
		}
	}
	gives("an apply")

	saved, err := h.Save(t, scroll, "run")
	if err != nil {
		t.Fatal(err)
	}
	if report, err := h.ApplySaved(saved); err != nil || report.Partial() {
		t.Fatalf("apply the saved plan: %v %+v", err, applytest.Failures(report))
	}
	gives("a saved plan")
}

// TestInstallingFailsDuringTheRunIfNoRepositoryTurnsOutToHaveThePackage finds that out in the apply, and undoes the leaf.
func TestInstallingFailsDuringTheRunIfNoRepositoryTurnsOutToHaveThePackage(t *testing.T) {
	t.Parallel()
	h := lateHost(t)
	found := h.Print(t)
	report, err := h.Apply(lateScroll("far", "nowhere"), "run")
	const why = "no archive has the package nowhere, and repository:late does not bring it"
	if all := applytest.Failures(report); err != nil || len(all) != 1 || !strings.Contains(all[0].Cause, why) {
		t.Errorf("it fails with %v %+v", err, all)
	}
	if diff := applytest.Compare(found, h.Print(t)); diff != "" {
		t.Errorf("the leaf was not undone:\n%s", diff)
	}
}

// TestAPackageIsNotInstalledFromAnotherArchiveIfItsOwnIsUnreadable has an archive that stays unreadable. Another one has an older version.
func TestAPackageIsNotInstalledFromAnotherArchiveIfItsOwnIsUnreadable(t *testing.T) {
	t.Parallel()
	h := lateHost(t)
	report, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("a", applytest.FileGlyph("/etc/before", "x")), applytest.LeafOf("b", lateArchive()), applytest.LeafOf("c", apts("tool")...)), "run")
	all := applytest.Failures(report)
	if err != nil || len(all) != 2 || !strings.Contains(all[0].Message, "does not have a Release file") || !strings.Contains(all[1].Message, "repository:late is not set up") {
		t.Errorf("it fails with %v %+v", err, all)
	}
	if is := h.Print(t); is["/etc/before"] != "x" || is["package tool"] != "" {
		t.Errorf("it leaves %v", is)
	}
}

// TestThePlanFailsIfNoEarlierStepCanMakeAPackageAvailable has a package before the archive, and an archive that nothing makes readable.
func TestThePlanFailsIfNoEarlierStepCanMakeAPackageAvailable(t *testing.T) {
	t.Parallel()
	h := lateHost(t)
	before := applytest.ScrollOf(applytest.LeafOf("a", append(apts("far"), lateScroll("tool").Glyphs()...)...))
	alone := applytest.ScrollOf(applytest.LeafOf("a", append([]*scrolls.Glyph{lateArchive()}, apts("far")...)...))
	for says, scroll := range map[string]*scrolls.Scroll{"know far": before, "does not have a Release file": alone} {
		if _, _, err := h.PlannedAs(plan.Input{Scroll: scroll, Lineage: "run"}); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("the plan does not say %q: %v", says, err)
		}
	}
}

// TestAPackageFromAnUnreadableRepositoryDoesNotStopUnrelatedChanges has a package that no other archive knows, so that it looks like a typo.
func TestAPackageFromAnUnreadableRepositoryDoesNotStopUnrelatedChanges(t *testing.T) {
	t.Parallel()
	h := lateHost(t)
	vendor := applytest.LeafOf("vendor", append([]*scrolls.Glyph{lateArchive()}, apts("far")...)...)
	report, err := h.Apply(applytest.ScrollOf(vendor, applytest.LeafOf("base", applytest.FileGlyph("/etc/after", "x"))), "run")
	if err != nil {
		t.Fatal(err)
	}
	applytest.Says(t, applytest.ReportText(t, report), "vendor: not planned", "does not have a Release file", "far may come from repository:late, which cannot be read")
	h.Content(t, "/etc/after", "x")
}
