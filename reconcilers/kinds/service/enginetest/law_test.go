package enginetest

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/apply"
	"golem/apply/revisions"
	"golem/e2e/steady"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

func TestMain(m *testing.M) {
	applytest.Main(m, func(h *applytest.TempHost, act string) *scrolls.Scroll {
		applytest.UnitHostAt(h)
		return unitStory(act)
	})
}

func TestLawDestroyRestoresUnits(t *testing.T) {
	applytest.TryLawIn(t, 3, func(t *rapid.T, met *applytest.UnitDiff) {
		h := applytest.LawUnitHost(t, applytest.DrawFound(t))
		found, stopped := h.Print(), map[string]bool{}
		for range rapid.IntRange(1, 3).Draw(t, "runs") {
			h.RunChecked(t, applytest.DrawUnitScroll(t), stopped)
		}
		*met = applytest.DiffUnits(found, h.Print())
		h.RunChecked(t, nil, stopped)
		applytest.SameBut(t, found, h.Print(), stopped)
		h.CheckJournal(t)
	})
}

func TestLawTheStateOfUnitsDependsOnlyOnTheLastAppliedScroll(t *testing.T) {
	applytest.TryLawIn(t, 3, func(t *rapid.T, met *struct{ relinks, dropsAStart bool }) {
		found := applytest.DrawFound(t)
		a, b := applytest.LawUnitHost(t, found), applytest.LawUnitHost(t, found)
		stopped := map[string]bool{}
		for range rapid.IntRange(1, 3).Draw(t, "runs") {
			a.RunChecked(t, applytest.DrawUnitScroll(t), stopped)
		}
		last, before := applytest.DrawUnitScroll(t), a.Print()
		if !b.RunChecked(t, last, map[string]bool{}) || !a.RunChecked(t, last, stopped) {
			t.Skip("refused here or there")
		}
		applytest.SameBut(t, b.Print(), a.Print(), stopped)
		met.relinks = applytest.DiffUnits(before, b.Print()).Relinks
		for unit := range applytest.LawUnits {
			if applytest.IsActiveIn(before, unit) && b.Active(unit) != "active" && !slices.Contains(applytest.DeclaredStops(last), unit) {
				met.dropsAStart = true
			}
		}
	})
}

// Somebody else does things between the runs: golem still does what is declared, finds
// nothing to do a second time, and comes to its end.
func TestLawUnitsConvergeAfterManualChanges(t *testing.T) {
	applytest.TryLawIn(t, 3, func(t *rapid.T, met *struct{ repairs bool }) {
		h := applytest.LawUnitHost(t, applytest.DrawFound(t))
		for range rapid.IntRange(1, 3).Draw(t, "runs") {
			s := applytest.DrawUnitScroll(t)
			isApplied := h.RunChecked(t, s, map[string]bool{})
			for range rapid.IntRange(1, 5).Draw(t, "acts") {
				verb := rapid.SampledFrom([]string{"start", "stop", "enable", "disable", "mask", "unmask"}).Draw(t, "verb")
				unit := rapid.SampledFrom(slices.Sorted(maps.Keys(applytest.LawUnits))).Draw(t, "unit")
				a, _ := h.Run("systemctl", verb, unit) // what systemd refuses, it refuses
				t.Logf("systemctl %s %s: %s", verb, unit, a.Err)
			}
			if isApplied && len(h.UnlikeDeclared(s)) > 0 && rapid.IntRange(0, 3).Draw(t, "is left to the next scroll") < 3 {
				met.repairs = h.RunChecked(t, s, map[string]bool{}) || met.repairs
			}
		}
		was := h.Print()
		if !h.RunChecked(t, nil, map[string]bool{}) {
			t.Fatalf("destroy does not settle from\n%s", was)
		}
		for _, line := range strings.Split(h.Print(), "\n") {
			if f := strings.Fields(line); f[0] == "unit" && !strings.Contains(was, "unit "+f[1]) {
				t.Fatalf("undeclaring started %s", f[1])
			}
		}
		h.CheckJournal(t)
	})
}

// unitStory is what an act of the story declares: "units one", "units two", else nothing.
func unitStory(act string) *scrolls.Scroll {
	switch act {
	case "units one":
		return applytest.ScrollOf(
			applytest.LeafOf("own", applytest.FileGlyph("/etc/systemd/system/own.service", "[Service]\nExecStart=/fake/run\n[Install]\nWantedBy=own.target\n"),
				applytest.Service("own", "state", "running", "enabled", true)),
			applytest.LeafOf("processes", processGlyph("job", "one", ""), processGlyph("timed", "one", "daily")),
			applytest.LeafOf("found", applytest.Service("web", "state", "stopped", "enabled", true), applytest.Service("plain", "masked", true), applytest.Service("docker", "state", "running", "enabled", false)),
		)
	case "units two":
		return applytest.ScrollOf(applytest.LeafOf("processes", processGlyph("job", "two", ""), processGlyph("timed", "two", "")), applytest.LeafOf("found", applytest.Service("web", "state", "running", "enabled", true), applytest.Service("filter", "state", "running", "enabled", true),
			applytest.Service("docker", "state", "stopped", "masked", true)))
	}
	return nil
}

