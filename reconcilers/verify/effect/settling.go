package effect

import (
	"context"
	"slices"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/servers"
	"golem/reconcilers/system/settle"
	"golem/reconcilers/system/systemd"
)

// settling is the part of a known server's watch that may end it early.
type settling struct {
	settle.Watch
	cutsClients bool     // the action has closed open connections
	loads       []string // the changed files that the server certainly reads in this start or reload
	hasSettled  bool
}

// newSettling notes a unit's processes just before an action on the unit. The result is nil if the unit gets the full watch:
// the unit is no known server, the run watches in full, or golem cannot list all the unit's processes.
func (m *Monitor) newSettling(verb, unit string) *settling {
	server := servers.OfUnit(unit).AtRest
	if server.Program == "" || m.world.WatchesInFull {
		return nil
	}
	sampler := m.samplerOf(unit)
	before, isComplete := sampler.PIDs()
	if !isComplete {
		return nil
	}
	s := &settling{Watch: settle.Watch{Server: server, Before: before}, cutsClients: verb != reload && sampler.HasClients()}
	for _, p := range m.pendingFiles(m.earlier) {
		isLoaded := len(before) == 0 || strings.HasSuffix(verb, restart) || (verb == reload && p.Needs == reload)
		if p.Unit == unit && isLoaded && !p.IsDoubtful {
			s.loads = append(s.loads, p.Path)
		}
	}
	return s
}

func (m *Monitor) samplerOf(unit string) settle.Sampler {
	return settle.Sampler{Root: string(m.root), Cgroup: m.root.Path(cgroupOf(m.root, unit))}
}

// settle is the World's Settler. The units settle together or not at all, since one may be the client of another.
func (m *Monitor) settle(ctx context.Context, units []port.StartedUnit, left time.Duration) port.Settling {
	var watches []*watch
	for _, started := range units {
		at := slices.IndexFunc(m.watches, func(u *watch) bool { return u.unit == started.Unit })
		if at < 0 || !m.maySettle(m.watches[at], started) {
			return port.NeedsFullWatch
		}
		watches = append(watches, m.watches[at])
	}
	answer := port.Settled
	for i, u := range watches {
		s := u.settling
		s.MainPID = units[i].MainPID
		if !s.Add(m.samplerOf(u.unit).Sample(&s.Watch), host.MonotonicNow()-u.at+left) {
			answer = port.NotSettledYet
		}
		if s.IsHopeless() {
			return port.NeedsFullWatch
		}
	}
	if answer != port.Settled {
		return answer
	}
	if m.HasChecks && servers.MayCache(string(m.root)) { // an answer from before the change would pass a check
		return port.NeedsFullWatch
	}
	// Only the full watch can prove that a reload does not open a file.
	if slices.ContainsFunc(m.watches, func(u *watch) bool { return u.opens.sawNone() }) || m.mayHaveLoggedError(ctx, watches) {
		return port.NeedsFullWatch
	}
	for _, u := range watches {
		u.settling.hasSettled = true
		delete(m.ports.actedAt, u.unit) // its ports are final
		for _, file := range u.settling.loads {
			m.served[file] = true
		}
	}
	return port.Settled
}

// maySettle reports whether samples of a unit can end its watch. A restart also hits the server's clients and the services
// that require it. Those need the full time to show their failure to the checks of the host.
func (m *Monitor) maySettle(u *watch, started port.StartedUnit) bool {
	if u.settling == nil || started.MainPID == 0 {
		return false
	}
	hitsOthers := u.settling.cutsClients || (u.verb != reload && started.IsRequired)
	return !hitsOthers && m.samplerOf(u.unit).IsSupported(started.MainPID)
}

// mayHaveLoggedError reports whether one of the units has logged an error since its start or reload, or its log is unreadable.
// Apache, for example, logs at once that it has no threads, and dies two seconds later.
func (m *Monitor) mayHaveLoggedError(ctx context.Context, watches []*watch) bool {
	if systemd.FlushJournal(ctx, m.host) != nil {
		return true
	}
	return slices.ContainsFunc(watches, func(u *watch) bool {
		changed, _ := m.changedBefore(u)
		lines, isComplete := m.newLines(ctx, u, errorLogs(u.unit, openFiles(m.root, u.unit)))
		return !isComplete || len(lines) > maxExaminedLines || slices.ContainsFunc(lines, func(l logLine) bool { return l.isError(changed) })
	})
}

// IsServed reports whether a server has loaded the latest change of a file, and has settled since. No old worker then
// answers a check.
func (m *Monitor) IsServed(file string) bool { return m.served[file] }
