package enginetest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"golem/apply"
	"golem/apply/revisions"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
	"golem/state"
)

// goBack rolls a lineage back; 0 is the revision before the newest change.
func goBack(h *applytest.TempHost, lineage string, to int) (*apply.Report, error) {
	return h.ApplyAs(context.Background(), apply.Options{Lineage: lineage, Back: &revisions.Back{To: to}}, nil)
}

// mustGoBack rolls back, which must settle, and returns the revision it went to.
func mustGoBack(h *applytest.TempHost, t applytest.Tester, to int) *apply.Report {
	r, err := goBack(h, "run", to)
	if err != nil || r.Partial() {
		t.Fatalf("roll back to %d: %v %+v", to, err, applytest.Failures(r))
	}
	return r
}

// A fakeHistory is revisions without anything in them.
type fakeHistory []*state.Revision

func (h fakeHistory) Revisions(string) ([]*state.Revision, error) { return h, nil }
func (h fakeHistory) StepsOf(int64) ([]*state.Step, error)        { return nil, nil }
func (h fakeHistory) Revision(_ string, n int) (*state.Revision, error) {
	for _, rev := range h {
		if rev.Number == n {
			return rev, nil
		}
	}
	return nil, state.ErrMissing
}

// What a rollback without a revision goes to: history is written as a (apply), p
// (partial), r (rolled back whole), c (recovered), d (destroy), and a digit for a rollback
// to that revision; B and the like for one that came to no good end; v and w for a part that
// went back to 2 and to 3. An x was pruned, an m only repaired, and a u rolled its own run back.
func TestRollbackGoesToTheRevisionBeforeTheNewestChange(t *testing.T) {
	for _, c := range []struct {
		history     string
		interrupted bool
		want        int
	}{
		{"", false, 0},
		{"a", false, 0},
		{"aa", false, 1},
		{"aaa", false, 2},
		{"apa", false, 2}, // the partly done release stays
		{"ara", false, 1},
		{"aamm", false, 1},
		{"aarm", false, 1},
		{"am", false, 0},
		{"aaau", false, 2}, // apply || rollback
		{"aua", false, 0},
		{"aap", false, 2},
		{"aar", false, 2},
		{"aac", false, 2},
		{"paa", false, 2},
		{"pp", false, 1},
		{"aaa2", false, 1}, // again: one further back, and not to what was taken back
		{"aaa21", false, 0},
		{"aaa2a", false, 2},
		{"aaa1a", false, 1},
		{"aaa1aa", false, 5},
		{"aaa1a5", false, 1},
		{"aad", false, 2},
		{"aad2", false, 1},
		{"aaaB", false, 2}, // it did not arrive: the same place again
		{"aaav", false, 2}, // the rest of what began to go back
		{"aaavv", false, 2},
		{"aaav2", false, 1},
		{"aaaav2w", false, 1}, // from 2, where all went, a part went to 3
		{"aaava", false, 4},   // there is nothing else like it to go back to
		{"aaava4", false, 2},
		{"xx1a", false, 3}, // the rollback declares what its pruned target did
		{"xx1a3", false, 0},
		{"xx1a3a", false, 5},
		{"aa", true, 2}, // the interrupted run is a revision before the rollback begins
		{"a", true, 1},
		{"aaa2", true, 2},
		{"xaxa", false, 2},
		{"axxa", false, 1},
		{"xxa", false, 0},
		{"axa1", false, 0},
		{"xxaa2", false, 0}, // 2 was pruned since
		{"xxaav", false, 0},
		{"xxaaB", false, 0},
		{"axa", true, 3},
	} {
		var h fakeHistory
		for i, r := range c.history {
			rev := &state.Revision{Lineage: "web", Number: i + 1, Outcome: apply.Settled, Run: state.Run{ID: int64(i + 1), Command: "apply"}}
			rev.Counts = map[state.Op]int{state.Replace: 1}
			switch {
			case r == 'm':
				rev.Counts = map[state.Op]int{state.Repair: 1}
			case r == 'u':
				rev.Run.Command, rev.Run.Target, rev.Outcome = state.CommandReturn, i-1, apply.RolledBack
			case r == 'p':
				rev.Outcome = "partial"
			case r == 'r':
				rev.Outcome, rev.Counts = apply.RolledBack, nil
			case r == 'c':
				rev.Outcome = "recovered"
			case r == 'd':
				rev.Run.Command = "destroy"
			case r == 'v', r == 'w':
				rev.Run.Command, rev.Run.Target = state.CommandRollback, int(r-'v')+2
				rev.Declared = []state.Declared{{Leaf: "web", Glyphs: []*scrolls.Glyph{applytest.FileGlyph(fmt.Sprintf("/of/%d", i+1), "")}}}
			case r >= '1' && r <= '9':
				rev.Run.Command, rev.Run.Target = state.CommandRollback, int(r-'0')
				rev.Declared = h[rev.Run.Target-1].Declared
			case r >= 'A' && r <= 'Z':
				rev.Run.Command, rev.Run.Target, rev.Outcome = state.CommandRollback, int(r-'A')+1, "partial"
			}
			h = append(h, rev)
		}
		h = slices.DeleteFunc(h, func(rev *state.Revision) bool { return c.history[rev.Number-1] == 'x' })
		target, err := revisions.FindTarget(h, "web", revisions.Back{}, c.interrupted)
		var none *revisions.NoTargetError
		switch {
		case c.want == 0 && !errors.As(err, &none):
			t.Errorf("%q: %v %v, want no target", c.history, target, err)
		case c.want != 0 && (err != nil || target.Revision != c.want):
			t.Errorf("%q: %+v %v, want %d", c.history, target, err, c.want)
		}
	}
}

