package reconcilers

import (
	"slices"
	"strings"

	"golem/reconcilers/capture"
	"golem/reconcilers/host"
	"golem/reconcilers/internal/backup/sqlitecopy"
	"golem/reconcilers/internal/undo/watch"
	"golem/state"
)

// Inside checks whether golem started this process as a helper. If so, it does the helper's work, and returns the exit
// code and true. main must call Inside first, or golem cannot record the changes of commands and packages.
func Inside(args []string) (code int, did bool) {
	if code, did := watch.Inside(args); did {
		return code, true
	}
	if code, did := sqlitecopy.Inside(args); did {
		return code, true
	}
	return capture.Inside(args)
}

// ClearStepLogs removes the logs of the file changes that commands made. Call it only while no undo is pending.
//
// Deprecated: use state.Journal.ClearLogs, which knows the logs that an undo needs.
func ClearStepLogs(h *host.Host) error {
	if h.Running == "" {
		return nil
	}
	logs := state.LogsBeside(strings.TrimSuffix(h.Running, state.RunningSuffix))
	names, err := logs.Names()
	if err != nil {
		return err
	}
	return logs.Drop(slices.DeleteFunc(names, func(name state.LogName) bool { return !strings.HasPrefix(string(name), "step-") })...)
}
