package services

import (
	"golem/reconcilers/host"
	"golem/scrolls"
)

// A Stop is the stop of a unit that is declared stopped, and that must now stay down.
type Stop struct {
	Key  scrolls.Key // the glyph to blame if something starts the unit again
	Unit string
}

// PendingStops returns the stops that the running leaf has yet to watch. A reconciler adds to the list only while
// World.Started is set, and otherwise watches the unit itself.
func PendingStops(h *host.Host) *[]Stop {
	return host.Remember(&h.Cache, "units that must stay down", func() *[]Stop { return new([]Stop) })
}
