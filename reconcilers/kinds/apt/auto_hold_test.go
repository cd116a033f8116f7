package apt_test

import (
	"strings"
	"testing"

	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
)

func TestAnExactVersionIsHeldWhileAScrollDeclaresAutomaticUpdates(t *testing.T) {
	archive := []*fake.Package{applytest.Pkg("tool", "1.0"), applytest.Pkg("tool", "2.0"), applytest.Pkg("unattended-upgrades", "1.0")}
	for _, there := range [][]string{nil, {"tool=1.0!"}} {
		h := applytest.AptHost(t, archive, there...)
		found := h.Print(t)
		for _, step := range []struct {
			words, says string
			isHeld      bool
		}{
			{"tool=1.0", "", false},
			{"tool=1.0 b/ unattended-upgrades", "put on hold, so that unattended-upgrades keeps this version", true},
			{"tool=2.0 b/ unattended-upgrades", "1.0 → 2.0", true},
			{"tool=2.* b/ unattended-upgrades", "its hold is lifted", false},
			{"tool=2.0 b/ unattended-upgrades", "put on hold", true},
			{"tool=2.0", "its hold is lifted", false},
			{"tool=1.0 b/ unattended-upgrades", "put on hold", true},
		} {
			s := applytest.WantsOf(strings.Fields(step.words)...)
			text := strings.Join(strings.Fields(applytest.PlanText(t, h.MustApply(t, s).Plan)), " ")
			if is := entryOf(h, "tool"); (is.Want == "hold") != step.isHeld || !strings.Contains(text, step.says) || strings.Contains(text, "repair") {
				t.Fatalf("with %s, tool is %+v after the plan %s", step.words, is, text)
			}
			if again := h.MustApply(t, s); !again.Plan.Empty() {
				t.Fatalf("with %s, a second apply plans:\n%s", step.words, applytest.PlanText(t, again.Plan))
			}
		}
		h.MustApply(t, nil)
		wantSame(t, h, found)
	}
}

func TestAWrittenHoldWinsOverAutomaticUpdates(t *testing.T) {
	h := applytest.AptHost(t, []*fake.Package{applytest.Pkg("tool", "1.0"), applytest.Pkg("unattended-upgrades", "1.0")})
	s := applytest.WantsOf("tool=1.0", "unattended-upgrades")
	s.Leaves[0].Glyphs[0].Attrs["hold"] = false
	h.MustApply(t, s)
	if entryOf(h, "tool").Want == "hold" {
		t.Error("tool is on hold")
	}
}

func TestARunWithoutANewGlyphBeginsNoHold(t *testing.T) {
	h := applytest.AptHost(t, []*fake.Package{applytest.Pkg("tool", "1.0"), applytest.Pkg("unattended-upgrades", "1.0")})
	h.MustApply(t, applytest.WantsOf("tool=1.0"))
	if _, err := h.Apply(applytest.WantsOf("unattended-upgrades"), "updates"); err != nil {
		t.Fatal(err)
	}
	if p := h.MustApply(t, applytest.WantsOf("tool=1.0")).Plan; !p.Empty() {
		t.Errorf("the unchanged scroll plans:\n%s", applytest.PlanText(t, p))
	}
}
