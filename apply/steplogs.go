package apply

import (
	"golem/reconcilers/host"
	"golem/state"
)

// clearStepLogs removes the logs of watched commands that no undo can need any more. Call it after a commit that ends such a need.
func clearStepLogs(j *state.Journal, h *host.Host) error {
	reboots, err := readRebootLog(j)
	if err != nil {
		return err
	}
	if reboots.mayUndo(h.BootID()) {
		return j.ClearLogs(reboots.open().Run)
	}
	return j.ClearLogs(0)
}
