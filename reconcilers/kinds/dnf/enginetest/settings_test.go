package enginetest

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"

	"golem/apply"
	"golem/reconcilers/host"
	"golem/reconcilers/system/libdnf"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/fakednf"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
)

const (
	lockFile = "/etc/dnf/plugins/versionlock.list"
	// lockOnSecond is the only lock that withLock knows.
	lockOnSecond = "shop-0:2.*"
)

// editReplies lets a test change each reply of the driver. It also gives the host the commands of fake.Programs.
func (h *rpmHost) editReplies(edit func(r libdnf.Request, reply *libdnf.Reply)) {
	programs := fake.Programs{Root: h.RootDir}
	h.Arrange = func(on *host.Host) {
		laws.Programs(on, func(c host.Command) (fake.Answer, bool, error) {
			if r, isDriver := libdnf.RequestOf(c); isDriver {
				reply, err := h.dnf.Serve(r)
				edit(r, &reply)
				return fake.Answer{Out: string(host.Encode(reply))}, true, err
			}
			if a, found, err := h.dnf.Run(c); found {
				return a, found, err
			}
			a, found := programs.Run(c.Argv...)
			return a, found, nil
		})
	}
}

// withLock makes lockOnSecond hold back the return of shop 1.0.
func (h *rpmHost) withLock() *rpmHost {
	h.WriteFile(h.t, lockFile, "")
	h.editReplies(func(r libdnf.Request, reply *libdnf.Reply) {
		locks, err := os.ReadFile(h.RootDir + lockFile)
		if err != nil {
			h.t.Fatalf("read the locks: %v", err)
		}
		for _, p := range slices.Concat(r.Returning, r.Erase) {
			if strings.Contains(string(locks), lockOnSecond) && strings.HasPrefix(p.NEVRA(), "shop-1.") {
				reply.Excluded = append(reply.Excluded, p.NEVRA())
			}
		}
	})
	return h
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

func (h *rpmHost) planText(s *scrolls.Scroll) string {
	p, _, err := h.Planned(s, "run")
	if err != nil {
		h.t.Fatalf("plan: %v", err)
	}
	return oneLine(applytest.PlanText(h.t, p))
}

func (h *rpmHost) reportText(r *apply.Report) string { return oneLine(applytest.ReportText(h.t, r)) }

func TestTheReportNamesTheVersionThatComesBackAfterItsLock(t *testing.T) {
	h := hostWith(t, "shop-1.0").withLock()
	found := h.print()
	h.MustApply(t, applytest.Once(dnfGlyph("shop", "2.0")))
	h.MustApply(t, applytest.Once(applytest.LineGlyph(lockFile, lockOnSecond), dnfGlyph("shop", "2.0")))
	applytest.Says(t, h.reportText(h.MustApply(t, nil)), "dnf restored shop 1.0-1.el9 and shop-libs 1.0-1.el9; removed shop-extra 1.0-1.el9.")
	h.want("after destroy", found)
}

func TestTheReportTellsWhatADeferredPlanCouldNot(t *testing.T) {
	lock := applytest.LineGlyph(lockFile, lockOnSecond)
	t.Run("an installation", func(t *testing.T) {
		h := hostWith(t).withLock()
		h.WriteFile(t, defaults, "mine\n")
		applytest.Says(t, h.reportText(h.MustApply(t, applytest.Once(lock, dnfGlyph("shop", "")))),
			"dnf installed shop 2.0-1.el9 and 3 other packages.", "golem imported the signing key", fakednf.Key.Fingerprint, "to "+defaults+".rpmorig.")
	})
	t.Run("an upgrade", func(t *testing.T) {
		h := hostWith(t, "shop-1.0").withLock()
		h.WriteFile(t, defaults, "mine\n")
		h.WriteFile(t, "/etc/shop/shop.conf", "mine, too\n")
		text := h.reportText(h.MustApply(t, applytest.Once(lock, dnfGlyph("shop", "2.0"))))
		applytest.Says(t, text, "changed shop 1.0-1.el9 → 2.0-1.el9", "rpm has moved your "+defaults+" to "+defaults+".rpmsave.")
		if strings.Contains(text, "shop.conf") {
			t.Errorf("the report names a file that stays: %s", text)
		}
	})
	t.Run("a leaf that is undone", func(t *testing.T) {
		h := hostWith(t).withLock()
		report, err := h.Apply(applytest.Once(lock, dnfGlyph("shop", ""), applytest.Command("fail", "run", "false")), "run")
		if err != nil || !report.Partial() || strings.Contains(h.reportText(report), "dnf installed") {
			t.Errorf("the error is %v, and the report %s", err, h.reportText(report))
		}
	})
}

func TestTheJournalLearnsThatALockHasOutlastedAChangeOfTheSettings(t *testing.T) {
	h := hostWith(t, "shop-1.0").withLock()
	found := h.print()
	h.MustApply(t, applytest.Once(dnfGlyph("shop", "2.0")))
	h.WriteFile(t, lockFile, lockOnSecond+"\n")
	h.MustApply(t, applytest.Once())
	h.WriteFile(t, lockFile, lockOnSecond+"\n# still needed\n")
	work := applytest.Once(applytest.FileGlyph("/etc/motd", "hello\n")) // a run without work writes no journal
	h.MustApply(t, work)
	clear(h.dnf.Requests)
	if h.MustApply(t, work); len(h.dnf.Requests) > 0 || !strings.Contains(h.print(), "shop-2.0") {
		t.Fatalf("golem has asked dnf for %v, and the host has\n%s", h.dnf.Requests, h.print())
	}
	h.WriteFile(t, lockFile, "")
	h.MustApply(t, applytest.Once())
	h.want("without the lock", found)
}

func TestDnfChoosesDuringTheRunOnlyAfterAChangeThatMayMatter(t *testing.T) {
	for _, c := range []struct {
		above   *scrolls.Glyph
		defers  bool
		because string
	}{
		{applytest.Command("setup", "run", "true"), true, "a command may do anything"},
		{applytest.LineGlyph(lockFile, lockOnSecond), true, "it is a lock"},
		{dnfGlyph("oldtool", ""), true, "the package brings a repository"},
		{dnfGlyph("toy-kernel", ""), false, "the package brings no settings"},
		{applytest.FileGlyph("/etc/motd", "hello\n"), false, "dnf does not read it"},
	} {
		h := hostWith(t)
		h.WriteFile(t, lockFile, "")
		h.editReplies(func(_ libdnf.Request, reply *libdnf.Reply) {
			if nevra := "oldtool-1.0-1.el9.noarch"; reply.Contents[nevra] != nil {
				reply.Contents[nevra] = append(reply.Contents[nevra], libdnf.File{Path: libdnf.RepositoryDir + "/old.repo"})
			}
		})
		want := "dnf:shop install version 2.0"
		if c.defers {
			want = "dnf:shop install version known during the run, after " + c.above.Kind
		}
		if text := h.planText(applytest.Leaves([]*scrolls.Glyph{c.above}, []*scrolls.Glyph{dnfGlyph("shop", "")})); !strings.Contains(text, want) {
			t.Errorf("below %s, the plan must say %q, because %s:\n%s", c.above.Key, want, c.because, text)
		}
	}
}

func TestAPlanReadsItsOwnRepositoryAndRefreshesOnce(t *testing.T) {
	const file, text = libdnf.RepositoryDir + "/vendor.repo", "[vendor]\n"
	h := hostWith(t)
	var refreshes []bool
	h.editReplies(func(r libdnf.Request, _ *libdnf.Reply) {
		if refreshes = append(refreshes, r.Repositories.Refresh); r.Repositories.Planned[file] != text {
			t.Errorf("dnf gets the repositories %q", r.Repositories.Planned)
		}
	})
	h.planText(applytest.Leaves([]*scrolls.Glyph{applytest.FileGlyph(file, text), dnfGlyph("oldtool", "")}, []*scrolls.Glyph{dnfGlyph("shop", "")}))
	if !slices.Equal(refreshes, []bool{true, false}) {
		t.Errorf("the questions refresh the metadata: %v", refreshes)
	}
}

func TestDefaultStreamsStayUntilTheirLastPackageGoes(t *testing.T) {
	h := hostWith(t)
	h.WriteFile(t, "/etc/dnf/modules.d/runtime.module", "[runtime]\nstate=\n")
	h.editReplies(func(r libdnf.Request, reply *libdnf.Reply) {
		if r.Verb == libdnf.Resolve { // the stream of shop needs one of which no package is installed
			reply.Streams = []libdnf.Stream{{Name: "runtime", Stream: "1", Packages: []string{"runtime"}}, {Name: "shop", Stream: "2", Packages: []string{"shop"}}}
		}
	})
	h.MustApply(t, applytest.Once(dnfGlyph("shop", ""), dnfGlyph("oldtool", "")))
	h.MustApply(t, applytest.Once(dnfGlyph("shop", "")))
	h.Content(t, "/etc/dnf/modules.d/shop.module", "[shop]\nname=shop\nstream=2\nprofiles=\nstate=enabled\n")
	h.Content(t, "/etc/dnf/modules.d/runtime.module", "[runtime]\nname=runtime\nstream=1\nprofiles=\nstate=enabled\n")
	h.MustApply(t, nil)
	h.Content(t, "/etc/dnf/modules.d/runtime.module", "[runtime]\nstate=\n")
	if _, err := os.Stat(h.RootDir + "/etc/dnf/modules.d/shop.module"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the file of the stream stays: %v", err)
	}
}
