package systemd

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"golem/internal/lists"
	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/port/due"
)

// systemd refuses to start a socket while its service runs, so a plain restart leaves the socket stopped. This file restarts a socket
// together with its service (docs/design/services.md).

// IsSocket reports whether a name is that of a socket unit.
func IsSocket(id string) bool { return Suffix(id) == "socket" }

// connectionInstance matches the end of a name like "ssh@3-10.0.0.1:22-10.0.0.2:40000.service".
var connectionInstance = pattern.Of(`^@\d+-.+\.service$`)

// servesConnection reports whether a unit is an instance that a socket with Accept=yes has started for one client.
func servesConnection(socket, id string) bool {
	name, _, _ := strings.Cut(strings.TrimSuffix(socket, ".socket"), "@")
	instance, isOfSocket := strings.CutPrefix(id, name)
	return isOfSocket && connectionInstance().MatchString(instance)
}

// Services returns the services to which a socket hands its listeners. A socket with Accept=yes has none, and nor has another unit.
func (u *Unit) Services() []string {
	if !IsSocket(u.ID) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(u.Triggers), func(id string) bool { return servesConnection(u.ID, id) })
}

// A SocketGroup has the units that go down when golem restarts a socket.
type SocketGroup struct {
	// Services have the socket's listeners, and are running or starting.
	Services []*Unit
	// Sockets are the other active sockets of Services. A client of theirs would start the service too early.
	Sockets []string
	// Dependents are the running units that need the socket, or one of the units above.
	Dependents []string

	// sparesClients is true if instances with a client require the socket. Its restart must then reach no other unit.
	sparesClients bool
}

// GroupOf returns the units that go down with a socket's restart.
func (m *Manager) GroupOf(ctx context.Context, w *port.World, socket *Unit) (g SocketGroup, err error) {
	if slices.ContainsFunc(socket.RequiredBy, func(id string) bool { return servesConnection(socket.ID, id) }) {
		return SocketGroup{sparesClients: true}, nil
	}
	ids := lists.Union(m.formerServices(w.Host, socket.ID), socket.Services())
	found, err := m.FindAll(ctx, w, ids...)
	if err != nil {
		return g, err
	}
	stopped := []string{socket.ID}
	for _, id := range ids {
		if u := found[id]; u.Running() || u.Changing() || u.Job != "" {
			g.Services, stopped = append(g.Services, u), append(stopped, id)
			g.Sockets = lists.Union(g.Sockets, u.TriggeredBy)
		}
	}
	g.Sockets = slices.DeleteFunc(g.Sockets, func(id string) bool { return id == socket.ID || !IsSocket(id) })
	if g.Sockets, err = m.RunningOf(ctx, w, g.Sockets); err != nil {
		return g, err
	}
	stopped = append(stopped, g.Sockets...)
	if found, err = m.FindAll(ctx, w, stopped...); err != nil {
		return g, err
	}
	for _, id := range stopped {
		dependents, err := m.runningDependents(ctx, w, found[id])
		if err != nil {
			return g, err
		}
		g.Dependents = lists.AppendMissing(g.Dependents, lists.Without(unitIDs(dependents), stopped))
	}
	return g, nil
}

// Served returns the services that run or start to run. It omits a job, and a service in a restart loop.
func (g SocketGroup) Served() []string {
	return unitIDs(slices.DeleteFunc(slices.Clone(g.Services), func(u *Unit) bool { return !u.Running() && !u.isStartingDaemon() }))
}

// Units returns all units that ran, in the order of their start.
func (g SocketGroup) Units() []string { return slices.Concat(g.Sockets, g.Served(), g.Dependents) }

func unitIDs(units []*Unit) (ids []string) {
	for _, u := range units {
		ids = append(ids, u.ID)
	}
	return ids
}

