package systemd

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// At a daemon-reload, systemd closes each listener that a socket's files no longer name, and opens no new one. The socket still shows
// as active. It stays deaf until its restart, even if the old files come back. This file follows such sockets through a run.

// A socketState is what systemd has loaded for an active socket.
type socketState struct {
	startedAt string
	addresses []string
}

// A rereadSocket is an active socket whose files a daemon-reload has read anew since its start.
type rereadSocket struct {
	socketState          // before the first such daemon-reload
	services    []string // at that time; Service= may have changed since
	isDeaf      bool
}

// rereadSocketsOf returns the sockets that this process has had systemd read anew, by Manager.Label.
func rereadSocketsOf(h *host.Host) map[string]*rereadSocket {
	return host.Remember(&h.Cache, "sockets that a daemon-reload has changed", func() map[string]*rereadSocket { return map[string]*rereadSocket{} })
}

func (m *Manager) formerServices(h *host.Host, socket string) []string {
	if was := rereadSocketsOf(h)[m.Label(socket)]; was != nil {
		return was.services
	}
	return nil
}

func (m *Manager) readSocketState(ctx context.Context, h *host.Host, id string) (state socketState, _ error) {
	const startedAt = "ActiveEnterTimestampMonotonic"
	out, err := m.query(ctx, h, "show", "--no-pager", "--property=Listen,"+startedAt, "--", id)
	if err != nil {
		return state, fmt.Errorf("ask %s about %s: %w", m, id, err)
	}
	state.startedAt = readProperties(string(out.Stdout))[startedAt]
	for line := range strings.Lines(string(out.Stdout)) {
		if address, isAddress := strings.CutPrefix(line, "Listen="); isAddress {
			state.addresses = append(state.addresses, strings.TrimSpace(address))
		}
	}
	slices.Sort(state.addresses)
	return state, nil
}

// recordSockets is called before a daemon-reload. It records and returns the active sockets that read one of the changed files.
func (m *Manager) recordSockets(ctx context.Context, w *port.World, changed []string) ([]string, error) {
	files := slices.DeleteFunc(slices.Clone(changed), func(file string) bool { return !IsSocket(SubjectOf(file)) })
	if len(files) == 0 || !w.Host.IsUp() {
		return nil, nil
	}
	ids, err := m.ActiveUnits(ctx, w.Host)
	if err != nil {
		return nil, err
	}
	ids = slices.DeleteFunc(ids, func(id string) bool {
		return !slices.ContainsFunc(files, func(file string) bool { return Configures(file, id) })
	})
	sockets, err := m.showActivity(ctx, w.Host, ids)
	if err != nil {
		return nil, err
	}
	all := rereadSocketsOf(w.Host)
	for _, u := range sockets {
		state, err := m.readSocketState(ctx, w.Host, u.ID)
		if err != nil {
			return nil, err
		}
		if was := all[m.Label(u.ID)]; was == nil || was.startedAt != state.startedAt {
			all[m.Label(u.ID)] = &rereadSocket{socketState: state, services: u.Services()}
		}
	}
	return ids, nil
}

// reopenRestoredSockets is called after a daemon-reload, with the result of recordSockets. It restarts a deaf socket that has its old
// addresses again, as after an undo, since no trigger is due for a change that is gone.
func (m *Manager) reopenRestoredSockets(ctx context.Context, w *port.World, ids []string) error {
	for _, id := range ids {
		was := rereadSocketsOf(w.Host)[m.Label(id)]
		now, err := m.readSocketState(ctx, w.Host, id)
		switch {
		case err != nil:
			return err
		case was == nil:
		case !slices.Equal(now.addresses, was.addresses):
			was.isDeaf = true
		case was.isDeaf:
			if err := m.restartSocket(ctx, w, id); err != nil {
				return err
			}
		}
	}
	return nil
}

// deafSocketOf returns a deaf socket that would hand no listener to a service at its start, or "".
func (m *Manager) deafSocketOf(ctx context.Context, w *port.World, service string) (string, error) {
	all := rereadSocketsOf(w.Host)
	if len(all) == 0 {
		return "", nil
	}
	u, err := m.Find(ctx, w, service)
	if err != nil {
		return "", err
	}
	active, err := m.RunningOf(ctx, w, u.TriggeredBy)
	if err != nil {
		return "", err
	}
	for _, id := range active {
		if was := all[m.Label(id)]; was != nil && was.isDeaf {
			if now, err := m.readSocketState(ctx, w.Host, id); err != nil || now.startedAt == was.startedAt {
				return id, err
			}
		}
	}
	return "", nil
}
