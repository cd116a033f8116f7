package enginetest

import (
	"regexp"
	"strings"
	"testing"

	"golem/apply"
	"golem/plan"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
	"golem/state"
)

// mixedRun ends in every way that a leaf can but by an interrupt: its first leaf has
// nothing to do, one settles, one is rolled back over a unit that moves others first, one
// is kept.
func mixedRun(t *testing.T) *apply.Report {
	t.Helper()
	h := applytest.NewUnitHost(t)
	h.WriteFile(t, "/etc/found", "found")
	h.Ctl("start", "web.service")
	idle := func() *scrolls.Leaf {
		return applytest.LeafOf("idle", applytest.FileGlyph("/etc/idle", "idle"), applytest.FileGlyph("/etc/too", "too"))
	}
	h.MustApply(t, applytest.ScrollOf(idle()))
	failing := applytest.LeafOf("failing", applytest.FileGlyph("/etc/one", "1"), applytest.Service("web", "state", "stopped"), applytest.Service("plain", "state", "running"),
		applytest.Service("fail", "state", "running"), applytest.FileGlyph("/etc/two", "2"))
	failing.Policy.Retry.MaxAttempts = 2
	var many []*scrolls.Glyph
	for _, name := range strings.Split("abcdefghijkl", "") {
		many = append(many, applytest.FileGlyph("/etc/kept/"+name+".conf", name))
	}
	kept := applytest.LeafOf("kept", append(many, applytest.Service("false", "state", "running"), applytest.FileGlyph("/etc/three", "3"))...)
	kept.Policy.OnExhaust, kept.Policy.Retry.MaxAttempts = "keep", 1
	good := applytest.LeafOf("good", applytest.FileGlyph("/etc/good", "good"), applytest.FileGlyph("/etc/found", "found"), applytest.FileGlyph("/etc/idle", "idle"))
	good.Glyphs = good.Glyphs[:2]
	r, err := h.Apply(applytest.ScrollOf(idle(), good, failing, kept), "run")
	if err != nil || r.Outcome != "partial" {
		t.Fatalf("%v %+v", err, r)
	}
	return r
}

// tookTime is how a report tells how long a run took.
var tookTime = regexp.MustCompile(`(?m)(as revision \d+ in |^(?:Rolled back|Not applied) in )\d[\d.hms]*s`)

func TestAReportListsOnlyTheUnitsThatDifferFromThePlan(t *testing.T) {
	h := applytest.NewUnitHost(t)
	h.Ctl("start", "docker.service")
	scroll := func(content string) *scrolls.Scroll {
		return applytest.ScrollOf(applytest.LeafOf("units", applytest.FileGlyph("/etc/daemon.json", content),
			applytest.Service("docker", "reload_on", []any{"file:/etc/daemon.json"})))
	}
	r := h.MustApply(t, scroll("1"))
	if len(r.UnitsDone) != 1 || len(r.UnplannedUnits()) != 0 {
		t.Errorf("of %+v, these differ from the plan: %+v", r.UnitsDone, r.UnplannedUnits())
	}
	r, err := h.ApplyAs(t.Context(), apply.Options{Scroll: scroll("2"), Lineage: "run", Approve: func(*plan.Plan) (bool, error) {
		h.Ctl("stop", "docker.service")
		return true, nil
	}}, nil)
	if got := r.UnplannedUnits(); err != nil || len(got) != 1 || got[0].Text != "the planned reload did not take place" {
		t.Errorf("a unit that has stopped meanwhile is reported as %+v; the error is %v", got, err)
	}
	if r = mixedRun(t); len(r.UnplannedUnits()) != len(r.UnitsDone) {
		t.Errorf("of the undone %+v, only these are listed: %+v", r.UnitsDone, r.UnplannedUnits())
	}
}

func TestTheReportsTextAtSeveralWidths(t *testing.T) {
	r := mixedRun(t)
	for width, want := range map[int]string{80: report80, 120: report120} {
		b := &strings.Builder{}
		if err := r.Text(plan.NewPrinter(b, plan.Style{Width: width})); err != nil {
			t.Fatal(err)
		}
		if got := tookTime.ReplaceAllString(b.String(), "${1}TIME"); got != want {
			t.Errorf("at %d columns:\n%s\nwant\n%s", width, got, want)
		}
		for line := range strings.Lines(b.String()) {
			if n := len([]rune(line)) - 1; n > width {
				t.Errorf("at %d columns a line has %d:\n%s", width, n, line)
			}
		}
	}
}

