package enginetest

import (
	"strings"
	"testing"

	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// named sets a name, and gives back the one that was there.
func named(name string, attrs ...any) *scrolls.Scroll {
	return applytest.Once(applytest.Command("x", append([]any{"run", "put /name " + name, "undo", "put /name %s", "found", "get /name"}, attrs...)...))
}

func TestTheUndoProgramReceivesTheValueSavedBeforeTheCommandFirstRan(t *testing.T) {
	h := applytest.NewProgramHost(t)
	h.WriteFile(t, "/name", "old")
	h.MustApply(t, named("one"))
	h.MustApply(t, named("two")) // the undo of the first, then the second: nothing is asked anew
	h.Did(t, "two versions", "put /name one", "put /name old", "put /name two")
	r := h.MustApply(t, nil)
	applytest.Says(t, applytest.PlanText(t, r.Plan), "runs its undo: put /name old")
	h.Content(t, "/name", "old")

	// Declared again, it finds what is there then.
	h.WriteFile(t, "/name", "newer")
	h.MustApply(t, named("three"))
	h.MustApply(t, nil)
	h.Content(t, "/name", "newer")
	h.CheckJournal(t)
}

func TestAValueThatACommandChangedIsRestoredIfTheNextCommandFails(t *testing.T) {
	h := applytest.NewProgramHost(t)
	h.WriteFile(t, "/name", "old")
	s := named("one")
	s.Leaves[0].Glyphs = append(s.Leaves[0].Glyphs, applytest.Command("y", "run", "fail no"))
	if r, err := h.Apply(s, "run"); err != nil || r.Outcome != "rolled_back" {
		t.Fatalf("%v %s", err, applytest.ReportText(t, r))
	}
	h.Content(t, "/name", "old")
}

func TestARepairOfASkippedCommandDoesNotMakeTheHandEditTheOriginal(t *testing.T) {
	h := applytest.NewProgramHost(t)
	h.WriteFile(t, "/name", "one")
	guard := []any{"unless", "has /name one"}
	h.MustApply(t, named("one", guard...))
	h.Did(t, "already correct")
	h.WriteFile(t, "/name", "by hand")
	h.MustApply(t, named("one", guard...))
	h.MustApply(t, nil)
	h.Content(t, "/name", "one")
}

func TestACommandRunOnlyByATriggerStillSavesTheValueToRestore(t *testing.T) {
	h := applytest.NewProgramHost(t)
	h.WriteFile(t, "/name", "old")
	s := func(conf string) *scrolls.Scroll {
		s := named("one", "creates", "/name", "triggered_by", "file:/etc/conf")
		s.Leaves[0].Glyphs = append(s.Leaves[0].Glyphs, applytest.FileGlyph("/etc/conf", conf))
		return s
	}
	h.MustApply(t, s("1"))
	h.MustApply(t, s("2"))
	h.Content(t, "/name", "one")
	h.MustApply(t, nil)
	h.Content(t, "/name", "old")
}

func TestACommandCannotBeUndoneIfItsFoundArgumentIsAddedAfterItRan(t *testing.T) {
	h := applytest.NewProgramHost(t)
	h.WriteFile(t, "/name", "old")
	h.MustApply(t, applytest.Once(applytest.Command("x", "run", "put /name one", "undo", "put /name %s")))
	r := h.MustApply(t, named("one"))
	applytest.Says(t, applytest.PlanText(t, r.Plan), "its found changes; it is not run again", "Cannot be undone\n  command:x  the original is not known, since the command ran before it had a `found`")
	r = h.MustApply(t, nil)
	applytest.Says(t, applytest.PlanText(t, r.Plan), "forget", "the original is not known")
	h.Did(t, "in all", "put /name one")

	// Without `found`, the word is only text.
	h.MustApply(t, applytest.Once(applytest.Command("x", "run", "put /name one", "undo", "put /name %s")))
	h.MustApply(t, nil)
	h.Content(t, "/name", "%s")
}

func TestTheOriginalValueOfASecretCommandIsHidden(t *testing.T) {
	h := applytest.NewProgramHost(t)
	h.WriteFile(t, "/name", "hunter2")
	h.MustApply(t, named("one", "sensitive", true))
	r := h.MustApply(t, nil)
	if strings.Contains(applytest.PlanText(t, r.Plan)+applytest.ReportText(t, r), "hunter2") {
		t.Errorf("it is shown:\n%s", applytest.PlanText(t, r.Plan))
	}
	h.Content(t, "/name", "hunter2")
}
