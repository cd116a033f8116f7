package port

import (
	"slices"
	"strconv"
	"strings"
	"time"
)

// A DownUnit is the first unit of a group that has not stayed up. Err is nil if all units of the group have.
type DownUnit struct {
	Unit StartedUnit
	Err  error
}

// A Server describes a unit's processes at one moment.
type Server struct {
	Unit     string
	IsDown   bool     // the unit is a service, and has no process
	Sockets  []string // the ports and Unix sockets on which the unit listens
	Programs []string // the executables that hold those sockets
	// StartedAt is the host's uptime at the start of the unit's oldest process. It is 0 if golem sees no process.
	StartedAt time.Duration
}

// HasStartedSince reports whether all processes of the unit began after an uptime.
func (s Server) HasStartedSince(uptime time.Duration) bool {
	const tick = 10 * time.Millisecond // the kernel rounds a start down to this
	return s.StartedAt > 0 && s.StartedAt+tick >= uptime
}

// HasPort reports whether the unit listens on a TCP port, at any address.
func (s Server) HasPort(port int) bool {
	name := strconv.Itoa(port) + "/tcp"
	return slices.ContainsFunc(s.Sockets, func(socket string) bool { return socket == name || strings.HasSuffix(socket, ":"+name) })
}

// Listens reports whether the unit has a listening socket.
func (s Server) Listens() bool { return len(s.Sockets) > 0 }

// MayStandIn reports whether s may be the replica that serves while the other unit is not proven. Both listen with the
// same executable, or the other unit is down, so that its executable is unknown.
func (s Server) MayStandIn(other Server) bool {
	if !s.Listens() || s.Unit == other.Unit {
		return false
	}
	return other.IsDown || slices.ContainsFunc(s.Programs, func(p string) bool { return slices.Contains(other.Programs, p) })
}

// Replaces reports whether s listens on every socket of an earlier server.
func (s Server) Replaces(earlier Server) bool {
	return !slices.ContainsFunc(earlier.Sockets, func(address string) bool { return !slices.Contains(s.Sockets, address) })
}