func TestTheReportHasEachGlyphsOutcome(t *testing.T) {
	r := mixedRun(t)
	want := map[string]state.Outcome{
		"file:/etc/good": apply.Applied, "file:/etc/found": apply.Applied,
		"file:/etc/one": apply.RolledBack, "service:web.service": apply.RolledBack, "service:plain.service": apply.RolledBack,
		"service:fail.service": apply.Failed, "file:/etc/two": apply.NotReached,
		"file:/etc/kept/a.conf": apply.Applied, "service:false.service": apply.Failed, "file:/etc/three": apply.NotReached,
	}
	for _, l := range r.Leaves {
		if (l.Leaf == "idle") != (l.Unchanged == 2) {
			t.Errorf("%s has %d unchanged", l.Leaf, l.Unchanged)
		}
		for _, g := range l.Glyphs {
			if outcome, ok := want[g.Key]; ok && g.Outcome != outcome {
				t.Errorf("%s is %s, want %s", g.Key, g.Outcome, outcome)
			}
			delete(want, g.Key)
			if g.Changed != (g.Outcome == apply.Applied && g.Key != "file:/etc/found") {
				t.Errorf("%s: changed is %v", g.Key, g.Changed)
			}
			if failed := g.Key == "service:fail.service"; failed != (g.Attempts == 2) {
				t.Errorf("%s has %d attempts", g.Key, g.Attempts)
			}
		}
	}
	if len(want) > 0 {
		t.Errorf("the report has nothing of %v", want)
	}
}

func TestAFailureHasSeparateFieldsForItsDiagnostics(t *testing.T) {
	r := mixedRun(t)
	f := r.Leaves[2].Failures[0]
	if f.Key != "service:fail.service" || f.Cause != "start fail.service: it failed (result exit-code, exit status 1)" {
		t.Errorf("%q: %q", f.Key, f.Cause)
	}
	kinds := map[string][]string{}
	for _, d := range f.Diagnostics {
		kinds[d.Kind+" of "+d.Of] = d.Lines
	}
	if got := kinds["status of fail.service"]; len(got) != 1 || got[0] != "result exit-code, exit status 1" {
		t.Errorf("the status is %q", got)
	}
	if got := kinds["log of fail.service"]; len(got) == 0 || got[0] != "fake: cannot bind to port 80" {
		t.Errorf("the log is %q", got)
	}
	if got := kinds["stderr of systemctl start fail.service"]; len(got) == 0 || !strings.HasPrefix(got[0], "Job for fail.service failed") {
		t.Errorf("the command's errors are %q, of %v", got, kinds)
	}
	if !strings.Contains(f.Message, "cannot bind to port 80") {
		t.Errorf("the message is %q", f.Message)
	}
}

// The glyphs of a leaf are counted once each, and a leaf that holds none is no leaf with
// nothing to do.
func TestTheReportCountsEachGlyphOnce(t *testing.T) {
	h := applytest.HostWith(t, map[string]string{"/etc/so": "x"})
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("old", applytest.FileGlyph("/etc/a", "x"))))
	kept := applytest.LeafOf("kept", applytest.FileGlyph("/etc/b", "x"), applytest.FileGlyph("/etc/so", "x"), applytest.FileGlyph("/etc/a", "x"))
	kept.Policy.OnExhaust, kept.Policy.Retry.MaxAttempts = "keep", 1
	kept.Checks = []*scrolls.Glyph{applytest.CommandCheck("false")}
	report, err := h.Apply(applytest.ScrollOf(kept), "run")
	if err != nil {
		t.Fatal(err)
	}
	text := applytest.ReportText(t, report)
	applytest.Says(t, text, "kept: it failed; what it had done stays: 1 created; 1 already correct, 1 unchanged")
	if strings.Contains(text, "other leaf") {
		t.Errorf("it counts a leaf that is gone:\n%s", text)
	}
}

const report80 = `Partly applied as revision 2 in TIME.

done         good:    1 created; 1 already correct
rolled back  failing: it failed; its changes were undone (2 attempts)
             fail.service: fake: cannot bind to port 80
             start fail.service: it failed (result exit-code, exit status 1)
             last log lines of fail.service:
               fail.service: Failed with result 'exit-code'.
             rolled back  file:/etc/one, service:web.service,
                          service:plain.service
             failed       service:fail.service (2 attempts)
             not reached  file:/etc/two
half done    kept:    it failed; what it had done stays: 12 created
             false.service: fake: the program broke down
             start false.service: it failed (result exit-code, exit status 1)
             done         file:/etc/kept/a.conf, file:/etc/kept/b.conf,
                          file:/etc/kept/c.conf, file:/etc/kept/d.conf,
                          file:/etc/kept/e.conf, file:/etc/kept/f.conf,
                          file:/etc/kept/g.conf, file:/etc/kept/h.conf, and 4
                          more
             failed       service:false.service
             not reached  file:/etc/three
unchanged    2 glyphs in 1 other leaf

Units
  web.service    stopped, then started again: failing was rolled back
  plain.service  started, then stopped again: failing was rolled back
  fail.service   start failed; it is as it was before this run
  false.service  start failed; it is as it was before this run
`

