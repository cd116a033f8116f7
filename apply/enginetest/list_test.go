package enginetest

import (
	"testing"

	"golem/apply"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// unitAndFiles returns the scrolls "unit", with the trigger of the unit a and a file for it, and "files", with another file.
func unitAndFiles(isUnitFirst bool, own, other string) []*scrolls.Scroll {
	unit, files := named("unit", writer("own", "a", own, triggerOf("a", "restart_on", "state", "running"))), named("files", writer("other", "a", other))
	if isUnitFirst {
		return []*scrolls.Scroll{unit, files}
	}
	return []*scrolls.Scroll{files, unit}
}

func inBothOrders(t *testing.T, test func(t *testing.T, h *listHost, release func(own, other string) []*scrolls.Scroll)) {
	for name, isUnitFirst := range map[string]bool{"unit first": true, "files first": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newListHost(t)
			release := func(own, other string) []*scrolls.Scroll { return unitAndFiles(isUnitFirst, own, other) }
			h.mustApplyList(release("1", "1")...)
			test(t, h, release)
		})
	}
}

func TestThePlanOfAFileNamesTheRestartThatAnotherScrollDeclares(t *testing.T) {
	inBothOrders(t, func(t *testing.T, h *listHost, release func(own, other string) []*scrolls.Scroll) {
		h.mustApplyList(release("1", "2")...)
		h.wantLoads(h.reports["files"], "a: 1 starts, 0 reloads")
		if h.wantInEffect("after the run"); !h.reports["unit"].Plan.Empty() || h.reports["files"].Units.Restart[0].Reason != "file:/etc/a.d/other changes" {
			t.Errorf("the plans are:\n%s", h.told())
		}
	})
}

func TestATriggerThatFailsUndoesTheLeafOfAnotherScroll(t *testing.T) {
	for _, own := range []string{"1", "2"} {
		t.Run("the unit's own file is "+own, func(t *testing.T) {
			inBothOrders(t, func(t *testing.T, h *listHost, release func(own, other string) []*scrolls.Scroll) {
				if h.applyList(release(own, "dies")...) || h.setting("a", "other") != "1" {
					t.Fatalf("the mistake stays:\n%s", h.told())
				}
				h.wantInEffect("after the failure\n" + h.told())
				h.CheckJournal(t)
				h.mustApplyList(release(own, "2")...)
				h.wantInEffect("after the correction")
				if !h.rollBackList() || h.setting("a", "other") != "1" {
					t.Fatalf("the rollback of the correction brings the mistake back:\n%s", h.told())
				}
			})
		})
	}
}

func TestAUnitRestartsOnceForAnEarlierScrollsFileAndItsOwn(t *testing.T) {
	h := newListHost(t)
	h.mustApplyList(unitAndFiles(false, "1", "1")...)
	h.mustApplyList(unitAndFiles(false, "2", "2")...)
	h.wantLoads(h.reports["unit"], "a: 1 starts, 0 reloads")
	wantNote(t, h.reports["files"].Plan.Notes, "The restart of service:a.service waits for the scroll unit")
	if due := h.Snapshot(t).Due; len(due) > 0 {
		t.Errorf("still pending: %v", due)
	}
}

func TestAUnitThatIsDownGetsItsCorrectionFromALaterScroll(t *testing.T) {
	for _, state := range []string{"failed", "stopped"} {
		t.Run(state, func(t *testing.T) {
			h := newListHost(t)
			h.mustApplyList(unitAndFiles(true, "1", "1")...)
			h.WriteFile(t, "/etc/a.d/other", "dies")
			h.Run("systemctl", "restart", "a.service")
			if h.Sleep(oneWatch); state == "stopped" {
				h.Ctl("reset-failed", "a.service")
			}
			isDone := h.applyList(unitAndFiles(true, "1", "2")...)
			if h.setting("a", "other") != "2" || isDone != (state == "failed") {
				t.Fatalf("the run ends with:\n%s", h.told())
			}
			if isDone {
				h.wantInEffect("after the correction")
			}
		})
	}
}

func TestAScrollThatFailsOnItsOwnEditStopsTheLaterOnes(t *testing.T) {
	h := newListHost(t)
	h.mustApplyList(unitAndFiles(true, "1", "1")...)
	if h.applyList(unitAndFiles(true, "dies", "2")...) || h.reports["files"] != nil || applytest.Outcomes(h.reports["unit"])["own"] != apply.RolledBack {
		t.Fatalf("the run ends with:\n%s", h.told())
	}
}

func TestACommandThatMovesIntoAModuleOfAnotherScrollDoesNotRunAgain(t *testing.T) {
	key := func(leaf, name string) *scrolls.Leaf {
		return applytest.LeafOf(leaf, applytest.Glyph("command", scrolls.Attrs{"name": name, "run": []any{"probe", "make"}, "undo": []any{"probe", "drop"}}))
	}
	renamed := key("x", "new")
	renamed.Glyphs[0].MovedFrom = "command:key"
	for name, leaf := range map[string]*scrolls.Leaf{"module": key("keys", "keys/key"), "moved_from": renamed} {
		t.Run(name, func(t *testing.T) {
			h := newListHost(t)
			h.mustApplyList(named("a", key("x", "key")), named("b", writer("w", "a", "1")))
			h.mustApplyList(named("a"), named("b", writer("w", "a", "1"), leaf))
			if !h.rollBackList() || h.commands != 1 {
				t.Fatalf("the command has run %d times:\n%s", h.commands, h.told())
			}
		})
	}
}
