package rollout

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"golem/apply/revisions"
	"golem/state"
)

// pastOf returns a host's past from releases like "common 2 b": the scroll, the run's number and the commit, newest first.
func pastOf(releases ...string) *revisions.PastRuns {
	past := &revisions.PastRuns{}
	for _, text := range releases {
		run := revisions.PastRun{Changed: true}
		fmt.Sscan(text, &run.Lineage, &run.Revision, &run.Commit)
		run.Origin, run.Started = state.Origin{Run: fmt.Sprint("run", run.Revision)}, time.Unix(int64(run.Revision), 0)
		past.Undoable = append(past.Undoable, run)
	}
	return past
}

func TestARollbackUndoesOneRunInAllScrollsOfAHostLastFirst(t *testing.T) {
	listed := []string{"common", "role", "app"}
	for want, pasts := range map[string][]*revisions.PastRuns{
		"0/app 0/common": {pastOf("app 2 b", "app 1 a", "common 2 b", "common 1 a", "role 1 a")},
		"0/unlisted":     {pastOf("app 1 a", "common 1 a", "unlisted 2 b")},
		"0/app 0/common 1/app 1/common": { // a canary got the commit in a run of its own
			pastOf("app 2 b", "app 1 a", "common 2 b", "common 1 a"), pastOf("app 3 b", "app 1 a", "common 3 b", "common 1 a"),
		},
		"0/role 0/common 1/common": {pastOf("common 2 b", "common 1 a", "role 2 b", "role 1 a"), pastOf("app 1 a", "common 3 b", "common 1 a")},
	} {
		var all []History
		for i, past := range pasts {
			all = append(all, SplitHistory(fmt.Sprint(i), past, listed)...)
		}
		choice, err := ChooseRelease(revisions.Selection{}, all, nil)
		var got []string
		for i, run := range choice.Release {
			if run != nil {
				got = append(got, all[i].Host+"/"+run.Lineage)
			}
		}
		if strings.Join(got, " ") != want || err != nil {
			t.Errorf("undone: %s, %v; want %s", got, err, want)
		}
	}
}
