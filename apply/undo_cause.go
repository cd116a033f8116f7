package apply

import (
	"context"
	"strings"

	"golem/plan"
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

// decodeCause reads the detail of a reversed step.
func decodeCause(stored string) undoCause {
	for cause, text := range storedCauses {
		if text == stored {
			return cause
		}
	}
	if strings.Contains(stored, context.Canceled.Error()) {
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
