package apply

import (
	"testing"

	"golem/state"
)

// Any new commit lifts the block of a run that was undone for another host, so a run with a fault of its own must not pass for one.
func TestARunWithAnyFaultOnThisHostWasNotUndoneForAnotherHost(t *testing.T) {
	back := &state.Revision{Run: state.Run{Command: state.CommandReturn}}
	for outcome, isFault := range map[state.Outcome]bool{Settled: false, Skipped: false, RolledBack: true, Kept: true} {
		for _, worse := range [][]string{nil, {"unit:web.service"}} {
			undone := &state.Revision{Leaves: []state.LeafOutcome{{Outcome: Settled}, {Outcome: outcome, Worse: worse}}}
			if got := isUndoneForOtherHost(back, []*state.Revision{undone}); got != (!isFault && worse == nil) {
				t.Errorf("a leaf that is %s, with the worse checks %q: got %t", outcome, worse, got)
			}
		}
	}
}
