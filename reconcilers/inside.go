package reconcilers

import (
	"golem/reconcilers/capture"
	"golem/reconcilers/host"
	"golem/reconcilers/internal/watch"
)

// Inside is the entry of the helper processes that golem starts from its own binary. did reports whether this process is one,
// and code is its exit code. A program that does not call it first cannot capture commands or watch packages.
func Inside(args []string) (code int, did bool) {
	if code, did := watch.Inside(args); did {
		return code, true
	}
	return capture.Inside(args)
}

// ClearStepLogs removes the logs of the commands that steps watched. The engine calls it while no step waits for an undo.
func ClearStepLogs(h *host.Host) error { return watch.ClearStepLogs(h) }