// restartSocket stops a socket with its group, starts the socket, and then the units that ran. If the socket's file is gone, it
// only stops them.
func (m *Manager) restartSocket(ctx context.Context, w *port.World, id string) error {
	socket, err := m.Find(ctx, w, id)
	if err != nil {
		return err
	}
	g, err := m.GroupOf(ctx, w, socket)
	if err != nil {
		return err
	}
	if err := m.checkGroup(ctx, w, socket, g); err != nil && host.IsInUndo(ctx) {
		w.Host.Unanswered.AddNote("The undo did not restart %s: %v.", m.Label(id), err)
		return nil
	} else if err != nil {
		return err
	}
	delete(rereadSocketsOf(w.Host), m.Label(socket.ID))
	if g.sparesClients && socket.Known() {
		return m.act(ctx, w, due.Restart, socket.ID, sparingDependents)
	}
	ctx = context.WithoutCancel(ctx) // an interrupt must not come between the stop and the start
	if err := m.stopGroup(ctx, w, socket, g); err != nil || !socket.Known() {
		return err
	}
	if err := m.act(ctx, w, "start", socket.ID); err != nil || m == System { // a system unit's action starts the units of its note
		return err
	}
	for _, other := range g.Units() {
		if err := m.act(ctx, w, "start", other); err != nil {
			return err
		}
	}
	return nil
}

// sparingDependents is the option with which systemd passes a restart on to no other unit.
const sparingDependents = "--job-mode=ignore-requirements"

// checkGroup returns an error if golem could not stop a unit of the group now, or if a service would not start again.
func (m *Manager) checkGroup(ctx context.Context, w *port.World, socket *Unit, g SocketGroup) error {
	for _, u := range append([]*Unit{socket}, g.Services...) {
		verb := "stop"
		if u == socket {
			verb = due.Restart
		}
		v, err := m.Judge(ctx, w.Host, verb, u)
		if err != nil {
			return err
		}
		if err := v.Err(); err != nil {
			return err
		}
		if m == System && socket.Known() {
			if err := CheckConfig(ctx, w, due.Restart, u.ID); err != nil {
				return err
			}
		}
	}
	return nil
}

// stopGroup journals which units run, and stops them in one command, so that no client starts the service in between.
func (m *Manager) stopGroup(ctx context.Context, w *port.World, socket *Unit, g SocketGroup) error {
	services := unitIDs(g.Services)
	if m == System {
		var note *due.Note
		if socket.Running() || len(services) > 0 {
			note = &due.Note{Unit: socket.ID, Along: slices.Concat(g.Sockets, g.Dependents), Served: g.Served()}
		}
		if err := journalNote(ctx, w, w.Due.Unit(socket.ID), note); err != nil {
			return err
		}
		w.Started.Drop(services...)
	}
	ids := slices.Concat([]string{socket.ID}, g.Sockets, services)
	if err := m.Change(ctx, w, append([]string{"stop", "--"}, ids...)...); err != nil {
		return fmt.Errorf("stop %s: %w", m.Label(strings.Join(ids, ", ")), err)
	}
	return nil
}

// notedUnits returns the units of a note in the order of their start. If a socket's service ran, the list has the service that the
// socket names now, since Service= may have changed.
func notedUnits(ctx context.Context, w *port.World, note *due.Note) ([]string, error) {
	ids := append([]string{note.Unit}, note.Along...)
	if len(note.Served) == 0 {
		return ids, nil
	}
	services, err := ServicesToStart(ctx, w, note.Unit)
	isNoSocket := func(id string) bool { return !IsSocket(id) }
	return lists.AppendMissing(slices.DeleteFunc(slices.Clone(ids), isNoSocket), slices.Concat(services, ids)), err
}

// ServicesToStart returns the services that golem starts after a socket's restart. It returns none if the socket was idle, and
// leaves a service with RefuseManualStart= to the next client.
func ServicesToStart(ctx context.Context, w *port.World, socket string) ([]string, error) {
	if note := w.Due.Unit(socket).Note(); note == nil || len(note.Served) == 0 {
		return nil, nil
	}
	u, err := Find(ctx, w, socket)
	if err != nil {
		return nil, err
	}
	found, err := FindAll(ctx, w, u.Services()...)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(u.Services(), func(id string) bool { return found[id].RefuseStart }), nil
}