// processGlyph is a process with a bundle of one file; a timer with a schedule.
func processGlyph(name, word, schedule string) *scrolls.Glyph {
	a := scrolls.Attrs{"name": name, "command": []any{"/fake/run"}, "bundle": map[string]any{"word": word}}
	if schedule != "" {
		a["schedule"] = schedule
	}
	return applytest.Glyph("process", a)
}

// stageUnits makes a host that stands right before an act.
func stageUnits(t *testing.T, before []string) (h *applytest.UnitHost, found string) {
	steady.NeedRoot(t, "give files to others")
	h = applytest.NewUnitHost(t)
	for _, does := range []string{"start web.socket", "start web.service", "start docker.service", "enable docker.service", "start needs.service"} {
		h.Ctl(strings.Fields(does)...)
	}
	found = h.Print()
	for _, act := range before {
		if r, err := h.Apply(unitStory(act), "crash"); err != nil || r.Partial() {
			t.Fatalf("%s: %v %+v", act, err, applytest.Failures(r))
		}
	}
	return h, found
}

// TestUnitsRecoverFromACrashAtAnyCall kills golem before and after every single command and change:
// the next run settles, and destroy gives the units back but those that golem stopped.
func TestUnitsRecoverFromACrashAtAnyCall(t *testing.T) {
	t.Parallel()
	stops := map[string]bool{"web.service": true, "web.socket": true, "docker.service": true, "needs.service": true}
	for _, a := range []struct {
		name   string
		before []string
		act    string
	}{
		{"FreshApply", nil, "units one"}, {"ReplaceAndRemove", []string{"units one"}, "units two"}, {"Destroy", []string{"units one", "units two"}, "units none"},
	} {
		t.Run(a.name, func(t *testing.T) {
			t.Parallel()
			h, _ := stageUnits(t, a.before)
			all := h.CallsOf(t, unitStory(a.act), nil)
			want := h.Print()
			if all < 13 {
				t.Fatalf("only %d changes were counted", all)
			}
			for _, n := range applytest.SomeOf(t, all, 30) {
				h, found := stageUnits(t, a.before)
				h.MustDie(t, a.act, n)
				r, err := h.Apply(unitStory(a.act), "crash")
				if err != nil || r.Partial() {
					t.Fatalf("killed at %d, the next run does not settle: %v %+v", n, err, applytest.Failures(r))
				}
				h.Same(fmt.Sprintf("killed at %d, the next run leaves another host", n), want)
				if r, err := h.Apply(nil, "crash"); err != nil || r.Partial() {
					t.Fatalf("killed at %d, destroy: %v %+v", n, err, applytest.Failures(r))
				}
				applytest.SameBut(t, found, h.Print(), stops)
				h.CheckJournal(t)
				h.Remove()
			}
		})
	}
}

// systemd stops the dependents of a unit, and never starts them again. So the rollback must, whichever kind has stopped the unit.
func TestARollbackStartsTheDependentsOfEachUnitThatTheRunStopped(t *testing.T) {
	t.Parallel()
	steady.NeedRoot(t, "own a unit file")
	for name, glyph := range map[string]func(state string) *scrolls.Glyph{
		"docker": func(state string) *scrolls.Glyph { return applytest.Service("docker", "state", state) },
		"job": func(state string) *scrolls.Glyph {
			return applytest.Glyph("process", scrolls.Attrs{"name": "job", "command": []any{"/fake/run"}, "state": state})
		},
	} {
		for _, next := range []*scrolls.Scroll{applytest.Once(glyph("stopped")), nil} {
			h := applytest.NewUnitHost(t)
			h.WriteFile(t, applytest.LibUnits+"needs.service", "[Unit]\nRequires="+name+".service\n[Service]\nExecStart=/fake/run\n")
			h.MustApply(t, applytest.Once(glyph("running")))
			h.Ctl("start", "needs.service")
			was := h.Print()
			h.MustApply(t, next)
			h.Is("needs.service", "inactive")
			if r, err := h.ApplyAs(t.Context(), apply.Options{Lineage: "run", Back: &revisions.Back{To: 1}}, nil); err != nil || r.Partial() {
				t.Fatalf("roll back %s: %v %+v", applytest.Describe(next), err, applytest.Failures(r))
			}
			h.Same("after the rollback of "+applytest.Describe(next), was)
		}
	}
}
