package fake

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"
)

// acceptsClients is the program that serves the listeners of its sockets, and fails without any.
const acceptsClients = "/fake/accepts"

// Listening returns the addresses on which a client gets an answer: from an active socket, or from a service that has its listener.
func (s *Systemd) Listening() (addresses []string) {
	s.with(func(m *memory) Answer {
		for _, l := range m.Lives {
			if l.up() {
				addresses = append(addresses, l.Listeners...)
			}
		}
		return Answer{}
	})
	return slices.Compact(slices.Sorted(slices.Values(addresses)))
}

// addresses returns the values of a socket's ListenStream=. An empty one drops those before it.
func (d definition) addresses() (all []string) {
	for _, address := range d["Socket.ListenStream"] {
		if all = append(all, address); address == "" {
			all = nil
		}
	}
	return all
}

// triggers returns the unit that a socket, timer or path unit starts. Tests can name a service in the made-up section
// [X-Hidden]: the socket then starts that service, but does not appear in its TriggeredBy property.
func (s *Systemd) triggers(m *memory, name string) string {
	d := parse(s.find(name).text)
	if l := m.Lives[name]; l != nil {
		d = parse(l.Text)
	}
	namesake := strings.TrimSuffix(name, path.Ext(name)) + ".service"
	return cmp.Or(d.one("X-Hidden", "Service"), d.one("Socket", "Service"), d.one("Timer", "Unit"), d.one("Path", "Unit"), namesake)
}

// listen opens a socket's listeners. It refuses while the socket's service runs, and fails on an address that another program has.
func (s *Systemd) listen(m *memory, name string, l *life) Answer {
	d := parse(l.Text)
	if service := s.triggers(m, name); len(d.list("X-Hidden", "Service")) == 0 && m.Lives[service].up() {
		delete(m.Lives, name)
		return Answer{Err: "Job for " + name + " failed: Socket service " + service + " already active, refusing.", Code: 1}
	}
	for _, address := range d.addresses() {
		hasAddress := func(other *life) bool { return other.up() && slices.Contains(other.Listeners, address) }
		if slices.Contains(s.Taken, address) || slices.ContainsFunc(slices.Collect(maps.Values(m.Lives)), hasAddress) {
			m.log(name, name+": Failed to create listening socket ("+address+"): Address already in use")
			l.Active, l.Sub, l.Result = "failed", "failed", "resources"
			return Answer{Err: "Job for " + name + " failed.", Code: 1}
		}
	}
	l.Listeners = d.addresses()
	return Answer{}
}

// handOver gives a starting service the listeners of its active sockets. It reports whether the service can run with those.
func (s *Systemd) handOver(m *memory, service string, l *life) bool {
	l.Listeners = nil
	if !strings.HasPrefix(parse(l.Text).one("Service", "ExecStart"), acceptsClients) {
		return true
	}
	for name, socket := range m.Lives {
		if path.Ext(name) == ".socket" && socket.up() && s.triggers(m, name) == service {
			l.Listeners = append(l.Listeners, socket.Listeners...)
		}
	}
	return len(l.Listeners) > 0
}

// closeUnnamed closes the listeners that a socket's files no longer name, as a daemon-reload does. It opens none.
func (l *life) closeUnnamed() {
	l.Listeners = slices.DeleteFunc(l.Listeners, func(address string) bool {
		return l.Gone || !slices.Contains(parse(l.Text).addresses(), address)
	})
}
