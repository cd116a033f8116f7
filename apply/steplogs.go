package apply

import "golem/reconcilers"

// clearStepLogs removes the logs of watched commands, unless the journal has a step or a run that may still be undone.
func (e *engine) clearStepLogs() error {
	snap, err := e.Journal.Outline()
	if err != nil || snap.Unsettled() || snap.Pending != nil {
		return err
	}
	if awaits, err := AwaitsReboot(e.Journal); err != nil || awaits {
		return err
	}
	return reconcilers.ClearStepLogs(e.Host)
}
