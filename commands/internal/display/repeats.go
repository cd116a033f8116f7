package display

import (
	"slices"
	"strings"

	"golem/apply"
	"golem/reconcilers"
	"golem/reconcilers/port"
)

// withoutRepeats returns a report for the output that already has its plan. Where the plan has warned that a change is not
// in effect, the report keeps what it found, and refers to the plan for the advice.
func withoutRepeats(r *apply.Report) *apply.Report {
	short := *r
	short.NotInEffect = slices.Clone(r.NotInEffect)
	for i, found := range r.NotInEffect {
		if slices.Contains(r.Plan.NotInEffect, found) {
			short.NotInEffect[i].Reason, short.NotInEffect[i].Fix = "As the plan above says.", ""
			continue
		}
		hasSameFix := func(planned reconcilers.NotInEffect) bool {
			return planned.Key == found.Key && planned.Fix == found.Fix
		}
		first, _, hasMore := strings.Cut(found.Reason, " afterwards. ")
		if hasMore && slices.ContainsFunc(r.Plan.NotInEffect, hasSameFix) {
			short.NotInEffect[i].Reason, short.NotInEffect[i].Fix = first+" afterwards. The plan above says what to do.", ""
		}
	}
	return &short
}

// onlyRepeats reports whether the report's units are all restarts and reloads that happened as planned, and that the log
// has shown. logged holds the keys whose triggers are in the log.
func onlyRepeats(done []apply.UnitReport, planned []port.UnitEffect, logged map[string]bool) bool {
	return !slices.ContainsFunc(done, func(u apply.UnitReport) bool {
		isAsPlanned := func(e port.UnitEffect) bool {
			return e.Unit == u.Unit && u.Text == triggerPastTense[e.Do]+": "+e.Reason
		}
		isNamedInLog := logged[u.Key] && u.Key == "service:"+u.Unit
		return !isNamedInLog || !slices.ContainsFunc(planned, isAsPlanned)
	})
}
