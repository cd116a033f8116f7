package user

import (
	"fmt"

	"golem/reconcilers/port"
	"golem/reconcilers/undo/uses"
)

// An InUseError means that a user or group cannot be removed because it is in use.
type InUseError struct {
	What string
	Use  []string
}

func (e *InUseError) Error() string {
	return fmt.Sprintf("remove the %s: it is in use: %s", e.What, firstFew(e.Use))
}

// Hint returns advice for the user.
func (*InUseError) Hint() string { return "see to that, and run golem again" }

// mayBeFreed reports whether an account that is in use now may be unused by the end of the run, because programs such as
// package scripts run first. It is true only while the run's final cleanup is being planned.
func mayBeFreed(w *port.World, lastWave bool) bool { return lastWave && !w.Applying && w.AfterPrograms }

// freedReason returns the plan's text for an account that is removed only if its uses end during the run.
func freedReason(use []string) string {
	return "golem created it; it stays if it is still in use then: " + firstFew(use)
}

// usersIn returns the name of each file, process and so on that uses an account, in order and without duplicates.
func usersIn(all []uses.Use) (names []string) {
	seen := map[string]bool{}
	for _, u := range all {
		if !seen[u.Who] {
			seen[u.Who], names = true, append(names, u.Who)
		}
	}
	return names
}
