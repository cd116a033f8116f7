package port

import (
	"slices"

	"golem/scrolls"
)

// A StartedUnit is a unit that golem started, restarted or reloaded, and that has yet to stay up.
type StartedUnit struct {
	Key      scrolls.Key // the glyph that fails if the unit does not
	Unit     string
	Restarts int // how often systemd had restarted it by then
	// Follows is the declared unit with which this one started; "" for none. Such a unit may be skipped, or come to a good end.
	Follows string
}

// StartedUnits are the units that wait to be watched together. A nil *StartedUnits holds none.
type StartedUnits struct {
	Units []StartedUnit
	Added int // counts the calls of Add, so that the engine can tell when the latest unit came
}

// Add notes a unit, in place of an earlier start of it.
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

// Empty reports whether no unit waits.
func (s *StartedUnits) Empty() bool { return s == nil || len(s.Units) == 0 }

// Has reports whether a unit of a glyph waits.
func (s *StartedUnits) Has(key scrolls.Key) bool {
	return s != nil && slices.ContainsFunc(s.Units, func(u StartedUnit) bool { return u.Key == key })
}
