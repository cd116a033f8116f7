package display

import (
	"testing"

	"golem/apply"
	"golem/state"
)

// TestAFinishedRunIsNotReportedAsUndoneAfterAnInterrupt: an interrupt may come when there is nothing left to undo.
func TestAFinishedRunIsNotReportedAsUndoneAfterAnInterrupt(t *testing.T) {
	for _, c := range []struct {
		leaves []state.Outcome
		want   string
	}{
		{[]state.Outcome{apply.Settled, apply.Settled}, "interrupted after everything was done"},
		{[]state.Outcome{apply.Settled, apply.Skipped}, "interrupted before everything was done"},
		{[]state.Outcome{apply.Settled, apply.RolledBack, apply.Skipped}, "interrupted; the unfinished part was undone"},
	} {
		r := &apply.Report{UndoComplete: true}
		for _, outcome := range c.leaves {
			r.Leaves = append(r.Leaves, &apply.LeafReport{Outcome: outcome})
		}
		if got := DescribeInterrupt(r); got != c.want {
			t.Errorf("%v: %q, want %q", c.leaves, got, c.want)
		}
	}
}
