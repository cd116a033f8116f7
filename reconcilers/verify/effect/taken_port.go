package effect

import (
	"fmt"
	"slices"
	"strconv"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/system/sockets"
)

// A server with several addresses often keeps running if one of them is taken. sshd and PostgreSQL do so if another program
// has their port on IPv4 alone. Clients then reach that other program.

var wholeNumber = pattern.Of(`\b\d{1,5}\b`)

// holderOfPort returns another program's socket if a line says that the unit's address is in use, or else nil. The line alone is no
// proof: a server logs the same if its settings name an address twice, or if a client asks sshd to forward a port. So the
// port must stand in a changed file that the unit may read, or the unit must listen on that port at another address.
func (m *Monitor) holderOfPort(unit string, line logLine, changed []string) *sockets.Listener {
	named, isInUse := sockets.InUse(line.text)
	if !isInUse {
		return nil
	}
	open := openFiles(m.root, unit)
	isOwn := func(l sockets.Listener) bool { return l.Service == unit || open[l.Link()] != "" } // systemd holds a socket unit's port, too
	listeners := sockets.Listeners(m.host, func(l sockets.Listener) bool { return named == nil || slices.Contains(named, l.Number) })
	isWanted := m.numbersIn(slices.DeleteFunc(m.quotableFiles(unit), func(file string) bool { return !slices.Contains(changed, file) }))
	for _, l := range listeners {
		isWanted[l.Number] = isWanted[l.Number] || isOwn(l)
	}
	if at := slices.IndexFunc(listeners, func(l sockets.Listener) bool { return isWanted[l.Number] && !isOwn(l) }); at >= 0 {
		return &listeners[at]
	}
	return nil
}

// numbersIn returns the numbers in some settings that may be ports.
func (m *Monitor) numbersIn(files []string) map[int]bool {
	numbers := map[int]bool{}
	for _, file := range files {
		text := comment().ReplaceAllString(m.root.Head(file, maxFileBytes), "")
		for _, digits := range wholeNumber().FindAllString(text, -1) {
			number, _ := strconv.Atoi(digits) // at most five digits
			numbers[number] = true
		}
	}
	return numbers
}

// freePort returns the cure for a port that another program has.
func freePort(holder sockets.Listener) string {
	program := "the kernel"
	if holder.Program != "" {
		program = host.Quoted(holder.Program)
	}
	return fmt.Sprintf("choose another port, or free %s, which %s has", holder.Port, program)
}
