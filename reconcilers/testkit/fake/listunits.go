package fake

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
)

// listUnits answers `systemctl list-units --plain --no-legend`, with --type, --state and patterns.
func (s *Systemd) listUnits(m *memory, options map[string]string, patterns []string) (a Answer) {
	selects := func(option string, values ...string) bool {
		return options[option] == "" || slices.ContainsFunc(strings.Split(options[option], ","), func(v string) bool { return slices.Contains(values, v) })
	}
	for _, id := range slices.Sorted(maps.Keys(m.Lives)) {
		l := m.Lives[id]
		isNamed := len(patterns) == 0 || slices.ContainsFunc(patterns, func(p string) bool { is, _ := path.Match(p, id); return is })
		isSelected := isNamed && selects("--type", strings.TrimPrefix(path.Ext(id), ".")) && selects("--state", l.Active, l.Sub)
		if isSelected && (l.Active != "inactive" || l.Job != 0) {
			a.Out += fmt.Sprintln(id, s.properties(m, id)["LoadState"], l.Active, l.Sub, id)
		}
	}
	return a
}
