package applytest

import (
	"fmt"
	"strings"
	"testing"

	"golem/apply"
	"golem/plan"
	"golem/state"
)

// OutcomesOf lists the leaves of a run with their outcomes, like "a settled, b skipped".
func OutcomesOf(report *apply.Report) string {
	var all []string
	for _, leaf := range report.Leaves {
		all = append(all, leaf.Leaf+" "+string(leaf.Outcome))
	}
	return strings.Join(all, ", ")
}

// Outcomes returns the outcome of each leaf of a run.
func Outcomes(report *apply.Report) map[string]state.Outcome {
	ended := map[string]state.Outcome{}
	for _, leaf := range report.Leaves {
		ended[leaf.Leaf] = leaf.Outcome
	}
	return ended
}

// Failures returns the failures of all leaves.
func Failures(r *apply.Report) (all []apply.Failure) {
	for _, leaf := range r.Leaves {
		all = append(all, leaf.Failures...)
	}
	return all
}

// Changes prints the changes in a report's plan.
func Changes(r *apply.Report) string {
	var b strings.Builder
	for _, c := range r.Plan.Changes() {
		fmt.Fprintf(&b, "\n %s %s: %s", c.Op, c.Key, c.Reason)
	}
	for _, s := range r.Plan.Wave {
		fmt.Fprintf(&b, "\n last wave: %s", s.Resource)
	}
	return b.String()
}

// ReportText renders a report as plain text.
func ReportText(t Tester, r *apply.Report) string {
	b := &strings.Builder{}
	must(t, r.Text(plan.NewPrinter(b, plan.Style{})))
	return b.String()
}

// PlanText renders a plan as plain text.
func PlanText(t Tester, p *plan.Plan) string {
	b := &strings.Builder{}
	must(t, p.Text(plan.NewPrinter(b, plan.Style{})))
	return b.String()
}

// Says fails the test unless text contains all of wants.
func Says(t testing.TB, text string, wants ...string) {
	t.Helper()
	for _, want := range wants {
		if !strings.Contains(text, want) {
			t.Errorf("it does not say %q:\n%s", want, text)
		}
	}
}
