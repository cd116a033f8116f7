package enginetest

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golem/apply"
	"golem/plan"
	"golem/plan/unchanged"
	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
	"golem/state"
)

// openHost opens the host for one more run.
func openHost(h *applytest.TempHost, t applytest.Tester) *host.Host {
	own, err := host.OpenHost(h.RootDir)
	if err != nil {
		t.Fatal(err)
	}
	h.Arrange(own)
	return own
}

// remember applies a scroll that is in force, and returns what tells whether a later run would remember that there was nothing to do.
func remember(h *applytest.TempHost, t applytest.Tester, s *scrolls.Scroll) (recalls func() bool) {
	time.Sleep(30 * time.Millisecond) // what changed just now is not remembered
	own := openHost(h, t)
	defer own.Close()
	own.Trace = &host.Trace{}
	m := unchanged.Memory{Began: time.Now(), Journal: filepath.Join(h.Dir, "journal/planroom.db"), Host: own}
	journal, err := state.Open(m.Journal, state.Options{Root: h.RootDir})
	if err != nil {
		t.Fatal(err)
	}
	report, err := apply.Run(context.Background(), apply.Options{
		Journal: journal, Host: own, HostName: "law", Scroll: s, Lineage: "run", Approve: func(*plan.Plan) (bool, error) { return false, nil },
	})
	if err = errors.Join(err, journal.Close()); err != nil {
		t.Fatal(err)
	}
	text, ok := report.Plan.Nothing()
	if !ok {
		t.Fatalf("a plan with nothing to do cannot be remembered:\n%s", applytest.PlanText(t, report.Plan))
	}
	m.Plan = text
	file := filepath.Join(h.Dir, "journal/planroom.db.unchanged/law")
	if err := m.Save(file); err != nil {
		t.Fatalf("not remembered: %v", err)
	}
	return func() bool {
		own := openHost(h, t)
		defer own.Close()
		text, _ := unchanged.Recall(context.Background(), file, m.Key, m.Journal, own)
		return text != nil
	}
}

// TestThePlanCacheDetectsChangedUnitsPackagesAndUsers of units, packages and users, which no file of the scroll tells.
func TestThePlanCacheDetectsChangedUnitsPackagesAndUsers(t *testing.T) {
	t.Parallel()
	type edit struct {
		what string
		does func() error
	}
	notices := func(t *testing.T, h *applytest.TempHost, s *scrolls.Scroll, edits ...edit) {
		t.Helper()
		for _, e := range edits {
			h.MustApply(t, s)
			recalls := remember(h, t, s)
			if !recalls() {
				t.Fatalf("before %s: nothing changed, and nothing is remembered", e.what)
			}
			if err := e.does(); err != nil {
				t.Fatal(err)
			}
			remembers := recalls()
			if report := h.MustApply(t, s); remembers && !report.Plan.Empty() {
				t.Errorf("%s: golem remembers that there is nothing to do, and there is:\n%s", e.what, applytest.PlanText(t, report.Plan))
			}
		}
	}
	t.Run("units", func(t *testing.T) {
		h := applytest.NewUnitHost(t)
		s := applytest.ScrollOf(applytest.LeafOf("units", applytest.Glyph("service", scrolls.Attrs{"unit": "web.service", "state": "running", "enabled": true})))
		ctl := func(args ...string) func() error { return func() error { h.Ctl(args...); return nil } }
		notices(t, h.TempHost, s,
			edit{"a unit stops", ctl("stop", "web.service")},
			edit{"a unit is disabled", ctl("disable", "web.service")},
			edit{"a link is removed", func() error { return os.RemoveAll(h.RootDir + "/etc/systemd/system/multi-user.target.wants") }},
			edit{"another unit starts", ctl("start", "plain.service")})
	})
	t.Run("packages", func(t *testing.T) {
		h := applytest.NewPkgHost(t)
		t.Cleanup(h.Remove)
		h.Machine.Archive = []*fake.Package{{Name: "web", Version: "1.0", Arch: "all", Depends: "lib"}, {Name: "lib", Version: "1.0", Arch: "all"}, {Name: "other", Version: "1.0", Arch: "all"}}
		s := applytest.ScrollOf(applytest.LeafOf("packages", applytest.Glyph("apt", scrolls.Attrs{"name": "web"})))
		run := func(argv ...string) func() error {
			return func() error { _, err := h.Machine.Run(argv, ""); return err }
		}
		notices(t, h.TempHost, s,
			edit{"a package is removed", run("apt-get", "remove", "web")},
			edit{"a dependency is marked", run("apt-mark", "manual", "lib")},
			edit{"another package is installed", run("apt-get", "install", "other")})
	})
	t.Run("users", func(t *testing.T) {
		if os.Geteuid() != 0 {
			t.Skip("only root gives files to others")
		}
		h := applytest.NewUserHost(t)
		t.Cleanup(h.Remove)
		s := applytest.ScrollOf(applytest.LeafOf("users", applytest.Glyph("group", scrolls.Attrs{"name": "crew"}), applytest.Glyph("user", scrolls.Attrs{"name": "ada", "shell": "/bin/sh"})))
		run := func(argv ...string) func() error {
			return func() error { _, _, err := h.Accounts.Run(argv...); return err }
		}
		notices(t, h.TempHost, s,
			edit{"a user has another shell", run("usermod", "--shell", "/bin/false", "ada")},
			edit{"a group is there", run("groupadd", "--gid", "777", "other")},
			edit{"a user is gone", run("userdel", "ada")})
	})
}
