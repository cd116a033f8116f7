package enginetest

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"golem/apply"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

func TestACommandThatRunsAgainReplacesItsFailedUndo(t *testing.T) {
	for _, isReplacement := range []bool{false, true} {
		h := applytest.NewProgramHost(t)
		if isReplacement {
			h.MustApply(t, applytest.Once(applytest.Command("setup", "run", "put /etc/x old", "undo", "take /etc/x")))
		}
		for range 2 {
			_, err := h.Apply(applytest.Once(applytest.Command("setup", "run", "half /etc/x half", "undo", "fail typo")), "run")
			if n := len(h.Snapshot(t).Owed); err != nil || n != 1 {
				t.Fatalf("%d undos are pending: %v", n, err)
			}
		}
		report := h.MustApply(t, applytest.Once(applytest.Command("setup", "run", "put /etc/x new", "undo", "take /etc/x", "on_change", "replace")))
		applytest.Says(t, applytest.PlanText(t, report.Plan), "an apply gives it up")
		applytest.Says(t, applytest.ReportText(t, report), "the undo of its earlier run failed")
		h.Content(t, "/etc/x", "new")
		h.MustApply(t, nil)
		h.Content(t, "/etc/x", "")
		h.CheckJournal(t)
	}
}

func TestAPendingUndoIsNotReportedAsAChangeSinceThePlan(t *testing.T) {
	h := applytest.NewProgramHost(t)
	refuseRmdir := func(op, _ string) error {
		if op == "rmdir" {
			return os.ErrPermission
		}
		return nil
	}
	dir := applytest.Glyph("directory", scrolls.Attrs{"path": "/up"})
	if _, err := h.ApplyWith(applytest.Once(dir, applytest.Command("w", "run", "fail now")), "run", refuseRmdir); err != nil {
		t.Fatal(err)
	}
	report, err := h.ApplyWith(applytest.Once(dir), "run", refuseRmdir)
	said := fmt.Sprint(err, applytest.Failures(report))
	if strings.Contains(said, "plan again") || !strings.Contains(said, "golem state forget directory:/up") {
		t.Error(said)
	}
}

func TestTheRemainsOfAFailedCommandDoNotSatisfyItsGuard(t *testing.T) {
	h := applytest.NewProgramHost(t)
	scroll := func(run, undo string) *scrolls.Scroll {
		return applytest.Once(applytest.Command("setup", "run", run, "undo", undo, "creates", "/etc/x"))
	}
	if _, err := h.Apply(scroll("half /etc/x half", "fail typo"), "run"); err != nil {
		t.Fatal(err)
	}
	h.MustApply(t, scroll("put /etc/x whole", "take /etc/x"))
	h.Content(t, "/etc/x", "whole")
	h.MustApply(t, nil)
	h.Content(t, "/etc/x", "")
}

// leavePending applies a scroll whose command cannot be undone.
func leavePending(t *testing.T, h *applytest.ProgramHost, o apply.Options) {
	t.Helper()
	if _, err := h.ApplyAs(t.Context(), o, nil); err != nil || len(h.Snapshot(t).Owed) == 0 {
		t.Fatalf("no undo is pending: %v", err)
	}
}

func TestOnlyItsOwnScrollsApplyAbandonsTheUndoOfARemovedCommand(t *testing.T) {
	h := applytest.NewProgramHost(t)
	leavePending(t, h, apply.Options{Lineage: "run", Scroll: applytest.Once(applytest.Command("setup", "run", "half /etc/x half", "undo", "fail typo"))})
	leavePending(t, h, apply.Options{Lineage: "run", Destroy: true})
	leavePending(t, h, apply.Options{Lineage: "other", Scroll: applytest.Once(applytest.FileGlyph("/etc/other", ""))})
	report := h.MustApply(t, applytest.Once(applytest.FileGlyph("/etc/motd", "")))
	applytest.Says(t, report.Recovered.Sentence(), "Not undone: command:setup: its undo (fail typo) failed again")
	if report.Recovered.UndoComplete || h.Snapshot(t).Unsettled() {
		t.Errorf("the undo counts as complete, or is still pending: %+v", report.Recovered)
	}
	h.CheckJournal(t)
}

func TestARerunKeepsTheOriginalThatTheFailedRunFound(t *testing.T) {
	h := applytest.NewProgramHost(t)
	h.WriteFile(t, "/name", "original")
	scroll := func(run, undo string) *scrolls.Scroll {
		return applytest.Once(applytest.Command("name", "run", run, "undo", undo, "found", "get /name"))
	}
	for range 2 {
		leavePending(t, h, apply.Options{Lineage: "run", Scroll: scroll("half /name half", "fail %s")})
	}
	h.MustApply(t, scroll("put /name new", "put /name %s"))
	h.MustApply(t, nil)
	h.Content(t, "/name", "original")
	h.CheckJournal(t)
}

// With two changed commands, the undo of each old version is a step of its own.
func TestAnyVersionOfACommandAppliesAfterAFailedUndo(t *testing.T) {
	for _, c := range []struct{ other, next string }{{"old", "old"}, {"new", "old"}, {"new", "mended"}} {
		h := applytest.NewProgramHost(t)
		scroll := func(other, run, undo string) *scrolls.Scroll {
			return applytest.Once(
				applytest.Command("other", "run", "put /y "+other, "undo", "take /y", "on_change", "replace"),
				applytest.Command("setup", "run", run, "undo", undo, "on_change", "replace"),
			)
		}
		h.MustApply(t, scroll("old", "put /x old", "take /x"))
		leavePending(t, h, apply.Options{Lineage: "run", Scroll: scroll(c.other, "half /x half", "fail typo")})
		h.MustApply(t, scroll("old", "put /x "+c.next, "take /x"))
		h.Content(t, "/x", c.next)
		h.CheckJournal(t)
	}
}
