package enginetest

import (
	"slices"
	"strings"
	"testing"

	"golem/apply"
	"golem/apply/revisions"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// brokenShop has a revision 2 that has broken the check of the leaf app. Two leaves changed in it, so both stay.
func brokenShop(t *testing.T) (*shopHost, *scrolls.Scroll) {
	h, s := newShopHost(t), shop("", "old")
	h.run(s, "db settled, app settled")
	s.Leaves = []*scrolls.Leaf{applytest.LeafOf("db", applytest.FileGlyph("/etc/db", "new")), s.Leaves[1], motdLeaf()}
	h.run(s, "db settled, app settled, motd settled", siteCheck)
	return h, s
}

// wantBreaks applies a scroll, and compares the old breaks that the run names, and whether the run fails.
func (h *shopHost) wantBreaks(o apply.Options, fails bool, names ...string) *apply.Report {
	h.t.Helper()
	if o.Lineage == "" {
		o.Lineage = "run"
	}
	r, err := h.ApplyAs(h.t.Context(), o, nil)
	isNamed := slices.EqualFunc(r.Broken, names, func(b apply.Break, name string) bool { return b.Check == name })
	if err != nil || !isNamed || r.Partial() != fails || len(r.Worse) > 0 {
		h.t.Fatalf("the run is %s (%v), and names %+v; want %q", r.Outcome, err, r.Broken, names)
	}
	return r
}

func TestABreakFailsEachApplyWithNothingToDoUntilItsCheckPasses(t *testing.T) {
	h, s := brokenShop(t)
	for range 2 {
		r := h.wantBreaks(apply.Options{Scroll: s}, true, siteCheck)
		applytest.Says(t, r.Broken[0].Text()+" "+r.Broken[0].Hint, "revision 2 of run broke", "correct the scroll", "golem rollback --name run --to 1", `"check:app" to ignore_checks`)
		if _, isCached := r.Plan.Nothing(); isCached || !r.IsOnlyStillBroken() || !r.HostRun().StillBroken || h.Revision(t, "run") != 2 {
			t.Fatalf("the plan is cached: %t; the run is %+v", isCached, r.HostRun())
		}
	}
	h.wantBreaks(apply.Options{Scroll: onWorse(""), Lineage: "other"}, true, siteCheck)
	h.wantBreaks(apply.Options{Scroll: s, HasLaterScroll: true}, false)
	h.wantBreaks(apply.Options{Scroll: s, FollowsChanges: true}, false, siteCheck)

	h.wantBreaks(apply.Options{Scroll: onWorse("", append(shop("", "new").Leaves, motdLeaf())...)}, false)
	h.WriteFile(t, "/etc/other", "")
	h.calls = nil
	h.wantBreaks(apply.Options{Scroll: onWorse("", append(shop("", "new").Leaves, motdLeaf())...)}, false)
	if len(h.calls) > 0 || h.Snapshot(t).HasBreaks {
		t.Errorf("after the correction, a run with nothing to do starts %q", h.calls)
	}
}

func TestARunThatChangesSomethingOnlyNamesAnOldBreak(t *testing.T) {
	h, s := brokenShop(t)
	s.Leaves[2] = applytest.LeafOf("motd", applytest.FileGlyph("/etc/motd", "other\n"))
	text := applytest.ReportText(t, h.wantBreaks(apply.Options{Scroll: s}, false, siteCheck))
	if !strings.Contains(text, "Still broken by an earlier run") || strings.Contains(text, "worse") {
		t.Error(text)
	}
	h.wantBreaks(apply.Options{Scroll: s}, true, siteCheck)
}

func TestTheWaysOnEndTheMemoryOfABreak(t *testing.T) {
	for name, end := range map[string]func(h *shopHost, s *scrolls.Scroll) apply.Options{
		"a rollback": func(*shopHost, *scrolls.Scroll) apply.Options { return apply.Options{Back: &revisions.Back{To: 1}} },
		"the check leaves": func(_ *shopHost, s *scrolls.Scroll) apply.Options {
			s.Leaves[1].Checks = nil
			return apply.Options{Scroll: s}
		},
		"ignore_checks": func(_ *shopHost, s *scrolls.Scroll) apply.Options {
			s.Policies[""] = scrolls.Policy{IgnoreChecks: "check:app"}
			return apply.Options{Scroll: s}
		},
	} {
		t.Run(name, func(t *testing.T) {
			h, s := brokenShop(t)
			if h.wantBreaks(end(h, s), false); h.Snapshot(t).HasBreaks {
				t.Error("the journal still remembers the break")
			}
		})
	}
}

func TestABrokenBuiltInCheckIsRemembered(t *testing.T) {
	h, s := newShopHost(t), onWorse("report", noShell())
	h.run(s, "shell settled", "logins")
	applytest.Says(t, h.wantBreaks(apply.Options{Scroll: s}, true, "logins").Broken[0].Hint, "golem destroy --name run", `"logins"`)
	h.wantBreaks(apply.Options{Scroll: onWorse("ignore", noShell())}, false)
	h.wantBreaks(apply.Options{Scroll: s}, true, "logins")

	h.WriteFile(t, "/etc/passwd", "root:x:0:0::/root:/sbin/nologin\n")
	h.wantBreaks(apply.Options{Scroll: s}, false)
	h.WriteFile(t, "/etc/passwd", "root:x:0:0::/root:/bin/sh\n") // golem has not broken this
	h.wantBreaks(apply.Options{Scroll: s}, false)
}

func TestABreakThatARecoveryFindsFailsTheApplyThatRecovers(t *testing.T) {
	for _, mends := range []bool{false, true} {
		h := killedInARestart(t, "fails", "restart")
		h.WriteFile(t, "/etc/a.d/by-hand", "fails")
		s := applytest.ScrollOf(motdLeaf())
		if mends {
			s.Leaves = append(s.Leaves, applytest.LeafOf("mend", applytest.FileGlyph("/etc/a.d/by-hand", ""), applytest.Service("a", "state", "running")))
		}
		o := h.options(apply.Options{Scroll: s})
		o.Lineage = "other"
		r, err := h.ApplyAs(t.Context(), o, nil)
		if err != nil || len(r.Recovered.Worse) == 0 || r.Partial() == mends || strings.Contains(r.Recovered.Sentence(), "worse") {
			t.Errorf("with a correction %t, the run is %s (%v): %s", mends, r.Outcome, err, r.Recovered.Sentence())
		}
	}
}

func cronLeaf(name, file, line string) *scrolls.Leaf {
	return applytest.LeafOf(name, applytest.Glyph("line", scrolls.Attrs{"path": "/etc/cron.d/" + file, "line": line}))
}

func TestTheLeafWhoseFileAFailingTestNamesIsUndone(t *testing.T) {
	const good, bad = "0 1 * * * root ", "61 * * * * root "
	for outcomes, leaves := range map[string][]*scrolls.Leaf{
		"a rolled_back, motd settled":                {cronLeaf("a", "a", bad+"a"), motdLeaf()},
		"a rolled_back, b rolled_back, motd settled": {cronLeaf("a", "a", bad+"a"), cronLeaf("b", "b", bad+"b"), motdLeaf()},
		"a settled, b rolled_back, c settled":        {cronLeaf("a", "a", good+"a"), cronLeaf("b", "a", bad+"b"), cronLeaf("c", "a", good+"c")},
	} {
		h := newShopHost(t)
		h.WriteFile(t, "/usr/sbin/cron", "")
		h.WriteFile(t, "/etc/cron.d/a", "")
		r := h.run(onWorse("", leaves...), outcomes)
		applytest.Says(t, applytest.ReportText(t, r), "config:cron", "ignore_checks")
		if text := h.ReadFile(t, "/etc/cron.d/a"); strings.Contains(text, bad) || (strings.Contains(outcomes, "c settled") && text != good+"a\n"+good+"c\n") {
			t.Errorf("with %s, the file has %q", outcomes, text)
		}
	}
}

func TestALeafAtFaultStaysIfALaterLeafNeedsIt(t *testing.T) {
	h, later := newShopHost(t), motdLeaf()
	h.WriteFile(t, "/usr/sbin/cron", "")
	later.Needs = []string{"a"}
	r := h.run(onWorse("", cronLeaf("a", "a", "61 * * * * root a"), later), "a settled, motd settled", "config:cron")
	wantNote(t, r.Notes, "A change of a has broken config:cron. It stays, because motd needs it.")
}

func TestTheOnlyLeafThatChangedIsUndoneAfterAnotherLeafsTrigger(t *testing.T) {
	h := newReaderHost(t, "")
	h.askServers()
	r := h.applyTwice("wrong", func(content string) []*scrolls.Leaf {
		site := probing(withoutJitter(applytest.LeafOf("site", applytest.FileGlyph("/etc/site", ""))), "a")
		return []*scrolls.Leaf{writer("app", "a", content), declarer("unit", "a", "reload_on"), site}
	})
	wantOutcomes(t, r, "rolled_back", "settled", "settled")
	if h.wantInEffect("at the end"); len(r.Worse) > 0 {
		t.Errorf("the host stays worse: %v", r.Worse)
	}
}