func TestRollbackDoesNotChangeTheRecordedOriginal(t *testing.T) {
	h := applytest.NewTempHost(t)
	defer h.Remove()
	h.WriteFile(t, "/a", "found")
	for _, text := range []string{"v1", "v2", "v3"} {
		h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", applytest.FileGlyph("/a", text)), applytest.LeafOf("two", applytest.FileGlyph("/b", text))))
	}
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", applytest.FileGlyph("/a", "v4"))))
	r := mustGoBack(h, t, 2)
	applytest.Says(t, applytest.PlanText(t, r.Plan), "revision 4 → 5 · rolls back to revision 2", "file:/a", "file:/b")
	h.Content(t, "a", "v2")
	h.Content(t, "b", "v2")
	if r := mustGoBack(h, t, 2); !r.Plan.Empty() {
		t.Errorf("a second rollback to the same revision finds something to do: %s", applytest.Changes(r))
	}
	if r := mustGoBack(h, t, 0); r.Plan.Back != 1 { // 5 went back to 2, and 3 and 4 were taken back
		t.Errorf("then it goes back to %d", r.Plan.Back)
	}
	h.Content(t, "a", "v1")
	if _, err := h.Apply(nil, "run"); err != nil {
		t.Fatal(err)
	}
	h.Content(t, "a", "found")
	h.Content(t, "b", "")
	mustGoBack(h, t, 0) // and a destroy is a run like any other
	h.Content(t, "a", "v1")
}

// A rollback is a run like any other: it needs no scroll, only the journal, and its leaves
// have the policy and the checks that they had.
func TestRollbackRestoresPolicyAndChecks(t *testing.T) {
	h := applytest.NewTempHost(t)
	defer h.Remove()
	first := applytest.ScrollOf(applytest.LeafOf("one", applytest.FileGlyph("/a", "v1")))
	first.Leaves[0].Policy = scrolls.BuiltinPolicy
	first.Leaves[0].Policy.OnExhaust = "keep"
	first.Leaves[0].Policy.Retry.MaxAttempts = 7
	h.MustApply(t, first)
	second := applytest.ScrollOf(applytest.LeafOf("one", applytest.FileGlyph("/a", "v2")))
	second.Leaves[0].Policy = scrolls.BuiltinPolicy
	h.MustApply(t, second)
	r := mustGoBack(h, t, 0)
	if p := r.Plan.Leaves[0].Policy; p.OnExhaust != "keep" || p.Retry.MaxAttempts != 7 || p.Timeout != scrolls.BuiltinPolicy.Timeout {
		t.Errorf("the leaf's policy is %+v", p)
	}
}

