package enginetest

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golem/apply"
	"golem/apply/revisions"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

func systemUser(home, comment string) *scrolls.Glyph {
	return applytest.Glyph("user", scrolls.Attrs{"name": "app", "system": true, "home": home, "comment": comment})
}

func appLeaf(glyphs ...*scrolls.Glyph) *scrolls.Scroll {
	return applytest.ScrollOf(applytest.LeafOf("app", glyphs...))
}

func TestARunThatChangesAHomeAlsoChangesItsUser(t *testing.T) {
	for name, inHome := range map[string]func() *scrolls.Glyph{
		"the directory": func() *scrolls.Glyph {
			return applytest.Glyph("directory", scrolls.Attrs{"path": "/srv/app", "owner": "app"})
		},
		"a parent": func() *scrolls.Glyph {
			return applytest.Glyph("file", scrolls.Attrs{"path": "/srv/app/notes", "content": "x"})
		},
		"the keys": func() *scrolls.Glyph {
			return applytest.Glyph("file", scrolls.Attrs{"path": "/srv/app/.ssh/authorized_keys", "content": "# none\n"})
		},
	} {
		t.Run(name, func(t *testing.T) {
			h := rootsUserHost(t)
			found := printUsers(h, t)
			h.MustApply(t, appLeaf(systemUser("/srv/app", "one")))
			h.MustApply(t, appLeaf(inHome(), systemUser("/srv/app", "two")))
			if !strings.Contains(h.ReadFile(t, "/etc/passwd"), ":two:/srv/app:") {
				t.Errorf("the user has not changed:\n%s", h.ReadFile(t, "/etc/passwd"))
			}
			h.MustApply(t, nil)
			sameUsers(h, t, "after the destroy", found)
		})
	}
}

func TestAChangeOfTheKeysAloneIsNoChangeByHand(t *testing.T) {
	h := rootsUserHost(t)
	keys := func(text string) *scrolls.Glyph {
		return applytest.Glyph("file", scrolls.Attrs{"path": "/srv/app/.ssh/authorized_keys", "content": text})
	}
	h.MustApply(t, appLeaf(systemUser("/srv/app", "one"), keys("# one\n")))
	h.MustApply(t, appLeaf(keys("# two\n"), systemUser("/srv/app", "two")))
	if !strings.Contains(h.ReadFile(t, "/etc/passwd"), ":two:/srv/app:") {
		t.Errorf("the user has not changed:\n%s", h.ReadFile(t, "/etc/passwd"))
	}
}

func TestASystemUserGetsAnEmptyHomeUnlessSomethingElseMayCreateIt(t *testing.T) {
	command := func(attr string, value any) *scrolls.Glyph {
		attrs := scrolls.Attrs{"name": "install", "run": []any{"true"}}
		attrs[attr] = value
		return applytest.Glyph("command", attrs)
	}
	for name, c := range map[string]struct {
		home   string
		other  *scrolls.Glyph
		isMade bool
	}{
		"alone":                  {"/srv/app", nil, true},
		"beside another command": {"/srv/app", command("creates", "/srv/other"), true},
		"a placeholder":          {"/nonexistent", nil, false},
		"in /run":                {"/run/app", nil, false},
		"a link":                 {"/srv/app", applytest.Glyph("link", scrolls.Attrs{"path": "/srv/app", "target": "/etc"}), false},
		"with a declared file":   {"/srv/app", applytest.Glyph("file", scrolls.Attrs{"path": "/srv/app/notes", "content": "x"}), false},
		"a command creates it":   {"/srv/app", command("creates", "/srv/app"), false},
		"a command copies to it": {"/srv/app", command("run", []any{"cp", "-r", "/etc/skel", "/srv/app"}), false},
	} {
		t.Run(name, func(t *testing.T) {
			glyphs := []*scrolls.Glyph{systemUser(c.home, "")}
			if c.other != nil {
				glyphs = append(glyphs, c.other)
			}
			want := "home " + c.home + " (not made)"
			if c.isMade {
				want = "home " + c.home + " (created)"
			}
			p, _, err := rootsUserHost(t).Planned(appLeaf(glyphs...), "run")
			if err != nil {
				t.Fatal(err)
			}
			if reason := p.Leaves[0].Changes()[0].Reason; !strings.Contains(reason, want) {
				t.Errorf("the plan says %q, and not %q", reason, want)
			}
		})
	}
}

