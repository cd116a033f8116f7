package display

import (
	"slices"
	"testing"

	"golem/apply"
	"golem/plan"
	"golem/reconcilers/verify/effect"
)

func TestAReportDoesNotRepeatTheAdviceOfItsPlan(t *testing.T) {
	ignored := effect.Finding{Key: "file:/a", Reason: "cron ignores this file."}
	late := effect.Finding{Key: "file:/c", Reason: "c reads /c, but was not reloaded afterwards. Run: x", Fix: "x"}
	r := &apply.Report{Plan: &plan.Plan{}}
	r.NotInEffect = []effect.Finding{
		ignored, {Key: "file:/b", Reason: "b reads /b, but was not reloaded afterwards. Run: x", Fix: "x"}, late,
	}
	r.Plan.NotInEffect = []effect.Finding{ignored, {Key: "file:/b", Reason: "b reads /b. Run: x", Fix: "x"}}
	want := []effect.Finding{
		{Key: "file:/a", Reason: "This change is not in effect. The plan above says why, and what to do."},
		{Key: "file:/b", Reason: "b reads /b, but was not reloaded afterwards. The plan above says what to do."},
		late,
	}
	if got := withoutRepeats(r).NotInEffect; !slices.Equal(got, want) || r.NotInEffect[0] != ignored {
		t.Errorf("got %+v from %+v", got, r.NotInEffect)
	}
}
