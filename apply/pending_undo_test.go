package apply_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"golem/reconcilers/suite/applytest"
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
		report := h.MustApply(t, applytest.Once(applytest.Command("setup", "run", "put /etc/x new", "undo", "take /etc/x")))
		applytest.Says(t, applytest.PlanText(t, report.Plan), "golem gives it up")
		applytest.Says(t, applytest.ReportText(t, report), "the undo of its earlier run failed")
		h.Content(t, "/etc/x", "new")
		h.MustApply(t, nil)
		h.Content(t, "/etc/x", "")
		h.CheckJournal(t)
	}
}

func TestAPendingUndoIsNotBlamedOnAHostThatMoved(t *testing.T) {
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
