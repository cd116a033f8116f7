package display

import (
	"slices"
	"testing"

	"golem/apply"
	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/port"
)

func TestAReportDoesNotRepeatTheAdviceOfItsPlan(t *testing.T) {
	ignored := reconcilers.NotInEffect{Key: "file:/a", Reason: "cron ignores this file."}
	late := reconcilers.NotInEffect{Key: "file:/c", Reason: "c reads /c, but was not reloaded afterwards. Run: x", Fix: "x"}
	r := &apply.Report{Plan: &plan.Plan{}}
	r.NotInEffect = []reconcilers.NotInEffect{
		ignored, {Key: "file:/b", Reason: "b reads /b, but was not reloaded afterwards. Run: x", Fix: "x"}, late,
	}
	r.Plan.NotInEffect = []reconcilers.NotInEffect{ignored, {Key: "file:/b", Reason: "b reads /b. Run: x", Fix: "x"}}
	want := []reconcilers.NotInEffect{
		{Key: "file:/a", Reason: "As the plan above says."},
		{Key: "file:/b", Reason: "b reads /b, but was not reloaded afterwards. The plan above says what to do."},
		late,
	}
	if got := withoutRepeats(r).NotInEffect; !slices.Equal(got, want) || r.NotInEffect[0] != ignored {
		t.Errorf("got %+v from %+v", got, r.NotInEffect)
	}
}

func TestAReportOmitsItsUnitsOnlyIfThePlanAndTheLogHaveShownThemAll(t *testing.T) {
	planned := []port.UnitEffect{{Unit: "a", Do: "restart", Reason: "why"}, {Unit: "b", Do: "restart", Reason: "why"}}
	logged := map[string]bool{"service:a": true}
	a := apply.UnitReport{Unit: "a", Key: "service:a", Text: "restarted: why"}
	if !onlyRepeats([]apply.UnitReport{a}, planned, logged) {
		t.Error("a restart is shown a third time")
	}
	for name, news := range map[string]apply.UnitReport{
		"a second restart":    {Unit: "a", Key: "service:a", Text: "restarted: why (2 times)"},
		"a unit that follows": {Unit: "b", Key: "service:a", Text: "restarted: why"},
		"an unlogged restart": {Unit: "b", Key: "service:b", Text: "restarted: why"},
	} {
		if onlyRepeats([]apply.UnitReport{a, news}, planned, logged) {
			t.Errorf("%s is left out", name)
		}
	}
}
