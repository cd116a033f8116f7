package apply

import (
	"testing"

	"golem/scrolls"
)

func TestOnlyARunWithAFailureBlamesOneForAnUnplannedRestart(t *testing.T) {
	for attempts, want := range map[int]string{1: "restarted; the plan could not know this unit", 2: "restarted in an attempt that failed, or in an undo"} {
		r := &Report{Leaves: []*LeafReport{{Outcome: Settled, Attempts: attempts}}, unitActions: unitActions{}}
		r.unitActions.addStarts([]string{"postfix@-.service"})
		if list := r.unitActions.addTo(nil, r.isClean(), &scrolls.Secrets{}); len(list) != 1 || list[0].Text != want {
			t.Errorf("after %d attempts, the units are %+v, want %q", attempts, list, want)
		}
	}
}
