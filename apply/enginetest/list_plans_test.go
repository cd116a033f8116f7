package enginetest

import (
	"context"
	"errors"
	"testing"

	"golem/apply"
	"golem/plan"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/verify/effect"
	"golem/scrolls"
	"golem/state"
)

// inList gives the scrolls one list, and returns them.
func inList(all ...*scrolls.Scroll) []*scrolls.Scroll {
	list := &scrolls.List{}
	for _, s := range all {
		o := plan.OutlineOf(s)
		o.IsInRun = true
		list.Scrolls, s.List = append(list.Scrolls, o), list
	}
	return all
}

func (h *listHost) previewOf(s *scrolls.Scroll, followsPlans bool) *plan.Plan {
	p, _, err := h.PlannedAs(plan.Input{Scroll: s, Lineage: s.Name, List: s.List, FollowsPlans: followsPlans})
	if err != nil {
		h.T.Fatalf("%v", err)
	}
	return p
}

func fileLeaf(path string) *scrolls.Leaf {
	return applytest.LeafOf(path[1:], applytest.FileGlyph(path, "x"))
}

func TestBothScrollsShowAndCountAHandOver(t *testing.T) {
	h := newListHost(t)
	h.mustApplyList(named("a", fileLeaf("/x")), named("b", fileLeaf("/y")))
	h.mustApplyList(named("a"), named("b", fileLeaf("/y"), fileLeaf("/x")))
	r := h.Reader(t)
	defer r.Close()
	for name, want := range map[string]struct {
		op    state.Op
		title string
	}{"a": {state.Remove, "Handed over to the scroll b"}, "b": {state.Install, "Taken over from the scroll a"}} {
		applytest.Says(t, applytest.PlanText(t, h.reports[name].Plan), want.title)
		if rev, err := r.Revision(name, 2); err != nil || rev.Counts[want.op] != 1 {
			t.Errorf("%s has %+v: %v", name, rev, err)
		}
	}
}

func TestAnEarlierScrollPutsALinkInPlaceOfALaterOnesFile(t *testing.T) {
	h := newListHost(t)
	h.mustApplyList(named("a", fileLeaf("/y")), named("b", fileLeaf("/x")))
	link := applytest.LeafOf("link", applytest.Glyph("link", scrolls.Attrs{"path": "/x", "target": "y"}))
	if h.mustApplyList(named("a", fileLeaf("/y"), link), named("b")); !h.rollBackList() {
		t.Fatalf("the rollback fails:\n%s", h.told())
	}
	if a, _ := h.Snapshot(t).InForce("file:/x"); a.Lineage != "b" {
		t.Errorf("the file is with %q", a.Lineage)
	}
}

func TestALaterScrollsPreviewIsItsPlanAfterTheEarlierOne(t *testing.T) {
	release := func(version string, shared ...*scrolls.Leaf) []*scrolls.Scroll {
		return inList(
			named("files", append(shared, writer("other", "a", version))...),
			named("unit", append(shared, declarer("unit", "a", "restart_on"), fileLeaf("/own"+version))...),
		)
	}
	h := newListHost(t)
	h.mustApplyList(release("1")...)
	next := release("2", fileLeaf("/shared"))
	if alone := h.previewOf(next[1], false); len(alone.Due) > 0 {
		t.Errorf("without an earlier run, the plan fires a trigger:\n%s", applytest.PlanText(t, alone))
	}
	preview := h.previewOf(next[1], true)
	applytest.Says(t, applytest.PlanText(t, preview), "a change of the scroll files")
	h.runSteps([]apply.Options{{Scroll: next[0], Lineage: "files"}}, "")
	was, err1 := preview.Prints()
	is, err2 := h.previewOf(next[1], false).Prints()
	if moved := plan.Moved(was, is); errors.Join(err1, err2) != nil || moved != nil {
		t.Errorf("the plan has changed: %v %v %v", moved, err1, err2)
	}
	findings := h.reports["files"].Plan.WithoutWaiting([]effect.Finding{{Unit: "a.service"}, {Unit: "b.service"}})
	if len(findings) != 1 || findings[0].Unit != "b.service" {
		t.Errorf("the findings that stay are %v", findings)
	}
}

func TestTheRollbackOfTwoScrollsRestartsTheirUnitOnce(t *testing.T) {
	h := newListHost(t)
	h.mustApplyList(unitAndFiles(true, "1", "1")...)
	h.mustApplyList(unitAndFiles(true, "2", "2")...)
	if notes := h.reports["files"].Plan.Notes; len(notes) > 0 {
		t.Errorf("a trigger that fires has the notes %q", notes)
	}
	if !h.rollBackList() || h.loads() != "a: 1 starts, 0 reloads" {
		t.Errorf("the unit has had %q:\n%s", h.loads(), h.told())
	}
}

func TestMaxRemovesCountsTheOtherScrollsUnlessTheyWereEmptiedOnPurpose(t *testing.T) {
	for _, isWritten := range []bool{true, false} {
		h := newListHost(t)
		h.mustApplyList(named("a", fileLeaf("/kept"), fileLeaf("/x")), named("b", fileLeaf("/y")))
		a, b, policy := named("a", fileLeaf("/kept")), named("b"), scrolls.BuiltinPolicy
		policy.MaxRemoves, b.Written = 1, isWritten
		a.Policies[""] = policy
		_, err := h.ApplyAs(context.Background(), apply.Options{Scroll: inList(a, b)[0], Lineage: "a", Unattended: true}, nil)
		if isRefused := errors.As(err, new(*apply.ManyRemovesError)); isRefused != isWritten || (!isRefused && err != nil) {
			t.Errorf("with blocks in the source %t: %v", isWritten, err)
		}
	}
}