// A leaf that was rolled back is still under the rules that it had: the revision has its
// glyphs with the checks and the policy that go with them.
func TestARolledBackLeafKeepsItsEarlierChecksAndPolicy(t *testing.T) {
	h := applytest.NewTempHost(t)
	defer h.Remove()
	first := applytest.ScrollOf(applytest.LeafOf("one", applytest.FileGlyph("/a", "v1")))
	first.Leaves[0].Checks = []*scrolls.Glyph{applytest.CommandCheck("true")}
	h.MustApply(t, first)
	second := applytest.ScrollOf(applytest.LeafOf("one", applytest.FileGlyph("/a", "v2")), applytest.LeafOf("two", applytest.FileGlyph("/b", "v2")))
	second.Leaves[0].Policy = scrolls.BuiltinPolicy
	second.Leaves[0].Policy.Retry.MaxAttempts = 1
	second.Leaves[0].Policy.OnExhaust = "rollback"
	second.Leaves[0].Policy.MaxRemoves = 7
	second.Leaves[0].Checks = []*scrolls.Glyph{applytest.CommandCheck("false")}
	if r, err := h.Apply(second, "run"); err != nil || r.Outcome != "partial" {
		t.Fatalf("%v %+v", err, r)
	}
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", applytest.FileGlyph("/a", "v3"))))
	r := mustGoBack(h, t, 2)
	if len(r.Plan.Checks) != 1 || r.Plan.Checks[0].Glyph.Attrs["run"].([]any)[0] != "true" {
		t.Errorf("its checks are %+v", r.Plan.Checks)
	}
	if got := r.Plan.Leaves[0].Policy.MaxRemoves; got == 7 {
		t.Error("it is under the policy of the scroll that failed")
	}
	h.Content(t, "a", "v1")
	h.Content(t, "b", "v2")
}

// A stop that a rollback undoes is started: the unit, and what was stopped with it; also
// where its glyph is long gone. What somebody else stopped is left.
func TestRollbackStartsTheUnitsThatGolemStopped(t *testing.T) {
	h := applytest.NewUnitHost(t)
	h.Ctl("start", "web.socket")
	h.Ctl("start", "web.service")
	h.Ctl("start", "plain.service")
	h.Declare(applytest.Service("filter.service", "enabled", true))
	was := h.Print()
	h.Declare(applytest.Service("filter.service", "enabled", true), applytest.Service("web", "state", "stopped"), applytest.Service("plain.service", "state", "stopped"))
	r := mustGoBack(h.TempHost, t, 1)
	h.Same("rolled back", was)
	applytest.Says(t, applytest.PlanText(t, r.Plan), "start    web.service", "it was running in the revision that this rolls back to", "started again")
	applytest.Says(t, applytest.ReportText(t, r), "web.service    started")

	h.Declare(applytest.Service("filter.service", "enabled", true), applytest.Service("web", "state", "stopped"))
	h.Declare(applytest.Service("filter.service", "enabled", true)) // left stopped, and on the ledger
	h.Is("web.service", "inactive")
	mustGoBack(h.TempHost, t, 1)
	h.Same("rolled back from where the glyph is gone", was)

	h.Declare(applytest.Service("filter.service", "enabled", true), applytest.Service("plain.service", "state", "running"))
	h.Ctl("stop", "plain.service")
	mustGoBack(h.TempHost, t, 1)
	h.Is("plain.service", "inactive") // golem did not stop that
}

func TestRollbackStartsOnlyTheSocketOfAnIdleService(t *testing.T) {
	for _, glyph := range []*scrolls.Glyph{applytest.Service("filter.service", "enabled", true), applytest.Service("web", "enabled", false), applytest.Service("web.socket", "enabled", true)} {
		h := applytest.NewUnitHost(t)
		h.Ctl("start", "web.socket")
		h.Declare(glyph)
		was := h.Print()
		h.Declare(applytest.Service("web", "state", "stopped"))
		h.Is("web.socket", "inactive")
		mustGoBack(h.TempHost, t, 1)
		h.Same("rolled back to "+string(glyph.Key), was)
	}
}

// A unit that was left stopped before the revision stays so: the rollback does not undo
// that stop.
func TestRollbackStartsNothingThatWasStoppedBefore(t *testing.T) {
	h := applytest.NewUnitHost(t)
	h.Ctl("start", "web.service")
	h.Declare(applytest.Service("web", "state", "stopped"))
	h.Declare(applytest.Service("filter.service", "enabled", true)) // revision 2
	h.Declare(applytest.Service("filter.service", "enabled", true), applytest.Service("web", "state", "stopped"))
	mustGoBack(h.TempHost, t, 2)
	h.Is("web.service", "inactive")
}

