package enginetest

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"golem/apply"
	"golem/e2e/steady"
	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
)

// A shopHost runs web.service. Its program "site" succeeds while /etc/db and /etc/app have the same password, and its
// program "crash" makes web.service fail once.
type shopHost struct {
	*applytest.UnitHost
	t     *testing.T
	calls []string
}

func newShopHost(t *testing.T) *shopHost {
	h := &shopHost{UnitHost: applytest.NewUnitHost(t), t: t}
	h.WriteFile(t, "/etc/passwd", "root:x:0:0::/root:/bin/sh\n")
	h.WriteFile(t, "/etc/pam.d/login", "# empty\n")
	h.WriteFile(t, "/bin/sh", "sh")
	if err := os.Chmod(h.RootDir+"/bin/sh", 0o755); err != nil {
		t.Fatal(err)
	}
	h.Ctl("enable", "web.service")
	h.Ctl("start", "web.service")
	arrange := h.Arrange
	h.Arrange = func(opened *host.Host) {
		arrange(opened)
		var one sync.Mutex
		exec := opened.Exec
		opened.Exec = func(ctx context.Context, c host.Command) (host.Output, error) {
			one.Lock()
			defer one.Unlock()
			h.calls = append(h.calls, c.Argv[0])
			switch {
			case c.Argv[0] == "crash":
				h.WriteFile(t, applytest.LibUnits+"web.service", applytest.UnitFiles["fail.service"])
				h.Ctl("daemon-reload")
				h.Run("systemctl", "restart", "web.service")
				h.WriteFile(t, applytest.LibUnits+"web.service", applytest.UnitFiles["web.service"])
				h.Ctl("daemon-reload")
			case c.Argv[0] != "site":
				return exec(ctx, c)
			case !h.siteWorks():
				return host.Output{}, errors.New("password authentication failed")
			}
			return host.Output{}, nil
		}
	}
	return h
}

func (h *shopHost) siteWorks() bool { return h.ReadFile(h.t, "/etc/db") == h.ReadFile(h.t, "/etc/app") }

// run applies a scroll, and compares the outcomes of its leaves and the checks that are worse.
func (h *shopHost) run(s *scrolls.Scroll, outcomes string, worse ...string) *apply.Report {
	h.t.Helper()
	r, err := h.Apply(s, "run")
	if err != nil {
		h.t.Fatal(err)
	}
	isAsWanted := slices.EqualFunc(r.Worse, worse, func(f checks.Failure, want string) bool { return f.Check == want })
	if applytest.OutcomesOf(r) != outcomes || !isAsWanted {
		h.t.Fatalf("got %s and %v, want %s and %v:\n%s", applytest.OutcomesOf(r), r.Worse, outcomes, worse, applytest.ReportText(h.t, r))
	}
	if len(worse) > 0 && (!r.Partial() || !r.HostRun().IsDamaged()) {
		h.t.Fatal("a worse host counts as done")
	}
	h.CheckJournal(h.t)
	return r
}

func onWorse(value string, leaves ...*scrolls.Leaf) *scrolls.Scroll {
	s, policy := applytest.ScrollOf(leaves...), scrolls.BuiltinPolicy
	policy.OnWorse = value
	s.Policies[""] = policy
	for _, leaf := range leaves {
		leaf.Policy.OnWorse = value
	}
	return s
}

func noShell() *scrolls.Leaf {
	return applytest.LeafOf("shell", applytest.Glyph("file", scrolls.Attrs{"path": "/bin/sh", "ensure": "absent"}))
}

func motdLeaf() *scrolls.Leaf {
	return applytest.LeafOf("motd", applytest.FileGlyph("/etc/motd", "hi\n"))
}

// shop gives the database and the application a password. more are further glyphs of the application.
func shop(policy, password string, more ...*scrolls.Glyph) *scrolls.Scroll {
	app := applytest.LeafOf("app", append([]*scrolls.Glyph{applytest.FileGlyph("/etc/app", password)}, more...)...)
	app.Checks, app.Policy.Retry.MaxAttempts = []*scrolls.Glyph{applytest.CommandCheck("site")}, 1
	return onWorse(policy, applytest.LeafOf("db", applytest.FileGlyph("/etc/db", password)), app)
}

