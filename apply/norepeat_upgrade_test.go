package apply

import (
	"testing"

	"golem/reconcilers/verify/checks"
)

func TestAFailedRebootBlocksNothingIfTheSameChecksFailAfterTheRollback(t *testing.T) {
	r := rebootEntry{Reboot: Reboot{Failures: []string{"unit:a.service: it has failed", "unit:b.service: it has failed"}}} // as golem 1.1 stored it
	for _, still := range []string{"unit:c.service: it has failed", "unit:a.service: it is inactive", "unit:b.service: it has failed"} {
		if r.failsAfterRollbackToo() {
			t.Errorf("no bar, though only %q still fail", r.StillFailing)
		}
		r.StillFailing = append(r.StillFailing, still)
	}
	if !r.failsAfterRollbackToo() {
		t.Error("a bar, though all checks still fail")
	}
}

func TestTheChecksOfARebootAreComparedByTheirWholeNames(t *testing.T) {
	const http, port = "scroll shop: check http", "scroll shop: check port"
	for still, want := range map[string]bool{http: true, port: false} {
		r := rebootEntry{FailedChecks: []string{http}, StillFailingChecks: []string{still}}
		r.Failures, r.StillFailing = []string{http + ": refused"}, []string{still + ": refused"}
		if got := r.failsAfterRollbackToo(); got != want {
			t.Errorf("with %q still failing: got %t, want %t", still, got, want)
		}
	}
}

func TestAHostFailsAlikeOnlyIfTheOldVersionsStopNoServiceForAnotherReason(t *testing.T) {
	const failed = "it has failed (exit status 1): "
	withNew := []checks.Failure{{Check: "scroll shop: check http", Cause: "500"}, {Check: "unit:a.service", Cause: failed + "[71] no key"}}
	for f, want := range map[checks.Failure]bool{
		{Check: "scroll shop: check http", Cause: "refused"}:      false,
		{Check: "unit:a.service", Cause: failed + "[98] no key"}:  false,
		{Check: "unit:a.service", Cause: failed + "data too new"}: true,
		{Check: "unit:b.service", Cause: failed + "[98] no key"}:  true,
	} {
		if got := stopsOtherwise(f, withNew); got != want {
			t.Errorf("%v: got %t, want %t", f, got, want)
		}
	}
}
