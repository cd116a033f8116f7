package port

import (
	"slices"

	"golem/scrolls"
)

// A StartedUnit is a unit that golem started, restarted or reloaded, and must still watch for an early failure.
type StartedUnit struct {
	Key      scrolls.Key // the glyph to blame if the unit fails
	Unit     string
	Restarts int // systemd's restart count when golem started the unit
	// Follows names the declared unit that pulled this unit in, or is "". Such a unit may be skipped, or exit successfully.
	Follows string
	// MainPID is the unit's main process, or 0 if its watch must run in full. IsRequired is true if other services stop with it.
	MainPID    int
	IsRequired bool
}

// StartedUnits collects the systemd units that golem has started, so that a single wait can verify that all stay up. A
// nil *StartedUnits is empty.
type StartedUnits struct {
	Units []StartedUnit
	Added int // counts the calls of Add, so that the engine notices new units
}

// Add adds a unit, and replaces any earlier entry for it.
func (s *StartedUnits) Add(u StartedUnit) {
	s.Drop(u.Unit)
	s.Units = append(s.Units, u)
	s.Added++
}

// Drop forgets units that golem stops.
func (s *StartedUnits) Drop(units ...string) {
	if s != nil {
		s.Units = slices.DeleteFunc(s.Units, func(u StartedUnit) bool { return slices.Contains(units, u.Unit) })
	}
}

// Empty reports whether s has no units. s may be nil.
func (s *StartedUnits) Empty() bool { return s == nil || len(s.Units) == 0 }

// Has reports whether any of the units belongs to the glyph with this key.
func (s *StartedUnits) Has(key scrolls.Key) bool {
	return s != nil && slices.ContainsFunc(s.Units, func(u StartedUnit) bool { return u.Key == key })
}