func brokenRelease() *scrolls.Glyph { return applytest.Service("fail.service", "state", "running") }

const siteCheck = "scroll run, leaf app: check command"

func TestALeafThatMadeAllChangesFailsForABuiltInCheck(t *testing.T) {
	h := newShopHost(t)
	h.run(onWorse("", motdLeaf()), "motd settled")
	r := h.run(onWorse("", noShell(), motdLeaf()), "shell rolled_back, motd settled")
	applytest.Says(t, applytest.ReportText(t, r), "logins: ", "ignore_checks")
	h.Content(t, "/bin/sh", "sh")

	kept := noShell()
	kept.Policy.OnExhaust = "keep"
	h.run(onWorse("", kept, motdLeaf()), "shell kept, motd settled", "logins")
}

func TestWithoutOnWorseRollbackNoLeafIsRolledBackForAnother(t *testing.T) {
	for _, policy := range []string{"", "report"} {
		h := newShopHost(t)
		r := h.run(onWorse(policy, noShell(), motdLeaf()), "shell settled, motd settled", "logins")
		applytest.Says(t, "^"+applytest.ReportText(t, r), "^The host is worse", "shell and motd stay", "golem destroy --name run")

		h = newShopHost(t)
		h.run(shop(policy, "old"), "db settled, app settled")
		r = h.run(shop(policy, "new", brokenRelease()), "db settled, app rolled_back", siteCheck)
		applytest.Says(t, applytest.ReportText(t, r), "password authentication failed", "golem rollback --name run --to 1")
		h.Content(t, "/etc/db", "new")
	}
}

func TestTheOnlyLeafThatChangedFailsForAnotherLeafsCheck(t *testing.T) {
	for _, ignored := range []string{"", "logins"} {
		h, s := newShopHost(t), shop("", "old")
		policy := s.Policies[""]
		policy.IgnoreChecks = ignored
		s.Policies[""] = policy
		h.run(s, "db settled, app settled")
		s.Leaves[0] = applytest.LeafOf("db", applytest.FileGlyph("/etc/db", "new"))
		applytest.Says(t, applytest.ReportText(t, h.run(s, "db rolled_back, app settled")), siteCheck, `add "check:app" to ignore_checks`)
		h.Content(t, "/etc/db", "old")

		policy.IgnoreChecks = "check:app"
		s.Policies[""] = policy
		h.run(s, "db settled, app settled")
	}
}

func TestACheckThatChangesOrLeavesTheScrollDoesNotCount(t *testing.T) {
	changed := applytest.CommandCheck("site")
	changed.Attrs["timeout"] = "9s"
	for _, now := range [][]*scrolls.Glyph{nil, {changed}} {
		h, s := newShopHost(t), shop("", "old")
		h.run(s, "db settled, app settled")
		s.Leaves[0], s.Leaves[1].Checks = applytest.LeafOf("db", applytest.FileGlyph("/etc/db", "new")), now
		h.run(s, "db settled, app settled")
	}
}

func TestTheOldCheckOfARolledBackLeafCounts(t *testing.T) {
	h := newShopHost(t)
	h.run(shop("", "old"), "db settled, app settled")
	s := shop("", "new", brokenRelease())
	s.Leaves[1].Checks[0].Attrs["timeout"] = "9s"
	h.run(s, "db settled, app rolled_back", siteCheck)
}

func TestNoRollbackIsAdvisedForARepair(t *testing.T) {
	h, s := newShopHost(t), shop("report", "old")
	h.run(s, "db settled, app settled")
	s.Leaves[0] = applytest.LeafOf("db", applytest.FileGlyph("/etc/db", "new"))
	h.run(s, "db settled, app settled", siteCheck)
	h.WriteFile(t, "/etc/db", "old")
	text := applytest.ReportText(t, h.run(s, "db settled, app settled", siteCheck))
	if strings.Contains(text, "golem rollback") || !strings.Contains(text, "undoes no repair") {
		t.Error(text)
	}
}

