package enginetest

import (
	"errors"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"golem/apply"
	"golem/e2e/steady"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
)

func modeOnly(path, mode string) *scrolls.Glyph {
	return applytest.Glyph("file", scrolls.Attrs{"path": path, "mode": mode})
}

// A file without content gets its mode and nothing else. What others write to it stays, whichever way the mode goes back.
func TestAFileWithoutContentOnlyHasItsModeSetAndRestored(t *testing.T) {
	h := applytest.HostWith(t, map[string]string{"/etc/crontab": "found\n", "/etc/other": ""})
	s := func(more ...*scrolls.Glyph) *scrolls.Scroll {
		return applytest.ScrollOf(applytest.LeafOf("one", append([]*scrolls.Glyph{modeOnly("/etc/crontab", "0600")}, more...)...))
	}
	mode := func(want os.FileMode) {
		t.Helper()
		st, err := os.Stat(h.RootDir + "/etc/crontab")
		if err != nil || st.Mode().Perm() != want {
			t.Fatalf("the mode is %v, want %v: %v", st.Mode(), want, err)
		}
	}
	report, err := h.ApplyWith(s(applytest.FileGlyph("/etc/other", "x")), "run", func(op, at string) error {
		if op != "rename" || at != "/etc/other" {
			return nil
		}
		return errors.Join(unix.ENOSPC, os.WriteFile(h.RootDir+"/etc/crontab", []byte("written meanwhile\n"), 0o600))
	})
	if err != nil || report.Outcome != apply.RolledBack {
		t.Fatalf("%v: %+v", err, applytest.Failures(report))
	}
	mode(0o644)
	h.Content(t, "/etc/crontab", "written meanwhile\n")
	h.MustApply(t, s())
	mode(0o600)
	h.WriteFile(t, "/etc/crontab", "edited\n")
	if r := h.MustApply(t, s()); !r.Plan.Empty() {
		t.Errorf("somebody's edit is undone: %s", applytest.Changes(r))
	}
	if err := os.Chmod(h.RootDir+"/etc/crontab", 0o640); err != nil {
		t.Fatal(err)
	}
	h.MustApply(t, s())
	mode(0o600)
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", modeOnly("/etc/crontab", "0600")), applytest.LeafOf("two", applytest.LineGlyph("/etc/crontab", "golem's"))))
	h.Content(t, "/etc/crontab", "edited\ngolem's\n")
	h.MustApply(t, nil)
	mode(0o644)
	h.Content(t, "/etc/crontab", "edited\n")
}

// From a whole file to its mode alone, and back: each version leaves what it alone would, and destroy gives the host back.
func TestAFileCanSwitchBetweenManagedContentAndModeOnly(t *testing.T) {
	h := applytest.HostWith(t, map[string]string{"/etc/f": "found\n"})
	was := h.Fingerprint(t, true)
	whole, part := applytest.ScrollOf(applytest.LeafOf("one", applytest.Glyph("file", scrolls.Attrs{"path": "/etc/f", "content": "whole", "mode": "0600"}))), applytest.ScrollOf(applytest.LeafOf("one", modeOnly("/etc/f", "0600")))
	h.MustApply(t, whole)
	h.MustApply(t, part)
	h.Content(t, "/etc/f", "found\n")
	h.MustApply(t, whole)
	h.Content(t, "/etc/f", "whole")
	h.MustApply(t, nil)
	if diff := applytest.Compare(was, h.Fingerprint(t, true)); diff != "" {
		t.Error(diff)
	}
	h.MustApply(t, part)
	h.MustApply(t, whole)
	h.MustApply(t, nil)
	if diff := applytest.Compare(was, h.Fingerprint(t, true)); diff != "" {
		t.Error(diff)
	}
}

// A file that a package of the same run brings gets its mode in that run. One that nobody brings is a mistake in the plan.
func TestTheModeOfAFileThatAPackageBrings(t *testing.T) {
	h := applytest.AptHost(t, []*fake.Package{{Name: "tool", Version: "1.0", Arch: "all", Conffiles: map[string]string{"/etc/tool.conf": "shipped\n", "/etc/tool.d/default": "on\n"}}})
	s := applytest.ScrollOf(applytest.LeafOf("one", applytest.Glyph("apt", scrolls.Attrs{"name": "tool"}), modeOnly("/etc/tool.conf", "0600"),
		applytest.Glyph("file", scrolls.Attrs{"path": "/etc/tool.d/default", "ensure": "absent"})))
	p, _, err := h.Planned(s, "run")
	if err != nil {
		t.Fatal(err)
	}
	applytest.Says(t, applytest.PlanText(t, p), "mode 0600, once a package has put the file there\n", "removed if a package installs it\n")
	applytest.Says(t, verbosePlan(t, p), "there; apt:tool may bring the file", "installs it; apt:tool may bring the file")
	h.MustApply(t, s)
	if st, err := os.Stat(h.RootDir + "/etc/tool.conf"); err != nil || st.Mode().Perm() != 0o600 {
		t.Errorf("%v %v", st, err)
	}
	h.Content(t, "/etc/tool.d/default", "")
	if r := h.MustApply(t, s); !r.Plan.Empty() {
		t.Errorf("there is more to do: %s", applytest.Changes(r))
	}
	h.MustApply(t, nil)
	h.Content(t, "/etc/tool.conf", "")
	if _, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("one", modeOnly("/etc/none", "0600"))), "run"); err == nil || !strings.Contains(err.Error(), "no file /etc/none") {
		t.Errorf("it says %v", err)
	}
}

