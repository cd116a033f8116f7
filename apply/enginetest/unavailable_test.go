package enginetest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"golem/plan"
	"golem/reconcilers/port"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
)

// Without a network only the leaf goes without its package that needs one: the others are applied.
func TestAMissingNetworkStopsOnlyTheLeafThatNeedsIt(t *testing.T) {
	h := applytest.AptHost(t, []*fake.Package{applytest.Pkg("there", "1.0")}, "there=1.0!")
	h.Machine.Next = []*fake.Package{applytest.Pkg("there", "1.0"), applytest.Pkg("new", "1.0")}
	h.Machine.Unreachable = true
	apt := func(name string) *scrolls.Glyph { return applytest.Glyph("apt", scrolls.Attrs{"name": name}) }
	s := func() *scrolls.Scroll {
		return applytest.ScrollOf(applytest.LeafOf("has", apt("there")), applytest.LeafOf("lacks", applytest.FileGlyph("/etc/lacks", "x"), apt("new")), applytest.LeafOf("files", applytest.FileGlyph("/etc/files", "x")))
	}
	for _, run := range []string{"with something else to do", "with nothing else to do"} {
		r, err := h.Apply(s(), "run")
		if err != nil || r.Outcome != "partial" {
			t.Fatalf("%s: %v, %s", run, err, r.Outcome)
		}
		for _, leaf := range r.Leaves {
			if want := map[bool]string{true: "skipped", false: "settled"}[leaf.Leaf == "lacks"]; string(leaf.Outcome) != want {
				t.Errorf("%s: %s is %s, want %s", run, leaf.Leaf, leaf.Outcome, want)
			}
		}
		if said := fmt.Sprint(applytest.Failures(r)); !strings.Contains(said, "refresh apt's lists") {
			t.Errorf("%s: it says %s", run, said)
		}
		applytest.Says(t, applytest.PlanText(t, r.Plan), "Not planned, because")
		applytest.Says(t, applytest.ReportText(t, r), "not planned; the next run tries again")
		h.Content(t, "etc/files", "x")
		h.Content(t, "etc/lacks", "")
	}
	h.Machine.Unreachable = false
	h.MustApply(t, s())
	h.Content(t, "etc/lacks", "x")
	h.Machine.Unreachable = true
	if r, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("lacks", apt("none"))), "other"); err == nil {
		t.Errorf("a scroll of that leaf alone: %s", r.Outcome)
	}
}

// A plan never updates apt's lists. It shows what it can, and names the leaf whose package the lists lack.
func TestAPlanShowsAllButTheLeafThatCannotBePlannedNow(t *testing.T) {
	h := applytest.AptHost(t, []*fake.Package{applytest.Pkg("there", "1.0")})
	apt := func(name string) *scrolls.Glyph { return applytest.Glyph("apt", scrolls.Attrs{"name": name}) }
	whole := applytest.ScrollOf(applytest.LeafOf("has", apt("there")), applytest.LeafOf("lacks", applytest.FileGlyph("/etc/lacks", "x"), apt("new")), applytest.LeafOf("files", applytest.FileGlyph("/etc/files", "x")))
	plans := func(s *scrolls.Scroll) (*plan.Plan, error) {
		var p *plan.Plan
		lacking, err := plan.RetryWithoutUnavailable(context.Background(), plan.Part{Scroll: s, Lineage: "run"}, func(choice *plan.Choice) (err error) {
			p, err = plannedPart(h.TempHost, s, choice)
			return err
		})
		if err == nil {
			p.Lack(lacking)
		}
		return p, err
	}
	p, err := plans(whole)
	if err != nil {
		t.Fatal(err)
	}
	var keys []string
	for _, c := range p.Changes() {
		keys = append(keys, string(c.Key))
	}
	if got := strings.Join(keys, " "); got != "apt:there file:/etc/files" {
		t.Errorf("it plans %s", got)
	}
	if len(p.Unplanned) != 1 || p.Unplanned[0].Leaf != "lacks" || !errors.As(p.Lacks(), new(*scrolls.Diagnostics)) {
		t.Errorf("it is without %+v: %v", p.Unplanned, p.Lacks())
	}
	if text := applytest.PlanText(t, p); !strings.Contains(text, "Not planned") || !strings.Contains(text, "lacks") {
		t.Errorf("it says\n%s", text)
	}
	if _, err := plans(applytest.ScrollOf(applytest.LeafOf("lacks", apt("new")))); !errors.As(err, new(*scrolls.Diagnostics)) {
		t.Errorf("a scroll of that leaf alone: %v", err)
	}
	mistake := applytest.ScrollOf(applytest.LeafOf("lacks", apt("new")), applytest.LeafOf("twice", apt("there"), apt("there:amd64")))
	if _, err := plans(mistake); !errors.As(err, new(*scrolls.Diagnostics)) || errors.As(err, new(*port.UnavailableError)) {
		t.Errorf("beside a mistake: %v", err)
	}
}