func TestACheckThatAlreadyFailedDoesNotFailTheRun(t *testing.T) {
	h, s := newShopHost(t), shop("rollback", "old")
	h.run(s, "db settled, app settled")
	s.Leaves[0] = applytest.LeafOf("db", applytest.FileGlyph("/etc/db", "new"))
	h.run(onWorse("ignore", append(s.Leaves, noShell())...), "db settled, app settled, shell settled")
	h.run(onWorse("rollback", append(s.Leaves, noShell(), motdLeaf())...), "db settled, app settled, shell settled, motd settled")
}

func TestAnIgnoredCheckAndAnAnnouncedStopDoNotCount(t *testing.T) {
	s := onWorse("", noShell())
	s.Policies[""] = scrolls.Policy{IgnoreChecks: "log*"}
	newShopHost(t).run(s, "shell settled")
	newShopHost(t).run(onWorse("", applytest.LeafOf("web", applytest.Service("web", "enabled", false))), "web settled")
	if r := newShopHost(t).run(onWorse("", applytest.LeafOf("web", applytest.Service("web", "state", "stopped"))), "web settled"); strings.Contains(strings.Join(r.Notes, ""), "web") {
		t.Errorf("the stop is news: %q", r.Notes)
	}
}

func TestDisablingAProcessDoesNotMakeTheHostWorse(t *testing.T) {
	steady.NeedRoot(t, "own a unit file")
	h := newShopHost(t)
	for _, enabled := range []bool{true, false} {
		h.MustApply(t, onWorse("", applytest.LeafOf("job", applytest.Glyph("process", scrolls.Attrs{"name": "job", "command": []any{"/bin/sh"}, "enabled": enabled}))))
	}
}

func TestARunWithNothingToDoRunsNoHealthChecks(t *testing.T) {
	h := newShopHost(t)
	h.run(shop("rollback", "old"), "db settled, app settled")
	h.calls = nil
	h.run(shop("rollback", "old"), "db settled, app settled")
	if len(h.calls) > 0 {
		t.Errorf("it ran %q", h.calls)
	}
}

func TestADestroyOnlyReportsAWorseHost(t *testing.T) {
	h := newShopHost(t)
	h.run(onWorse("rollback", applytest.LeafOf("zsh", applytest.Glyph("file", scrolls.Attrs{"path": "/bin/zsh", "content": "z", "mode": "0755"}))), "zsh settled")
	h.WriteFile(t, "/etc/passwd", "root:x:0:0::/root:/bin/zsh\n")
	h.run(nil, "zsh settled, (last wave) settled", "logins")
}

func TestAUnitThatFailedIsStartedAfterARollback(t *testing.T) {
	for _, policy := range []string{"", "rollback"} {
		h := newShopHost(t)
		r := h.run(onWorse(policy, applytest.LeafOf("job", applytest.Command("job", "run", "crash"))), "job rolled_back")
		applytest.Says(t, applytest.ReportText(t, r), "unit:web.service", "Started again after the rollback: web.service", "has no undo")
		h.Is("web.service", "active")
	}
}

func TestAUnitThatIsNotEnabledCountsOnlyIfTheRunHasRestartedIt(t *testing.T) {
	for trigger, worse := range map[string][]string{"/etc/motd": {"unit:web.service"}, "/etc/app": nil} {
		h := newShopHost(t)
		h.Ctl("disable", "web.service")
		web := applytest.LeafOf("web", applytest.FileGlyph("/etc/app", ""), applytest.Service("web", "restart_on", []any{trigger}))
		h.run(onWorse("report", web), "web settled")
		job := applytest.LeafOf("job", applytest.Command("job", "run", "crash"))
		h.run(onWorse("report", motdLeaf(), web, job), "motd settled, web settled, job settled", worse...)
	}
}

func TestOnWorseRollbackUndoesTheWholeRunEachTime(t *testing.T) {
	h, s := newShopHost(t), shop("rollback", "old")
	s.Leaves[1].Checks = nil
	h.run(s, "db settled, app settled")
	h.run(shop("rollback", "old"), "db settled, app settled") // a check that is added alone makes no revision
	for range 2 {
		o := apply.Options{Scroll: shop("rollback", "new", brokenRelease()), Lineage: "run", Unattended: true}
		o.Run.Command, o.Run.Digest = "apply", "same"
		r, err := h.ApplyAs(t.Context(), o, nil)
		if err != nil || r.Outcome != apply.RolledBack || r.HostRun().IsDamaged() {
			t.Fatalf("%v %+v", err, r.HostRun())
		}
		applytest.Says(t, applytest.ReportText(t, r), "so golem undid it", siteCheck)
		h.Content(t, "/etc/db", "old")
	}
	if r := h.run(shop("rollback", "old"), "db settled, app settled"); !r.Plan.Empty() {
		t.Errorf("the journal is not as before:\n%s", applytest.PlanText(t, r.Plan))
	}
}

