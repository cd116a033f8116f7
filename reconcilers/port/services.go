package port

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/port/due"
)

// This file is the contract through which the engine watches the units of several leaves, or of an undo, together.
// Package reconcilers implements it for the system's systemd.

// A UnitManager answers the engine's questions about running units. Only its Queue changes anything.
type UnitManager interface {
	UnitQueue
	// UnitOf returns the unit that runs a resource. It returns "" for a resource that is no unit of the system.
	UnitOf(sort, resource string) string
	// Related returns the real names of units, and the other units that systemd starts, stops or restarts with them.
	Related(ctx context.Context, w *World, units []string) (own, others []string, err error)
	// ServerOf looks at a unit's processes. It starts no program.
	ServerOf(h *host.Host, unit string) Server
	// Look asks once about all units, and returns a result for each group.
	Look(ctx context.Context, w *World, groups ...[]StartedUnit) []DownUnit
	// Watch checks just-started units once, and adds them to w.Started. It skips the units that systemd does not know.
	Watch(ctx context.Context, w *World, units []StartedUnit) DownUnit
	// StayDown fails if one of the stopped units soon runs again. With an error, it returns that unit's index.
	StayDown(ctx context.Context, w *World, units ...string) (failed int, err error)
	// TestConfig runs the configuration tests that precede a unit's reload or restart, and nothing else.
	TestConfig(ctx context.Context, w *World, action, unit string) error
	// StartNoted starts the units of a note that went down, and watches the noted unit. It returns the units that it leaves
	// stopped, because somebody has stopped or masked them.
	StartNoted(ctx context.Context, w *World, note *due.Note) (left []string, err error)
	// LostItsPort reports whether an error is that of a server which was serving, is down, and whose port another process has.
	LostItsPort(err error) bool
	// Announce shows that golem waits for the units in w.Started, until end is called.
	Announce(w *World) (end func())
}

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
