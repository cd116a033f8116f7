package fake

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// readsConfig is the program that reads a directory. As ExecReload, it reads the directory of ExecStart again.
const readsConfig = "/fake/reads"

// A Load is a start or reload of /fake/reads. If a file has the word "fails", that start or reload fails. With "dies", the
// program fails a second later. With "ends", it exits with 0 after half a second. With "unreloadable", only a reload ends it,
// a moment after systemctl has returned.
type Load struct {
	Verb   string // "start" or "reload"
	Config string
	At     int64 // in microseconds
}

// Serving returns the text with which a unit that runs /fake/reads answers now. A reload takes a second, in which the old
// workers answer.
func (s *Systemd) Serving(unit string) (config string) {
	s.with(func(m *memory) Answer {
		for _, load := range m.Loads[unit] {
			if load.Verb == "start" || m.Now >= load.At+1_000_000 {
				config = load.Config
			}
		}
		return Answer{}
	})
	return config
}

// Loads returns the starts and reloads of a unit that runs /fake/reads, as the program itself has counted them.
func (s *Systemd) Loads(unit string) (all []Load) {
	s.with(func(m *memory) Answer { all = slices.Clone(m.Loads[unit]); return Answer{} })
	return all
}

// Config returns the text that /fake/reads would read from a directory now.
func (s *Systemd) Config(dir string) (text string) {
	files, _ := filepath.Glob(s.Root + dir + "/[^.]*") // the pattern is valid
	for _, file := range files {
		content, _ := os.ReadFile(file) // a directory has no text
		text += filepath.Base(file) + "=" + string(content) + "\n"
	}
	return text
}

// load lets a unit read its directory, and reports whether the program accepts the files.
func (s *Systemd) load(m *memory, name, verb string) bool {
	l := m.Lives[name]
	config := s.Config(strings.Fields(parse(l.Text).one("Service", "ExecStart"))[1])
	m.Loads[name] = append(m.Loads[name], Load{verb, config, m.Now})
	l.Ends, l.EndsWell = 0, false
	switch {
	case strings.Contains(config, "fails"):
		return false
	case strings.Contains(config, "unreloadable") && verb == "reload":
		l.Ends = m.Now + 10_000
	case strings.Contains(config, "dies"):
		l.Ends = m.Now + 1_000_000
	case strings.Contains(config, "ends"):
		l.Ends, l.EndsWell = m.Now+500_000, true
	}
	return true
}

// logStops marks the units that stop() takes down as stopped by a job.
func (m *memory) logStops(stop func()) {
	var ran []string
	for name, l := range m.Lives {
		if l.up() {
			ran = append(ran, name)
		}
	}
	stop()
	for _, name := range ran {
		if !m.Lives[name].up() {
			m.IsStopped[name] = true
		}
	}
}
