package enginetest

import (
	"encoding/json"
	"errors"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golem/apply"
	"golem/plan"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
)

// The rules of shared keys that the laws of law_shared_test.go do not decide.

type glyphs = []*scrolls.Glyph

func aptWith(name string, attrs ...any) *scrolls.Glyph {
	return glyphWith("apt", "name", name, attrs)
}

func userWith(name string, attrs ...any) *scrolls.Glyph {
	return glyphWith("user", "name", name, attrs)
}

func glyphWith(kind, label, name string, attrs []any) *scrolls.Glyph {
	a := scrolls.Attrs{label: name}
	for pair := range slices.Chunk(attrs, 2) {
		a[pair[0].(string)] = pair[1]
	}
	return applytest.Glyph(kind, a)
}

// failsOnceAt is a fault that refuses the first change of a path.
func failsOnceAt(at string) func(op, path string) error {
	struck := false
	return func(_, path string) error {
		if struck || path != at {
			return nil
		}
		struck = true
		return syscall.EIO
	}
}

func wantLeaves(t *testing.T, h *applytest.TempHost, key scrolls.Key, want ...string) {
	t.Helper()
	if a, ok := h.Snapshot(t).InForce(key); !ok || !slices.Equal(a.Leaves(), want) {
		t.Errorf("%s is in force: %t, as %+v; want it in %v", key, ok, a, want)
	}
}

func rootUserHost(t *testing.T) *applytest.UserHost {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("only root gives files to others")
	}
	h := applytest.NewUserHost(t)
	t.Cleanup(h.Remove)
	return h
}

func TestTheNextLeafInstallsASharedPackageAfterARollback(t *testing.T) {
	t.Parallel()
	h := applytest.AptHost(t, []*fake.Package{applytest.Pkg("web", "1")})
	s := applytest.Leaves(glyphs{aptWith("web"), applytest.FileGlyph("/a", "a")}, glyphs{aptWith("web")})
	r, err := h.ApplyWith(s, "run", failsOnceAt("/a"))
	if err != nil || !strings.HasPrefix(applytest.OutcomesOf(r), "a rolled_back, b settled") {
		t.Fatalf("%v: %s", err, applytest.OutcomesOf(r))
	}
	if n := r.Plan.Summary().Install; n != 2 {
		t.Errorf("the plan has %d installs, want the package once and the file:%s", n, applytest.Changes(r))
	}
	if got := r.Leaves[1].Glyphs; len(got) != 1 || got[0].Key != "apt:web" || got[0].Outcome != apply.Applied || !got[0].Changed {
		t.Errorf("b reports %+v", got)
	}
	wantLeaves(t, h.TempHost, "apt:web", "b")
}

func TestTheReportHasTheUnitThatALeafStartsInPlaceOfAFailedOne(t *testing.T) {
	t.Parallel()
	web := applytest.Service("web.service", "state", "running")
	for want, first := range map[string]glyphs{
		"start":                   {applytest.FileGlyph("/a", "a"), web},
		"start, start and undone": {web, applytest.FileGlyph("/a", "a")},
	} {
		h := applytest.NewUnitHost(t)
		r, err := h.ApplyWith(applytest.Leaves(first, glyphs{web}), "run", failsOnceAt("/a"))
		if err != nil {
			t.Fatal(err)
		}
		h.Is("web.service", "active")
		var done []string
		for _, u := range r.UnitsDone {
			done = append(done, u.Do+map[bool]string{true: " and undone"}[u.TakenBack])
		}
		if got := strings.Join(done, ", "); got != want {
			t.Errorf("units_done has %q, want %q", got, want)
		}
	}
}

