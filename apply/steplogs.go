package apply

import (
	"golem/reconcilers/host"
	"golem/state"
)

// clearStepLogs deletes the change logs of commands and packages that no undo can need any more. Call it after a run or
// an undo is committed.
func clearStepLogs(j *state.Journal, h *host.Host) error {
	reboots, err := readRebootLog(j)
	if err != nil {
		return err
	}
	if reboots.mayUndo(h.BootID()) {
		return j.ClearLogs(reboots.unfinished().Run)
	}
	return j.ClearLogs(0)
}
