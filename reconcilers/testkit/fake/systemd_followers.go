package fake

import (
	"fmt"
	"maps"
	"slices"
)

// restart restarts a unit, and the running units that stop with it. Only the named unit's failure is reported.
func (s *Systemd) restart(m *memory, name string) Answer {
	ran := slices.DeleteFunc(slices.Sorted(maps.Keys(m.Lives)), func(id string) bool { return id == name || !m.Lives[id].up() })
	s.stop(m, name)
	s.withdraw(m, name) // systemd passes the restart on even if the unit is down
	along := slices.DeleteFunc(ran, func(id string) bool { return m.Lives[id].up() })
	a := s.start(m, name)
	if a.Code == 0 {
		for _, id := range along {
			s.start(m, id)
		}
	}
	return a
}

// reload reloads a running unit, and the units that name it in ReloadPropagatedFrom. Only the named unit's failure is reported.
func (s *Systemd) reload(m *memory, name string) Answer {
	for id, other := range m.Lives {
		if other.up() && slices.Contains(parse(other.Text).list("Unit", "ReloadPropagatedFrom"), name) {
			s.reload(m, id)
		}
	}
	l := m.Lives[name]
	program := parse(l.Text).one("Service", "ExecReload")
	l.ReloadFailed = program == "/fake/fail" || (program == readsConfig && !s.load(m, name, "reload"))
	if l.ReloadFailed {
		m.log(name, "fake: bad configuration")
		return Answer{Err: "Job for " + name + " failed.", Code: 1}
	}
	if program == "/fake/dies" {
		l.Ends = m.Now + 100_000
	}
	return Answer{}
}

// loadedWith returns the loaded units, and the stopped ones that stay loaded because a unit wants them.
func (s *Systemd) loadedWith(m *memory, d definition) map[string]*life {
	all := maps.Clone(m.Lives)
	for _, id := range d.list("Unit", "Wants") {
		if all[id] == nil {
			all[id] = &life{Text: s.find(id).text}
		}
	}
	return all
}

// addResults adds the properties with the results of a unit's last start, reload and exit.
func (l *life) addResults(props map[string]string) {
	props["ReloadResult"] = map[bool]string{true: "exit-code", false: "success"}[l.ReloadFailed]
	props["ExecMainExitTimestampMonotonic"], props["ActiveExitTimestampMonotonic"] = fmt.Sprint(l.Exited), fmt.Sprint(l.Exited)
	if l.Skipped {
		props["ConditionResult"], props["ConditionTimestampMonotonic"] = "no", "1"
	}
}
