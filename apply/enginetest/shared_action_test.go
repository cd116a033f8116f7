package enginetest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"golem/apply"
	"golem/apply/revisions"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

func twelve(content string) []string { return slices.Repeat([]string{content}, 12) }

func TestTwelveLeavesShareOneReloadAndOneWatch(t *testing.T) {
	h := newReaderHost(t, "")
	oneChanged := twelve("2")
	oneChanged[4] = "3"
	for _, contents := range [][]string{twelve("1"), twelve("2"), oneChanged} {
		r := h.apply(siteLeaves("reload_on", contents...)...)
		h.wantLoads(r, "a: 0 starts, 1 reloads")
		h.took(fmt.Sprint(contents), oneWatch)
		if !slices.Equal(r.Due, []string{"service:a.service reload"}) || r.Partial() {
			t.Errorf("%v has the triggers %q: %+v", contents, r.Due, applytest.Failures(r))
		}
	}
	for range 2 {
		h.beginCount()
		r, err := h.runAs(t.Context(), apply.Options{Back: &revisions.Back{}})
		if err != nil {
			t.Fatal(err)
		}
		h.wantLoads(r, "a: 0 starts, 1 reloads")
		h.took("the rollback", oneWatch)
	}
	h.wantInEffect("at the end")
}

func TestOneRestartServesTheReloadsOfOtherLeaves(t *testing.T) {
	h := newReaderHost(t, "")
	release := func(content string) []*scrolls.Leaf {
		spaced := spacer(0)
		spaced.Glyphs[0].Attrs["content"] = content
		return []*scrolls.Leaf{writer("w", "a", content, triggerOf("a", "reload_on")), spaced, probing(declarer("later", "a", "restart_on"), "later")}
	}
	h.apply(release("1")...)
	r := h.apply(release("2")...)
	h.wantLoads(r, "a: 1 starts, 0 reloads")
	if !slices.Contains(h.order("checking"), "later") || !slices.Contains(r.Due, "service:a.service restart") {
		t.Errorf("the checks of %v run, and the plan has %q", h.order("checking"), r.Due)
	}
}

func TestTheChecksOfAllServedLeavesRunAfterTheAction(t *testing.T) {
	h := newReaderHost(t, "")
	release := func(contents ...string) (all []*scrolls.Leaf) {
		for _, leaf := range siteLeaves("reload_on", contents...) {
			all = append(all, probing(leaf, leaf.Path))
		}
		return all
	}
	h.apply(release("1", "1", "1", "1", "1")...)
	var checked []string
	h.probe = func(name string) bool {
		if h.clock >= oneWatch { // an earlier look does not count
			checked = append(checked, name+" after "+h.loads())
		}
		return true
	}
	r := h.apply(release("1", "2", "1", "2", "1")...)
	slices.Sort(checked)
	for i, when := range checked {
		if when != fmt.Sprintf("w%d after a: 0 starts, 1 reloads", i) || len(checked) != 5 || len(r.Plan.Checks) != 5 {
			t.Fatalf("of %d planned checks, these run: %q", len(r.Plan.Checks), checked)
		}
	}
	if again := h.apply(release("1", "2", "1", "2", "1")...); len(checked) != 5 || !again.Plan.Empty() {
		t.Errorf("%d checks have run, and the next plan is:\n%s", len(checked), applytest.PlanText(t, again.Plan))
	}
}

func TestThePlanSaysHowManyRestartsAUnitGets(t *testing.T) {
	for name, separate := range map[string]func(first, second *scrolls.Leaf, content string){
		"needs": func(first, second *scrolls.Leaf, _ string) { second.Needs = []string{first.Path} },
		"keep":  func(_, second *scrolls.Leaf, _ string) { second.Policy.OnExhaust = "keep" },
		"one file": func(first, second *scrolls.Leaf, content string) {
			for _, leaf := range []*scrolls.Leaf{first, second} {
				region := applytest.Glyph("region", scrolls.Attrs{"path": "/etc/both", "name": leaf.Path, "content": content + "\n"})
				region.Leaf, leaf.Glyphs = leaf.Path, append(leaf.Glyphs, region)
			}
		},
		"a process": func(_, second *scrolls.Leaf, content string) {
			process := processGlyph("p", "/fake/run", content)
			process.Leaf, second.Glyphs = second.Path, append(second.Glyphs, process)
		},
	} {
		t.Run(name, func(t *testing.T) {
			h := newReaderHost(t, "")
			var r *apply.Report
			for _, content := range []string{"1", "2"} {
				leaves := siteLeaves("restart_on", content, content)
				separate(leaves[0], leaves[1], content)
				r = h.apply(leaves...)
			}
			h.wantLoads(r, "a: 2 starts, 0 reloads")
			if text := applytest.PlanText(t, r.Plan); !strings.Contains(text, "2 times") {
				t.Errorf("the plan does not count:\n%s", text)
			}
		})
	}
}