func TestALeafThatJoinsOrLeavesOrIsRenamedChangesOnlyTheJournal(t *testing.T) {
	t.Parallel()
	h := applytest.HostWith(t, nil)
	f := glyphs{applytest.FileGlyph("/f", "x")}
	h.MustApply(t, applytest.Leaves(f))
	for _, step := range []struct {
		scroll *scrolls.Scroll
		leaves []string
	}{
		{applytest.Leaves(f, f), []string{"a", "b"}},
		{applytest.Leaves(nil, nil, f, f), []string{"c", "d"}},
		{applytest.Leaves(nil, nil, nil, f), []string{"d"}},
	} {
		if r := h.MustApply(t, step.scroll); !r.Plan.Empty() || len(r.Plan.Updates) != 1 {
			t.Errorf("for %v the plan has %d updates, and:%s", step.leaves, len(r.Plan.Updates), applytest.Changes(r))
		}
		wantLeaves(t, h, "file:/f", step.leaves...)
	}
	h.CheckJournal(t)
}

func TestAMembershipThatMovesToALaterLeafIsNeverRemoved(t *testing.T) {
	t.Parallel()
	h := rootUserHost(t)
	h.MustApply(t, applytest.Leaves(glyphs{userWith("ada", "groups", []any{"sudo"}, "shell", "/bin/bash")}, glyphs{userWith("ada")}))
	r := h.MustApply(t, applytest.Leaves(glyphs{userWith("ada")}, glyphs{userWith("ada", "groups", []any{"sudo"}, "shell", "/bin/bash")}))
	if !r.Plan.Empty() {
		t.Errorf("the plan has:%s", applytest.Changes(r))
	}
}

func TestExclusiveKeepsTheGroupsOfAllLeaves(t *testing.T) {
	t.Parallel()
	h := rootUserHost(t)
	h.MustApply(t, applytest.Leaves(glyphs{applytest.Glyph("group", scrolls.Attrs{"name": "stray"}), userWith("ada", "groups", []any{"sudo", "stray"})}))
	if err := os.RemoveAll(h.Dir + "/journal"); err != nil {
		t.Fatal(err)
	}
	s := applytest.Leaves(glyphs{userWith("ada", "groups", []any{"users"}, "exclusive", true)}, glyphs{userWith("ada", "groups", []any{"sudo"})})
	told := applytest.Changes(h.MustApply(t, s))
	if applytest.Says(t, told, "joins users", "leaves stray"); strings.Contains(told, "sudo") {
		t.Errorf("the second leaf's group is touched:%s", told)
	}
	if r := h.MustApply(t, s); !r.Plan.Empty() {
		t.Errorf("a second plan has:%s", applytest.Changes(r))
	}
}

func TestASharedUserIsCreatedWithALaterLeafsUIDAndHome(t *testing.T) {
	t.Parallel()
	h := rootUserHost(t)
	h.MustApply(t, applytest.Leaves(glyphs{userWith("ada")}, glyphs{userWith("ada", "uid", json.Number("640"), "home", "/srv/ada")}))
	applytest.Says(t, h.ReadFile(t, "/etc/passwd"), "ada:x:640:640::/srv/ada:")
}

func TestAnExcludedLeafDoesNotAffectAnExistingSharedResource(t *testing.T) {
	t.Parallel()
	h := applytest.AptHost(t, []*fake.Package{applytest.Pkg("web", "1"), applytest.Pkg("web", "2")}, "web=1!")
	s := applytest.Leaves(glyphs{aptWith("web")}, glyphs{aptWith("web", "version", "2")})
	r, err := h.ApplyAs(t.Context(), apply.Options{Scroll: s, Lineage: "run", Choice: plan.MakeChoice([]string{"a"}, nil)}, nil)
	if err != nil {
		t.Fatal(err)
	}
	applytest.Says(t, applytest.Changes(r), "already installed (version 1)")
	applytest.Says(t, applytest.Changes(h.MustApply(t, s)), "version 1 → 2")
}

func TestASharedUsersRepairWaitsForTheLeafThatCreatesItsGroup(t *testing.T) {
	t.Parallel()
	h := rootUserHost(t)
	s := applytest.Leaves(glyphs{userWith("ada")}, glyphs{applytest.Glyph("group", scrolls.Attrs{"name": "crew"}), userWith("ada", "groups", []any{"crew"})})
	h.MustApply(t, s)
	if a, _, err := h.Accounts.Run("groupdel", "crew"); err != nil || a.Code != 0 {
		t.Fatal(err, a.Err)
	}
	applytest.Says(t, applytest.Changes(h.MustApply(t, s)), "repair group:crew", "repair user:ada: joins crew")
}

