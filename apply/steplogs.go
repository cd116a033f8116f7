package apply

// clearStepLogs removes the logs of watched commands that no undo can need any more. Call it after a commit that ends such a need.
func (e *engine) clearStepLogs() error {
	reboots, err := readRebootLog(e.Journal)
	if err != nil {
		return err
	}
	if reboots.mayUndo(e.Host.BootID()) {
		return e.Journal.ClearLogs(reboots.open().Run)
	}
	return e.Journal.ClearLogs(0)
}
