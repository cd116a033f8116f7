package apply

import (
	"encoding/json"

	"golem/plan"
	"golem/reconcilers/host"
	"golem/state"
)

// An undoCause is the reason why golem undoes steps without a plan.
type undoCause int

const (
	causeLeafFailed undoCause = iota
	causeInterrupt
	causeCrash
	causeEarlierUndoFailed
	causeNotConfirmed
	causeFailedAfterReboot
	causeBrokenCheck
)

// storedCauses holds the journal's encoding of each cause, except those stored as a leafFailure. Released journals
// contain these texts, so they must never change.
var storedCauses = map[undoCause]string{
	causeCrash:             "the run was interrupted",
	causeEarlierUndoFailed: "an earlier run could not undo it",
	causeNotConfirmed:      "nobody confirmed the run",
	causeFailedAfterReboot: "a check failed after the reboot",
	causeBrokenCheck:       "the host got worse",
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
		return causeInterrupt
	}
	return causeLeafFailed
}

// causeOfPending returns why a waiting run is rolled back.
func causeOfPending(p *plan.Pending) undoCause {
	switch {
	case p.Worse:
		return causeBrokenCheck
	case p.Failed != "":
		return causeFailedAfterReboot
	}
	return causeNotConfirmed
}

// causeOfAutoRollback returns the cause that rolledBackLeaves stored in the revision of an automatic rollback.
func causeOfAutoRollback(rev *state.Revision) undoCause {
	if len(rev.Leaves) == 0 || len(rev.Leaves[0].Failures) == 0 {
		return causeNotConfirmed
	}
	return decodeCause(rev.Leaves[0].Failures[0])
}

// isWithinLeaf reports whether the step's own run undoes it, before the leaf ends.
func (c undoCause) isWithinLeaf() bool { return c == causeLeafFailed || c == causeInterrupt }

// keepsRunPending reports whether the whole run stays pending if its undo fails. A systemd unit then retries the
// rollback.
func (c undoCause) keepsRunPending() bool {
	return c == causeNotConfirmed || c == causeFailedAfterReboot
}