func TestDataStaysIfAnyLeafLastDeclaredTheKeyWithoutPurge(t *testing.T) {
	t.Parallel()
	keeps, purges := glyphs{aptWith("web", "purge", "false")}, glyphs{aptWith("web", "purge", "true")}
	for name, c := range map[string]struct {
		scrolls []*scrolls.Scroll
		purge   any
	}{
		"together":        {[]*scrolls.Scroll{applytest.Leaves(glyphs{aptWith("web")}, purges)}, nil},
		"it goes first":   {[]*scrolls.Scroll{applytest.Leaves(glyphs{aptWith("web")}, purges), applytest.Leaves(nil, purges)}, nil},
		"it goes last":    {[]*scrolls.Scroll{applytest.Leaves(purges, glyphs{aptWith("web")}), applytest.Leaves(nil, glyphs{aptWith("web")})}, nil},
		"it said never":   {[]*scrolls.Scroll{applytest.Leaves(keeps, glyphs{aptWith("web")}), applytest.Leaves(nil, purges)}, "false"},
		"all agree":       {[]*scrolls.Scroll{applytest.Leaves(purges, purges), applytest.Leaves(nil, purges)}, "true"},
		"it agrees later": {[]*scrolls.Scroll{applytest.Leaves(keeps, keeps), applytest.Leaves(nil, keeps), applytest.Leaves(purges, purges)}, "true"},
	} {
		h := applytest.AptHost(t, []*fake.Package{applytest.Pkg("web", "1")})
		var r *apply.Report
		for _, s := range c.scrolls {
			r = h.MustApply(t, s)
		}
		if name == "it goes first" {
			applytest.Says(t, applytest.PlanText(t, r.Plan), "Its data stays when it goes")
		}
		leaves := h.MustApply(t, nil).Plan.Leaves
		if got := leaves[len(leaves)-1].Turns[0].Drop["apt:web"].Attrs["purge"]; got != c.purge {
			t.Errorf("%s: the package is removed with purge = %v, want %v", name, got, c.purge)
		}
	}
}

func TestProtectAndLeaveHoldIfAnyLeafWritesThem(t *testing.T) {
	t.Parallel()
	plain, protected, left := applytest.FileGlyph("/f", "x"), applytest.FileGlyph("/f", "x"), applytest.FileGlyph("/f", "x")
	protected.Protect, left.OnUndeclare = true, "leave"
	for _, first := range []bool{true, false} {
		both := func(g *scrolls.Glyph) *scrolls.Scroll {
			if first {
				return applytest.Leaves(glyphs{g}, glyphs{plain})
			}
			return applytest.Leaves(glyphs{plain}, glyphs{g})
		}
		h := applytest.HostWith(t, nil)
		h.MustApply(t, both(protected))
		if _, err := h.Apply(nil, "run"); err == nil || !strings.Contains(err.Error(), "file:/f is protected") {
			t.Errorf("destroy says: %v", err)
		}
		for _, between := range []*scrolls.Scroll{nil, applytest.Leaves(glyphs{plain}), applytest.Leaves(nil, glyphs{plain})} {
			h := applytest.HostWith(t, nil)
			h.MustApply(t, both(left))
			if between != nil && (between.Leaves[0].Path == "b") == first { // only the other leaf stays
				h.MustApply(t, between)
			}
			h.MustApply(t, nil)
			h.Content(t, "/f", "x")
		}
	}
}

// sites are two leaves that each reload one service for a file of their own.
func sites(a, b string) *scrolls.Scroll {
	site := func(path, text string) glyphs {
		if text == "" {
			return nil
		}
		return glyphs{applytest.FileGlyph(path, text), applytest.Service("web.service", "state", "running", "reload_on", []any{"file:" + path}), applytest.FileGlyph(path+".last", text)}
	}
	return applytest.Leaves(site("/a", a), site("/b", b))
}

