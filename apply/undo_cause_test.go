package apply

import (
	"testing"

	"golem/reconcilers/port"
	"golem/state"
)

func TestTheCausesOfReleasedJournalsAreDecoded(t *testing.T) {
	for stored, want := range map[string]undoCause{
		"the run was interrupted":          causeCrash,
		"an earlier run could not undo it": causeEarlierUndoFailed,
		"nobody confirmed the run":         causeNotConfirmed,
		"a check failed after the reboot":  causeFailedAfterReboot,
		"run apt-get: context canceled":    causeInterrupt,
		"run false: exit status 1":         causeLeafFailed,
	} {
		if got := decodeCause(stored); got != want {
			t.Errorf("%q is cause %d, want %d", stored, got, want)
		}
	}
}

func TestAnUpgradeWithAnUnreadableRecordIsNotUndoneUnasked(t *testing.T) {
	if whyIrreversible([]*state.Step{{Sort: port.UpgradeSort, Inverse: []byte(`{"converts":1}`)}}) == nil {
		t.Error("the step counts as no upgrade")
	}
}
