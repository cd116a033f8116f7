package enginetest

import (
	"testing"
	"time"

	"golem/plan"
	"golem/state"
)

// lastSteps returns the steps of the newest revision.
func (h tree) lastSteps() []*state.Step {
	h.Helper()
	journal := h.read()
	revision, err := journal.Revision("web", h.snapshot().Revision("web"))
	h.must(err)
	steps, err := journal.StepsOf(revision.Run.ID)
	h.must(err)
	return steps
}

func TestAPlanBeginsWhereRecoveryWillEnd(t *testing.T) {
	h := newTree(t)
	before, after := leaf("a", "/x", "/y"), leaf("a", "/x=2", "/n")
	h.apply(before)
	h.apply(after)
	run := state.Run{Command: "apply", PID: 7, Started: time.Date(2020, 1, 2, 3, 4, 5, 0, time.UTC)}
	died := func(in *plan.Input) { in.Snapshot.Dead = &state.Dead{Run: run, Steps: h.lastSteps()} }

	equal(t, "the plan of the scroll that died", steps(h.plan(after, died)), "a -/y, a ~/x, a +/n")
	p := h.plan(before, died)
	if steps(p) != "" || p.Empty() {
		t.Errorf("the plan of the scroll before is %q, and empty is %v", steps(p), p.Empty())
	}
	says(t, printed(t, plan.Style{}, p.Text),
		"The apply of 2020-01-02T03:04:05Z was interrupted", "unfinished: 3 glyphs in a.", "Plan: no glyph changes.")

	p = h.plan(before, died, func(in *plan.Input) { in.Snapshot.Busy = &state.Holder{PID: run.PID} })
	if p.Recovers != nil {
		t.Errorf("a run that still works is called interrupted: %+v", p.Recovers)
	}
}

func TestAPendingUndoIsPlannedOnlyForItsOwnScroll(t *testing.T) {
	h := newTree(t)
	h.apply(leaf("a", "/v", "/w", "/x", "/y"))
	owed := func(in *plan.Input) { in.Snapshot.Owed = h.lastSteps() }

	own := h.plan("", owed)
	says(t, printed(t, plan.Style{}, own.Text), "An earlier run could not undo 4 glyphs in a. This run tries that again first.")
	if own.Empty() || own.Terse().Recovers == nil {
		t.Error("its own scroll has nothing to do, or does not hear of it")
	}

	other := h.plan("", owed, func(in *plan.Input) { in.Lineage = "other" })
	says(t, printed(t, plan.Style{}, other.Text), "Another scroll, web, could not undo file:/y, file:/x, file:/w, and 1 more yet")
	if !other.Empty() || other.Terse().Recovers != nil {
		t.Error("another scroll has something to do, or hears of it with --quiet")
	}
}

func TestTwoScrollsWithPendingUndosAreNamedInThePlural(t *testing.T) {
	h := newTree(t)
	h.apply(leaf("a", "/x", "/y"))
	two := h.plan("", func(in *plan.Input) {
		in.Snapshot.Owed = h.lastSteps()
		in.Lineage, in.Snapshot.Owed[0].Lineage = "other", "db"
	})
	says(t, printed(t, plan.Style{}, two.Text), "The scrolls db and web could not undo")
}