func TestASystemUsersHomeIsEmptyAndGoesWithTheUser(t *testing.T) {
	h := rootsUserHost(t)
	found := printUsers(h, t)
	scroll := appLeaf(applytest.Glyph("user", scrolls.Attrs{"name": "app", "uid": json.Number("606"), "system": true, "home": "/srv/app"}))
	h.MustApply(t, scroll)
	home := filepath.Join(h.RootDir, "srv/app")
	if files, err := os.ReadDir(home); err != nil || len(files) > 0 {
		t.Errorf("the home has %v: %v", files, err)
	}
	if info, err := os.Stat(home); err != nil || info.Sys().(*syscall.Stat_t).Uid != 606 {
		t.Errorf("the home is not the user's: %v, %v", info, err)
	}
	h.MustApply(t, nil)
	sameUsers(h, t, "after the destroy", found)
}

func TestAnApplyLeavesAHomeToTheCommandThatNamesIt(t *testing.T) {
	h := rootsUserHost(t)
	guarded := applytest.Glyph("command", scrolls.Attrs{"name": "install", "run": []any{"cp", "-r", "/etc/skel", "/srv/app"}, "creates": "/etc/passwd"})
	h.MustApply(t, appLeaf(systemUser("/srv/app", ""), guarded))
	if _, err := os.Stat(filepath.Join(h.RootDir, "srv/app")); !os.IsNotExist(err) {
		t.Errorf("the home was created: %v", err)
	}
}

func TestThePlanOfANewHomeDoesNotRemoveItsParent(t *testing.T) {
	for _, isSystem := range []bool{true, false} {
		for _, before := range []*scrolls.Scroll{nil, appLeaf(applytest.Glyph("user", scrolls.Attrs{"name": "app", "ensure": "absent"}))} {
			h := rootsUserHost(t)
			if before != nil {
				h.MustApply(t, before)
			}
			r := h.MustApply(t, appLeaf(applytest.Glyph("user", scrolls.Attrs{"name": "app", "system": isSystem, "home": "/srv/jobs/app"})))
			if text := applytest.PlanText(t, r.Plan); !strings.Contains(text, "(created)") || strings.Contains(text, "to remove") {
				t.Errorf("system = %v, after %v:\n%s", isSystem, before, text)
			}
		}
	}
}

func TestARepairAndARollbackGiveASystemUserTheHomeThatItHad(t *testing.T) {
	for _, hadHome := range []bool{true, false} {
		h, first := rootsUserHost(t), appLeaf(systemUser("/srv/app", ""))
		if !hadHome {
			first = appLeaf(systemUser("/srv/app", ""), applytest.Glyph("command", scrolls.Attrs{"name": "c", "run": []any{"/srv/app"}, "creates": "/etc/passwd"}))
		}
		h.MustApply(t, first)
		h.MustApply(t, appLeaf(systemUser("/srv/app", "two")))
		wantHome := func(when string) {
			t.Helper()
			if _, err := os.Stat(filepath.Join(h.RootDir, "srv/app")); (err == nil) != hadHome {
				t.Errorf("%s, a user that had a home (%v) has: %v", when, hadHome, err)
			}
		}
		h.MustApply(t, nil)
		if _, err := h.ApplyAs(t.Context(), apply.Options{Lineage: "run", Back: &revisions.Back{To: 2}}, nil); err != nil {
			t.Fatal(err)
		}
		wantHome("after a rollback")
		if a, _, err := h.Accounts.Run("userdel", "app"); err != nil || a.Code != 0 {
			t.Fatal(a.Err, err)
		}
		if err := os.RemoveAll(filepath.Join(h.RootDir, "srv/app")); err != nil {
			t.Fatal(err)
		}
		h.MustApply(t, appLeaf(systemUser("/srv/app", "two")))
		wantHome("after a repair")
	}
}
