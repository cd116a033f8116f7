package enginetest

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"golem/apply"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
)

const manyLeaves = 30

// manyWriters returns a release of thirty leaves with a file each for the unit a. The leaves in sick get the content.
func manyWriters(layout string, sick ...int) func(content string) []*scrolls.Leaf {
	return func(content string) (all []*scrolls.Leaf) {
		for i := range manyLeaves {
			own := healthy(content)
			if slices.Contains(sick, i) {
				own = content
			}
			leaf := writer(fmt.Sprint("w", i), "a", own)
			if layout == "in each leaf" {
				leaf = writer(leaf.Path, "a", own, triggerOf("a", "restart_on"))
			}
			all = append(all, leaf)
		}
		unit := probing(declarer("unit", "a", "restart_on"), "a")
		switch layout {
		case "last":
			return append(all, unit)
		case "first":
			return slices.Insert(all, 0, unit)
		}
		return all
	}
}

func (h *readerHost) wantAllButSickApplied(t *testing.T, r *apply.Report, sick ...int) {
	t.Helper()
	h.wantInEffect("at the end")
	for i := range manyLeaves {
		name, want, outcome := fmt.Sprint("w", i), "2", apply.Settled
		if slices.Contains(sick, i) {
			want, outcome = "1", apply.RolledBack
		}
		if h.setting("a", name) != want || applytest.Outcomes(r)[name] != outcome {
			t.Fatalf("%s is %s, and its file has %q:\n%s", name, applytest.Outcomes(r)[name], h.setting("a", name), applytest.ReportText(t, r))
		}
	}
	h.CheckJournal(t)
}

func TestTheSickLeafOfThirtyIsFoundWithFewRestarts(t *testing.T) {
	for _, layout := range []string{"last", "first", "in each leaf"} {
		for _, sick := range applytest.SomeOf(t, manyLeaves, 8) {
			t.Run(fmt.Sprint("the trigger is ", layout, ", leaf ", sick-1), func(t *testing.T) {
				t.Parallel()
				h := newReaderHost(t, "")
				h.askServers()
				r := h.applyTwice("dies", manyWriters(layout, sick-1))
				h.wantAllButSickApplied(t, r, sick-1)
				if starts := len(h.Loads("a.service")) - h.counted["a"]; starts > 15 {
					t.Errorf("the unit has %d starts", starts)
				}
			})
		}
	}
}

func TestTheServiceComesBackBeforeTheSearch(t *testing.T) {
	h := newReaderHost(t, "")
	h.applyTwice("fails", manyWriters("last", 0))
	loads := h.Loads("a.service")[h.counted["a"]:]
	first := slices.IndexFunc(loads, func(l fake.Load) bool { return !strings.Contains(l.Config, "fails") })
	if strings.Contains(loads[first].Config, "=2") || first > scrolls.BuiltinPolicy.Retry.MaxAttempts {
		t.Errorf("start %d is the first good one, with:\n%s", first+1, loads[first].Config)
	}
	for i := first + 1; i < len(loads); i++ {
		if loads[i].Config == loads[i-1].Config {
			t.Errorf("start %d repeats the one before it", i+1)
		}
	}
}

func TestTwoSickLeavesOfThirtyAreBothFound(t *testing.T) {
	for _, layout := range []string{"last", "first", "in each leaf"} {
		h := newReaderHost(t, "")
		h.wantAllButSickApplied(t, h.applyTwice("fails", manyWriters(layout, 4, 21)), 4, 21)
	}
}

func TestACheckThatFailsAfterATriggerIsChargedToTheLeafThatFiredIt(t *testing.T) {
	for _, layout := range []string{"last", "first"} {
		h := newReaderHost(t, "")
		h.askServers()
		r := h.applyTwice("wrong", manyWriters(layout, 11))
		h.wantAllButSickApplied(t, r, 11)
		if applytest.Outcomes(r)["unit"] != apply.Settled || len(r.Worse) > 0 {
			t.Errorf("with the trigger %s:\n%s", layout, applytest.ReportText(t, r))
		}
	}
}

func TestACheckThatNeverPassedUndoesNoOtherLeaf(t *testing.T) {
	h := newReaderHost(t, "")
	r := h.apply(writer("app", "a", "1"), probing(declarer("unit", "a", "restart_on"), "fails"))
	wantOutcomes(t, r, "settled", "rolled_back")
	if undone := h.order("undone"); len(undone) > 0 {
		t.Errorf("golem has undone %v", undone)
	}
}

func TestALeafWhoseUndoFailsIsNotCalledInnocent(t *testing.T) {
	h := newReaderHost(t, "")
	release := func(content string) []*scrolls.Leaf {
		return []*scrolls.Leaf{writer("app", "a", content), declarer("unit", "a", "restart_on")}
	}
	h.apply(release("1")...)
	r, err := h.ApplyAs(t.Context(), h.options(apply.Options{Scroll: applytest.ScrollOf(release("fails")...)}), func(_, path string) error {
		if strings.HasPrefix(path, "/etc/a.d") && len(h.order("undone")) > 0 {
			return os.ErrPermission
		}
		return nil
	})
	if text := applytest.ReportText(t, r); err != nil || r.UndoComplete || strings.Contains(text, "not at fault") {
		t.Errorf("%v:\n%s", err, text)
	}
}
