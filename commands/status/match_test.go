package status

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	_ "golem/e2e/steady" // fixes the seed
	"golem/state"
)

// The model: a commit and a host each have a version of two leaves.
func TestLawExpectPassesOnlyAHostThatMatches(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var (
			host, head [2]int
			hostAt     [][2]int
			revisions  []*state.Revision
			stamp      Match
		)
		commits := map[string][2]int{}
		for day := range 30 {
			head[0] += rapid.IntRange(0, 1).Draw(t, "change")
			head[1] += rapid.IntRange(0, 1).Draw(t, "change")
			commit, before := fmt.Sprintf("%012d", day), host
			commits[commit] = head
			rev := &state.Revision{Number: len(revisions) + 1, Outcome: state.Settled, Run: state.Run{Command: "apply", Checkout: state.Checkout{Commit: commit}}}
			event := rapid.SampledFrom([]string{"apply", "no stamp", "target", "partial", "failed", "absent", "rollback"}).Draw(t, "event")
			switch {
			case event == "apply", event == "no stamp":
				host = head
			case event == "target":
				host[0], rev.Run.Checkout.Partial = head[0], true
			case event == "partial":
				host[1], rev.Outcome = head[1], "partial"
			case event == "failed":
				rev.Outcome = "rolled_back"
			case event == "rollback" && len(revisions) > 0:
				rev.Run.Command, rev.Run.Target = state.CommandRollback, rapid.IntRange(1, len(revisions)).Draw(t, "to")
				host = hostAt[rev.Run.Target-1]
			}
			if host != before {
				rev.Counts = map[state.Op]int{state.Replace: 1}
			}
			if host != before || rev.Outcome != state.Settled {
				revisions, hostAt = append(revisions, rev), append(hostAt, host)
			}
			mustPass := event == "apply" && len(revisions) > 0
			if mustPass {
				stamp = stamp.Advance(Match{Commit: commit, Revision: len(revisions)})
			}
			for expected, leaves := range commits {
				h := &Host{OK: true, Scrolls: []Scroll{{MatchesCommit: MatchAfterRevisions(stamp, revisions).Commit}}}
				h.Expect(expected, func(a, b string) bool { return a < b })
				if (h.OK && leaves != host) || (!h.OK && mustPass && expected == commit) {
					t.Fatalf("the host has %v, and commit %s has %v, but OK is %t", host, expected, leaves, h.OK)
				}
			}
		}
	})
}

func TestAMatchFromAShallowCloneDoesNotMoveToAnEarlierCommit(t *testing.T) {
	m := Match{Commit: "b", Ancestry: Ancestry{Time: 2, CutAt: 2}}
	for time, want := range map[int64]string{1: "b", 3: "other"} {
		if got := m.Advance(Match{Commit: "other", Ancestry: Ancestry{Time: time}}); got.Commit != want {
			t.Errorf("after a commit of time %d, the match is %s, want %s", time, got.Commit, want)
		}
	}
}