// TestLawRollbackReproducesTheRevisionsHost: after S1 … Sn and a rollback to k the host is as Sk left
// it, the keys in force are those of Sk, and destroy still gives the first host back.
func TestLawRollbackReproducesTheRevisionsHost(t *testing.T) {
	applytest.TryLawIn(t, 4, func(t *rapid.T, met *struct{ changesTheHost bool }) {
		h := applytest.DrawHost(t)
		defer h.Remove()
		found := h.Fingerprint(t, true)
		var after []map[string]string
		var declared []*scrolls.Scroll
		for range rapid.IntRange(2, 4).Draw(t, "scrolls") {
			s := applytest.DrawScroll(t, "law", applytest.Everything)
			if before := len(revisionsOf(h, t, "law")); !h.RunChecked(t, s, "law") && len(revisionsOf(h, t, "law")) > before {
				after, declared = append(after, h.Fingerprint(t, false)), append(declared, s)
			}
		}
		for range rapid.IntRange(1, 2).Draw(t, "rollbacks") {
			if len(after) == 0 {
				return
			}
			to := rapid.IntRange(1, len(after)).Draw(t, "to")
			was, differs := h.Fingerprint(t, true), applytest.Compare(after[to-1], h.Fingerprint(t, false)) != ""
			r, err := goBack(h, "law", to)
			var refused *scrolls.Diagnostics
			if errors.As(err, &refused) { // what the order of leaves does not allow
				if diff := applytest.Compare(was, h.Fingerprint(t, true)); diff != "" {
					t.Fatalf("a refused rollback changed the host:\n%s", diff)
				}
				continue
			}
			if err != nil || r.Partial() {
				t.Fatalf("roll back to %d: %v %+v", to, err, applytest.Failures(r))
			}
			if diff := applytest.Compare(after[to-1], h.Fingerprint(t, false)); diff != "" {
				t.Fatalf("rolled back to %d, the host is not as that left it:\n%s", to, diff)
			}
			h.InForce(t, declared[to-1], "law")
			met.changesTheHost = met.changesTheHost || differs
		}
		h.RunChecked(t, nil, "law")
		if diff := applytest.Compare(found, h.Fingerprint(t, true)); diff != "" {
			t.Fatalf("destroy did not give the host back:\n%s", diff)
		}
		h.CheckJournal(t)
	})
}

// TestLawRollbackOfUnits: units run, are enabled and masked as the revision left them,
// what golem stopped since included.
func TestLawRollbackOfUnits(t *testing.T) {
	applytest.TryLawIn(t, 3, func(t *rapid.T, met *struct{ relinks, startsAnUndeclaredUnit bool }) {
		h := applytest.LawUnitHost(t, applytest.DrawFound(t))
		stopped := map[string]bool{}
		var after []string
		var declared []*scrolls.Scroll
		for range rapid.IntRange(2, 3).Draw(t, "runs") {
			n, s := len(revisionsOf(h.TempHost, t, "run")), applytest.DrawUnitScroll(t)
			h.RunChecked(t, s, stopped)
			if m := len(revisionsOf(h.TempHost, t, "run")); m > n {
				for len(after) < m {
					after, declared = append(after, h.Print()), append(declared, s)
				}
			}
		}
		if len(after) == 0 {
			return
		}
		to := rapid.IntRange(1, len(after)).Draw(t, "to")
		t.Logf("roll back to %d", to)
		met.relinks = applytest.DiffUnits(h.Print(), after[to-1]).Relinks
		for _, unit := range []string{"plain.service", "filter.service"} { // no other unit starts these
			declaresState := func(g *scrolls.Glyph) bool { return g.Attrs["unit"] == unit && g.Attrs["state"] != nil }
			if applytest.IsActiveIn(after[to-1], unit) && h.Active(unit) != "active" && !slices.ContainsFunc(declared[to-1].Glyphs(), declaresState) {
				met.startsAnUndeclaredUnit = true
			}
		}
		r, err := goBack(h.TempHost, "run", to)
		var wrong *scrolls.Diagnostics
		if errors.As(err, &wrong) || err == nil && r.Partial() {
			t.Skip("refused")
		}
		if err != nil {
			t.Fatal(err)
		}
		// A unit may run that golem had left stopped by then, and that has been started
		// since: nothing is declared of it. What ran then runs.
		applytest.SameBut(t, h.Print(), after[to-1], stopped)
		h.CheckJournal(t)
	})
}

func revisionsOf(h *applytest.TempHost, t applytest.Tester, lineage string) []*state.Revision {
	r := h.Reader(t)
	defer r.Close()
	all, err := r.Revisions(lineage)
	if err != nil {
		t.Fatal(err)
	}
	return all
}
