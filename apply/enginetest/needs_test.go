package enginetest

import (
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"golem/apply"
	"golem/apply/revisions"
	"golem/plan"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
)

// needing makes a leaf need others.
func needing(leaf *scrolls.Leaf, needs ...string) *scrolls.Leaf {
	leaf.Needs = needs
	return leaf
}

// A leaf whose need failed is left as it is, with all that needs it in turn. The next run catches up, and so does one
// that rolls back to it.
func TestALeafIsSkippedIfItsDependencyFailed(t *testing.T) {
	h := applytest.HostWith(t, map[string]string{"/etc/app": "old"})
	s := func(text string) *scrolls.Scroll {
		return applytest.ScrollOf(applytest.LeafOf("code", applytest.FileGlyph("/etc/code", text)), needing(applytest.LeafOf("app", applytest.FileGlyph("/etc/app", text)), "code"),
			needing(applytest.LeafOf("same", applytest.FileGlyph("/etc/same", "")), "code"), needing(applytest.LeafOf("jobs", applytest.FileGlyph("/etc/jobs", text)), "same"),
			applytest.LeafOf("other", applytest.FileGlyph("/etc/other", text)))
	}
	h.MustApply(t, s("one"))
	report, err := h.ApplyWith(s("two"), "run", failsAt("/etc/code", unix.ENOSPC))
	if err != nil || report.Outcome != "partial" {
		t.Fatalf("%v %s: %+v", err, report.Outcome, applytest.Failures(report))
	}
	for leaf, want := range map[string]string{"code": "rolled_back", "app": "skipped", "same": "settled", "jobs": "skipped", "other": "settled"} {
		r := leafOfReport(report, leaf)
		if string(r.Outcome) != want || (want == "skipped") != slices.Equal(r.UnmetNeeds, []string{"code"}) {
			t.Errorf("%s is %s, for want of %v", leaf, r.Outcome, r.UnmetNeeds)
		}
	}
	h.Content(t, "/etc/app", "one")
	h.Content(t, "/etc/jobs", "one")
	h.Content(t, "/etc/other", "two")
	var b strings.Builder
	if err := report.Text(plan.NewPrinter(&b, plan.Style{})); err != nil {
		t.Fatal(err)
	}
	if want := "skipped      app:   left as it is, because it needs code, which failed; the next run applies it\n"; !strings.Contains(b.String(), want) {
		t.Errorf("it reports\n%s", b.String())
	}
	p, _, err := h.Planned(s("two"), "run")
	if err != nil {
		t.Fatal(err)
	}
	if text := applytest.PlanText(t, p); !strings.Contains(text, "\napp (needs code)\n") {
		t.Errorf("it plans\n%s", text)
	}
	h.MustApply(t, s("two"))
	h.Content(t, "/etc/app", "two")
	back := apply.Options{Lineage: "run", Back: &revisions.Back{To: 1}}
	if report, err = h.ApplyAs(t.Context(), back, failsAt("/etc/code", unix.ENOSPC)); err != nil || leafOfReport(report, "app").Outcome != apply.Skipped {
		t.Errorf("a rollback: %v %+v", err, applytest.Failures(report))
	}
	h.Content(t, "/etc/app", "two")
}

// What a leaf removes goes before the turn of the leaf that it needs. It comes back if that one fails, also where the
// leaf's policy would keep it.
func TestALeafsRemovalsAreUndoneIfItsDependencyFails(t *testing.T) {
	h := applytest.HostWith(t, nil)
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("code", applytest.FileGlyph("/etc/goes", ""), applytest.FileGlyph("/etc/code", "")), applytest.LeafOf("app", applytest.FileGlyph("/etc/app", ""), applytest.FileGlyph("/etc/old", "old"))))
	app := needing(applytest.LeafOf("app", applytest.FileGlyph("/etc/app", "")), "code")
	app.Policy.OnExhaust = "keep"
	s := applytest.ScrollOf(applytest.LeafOf("code", applytest.FileGlyph("/etc/code", "new")), app)
	report, err := h.ApplyWith(s, "run", failsAt("/etc/code", unix.ENOSPC))
	if err != nil || leafOfReport(report, "app").Outcome != apply.RolledBack {
		t.Fatalf("%v: %+v", err, applytest.Failures(report))
	}
	h.Content(t, "/etc/old", "old")
	h.MustApply(t, s)
	h.Content(t, "/etc/old", "")
	h.MustApply(t, nil)
	h.Content(t, "/etc/code", "")
}

// A leaf that cannot be planned now is left out with those that need it.
func TestTheDependentsOfALeafThatCannotBePlannedAreSkipped(t *testing.T) {
	h := applytest.AptHost(t, []*fake.Package{applytest.Pkg("there", "1.0")}, "there=1.0!")
	h.Machine.Next = []*fake.Package{applytest.Pkg("there", "1.0"), applytest.Pkg("new", "1.0")}
	h.Machine.Unreachable = true
	s := func() *scrolls.Scroll {
		return applytest.ScrollOf(applytest.LeafOf("code", applytest.Glyph("apt", scrolls.Attrs{"name": "new"})), needing(applytest.LeafOf("app", applytest.FileGlyph("/etc/app", "x")), "code"), applytest.LeafOf("files", applytest.FileGlyph("/etc/files", "x")))
	}
	report, err := h.Apply(s(), "run")
	if err != nil || leafOfReport(report, "app").Outcome != apply.Skipped || leafOfReport(report, "files").Outcome != apply.Settled {
		t.Fatalf("%v: %+v", err, applytest.Failures(report))
	}
	if why := leafOfReport(report, "app").Failures[0].Message; why != "it needs code, which cannot be planned now" {
		t.Errorf("it says %q", why)
	}
	h.Machine.Unreachable = false
	h.MustApply(t, s())
	h.Content(t, "/etc/app", "x")
}
