package display

import (
	"slices"
	"strings"

	"golem/apply"
	"golem/reconcilers/verify/effect"
)

// withoutRepeats returns a report for the output that already has its plan. It lists only the units that differ from the plan.
// Where the plan has warned that a change is not in effect, the report keeps what it found, and refers to the plan for the advice.
func withoutRepeats(r *apply.Report) *apply.Report {
	short := *r
	short.UnitsDone, short.NotInEffect = r.UnplannedUnits(), slices.Clone(r.NotInEffect)
	for i, found := range r.NotInEffect {
		if slices.Contains(r.Plan.NotInEffect, found) {
			short.NotInEffect[i].Reason, short.NotInEffect[i].Fix = "This change is not in effect. The plan above says why, and what to do.", ""
			continue
		}
		hasSameFix := func(planned effect.Finding) bool {
			return planned.Key == found.Key && planned.Fix == found.Fix
		}
		first, _, hasMore := strings.Cut(found.Reason, " afterwards. ")
		if hasMore && slices.ContainsFunc(r.Plan.NotInEffect, hasSameFix) {
			short.NotInEffect[i].Reason, short.NotInEffect[i].Fix = first+" afterwards. The plan above says what to do.", ""
		}
	}
	return &short
}
