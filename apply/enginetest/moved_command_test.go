package enginetest

import (
	"strings"
	"testing"

	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
)

func TestNoUndoOfAMoveRunsTheCommand(t *testing.T) {
	h := applytest.NewProgramHost(t)
	in := func(module string) *scrolls.Scroll {
		return applytest.ScrollOf(applytest.LeafOf(module, applytest.Command(module+"/token", "run", "put /token one", "undo", "take /token")))
	}
	h.MustApply(t, in("a"))
	h.Did(t, "the first apply", "put /token one")
	failing := in("b")
	failing.Leaves[0].Glyphs = append(failing.Leaves[0].Glyphs, applytest.LeafOf("b", applytest.Command("b/fails", "run", "has /none x", "retry", false)).Glyphs...)
	if r, err := h.Apply(failing, "run"); err != nil || len(applytest.Failures(r)) == 0 {
		t.Fatalf("the leaf does not fail: %v", err)
	}
	h.MustApply(t, in("b"))
	mustGoBack(h.TempHost, t, 1)
	if !h.MustApply(t, in("a")).Plan.Empty() {
		t.Error("the rollback did not move the command back")
	}
	if ran := strings.Join(h.Ran, "\n"); strings.Contains(ran, "/token") {
		t.Errorf("these commands ran:\n%s", ran)
	}
	h.MustApply(t, nil)
	h.Content(t, "/token", "")
	h.CheckJournal(t)
}

func TestAReportThatRemovedPackagesAgainSaysHowToKeepThem(t *testing.T) {
	const advice = `a smaller leaf of their own, or write policy { on_exhaust = "keep" }`
	for there, wantsAdvice := range map[string]bool{"other=1.0!": true, "app=1.0!": false} {
		h := applytest.AptHost(t, []*fake.Package{applytest.Pkg("app", "1.0"), applytest.Pkg("other", "1.0")}, there)
		s := applytest.Once(applytest.Glyph("apt", scrolls.Attrs{"name": "app"}), applytest.FileGlyph("/etc/a", "a"))
		s.Leaves[0].Checks = []*scrolls.Glyph{applytest.CommandCheck("false")}
		s.Leaves[0].Checks[0].Leaf, s.Leaves[0].Checks[0].Attrs["wait"] = s.Leaves[0].Path, "1ms"
		r, err := h.Apply(s, "run")
		if err != nil {
			t.Fatal(err)
		}
		if text := applytest.ReportText(t, r); !strings.Contains(text, "rolled back") || strings.Contains(text, advice) != wantsAdvice {
			t.Errorf("with %s installed before:\n%s", there, text)
		}
	}
}