// A file may belong to a user that a package of the same run makes. Without such a package the name is a mistake.
func TestAPackageOfTheRunMayBringTheOwnerOfAFile(t *testing.T) {
	steady.NeedRoot(t, "give files to others")
	h := applytest.AptHost(t, []*fake.Package{applytest.Pkg("madeup-server", "1.0"), applytest.Pkg("other", "1.0")})
	owned := applytest.Glyph("file", scrolls.Attrs{"path": "/etc/madeup.conf", "content": "", "owner": "madeup"})
	apt := func(name string) *scrolls.Glyph { return applytest.Glyph("apt", scrolls.Attrs{"name": name}) }
	p, _, err := h.Planned(applytest.ScrollOf(applytest.LeafOf("one", apt("other"), apt("madeup-server"), owned)), "run")
	if err != nil {
		t.Fatal(err)
	}
	applytest.Says(t, applytest.PlanText(t, p), "owner madeup (comes with apt:madeup-server)")
	if _, _, err := h.Planned(applytest.ScrollOf(applytest.LeafOf("one", owned, apt("madeup-server"))), "run"); err == nil || !strings.Contains(err.Error(), "madeup") {
		t.Errorf("before the package: %v", err)
	}
}

// A package that is kept current gets each new version, and its first one back in the end.
func TestLatestKeepsAPackageCurrent(t *testing.T) {
	h := applytest.AptHost(t, []*fake.Package{applytest.Pkg("tool", "1.0")}, "tool=1.0!")
	h.Machine.Next = []*fake.Package{applytest.Pkg("tool", "1.0"), applytest.Pkg("tool", "1.1")}
	s := applytest.ScrollOf(applytest.LeafOf("one", applytest.Glyph("apt", scrolls.Attrs{"name": "tool", "version": "latest"})))
	is := func(want string) {
		t.Helper()
		if got := h.Machine.Packages["tool"].Version; got != want {
			t.Errorf("it is at %s, want %s", got, want)
		}
	}
	h.MustApply(t, s)
	is("1.1")
	if r := h.MustApply(t, s); !r.Plan.Empty() {
		t.Errorf("there is more to do: %s", applytest.Changes(r))
	}
	h.MustApply(t, nil)
	is("1.0")
}

// A process restarts when what it reads changes, once, and not when it starts with it.
func TestAProcessRestartsOnceWhenItsFilesChange(t *testing.T) {
	steady.NeedRoot(t, "give files to others")
	h := applytest.NewUnitHost(t)
	was := h.Print()
	own := func(attrs ...any) *scrolls.Glyph {
		a := scrolls.Attrs{"name": "own", "command": []any{"/fake/run", "x"}, "restart_on": []any{"file:/etc/own.conf"}}
		for i := 0; i < len(attrs); i += 2 {
			a[attrs[i].(string)] = attrs[i+1]
		}
		return applytest.Glyph("process", a)
	}
	restarts := func() int { return h.Called("restart", "own.service") }
	h.Declare(applytest.FileGlyph("/etc/own.conf", "1"), own())
	h.Is("own.service", "active")
	if restarts() != 0 {
		t.Error("it was restarted when it had just started")
	}
	r := h.Declare(applytest.FileGlyph("/etc/own.conf", "2"), own())
	applytest.Says(t, applytest.PlanText(t, r.Plan), "restart  own.service  file:/etc/own.conf changes")
	if restarts() != 1 {
		t.Errorf("it was restarted %d times", restarts())
	}
	h.Declare(applytest.FileGlyph("/etc/own.conf", "3"), own("command", []any{"/fake/run", "y"}))
	if restarts() != 2 {
		t.Errorf("a new command and a new file restart it %d times", restarts()-1)
	}
	h.Declare(applytest.FileGlyph("/etc/own.conf", "4"), own("command", []any{"/fake/run", "y"}, "state", "stopped"))
	h.Is("own.service", "inactive")
	h.Declare()
	h.Same("undeclared", was)
}
