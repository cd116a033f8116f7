package enginetest

import (
	"context"
	"errors"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/apply"
	"golem/plan"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// plannedPart makes a plan of a part of a scroll.
func plannedPart(h *applytest.TempHost, s *scrolls.Scroll, choice *plan.Choice) (*plan.Plan, error) {
	p, _, err := h.PlannedAs(plan.Input{Scroll: s, Lineage: "run", Choice: choice})
	return p, err
}

// mustBeStale fails unless a saved plan is refused, with nothing touched.
func mustBeStale(h *applytest.TempHost, t applytest.Tester, saved *plan.Saved, why string) {
	before := h.Fingerprint(t, true)
	_, err := h.ApplySaved(saved)
	stale, ok := errors.AsType[*plan.StaleError](err)
	if !ok || !strings.Contains(err.Error(), why) {
		t.Fatalf("it is not refused as stale for %q: %v", why, err)
	}
	if len(stale.Why) == 0 {
		t.Fatal("it does not say why")
	}
	if diff := applytest.Compare(before, h.Fingerprint(t, true)); diff != "" {
		t.Fatalf("a stale plan changed the host:\n%s", diff)
	}
}

// TestLawASavedPlanAppliesLikeItsScrollAndOnlyOnce: a plan that is saved, read back and applied does what applying the
// scroll does; it is applied once; and once anything that it saw has moved it is refused.
func TestLawASavedPlanAppliesLikeItsScrollAndOnlyOnce(t *testing.T) {
	applytest.TryLawIn(t, 4, func(t *rapid.T, met *struct{ isApplied bool }) {
		at, file := applytest.TwinsOf(t, applytest.DrawTree(t))
		defer at.Remove()
		defer file.Remove()
		first, next := applytest.DrawScroll(t, "law", applytest.Everything), applytest.DrawScroll(t, "law", applytest.Everything)
		if at.RunChecked(t, first, "law") || file.RunChecked(t, first, "law") {
			return
		}
		const seen = "/etc/seen"
		saved, err := file.Save(t, applytest.WithLeaf(next, applytest.FileGlyph(seen, "")), "law")
		if err != nil {
			if !at.RunChecked(t, next, "law") {
				t.Fatalf("a scroll that can be applied cannot be saved: %v", err)
			}
			return
		}
		file.WriteFile(t, seen, "by hand")
		mustBeStale(file, t, saved, "file:"+seen)
		if err := os.Remove(file.RootDir + seen); err != nil {
			t.Fatal(err)
		}
		if report, err := file.ApplySaved(saved); err != nil || report.Partial() {
			t.Fatalf("apply the saved plan: %v %+v", err, applytest.Failures(report))
		}
		at.RunChecked(t, next, "law")
		if diff := applytest.Compare(at.Fingerprint(t, false), file.Fingerprint(t, false)); diff != "" {
			t.Fatalf("a saved plan ends elsewhere:\n%s", diff)
		}
		keys, records := appliedOf(at, t)
		fileKeys, fileRecords := appliedOf(file, t)
		if !maps.Equal(keys, fileKeys) || !maps.Equal(records, fileRecords) {
			t.Fatalf("the journals differ: %v %v", keys, fileKeys)
		}
		mustBeStale(file, t, saved, "law is at revision")
		met.isApplied = true
		file.CheckJournal(t)
	})
}

// What a plan saw and that moves makes it stale: on the host, in the journal, of another
// lineage.
func TestASavedPlanIsStaleOnceHostOrJournalChanged(t *testing.T) {
	line := func(text string) *scrolls.Glyph {
		return applytest.Glyph("line", scrolls.Attrs{"path": "/etc/hosts", "line": text})
	}
	for _, way := range []struct {
		name, why string
		move      func(t *testing.T, h *applytest.TempHost)
	}{
		{"the file that is replaced", "file:/etc/a: it changed on the host", func(t *testing.T, h *applytest.TempHost) { h.WriteFile(t, "/etc/a", "by hand") }},
		{"the mode of it", "file:/etc/a: it changed on the host", func(t *testing.T, h *applytest.TempHost) {
			if err := os.Chmod(h.RootDir+"/etc/a", 0o600); err != nil {
				t.Fatal(err)
			}
		}},
		{"one that would be left as it is", "file:/etc/same: ", func(t *testing.T, h *applytest.TempHost) { h.WriteFile(t, "/etc/same", "by hand") }},
		{"other lines of a file that is edited", "line:/etc/hosts:mine: it changed on the host", func(t *testing.T, h *applytest.TempHost) {
			h.WriteFile(t, "/etc/hosts", "found\nmine\nby hand\n")
		}},
		{"a line of another lineage", "line:/etc/hosts:mine: its record in the journal changed", func(t *testing.T, h *applytest.TempHost) {
			if _, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("b", line("theirs"))), "other"); err != nil {
				t.Fatal(err)
			}
		}},
		{"the lineage's revision", "run is at revision 2, but the plan was made at 1", func(t *testing.T, h *applytest.TempHost) {
			h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", applytest.FileGlyph("/etc/a", "one"), applytest.FileGlyph("/etc/same", "same"), line("mine"), applytest.FileGlyph("/etc/b", "b"))))
		}},
		{"what is to be made", "file:/etc/new: it changed on the host", func(t *testing.T, h *applytest.TempHost) { h.WriteFile(t, "/etc/new", "by hand") }},
		{"a run that died", "a run was interrupted since", func(t *testing.T, h *applytest.TempHost) {
			diesIn(h, t, applytest.ScrollOf(applytest.LeafOf("x", applytest.FileGlyph("/etc/x", "x"))))
		}},
	} {
		t.Run(way.name, func(t *testing.T) {
			h := applytest.HostWith(t, map[string]string{"/etc/a": "found", "/etc/hosts": "found\n"})
			h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", applytest.FileGlyph("/etc/a", "one"), applytest.FileGlyph("/etc/same", "same"), line("mine"))))
			next := applytest.ScrollOf(applytest.LeafOf("a", applytest.FileGlyph("/etc/a", "two"), applytest.FileGlyph("/etc/same", "same"), line("mine"), applytest.FileGlyph("/etc/new", "new")))
			saved, err := h.Save(t, next, "run")
			if err != nil {
				t.Fatal(err)
			}
			way.move(t, h)
			mustBeStale(h, t, saved, way.why)
		})
	}
}

