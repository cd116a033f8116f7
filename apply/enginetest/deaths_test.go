package enginetest

import (
	"testing"
	"time"

	"golem/apply"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

func TestAUnitThatDiesTwiceAlikeIsNotTriedAgainUnlessRetryIsWritten(t *testing.T) {
	for _, c := range []struct {
		program   string
		setsRetry bool
		starts    int
	}{
		{"/fake/fail", false, 2},
		{"/fake/dies", false, 2},
		{"/fake/dies", true, 5},
		{"/fake/hangs", false, 5}, // it is only slow
	} {
		h, policy := newWatchedHost(t), scrolls.BuiltinPolicy
		policy.SetsRetry, policy.Retry.MaxElapsed = c.setsRetry, time.Hour
		r := h.run(t, policy, c.program, applytest.CommandCheck("probe"))
		if starts := h.ran["systemctl start -- one.service"]; r.Outcome != apply.RolledBack || len(starts) != c.starts {
			t.Errorf("%+v: %s after starts at %v", c, r.Outcome, starts)
		}
	}
}
