package enginetest

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"golem/apply"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// A dutied is a host of leaves with checks, each under its own policy.
type dutied struct {
	h      *applytest.TempHost
	leaves []*scrolls.Leaf
}

// leaf adds a leaf to the next runs' scroll; the file that it is of may be nil.
func (d *dutied) leaf(path, onExhaust string, file *scrolls.Glyph, checks ...*scrolls.Glyph) {
	leaf := applytest.LeafOf(path)
	if file != nil {
		leaf = applytest.LeafOf(path, file)
	}
	leaf.Policy, leaf.Checks = scrolls.BuiltinPolicy, checks
	leaf.Policy.OnExhaust, leaf.Policy.Retry.MaxAttempts = onExhaust, 1
	d.leaves = append(d.leaves, leaf)
}

// run applies the scroll, and interrupts it at the n-th check; 0 is never.
func (d *dutied) run(t *testing.T, interruptAt int) *apply.Report {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	report, err := d.h.ApplyAs(ctx, apply.Options{
		Scroll: applytest.ScrollOf(d.leaves...), Lineage: "run",
		Tell: func(ev apply.Event) {
			if ev.Type == "checking" {
				if interruptAt--; interruptAt == 0 {
					cancel()
				}
			}
		},
	}, nil)
	if err != nil && !(errors.Is(err, context.Canceled) && ctx.Err() != nil) {
		t.Fatal(err)
	}
	d.leaves = nil
	return report
}

// due lists what the journal has due, each as its leaf and the last part of its name.
func (d *dutied) due(t *testing.T, want ...string) {
	t.Helper()
	got := []string{}
	for _, due := range d.h.Snapshot(t).Due {
		got = append(got, due.Leaf+" "+due.Name[strings.LastIndexAny(due.Name, ":/")+1:])
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("due is %q, want %q", got, want)
	}
}

// plans says which checks the last plan listed.
func plans(t *testing.T, report *apply.Report, want ...string) {
	t.Helper()
	got := []string{}
	for _, c := range report.Plan.Checks {
		got = append(got, c.Leaf)
	}
	if !slices.Equal(got, want) {
		t.Errorf("it plans the checks of %q, want %q", got, want)
	}
}

// A check that an earlier run left due is due until it has run, whatever becomes of a run
// that comes between.
func TestAPendingCheckSurvivesARolledBackRun(t *testing.T) {
	fails := applytest.CommandCheck("false")
	d := &dutied{h: applytest.HostWith(t, nil)}
	d.leaf("a", "keep", applytest.FileGlyph("/etc/a", "x"), fails)
	d.run(t, 0)
	d.due(t, "a false")
	for _, way := range []struct {
		name, onExhaust string
		interruptAt     int
		content         string
	}{
		{"interrupted", "keep", 1, "x"},
		{"under another policy", "rollback", 0, "x"},
		{"with a change of its own", "rollback", 0, "y"},
		{"with a change of its own, interrupted", "keep", 1, "y"},
	} {
		d.leaf("a", way.onExhaust, applytest.FileGlyph("/etc/a", way.content), fails)
		report := d.run(t, way.interruptAt)
		plans(t, report, "a")
		if d.h.ReadFile(t, "/etc/a") != "x" || report.Outcome != apply.RolledBack {
			t.Errorf("%s: %s, /etc/a is %q", way.name, applytest.OutcomesOf(report), d.h.ReadFile(t, "/etc/a"))
		}
		d.due(t, "a false")
	}
}

// A check that held of what was then taken back has not run of what stands.
func TestACheckThatPassedIsPendingAgainAfterARollback(t *testing.T) {
	d := &dutied{h: applytest.HostWith(t, nil)}
	first, second := applytest.CommandCheck("test", "-e", d.h.Dir+"/ok"), applytest.CommandCheck("false")
	d.leaf("a", "keep", applytest.FileGlyph("/etc/a", "x"), first, second)
	d.run(t, 0)
	d.due(t, "a false", "a ok")
	if err := writeFile(d.h.Dir + "/ok"); err != nil {
		t.Fatal(err)
	}
	d.leaf("a", "rollback", applytest.FileGlyph("/etc/a", "y"), first, second)
	d.run(t, 0)
	d.due(t, "a false", "a ok")
	// Where nothing was changed, it holds of what stands.
	d.leaf("a", "rollback", applytest.FileGlyph("/etc/a", "x"), first, second)
	d.run(t, 0)
	d.due(t, "a false")
}

func TestEqualChecksInTwoLeavesAreTrackedSeparately(t *testing.T) {
	d := &dutied{h: applytest.HostWith(t, nil)}
	flag := applytest.CommandCheck("test", "-e", d.h.Dir+"/flag")
	declare := func() {
		d.leaf("o/a", "rollback", applytest.FileGlyph("/etc/a", "x"), flag)
		d.leaf("o/b", "keep", applytest.FileGlyph("/etc/b", "x"), flag)
		d.leaf("z", "keep", applytest.FileGlyph("/etc/z", "x"), flag)
	}
	declare()
	if report := d.run(t, 0); applytest.OutcomesOf(report) != "o/a rolled_back, o/b kept, z kept" {
		t.Error(applytest.OutcomesOf(report))
	}
	d.due(t, "o/b flag", "z flag")
	declare()
	report := d.run(t, 0)
	plans(t, report, "o/a", "o/b", "z")
	if applytest.OutcomesOf(report) != "o/a rolled_back, o/b kept, z kept" {
		t.Error(applytest.OutcomesOf(report))
	}
	d.due(t, "o/b flag", "z flag")
	if err := writeFile(d.h.Dir + "/flag"); err != nil {
		t.Fatal(err)
	}
	declare()
	report = d.run(t, 0)
	plans(t, report, "o/a", "o/b", "z")
	if applytest.OutcomesOf(report) != "o/a settled, o/b settled, z settled" {
		t.Error(applytest.OutcomesOf(report))
	}
	d.due(t)
}

