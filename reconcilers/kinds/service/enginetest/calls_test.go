package enginetest

import (
	"context"
	"slices"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
)

// A unit that was started is watched for a while, with few looks at it.
func TestAStartedUnitIsPolledOnlyAFewTimes(t *testing.T) {
	h := applytest.NewUnitHost(t)
	looks := 0
	arrange := h.Arrange
	h.Arrange = func(own *host.Host) {
		arrange(own)
		run := own.Exec
		own.Exec = func(ctx context.Context, c host.Command) (host.Output, error) {
			if slices.Contains(c.Argv, "show") {
				looks++
			}
			return run(ctx, c)
		}
	}
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", applytest.Service("plain.service", "state", "running"))))
	if looks > 10 {
		t.Errorf("systemd is asked %d times", looks)
	}
}