func TestARemovalInTheCleanupHasItsTriggerInThePlan(t *testing.T) {
	h := newReaderHost(t, "")
	h.apply(applytest.LeafOf("a", applytest.Glyph("directory", scrolls.Attrs{"path": "/etc/a.d/conf.d"}), triggerOf("a", "restart_on")))
	h.wantLoads(h.apply(declarer("a", "a", "restart_on")), "a: 1 starts, 0 reloads")
}

func TestAFailedSharedActionFailsOnlyItsSickLeaf(t *testing.T) {
	for _, sickness := range fatalContents {
		h := newReaderHost(t, "")
		h.apply(siteLeaves("restart_on", "1", "1", "1")...)
		r := h.apply(siteLeaves("restart_on", "2", sickness, "2")...)
		wantOutcomes(t, r, "settled", "rolled_back", "settled")
		h.wantInEffect(sickness)
		if order := []string{"w0", "w1", "w2"}; !slices.Equal(h.order("leaf_started"), order) || !slices.Equal(h.order("leaf_ended"), order) {
			t.Errorf("the leaves begin as %v, and end as %v", h.order("leaf_started"), h.order("leaf_ended"))
		}
		if r.Leaves[0].Attempts != 1 || len(r.Leaves[0].Failures) > 0 || h.loads() != reportedLoads(r) {
			t.Errorf("the first leaf has %+v; the service counts %q, the report %q", r.Leaves[0], h.loads(), reportedLoads(r))
		}
	}
}

func TestAFailedCheckAfterASharedActionFailsOnlyItsLeaf(t *testing.T) {
	h := newReaderHost(t, "")
	h.apply(siteLeaves("reload_on", "1", "1", "1")...)
	leaves := siteLeaves("reload_on", "2", "hijacks", "2")
	probing(leaves[0], "first")
	probing(leaves[1], "second")
	h.probe = func(string) bool { return h.setting("a", "w1") != "hijacks" }
	wantOutcomes(t, h.apply(leaves...), "settled", "rolled_back", "settled")
	h.wantInEffect("at the end")
}

func TestALeafThatFailsBeforeTheSharedActionIsUndoneAlone(t *testing.T) {
	h := newReaderHost(t, "")
	h.apply(siteLeaves("reload_on", "1", "1", "1")...)
	leaves := siteLeaves("reload_on", "2", "2", "2")
	refused := applytest.Glyph("file", scrolls.Attrs{"path": "/etc/a.d/refused", "content": "", "validate": []any{"probe", "fails", "%s"}})
	leaves[1] = writer("w1", "a", "2", refused, triggerOf("a", "reload_on"))
	r := h.apply(leaves...)
	wantOutcomes(t, r, "settled", "rolled_back", "settled")
	h.wantLoads(r, "a: 0 starts, 1 reloads")
	h.wantInEffect("at the end")
	if !slices.Equal(h.order("leaf_ended"), []string{"w0", "w1", "w2"}) {
		t.Errorf("the leaves end as %v", h.order("leaf_ended"))
	}
}

func TestAnInterruptUndoesAllLeavesThatShareAnAction(t *testing.T) {
	h := newReaderHost(t, "")
	h.apply(siteLeaves("restart_on", "1", "1")...)
	before := h.Config("/etc/a.d")
	ctx, cancel := context.WithCancel(t.Context())
	h.onStep = func(op string) {
		if op == "sleep" {
			cancel()
		}
	}
	r, err := h.runAs(ctx, apply.Options{Scroll: applytest.ScrollOf(siteLeaves("restart_on", "2", "2")...)})
	wantOutcomes(t, r, "rolled_back", "rolled_back")
	if h.wantInEffect("after the interrupt"); !apply.Interrupted(err) || h.Config("/etc/a.d") != before {
		t.Errorf("the run ends with %v, and the files are:\n%s", err, h.Config("/etc/a.d"))
	}
}

func TestTwoGroupsShareOneWatch(t *testing.T) {
	h := newReaderHost(t, "")
	for _, content := range []string{"1", "2", "3"} {
		leaves := append(siteLeaves("restart_on", content, content), writer("x0", "c", content, triggerOf("c", "reload_on")), writer("x1", "c", content))
		h.wantLoads(h.apply(leaves...), "a: 1 starts, 0 reloads; c: 0 starts, 1 reloads")
	}
	h.took("the run", oneWatch)
}