// A failure that was kept does not go away with its leaf's name or its check's words.
func TestAPendingCheckSurvivesARenameOfItsLeaf(t *testing.T) {
	for _, way := range []struct {
		name  string
		later func(d *dutied)
		plans []string
		due   []string
	}{
		{"renamed", func(d *dutied) {
			d.leaf("b", "keep", applytest.FileGlyph("/etc/a", "x"), applytest.CommandCheck("false"))
		}, []string{"b"}, []string{"b false"}},
		{"renamed and no longer holding anything", func(d *dutied) { d.leaf("b", "keep", nil, applytest.CommandCheck("false")) }, []string{"b"}, []string{"b false"}},
		{"another check", func(d *dutied) {
			d.leaf("a", "keep", applytest.FileGlyph("/etc/a", "x"), applytest.CommandCheck("false", "x"))
		}, []string{"a"}, []string{"a x"}},
		{"its glyph and check moved", func(d *dutied) {
			d.leaf("a", "keep", applytest.FileGlyph("/etc/b", "x"), applytest.CommandCheck("true"))
			d.leaf("b", "keep", applytest.FileGlyph("/etc/a", "x"), applytest.CommandCheck("false"))
		}, []string{"a", "b"}, []string{"b false"}},
		{"no check any more", func(d *dutied) { d.leaf("a", "keep", applytest.FileGlyph("/etc/a", "x")) }, nil, []string{"a false"}},
	} {
		t.Run(way.name, func(t *testing.T) {
			d := &dutied{h: applytest.HostWith(t, nil)}
			d.leaf("a", "keep", applytest.FileGlyph("/etc/a", "x"), applytest.CommandCheck("false"))
			d.run(t, 0)
			for range 2 { // the journal's own account of it moves, too
				way.later(d)
				report := d.run(t, 0)
				if way.plans == nil {
					if !report.Plan.Empty() {
						t.Errorf("it plans %v", report.Plan.Checks)
					}
				} else if plans(t, report, way.plans[len(way.plans)-len(report.Plan.Checks):]...); len(report.Plan.Checks) == 0 {
					t.Error("no check is made")
				}
				d.due(t, way.due...)
			}
		})
	}
}

// Checks that a trigger makes due, which another leaf's step called for, are due until
// they hold: the trigger has been fired, and is no reason any more.
func TestChecksAfterATriggerStayPendingUntilTheyPass(t *testing.T) {
	for _, late := range []bool{false, true} {
		h := newTimedHost(t)
		h.Ctl("start", "web.service")
		web := func(onExhaust string) *scrolls.Leaf {
			leaf := leafUnder(steadyPolicy(func(p *scrolls.Policy) { p.OnExhaust, p.Retry.MaxAttempts = onExhaust, 1 }),
				applytest.LeafOf("web", applytest.Service("web.service", "reload_on", []any{"file:/etc/f"})))
			leaf.Checks = []*scrolls.Glyph{applytest.CommandCheck("probe")}
			return leaf
		}
		order := func(onExhaust string) []*scrolls.Leaf {
			conf := leafUnder(steadyPolicy(nil), applytest.LeafOf("conf", applytest.FileGlyph("/etc/f", "x")))
			if late {
				return []*scrolls.Leaf{web(onExhaust), conf}
			}
			return []*scrolls.Leaf{conf, web(onExhaust)}
		}
		d := &dutied{h: h.TempHost}
		h.run(t, web("keep"))
		h.failing("probe", -1, toldToFail("probe"))
		h.run(t, order("keep")...)
		d.due(t, "web probe")
		report := h.run(t, order("rollback")...)
		plans(t, report, "web")
		if report.Outcome == apply.Settled {
			t.Error("a check that does not hold settles the run")
		}
		d.due(t, "web probe")
	}
}

// A trigger that cannot be fired again over what was put back is the next run's.
func TestATriggerThatFailsAfterARollbackStaysPending(t *testing.T) {
	h := newTimedHost(t)
	h.Ctl("start", "web.service")
	policy := steadyPolicy(func(p *scrolls.Policy) { p.Retry.MaxAttempts = 1 })
	h.run(t, watchedLeaf(policy, "good"))
	reloads := 0
	h.meets = func(what string) error {
		if strings.HasSuffix(what, "reload -- web.service") {
			if reloads++; reloads == 2 {
				return toldToFail("systemctl")
			}
		}
		if what == "probe" && reloads == 1 {
			return toldToFail("probe")
		}
		return nil
	}
	if report := h.run(t, watchedLeaf(policy, "bad")); report.Outcome != apply.RolledBack || reloads != 2 {
		t.Fatalf("%s, %d reloads: %v", applytest.OutcomesOf(report), reloads, applytest.Failures(report))
	}
	if report := h.run(t, watchedLeaf(policy, "good")); report.Outcome != apply.Settled || reloads != 3 {
		t.Errorf("the next run is %s, and there are %d reloads", applytest.OutcomesOf(report), reloads)
	}
}
