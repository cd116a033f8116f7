package reconcilers

import (
	"golem/reconcilers/backup/sqlitecopy"
	"golem/reconcilers/undo/capture"
	"golem/reconcilers/undo/watch"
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
