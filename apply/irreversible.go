package apply

import (
	"errors"
	"fmt"

	"golem/reconcilers/port"
	"golem/state"
)

// A leaf may fail after its removes, when leaves in front of it have removed things, too. A command that was undone
// may have needed those: it cannot run again, and its step stands. So no later run has to undo it without them.

// isIrreversible reports whether a step could not be undone, and stays done.
func isIrreversible(err error) bool {
	_, ok := errors.AsType[*port.StandsError](err)
	return ok
}

// onlyEndedAreIrreversible lets only steps that had ended count as irreversible. Any other step may be half done, so
// its undo stays pending.
func onlyEndedAreIrreversible(undoErrs map[*state.Step]error, ended func(*state.Step) bool) {
	for s, err := range undoErrs {
		if own, ok := errors.AsType[*port.StandsError](err); ok && !ended(s) {
			undoErrs[s] = own.Err
		}
	}
}

// staysUndone returns the message for an irreversible step.
func staysUndone(s *state.Step, err error) string {
	return fmt.Sprintf("%s stays undone: %v", keyOfStep(s), err)
}
