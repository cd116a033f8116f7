package apply

import (
	"testing"

	"golem/reconcilers/port"
	"golem/state"
)

func TestTheCausesOfReleasedJournalsAreDecoded(t *testing.T) {
	for stored, want := range map[string]undoCause{
		"the run was interrupted":          runDied,
		"an earlier run could not undo it": stillOwed,
		"nobody confirmed the run":         notConfirmed,
		"a check failed after the reboot":  failedAfterReboot,
		"run apt-get: context canceled":    signalled,
		"run false: exit status 1":         leafFailed,
	} {
		if got := decodeCause(stored); got != want {
			t.Errorf("%q is cause %d, want %d", stored, got, want)
		}
	}
}

func TestAnUpgradeWithAnUnreadableRecordIsNotUndoneUnasked(t *testing.T) {
	if whyTheyStay([]*state.Step{{Sort: port.UpgradeSort, Inverse: []byte(`{"converts":1}`)}}) == nil {
		t.Error("the step counts as no upgrade")
	}
}
