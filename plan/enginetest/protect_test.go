package enginetest

import (
	"strings"
	"testing"

	"golem/plan"
)

func TestProtectIsEnforcedFromTheJournal(t *testing.T) {
	const protect = "protect = true"
	x, y, k := file("/x", "1", protect), file("/y", "1", protect), file("/k", "1")
	relabeled := strings.Replace(command("c", "1", protect, `moved_from = "command:c"`), `command "c"`, `command "d"`, 1)
	for _, c := range []struct{ rule, was, is, excludes, refusal string }{
		{"all protected glyphs are named", x + y, "", "", "file:/y, file:/x are protected"},
		{"another kind cannot take its place", x, block("link", "/x", `target = "/y"`), "", "file:/x is protected"},
		{"its content may change", x, file("/x", "2", protect), "", ""},
		{"it may change its leaf", in("a", x), in("b", x), "", ""},
		{"its protection may be lifted", x, file("/x", "1"), "", ""},
		{"a run may leave it out", x + k, "", "file:/x", ""},
		{"it may get another label", command("c", "1", protect), relabeled, "", ""},
		{"a command's new version would undo the old one", command("c", "1", protect), command("c", "2", protect), "", "Glyph is protected"},
		{"unless it only runs again", command("c", "1", protect), command("c", "2", protect, `on_change = "rerun"`), "", ""},
	} {
		t.Run(c.rule, func(t *testing.T) {
			h := newBootedTree(t)
			h.apply(c.was)
			_, err := h.make(c.is, choose("", c.excludes))
			refuses(t, err, c.refusal)
		})
	}
}

func TestLiftingProtectionTakesARunThatChangesOnlyTheJournal(t *testing.T) {
	h := newTree(t)
	h.apply(file("/x", "1", "protect = true"))
	says(t, printed(t, plan.Style{}, h.plan(file("/x", "1")).Text), "1 glyph was edited or moved in the scroll, with no effect on the host.")
	h.apply(file("/x", "1"))
	equal(t, "the plan", steps(h.plan("")), "web -/x")
}

func TestAScrollCannotContradictAnother(t *testing.T) {
	h := newTree(t)
	h.apply(file("/x", "1"))
	asOther := func(in *plan.Input) { in.Lineage = "other" }
	_, err := h.make(file("/x", "2"), asOther)
	refuses(t, err, `file:/x is managed by the scroll "web"`)
	equal(t, "the other scroll's plan", steps(h.plan(leaf("a", "/y"), asOther)), "a +/y")
}

func TestOnUndeclareLeaveChangesNothingOnTheHost(t *testing.T) {
	h := newTree(t)
	h.apply(file("/x", "1", `on_undeclare = "leave"`))
	p := h.plan("")
	says(t, printed(t, plan.Style{}, p.Text), "file:/x forget", "Plan: nothing changes on the host. 1 glyph is left alone.")
	if p.Empty() || p.Leaves[0].Turns[0].Acts {
		t.Errorf("the turn is %+v", p.Leaves[0].Turns[0])
	}
}

func TestAnAdoptBlockRequiresTheResourceToExistUntilItIsManaged(t *testing.T) {
	const adopt = "adopt { key = \"file:/x\" }\n"
	h := newTree(t)
	_, err := h.make(adopt + file("/x", "1"))
	refuses(t, err, "There is no file:/x to take over")
	h.write("/x", "1")
	says(t, printed(t, plan.Style{}, h.plan(adopt+file("/x", "1")).Text), "Adopted: 1 existing glyph.")
	says(t, printed(t, plan.Style{}, h.plan(adopt+file("/x", "2")).Text), "Adopted: 1 existing glyph; 1 of them changed.")
	h.apply(adopt + file("/x", "1"))
	if c := h.plan(adopt + file("/x", "2")).Changes()[0]; c.Adopts {
		t.Errorf("a managed glyph is adopted again: %+v", c)
	}
}
