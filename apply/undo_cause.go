package apply

import (
	"encoding/json"

	"golem/plan"
	"golem/reconcilers/host"
	"golem/state"
)

// An undoCause says why golem undoes steps without a plan.
type undoCause int

const (
	leafFailed undoCause = iota
	signalled
	runDied
	stillOwed
	notConfirmed
	failedAfterReboot
	hostWorse
)

// storedCauses is how the journal encodes causes. Released journals hold these texts, so they never change.
// The step of a failed or signalled leaf has the leaf's error instead.
var storedCauses = map[undoCause]string{
	runDied:           "the run was interrupted",
	stillOwed:         "an earlier run could not undo it",
	notConfirmed:      "nobody confirmed the run",
	failedAfterReboot: "a check failed after the reboot",
	hostWorse:         "the host got worse",
}

// A leafFailure is the Detail of a step that was undone because its leaf failed. The journal stores it as JSON.
type leafFailure struct {
	Interrupted bool   `json:"interrupted"`
	Error       string `json:"error"`
}

// encodeCause returns the Detail of an undone step. failure is the leaf's error, if the cause is within a leaf.
func encodeCause(cause undoCause, failure error) string {
	if cause.isWithinLeaf() {
		return string(host.Encode(leafFailure{Interrupted(failure), failure.Error()}))
	}
	return storedCauses[cause]
}

// decodeCause is the inverse of encodeCause.
func decodeCause(detail string) undoCause {
	for cause, text := range storedCauses {
		if text == detail {
			return cause
		}
	}
	var failure leafFailure
	if err := json.Unmarshal([]byte(detail), &failure); err != nil {
		failure = legacyLeafFailure(detail)
	}
	if failure.Interrupted {
		return signalled
	}
	return leafFailed
}

// causeOfPending returns why a waiting run is rolled back.
func causeOfPending(p *plan.Pending) undoCause {
	switch {
	case p.Worse:
		return hostWorse
	case p.Failed != "":
		return failedAfterReboot
	}
	return notConfirmed
}

// causeOfReturn returns why the revision of an automatic rollback undid its run. listReturned stores the cause.
func causeOfReturn(rev *state.Revision) undoCause {
	if len(rev.Leaves) == 0 || len(rev.Leaves[0].Failures) == 0 {
		return notConfirmed
	}
	return decodeCause(rev.Leaves[0].Failures[0])
}

// isWithinLeaf reports whether the step's own run undoes it, before the leaf ends.
func (c undoCause) isWithinLeaf() bool { return c == leafFailed || c == signalled }

// keepsWaiting reports whether a failed undo leaves the whole run waiting. A systemd unit then tries again.
func (c undoCause) keepsWaiting() bool { return c == notConfirmed || c == failedAfterReboot }