func TestTriggersOfASharedKeyFireInTheFirstLeafThatTheyServe(t *testing.T) {
	t.Parallel()
	h := applytest.NewUnitHost(t)
	h.MustApply(t, sites("1", "1"))
	reloads := func(s *scrolls.Scroll, fault func(op, path string) error) string {
		var in []string
		o := apply.Options{Scroll: s, Lineage: "run", Tell: func(e apply.Event) {
			if e.Type == "triggered" {
				in = append(in, e.Leaf)
			}
		}}
		if _, err := h.ApplyAs(t.Context(), o, fault); err != nil {
			t.Fatal(err)
		}
		return strings.Join(in, " ")
	}
	failing := sites("3", "4")
	failing.Leaves[1].Checks = glyphs{applytest.CommandCheck("fails")}
	for i, step := range []struct {
		scroll *scrolls.Scroll
		want   string
	}{{sites("1", "2"), "b"}, {sites("3", "3"), "a"}, {failing, "b b"}, {sites("3", "3"), ""}, {sites("", "3"), "a"}} {
		if got := reloads(step.scroll, nil); got != step.want {
			t.Errorf("run %d reloads in %q, want %q", i, got, step.want)
		}
	}
	h.Is("web.service", "active")
}

func TestRecoveryFiresTheTriggersOfALeafThatWasJoining(t *testing.T) {
	t.Parallel()
	h := applytest.NewUnitHost(t)
	h.MustApply(t, sites("1", ""))
	report, err := applyOrDie(h.TempHost, apply.Options{Scroll: sites("1", "1"), Lineage: "run"}, func(_, path string) error {
		if path == "/b.last" {
			panic(applytest.Death{At: path})
		}
		return nil
	})
	if report != nil || err != nil {
		t.Fatalf("it did not die: %v", err)
	}
	h.MustApply(t, sites("1", ""))
	if n := h.Called("reload", "web.service"); n != 1 {
		t.Errorf("the service was reloaded %d times for the file that was undone", n)
	}
}

func TestALeafWhoseRemovalFailsKeepsItsPartOfASharedKey(t *testing.T) {
	t.Parallel()
	h := rootUserHost(t)
	h.MustApply(t, applytest.Leaves(
		glyphs{userWith("ada", "groups", []any{"sudo"})},
		glyphs{userWith("ada", "groups", []any{"users"}), applytest.FileGlyph("/b", "b")},
	))
	r, err := h.ApplyWith(nil, "run", func(_, path string) error {
		if path == "/b" {
			return errors.New("it cannot be removed")
		}
		return nil
	})
	if err != nil || !strings.HasPrefix(applytest.OutcomesOf(r), "b rolled_back, a settled") {
		t.Fatalf("%v: %s", err, applytest.OutcomesOf(r))
	}
	if groups := h.ReadFile(t, "/etc/group"); strings.Count(groups, ":ada\n") != 1 || strings.Contains(groups, "sudo:x:27:ada") {
		t.Errorf("the groups are:\n%s", groups)
	}
	wantLeaves(t, h.TempHost, "user:ada", "b")
}

func TestASavedPlanWithSharedKeysIsApplied(t *testing.T) {
	t.Parallel()
	h := applytest.NewUnitHost(t)
	h.MustApply(t, sites("1", ""))
	saved, err := h.Save(t, sites("2", "2"), "run")
	if err != nil {
		t.Fatal(err)
	}
	if r, err := h.ApplySaved(saved); err != nil || r.Partial() {
		t.Fatal(err, applytest.Failures(r))
	}
	wantLeaves(t, h.TempHost, "service:web.service", "a", "b")
}

// BenchmarkLeavesOnOneKey is the first run of many sites, which each reload one service for a file of their own.
func BenchmarkLeavesOnOneKey(b *testing.B) {
	for _, n := range []int{100, 400} {
		b.Run(strconv.Itoa(n), func(b *testing.B) {
			s := applytest.ScrollOf()
			for i := range n {
				path := "/site-" + strconv.Itoa(i)
				s.Leaves = append(s.Leaves, applytest.LeafOf(path[1:], applytest.FileGlyph(path, "x"), applytest.Service("web.service", "state", "running", "reload_on", []any{"file:" + path})))
			}
			for b.Loop() {
				applytest.NewUnitHost(b).MustApply(b, s)
			}
		})
	}
}