const report120 = `Partly applied as revision 2 in TIME.

done         good:    1 created; 1 already correct
rolled back  failing: it failed; its changes were undone (2 attempts)
             fail.service: fake: cannot bind to port 80
             start fail.service: it failed (result exit-code, exit status 1)
             last log lines of fail.service:
               fail.service: Failed with result 'exit-code'.
             rolled back  file:/etc/one, service:web.service, service:plain.service
             failed       service:fail.service (2 attempts)
             not reached  file:/etc/two
half done    kept:    it failed; what it had done stays: 12 created
             false.service: fake: the program broke down
             start false.service: it failed (result exit-code, exit status 1)
             done         file:/etc/kept/a.conf, file:/etc/kept/b.conf, file:/etc/kept/c.conf, file:/etc/kept/d.conf,
                          file:/etc/kept/e.conf, file:/etc/kept/f.conf, file:/etc/kept/g.conf, file:/etc/kept/h.conf,
                          and 4 more
             failed       service:false.service
             not reached  file:/etc/three
unchanged    2 glyphs in 1 other leaf

Units
  web.service    stopped, then started again: failing was rolled back
  plain.service  started, then stopped again: failing was rolled back
  fail.service   start failed; it is as it was before this run
  false.service  start failed; it is as it was before this run
`

// TestTheReportNamesUnitsThatWereReloadedForARolledBackLeaf: what runs was made to read new files, and then the old
// ones again; or only those, where the leaf failed before its triggers.
func TestTheReportNamesUnitsThatWereReloadedForARolledBackLeaf(t *testing.T) {
	for _, c := range []struct {
		fails, want string
		reloads     int
	}{
		{"check", "docker.service  reloaded, and again after units was rolled back", 2},
		{"glyph", "docker.service  reloaded after units was rolled back, to read the old files", 1},
	} {
		h := applytest.NewUnitHost(t)
		h.Ctl("start", "docker.service")
		glyphs := []*scrolls.Glyph{applytest.FileGlyph("/etc/daemon.json", "{}"), applytest.Service("docker", "reload_on", []any{"file:/etc/daemon.json"})}
		if c.fails == "glyph" {
			glyphs = append(glyphs, applytest.Service("fail", "state", "running"))
		}
		leaf := applytest.LeafOf("units", glyphs...)
		leaf.Policy.Retry.MaxAttempts = 1
		if c.fails == "check" {
			leaf.Checks = []*scrolls.Glyph{applytest.CommandCheck("false")}
		}
		r, err := h.Apply(applytest.ScrollOf(leaf), "run")
		if err != nil || r.Outcome != apply.RolledBack {
			t.Fatalf("%v %+v", err, r)
		}
		applytest.Says(t, applytest.ReportText(t, r), c.want)
		if n := h.Called("reload", "docker.service"); n != c.reloads {
			t.Errorf("%s: %d reloads, want %d", c.fails, n, c.reloads)
		}
		for _, u := range r.UnitsDone {
			if !u.TakenBack {
				t.Errorf("%s: %+v", c.fails, u)
			}
		}
	}
}

func TestARunWhoseOnlyChangesAreUndoneSaysRolledBack(t *testing.T) {
	t.Parallel()
	h := applytest.HostWith(t, map[string]string{"/etc/motd": "x"})
	same := applytest.LeafOf("same", applytest.FileGlyph("/etc/same", "x"))
	h.MustApply(t, applytest.ScrollOf(same))
	r, err := h.Apply(applytest.ScrollOf(same, failsAfter("/etc/x")), "run")
	if err != nil {
		t.Fatal(err)
	}
	applytest.Says(t, applytest.ReportText(t, r), "Rolled back in")
}

func TestTheRemarksBelowAReportFitTheTerminal(t *testing.T) {
	r := mixedRun(t)
	r.Plan.Back, r.Pending = 1, &plan.PendingJSON{Until: "2031-12-31T23:59:59Z"}
	const width = 60
	b := &strings.Builder{}
	if err := r.Text(plan.NewPrinter(b, plan.Style{Width: width})); err != nil {
		t.Fatal(err)
	}
	_, notes, _ := strings.Cut(b.String(), "\nNot confirmed yet:")
	applytest.Says(t, notes, "golem confirm", "The scroll's files did not change")
	for line := range strings.Lines("Not confirmed yet:" + notes) {
		if len(line)-1 > width {
			t.Errorf("this line is wider than %d columns: %s", width, line)
		}
	}
}
