package passwd

import (
	"sync"

	"golem/reconcilers/port"
)

// plannedOwners holds the planned uid and gid by path. A run may change the owner of very many paths without reading anything
// else about them, so these changes are kept apart from the full planned file states in port.World.
type plannedOwners struct {
	sync.Mutex
	at map[string][2]int
}

func ownersOf(w *port.World) *plannedOwners {
	return port.Remember(w, "planned owners", func() *plannedOwners { return &plannedOwners{at: map[string][2]int{}} })
}

// SetPlannedOwner records the owner and group that the run gives a path.
func SetPlannedOwner(w *port.World, path string, uid, gid int) {
	all := ownersOf(w)
	all.Lock()
	defer all.Unlock()
	all.at[path] = [2]int{uid, gid}
}

// PlannedOwner returns the owner and group that SetPlannedOwner recorded for a path, or false.
func PlannedOwner(w *port.World, path string) (uid, gid int, found bool) {
	all := ownersOf(w)
	all.Lock()
	defer all.Unlock()
	ids, found := all.at[path]
	return ids[0], ids[1], found
}