// diesIn begins a run in another lineage whose process is gone in the middle of it.
func diesIn(h *applytest.TempHost, t *testing.T, s *scrolls.Scroll) {
	t.Helper()
	died := errors.New("died")
	defer func() {
		if p := recover(); p != nil && p != any(died) {
			panic(p)
		}
	}()
	dead := false
	_, _ = h.ApplyAs(context.Background(), apply.Options{Scroll: s, Lineage: "dead"}, func(op, _ string) error {
		if dead = dead || op == "rename" || op == "noreplace"; dead || !strings.HasPrefix(op, "journal") && h.Revision(t, "dead") == 0 && op != "create" && op != "sync" {
			dead = true
			return died
		}
		return nil
	})
	if h.Snapshot(t).Dead == nil {
		t.Fatal("the run did not die")
	}
}

// A saved plan has no time and no boot in what it rests on: it is the same after a reboot.
func TestASavedPlanStaysValidAcrossAReboot(t *testing.T) {
	h := applytest.NewUnitHost(t)
	h.WriteFile(t, "/etc/web.conf", "x")
	scroll := func() *scrolls.Scroll {
		return applytest.ScrollOf(applytest.LeafOf("a", applytest.FileGlyph("/etc/web.conf", "y"), applytest.Service("web.service", "state", "running", "enabled", true, "reload_on", []any{"file:/etc/web.conf"})))
	}
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", applytest.Service("web.service", "state", "running", "enabled", true))))
	prints := func() []plan.Fingerprint {
		p, _, err := h.Planned(scroll(), "run")
		if err != nil {
			t.Fatal(err)
		}
		prints, err := p.Prints()
		if err != nil {
			t.Fatal(err)
		}
		return prints
	}
	was := prints()
	if err := h.Boot(); err != nil {
		t.Fatal(err)
	}
	h.Is("web.service", "active")
	if is := prints(); !slices.Equal(was, is) {
		t.Errorf("they differ after a reboot: %q", plan.Moved(was, is))
	}
}

// TestLawSavedPlansOfUnitsAndPackages: nothing about a unit or a package looks otherwise to
// the run than it did to the plan.
func TestLawSavedPlansOfUnitsAndPackages(t *testing.T) {
	applytest.TryLawIn(t, 3, func(t *rapid.T, met *struct{ changesUnits, changesPackages bool }) {
		units := applytest.LawUnitHost(t, applytest.DrawFound(t))
		met.changesUnits = savedTwice(units.TempHost, t, applytest.DrawUnitScroll(t), applytest.DrawUnitScroll(t))
		pkgs := applytest.NewPkgHost(t)
		defer pkgs.Remove()
		pkgs.DrawPackages(t, false)
		met.changesPackages = savedTwice(pkgs.TempHost, t, pkgs.DrawPackageScroll(t, "run", applytest.Everything), pkgs.DrawPackageScroll(t, "run", applytest.Everything))
	})
}

// savedTwice applies a scroll, and then another from a saved plan, which is used up by that. It reports whether the saved plan
// has made a revision.
func savedTwice(h *applytest.TempHost, t *rapid.T, first, next *scrolls.Scroll) bool {
	if report, err := h.Apply(first, "run"); err != nil || report.Partial() {
		return false
	}
	t.Logf("then %s", applytest.Describe(next))
	before := h.Revision(t, "run")
	saved, err := h.Save(t, next, "run")
	if err != nil {
		return false // what cannot be planned cannot be saved
	}
	if _, err := h.ApplySaved(saved); err != nil {
		t.Fatalf("apply the saved plan: %v", err)
	}
	if h.Revision(t, "run") == before {
		return false
	}
	mustBeStale(h, t, saved, "run is at revision")
	return true
}
