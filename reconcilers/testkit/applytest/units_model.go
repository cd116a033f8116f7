package applytest

import (
	"slices"
	"strings"

	"golem/reconcilers/port"
	"golem/scrolls"
)

// This file tells the laws of units what is right. It asks only the scroll and the fake systemd, never a plan.

// stopsAlong has the units of LawUnits that a declared stop of another unit takes down: a socket, and a dependent.
var stopsAlong = map[string][]string{"web.service": {"web.socket"}, "docker.service": {"needs.service"}}

// DeclaredStops lists the units that a scroll asks to stop. The scroll may be nil.
func DeclaredStops(s *scrolls.Scroll) (units []string) {
	for _, g := range glyphsOf(s) {
		if unit := port.Str(g.Attrs, "unit"); g.Attrs["state"] == "stopped" || g.Attrs["ensure"] == "absent" {
			units = append(append(units, unit), stopsAlong[unit]...)
		}
	}
	return units
}

func glyphsOf(s *scrolls.Scroll) []*scrolls.Glyph {
	if s == nil {
		return nil
	}
	return s.Glyphs()
}

// IsActiveIn reports whether a unit is active in a result of Print.
func IsActiveIn(snapshot, unit string) bool {
	return strings.Contains(snapshot, "unit "+unit+" active")
}

// NoteStops adds to a set the units that have stopped since the snapshot was, as a scroll has asked. No removal starts them again.
func (h *UnitHost) NoteStops(s *scrolls.Scroll, was string, stopped map[string]bool) {
	for _, unit := range DeclaredStops(s) {
		if IsActiveIn(was, unit) && h.Active(unit) != "active" {
			stopped[unit] = true
		}
	}
}

// UnlikeDeclared lists the arguments of a scroll's units that do not hold, like "web.service state". The scroll may be nil.
func (h *UnitHost) UnlikeDeclared(s *scrolls.Scroll) (wrong []string) {
	for _, g := range glyphsOf(s) {
		unit := port.Str(g.Attrs, "unit")
		answer, _ := h.Run("systemctl", "is-enabled", unit)
		file := strings.TrimSpace(answer.Out)
		isMasked := strings.HasPrefix(file, "masked")
		is := scrolls.Attrs{"state": "stopped", "masked": isMasked}
		if h.Active(unit) == "active" {
			is["state"] = "running"
		}
		if !isMasked { // is-enabled says nothing more of a masked unit
			is["enabled"] = file == "enabled"
		}
		for name, value := range is {
			if want := g.Attrs[name]; want != nil && want != value {
				wrong = append(wrong, unit+" "+name)
			}
		}
	}
	slices.Sort(wrong)
	return wrong
}

// A UnitDiff says how a later result of Print differs from an earlier one.
type UnitDiff struct{ Starts, Stops, Relinks bool }

// DiffUnits compares two results of Print.
func DiffUnits(was, now string) UnitDiff {
	gains := func(from, to, prefix string) bool {
		old := strings.Split(from, "\n")
		return slices.ContainsFunc(strings.Split(to, "\n"), func(line string) bool { return strings.HasPrefix(line, prefix) && !slices.Contains(old, line) })
	}
	const unit, link = "unit ", "L"
	return UnitDiff{Starts: gains(was, now, unit), Stops: gains(now, was, unit), Relinks: gains(was, now, link) || gains(now, was, link)}
}
