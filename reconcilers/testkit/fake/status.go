package fake

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
)

// The fake must reread its status file, because golem rolls an upgrade back by restoring old entries there, without dpkg.

const statusFile = "/var/lib/dpkg/status"

// conffileLines returns the value of the field Conffiles. Each of its lines begins with a line break.
func (i *Installed) conffileLines() string {
	var lines strings.Builder
	for _, at := range slices.Sorted(maps.Keys(i.Shipped)) {
		fmt.Fprintf(&lines, "\n %s %s", at, md5Text(i.Shipped[at]))
	}
	return lines.String()
}

func (i *Installed) clone() *Installed {
	other := *i
	other.Shipped = maps.Clone(i.Shipped)
	return &other
}

// saveStatus writes dpkg's status file. It remembers each stanza's package, in case golem later restores that stanza.
func (m *Machine) saveStatus() error {
	if m.entries == nil {
		m.entries = map[string]*Installed{}
	}
	var status strings.Builder
	for _, id := range slices.Sorted(maps.Keys(m.Packages)) {
		i := m.Packages[id]
		entry := i.stanza("Status: " + i.Want + " ok " + i.Status + "\n")
		if len(i.Shipped) > 0 {
			entry += "Conffiles:" + i.conffileLines() + "\n"
		}
		m.entries[strings.TrimSpace(entry)] = i.clone()
		status.WriteString(entry + "\n")
	}
	m.status = status.String()
	return m.write(statusFile, m.status)
}

// readRestored reloads the packages and their automatic marks from disk if golem has changed the status file.
func (m *Machine) readRestored() error {
	status, err := os.ReadFile(m.path(statusFile))
	if m.status == "" || string(status) == m.status {
		return m.readRestoredMarks()
	}
	auto, marksErr := m.marksIn(m.path("/var/lib/apt/extended_states"))
	if err := errors.Join(err, marksErr); err != nil {
		return err
	}
	packages := map[string]*Installed{}
	for entry := range strings.SplitSeq(strings.TrimSpace(string(status)), "\n\n") {
		saved := m.entries[entry]
		if saved == nil {
			return fmt.Errorf("read %s: dpkg never wrote the entry %q", statusFile, entry)
		}
		id := m.id(saved.Package)
		packages[id] = saved.clone()
		packages[id].Auto = auto[id]
	}
	m.Packages, m.status = packages, string(status)
	return nil
}
