package service

import (
	"sync"

	"golem/reconcilers/port"
	"golem/scrolls"
)

// recalled has the facts about units that a run takes from the journal.
type recalled struct {
	mu sync.Mutex
	// recovered holds the states that units will have once golem has undone an interrupted earlier run.
	recovered map[string]unitState
	// revisions has the revision in which each removed glyph was last applied.
	revisions map[scrolls.Key]int
}

func recalledOf(w *port.World) *recalled {
	return port.Remember(w, "units", func() *recalled {
		return &recalled{recovered: map[string]unitState{}, revisions: map[scrolls.Key]int{}}
	})
}