func TestTheRollbackOfARunNamesTheLoginsThatAreOpenAgain(t *testing.T) {
	h := newShopHost(t)
	h.WriteFile(t, "/root/.ssh/authorized_keys", "leaver\n")
	r := h.run(onWorse("rollback", applytest.LeafOf("keys", applytest.FileGlyph("/root/.ssh/authorized_keys", "admin\n")), noShell()), "keys rolled_back, shell rolled_back")
	applytest.Says(t, strings.Join(r.Notes, " "), "open again as before the run: file:/root/.ssh/authorized_keys")
}

func TestAFailedRollbackIsReportedAsIncompleteAndBlocksNoOtherRun(t *testing.T) {
	h := newShopHost(t)
	isStuck := func(_, path string) error {
		if _, err := os.Stat(h.RootDir + "/etc/motd"); err == nil && path == "/etc/motd" && h.Revision(t, "run") > 0 {
			return os.ErrPermission
		}
		return nil
	}
	r, err := h.ApplyWith(onWorse("rollback", motdLeaf(), noShell()), "run", isStuck)
	if err != nil || r.UndoComplete {
		t.Fatalf("%v, undo_complete is %t", err, r.UndoComplete)
	}
	applytest.Says(t, applytest.ReportText(t, r), "not undone", "Not rolled back")
	h.Content(t, "/bin/sh", "sh")
	if r, err := h.ApplyWith(applytest.ScrollOf(applytest.LeafOf("mend", applytest.FileGlyph("/etc/mend", "x"))), "other", isStuck); err != nil || r.Partial() {
		t.Fatalf("another scroll: %v", err)
	}
	h.run(onWorse("rollback"), "")
	h.Content(t, "/etc/motd", "")
}

// After each kill, either golem recover or the next apply of the same scroll has to leave the site working.
func TestANewPasswordBesideABrokenReleaseLeavesTheSiteWorkingAfterAKillAtAnyStep(t *testing.T) {
	for n, died := 2, true; died; n++ {
		h := newShopHost(t)
		h.run(shop("rollback", "old"), "db settled, app settled")
		bad, left := shop("rollback", "new", brokenRelease()), n/2
		var err error
		func() {
			defer func() {
				why := recover()
				if _, died = why.(applytest.Death); why != nil && !died {
					panic(why)
				}
			}()
			_, err = h.ApplyWith(bad, "run", func(op, _ string) error {
				left--
				if left == 0 {
					panic(applytest.Death{At: op})
				}
				return nil
			})
		}()
		if err == nil && n%2 == 0 {
			err = h.On(nil, func(o apply.Options) error { _, err := apply.Recover(t.Context(), o); return err })
		} else if err == nil {
			_, err = h.Apply(bad, "run")
		}
		if err != nil || !h.siteWorks() || h.Snapshot(t).Pending != nil {
			t.Fatalf("killed at %d: %v; the site works: %t", n/2, err, h.siteWorks())
		}
		h.CheckJournal(t)
	}
}

func TestAnAutomaticRollbackDoesNotCountACommandWithoutAnUndo(t *testing.T) {
	h := newShopHost(t)
	h.WriteFile(t, "/etc/db", "password")
	h.WriteFile(t, "/etc/app", "password")
	if _, err := h.Unconfirmed(applytest.ScrollOf(motdLeaf(), applytest.LeafOf("job", applytest.Command("job", "run", "site"))), nil); err != nil {
		t.Fatal(err)
	}
	back, err := h.TakenBack(nil)
	if err != nil {
		t.Fatal(err)
	}
	applytest.Says(t, back.Sentence(), "1 of its glyphs is as it was", "Not undone: command:job")
}
