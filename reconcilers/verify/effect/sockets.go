package effect

import (
	"context"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/proc"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/reconcilers/system/unitfiles"
)

// An active socket unit reads its file and its drop-ins only at a start (docs/design/services.md).

const socketRestartCost = "Until then, the socket may listen nowhere. Its restart also restarts its service, which may end connections"

// isSocketFile reports whether a path is the file or a drop-in of a socket unit.
func isSocketFile(file string) bool {
	return host.HoldsUnits(file) && systemd.IsSocket(systemd.SubjectOf(file))
}

// activeSockets returns the active socket units. It must ask systemd, which links only services in /run/systemd/units. Without an
// answer, isKnown is false.
func (x *readerIndex) activeSockets() (sockets []string, isKnown bool) {
	if x.sockets == nil && x.host.IsUp() {
		ids, err := systemd.System.ActiveUnits(context.Background(), x.host)
		if err != nil {
			return nil, false
		}
		x.sockets = append([]string{}, slices.DeleteFunc(ids, func(id string) bool { return !systemd.IsSocket(id) })...)
	}
	return x.sockets, true
}

// hasSocket reports whether a service runs under an active socket of its own name, or systemd does not say.
func (x *readerIndex) hasSocket(unit string) bool {
	if holdsOwnSocketsOnly(rootfs.Root(x.host.Root), unit) { // much faster than the question
		return false
	}
	sockets, isKnown := x.activeSockets()
	return !isKnown || slices.Contains(sockets, strings.TrimSuffix(unit, ".service")+".socket")
}

// holdsOwnSocketsOnly reports whether a running service certainly shares no socket with systemd.
func holdsOwnSocketsOnly(root rootfs.Root, unit string) bool {
	open, ofSystemd := openFiles(root, unit), processOf(root, "1").Descriptors(0)
	isShared := func(d proc.Descriptor) bool { return strings.HasPrefix(d.Target, "socket:") && open[d.Target] != "" }
	return len(open) > 0 && len(ofSystemd) > 0 && !slices.ContainsFunc(ofSystemd, isShared)
}

// socketsReading returns the active sockets that have a file as their own, or as a drop-in.
func (x *readerIndex) socketsReading(file string) (all []reader) {
	if !isSocketFile(file) {
		return nil
	}
	sockets, isKnown := x.activeSockets()
	if !isKnown {
		sockets = systemd.UnitsOf([]string{file})
	}
	for _, id := range sockets {
		if !systemd.Configures(file, id) {
			continue
		}
		// The reader has no settings, since the restart of a unit in its PartOf= would not start a socket whose service runs.
		if own := unitfiles.Read(rootfs.Root(x.host.Root)).Unit(id).File; !isShadowedBy(own, file) {
			all = append(all, reader{service: &service{Unit: &unitfiles.Unit{ID: id}, hasProcess: true}, needs: restart, isCertain: true})
		}
	}
	return all
}

// isShadowedBy reports whether systemd ignores a unit file outside /etc, because it loads the unit from own.
func isShadowedBy(own, file string) bool {
	dir, _ := host.Split(file)
	return host.IsUnitDir(dir) && host.Beneath(own, "/etc") && !host.Beneath(file, "/etc")
}

// readersOf returns the services and the sockets that read a changed file.
func (l *timeline) readersOf(c change) []reader {
	return append(l.readers().readersOfChange(c), l.readers().socketsReading(c.path)...)
}

func (l *timeline) changesSocket() bool {
	return slices.ContainsFunc(l.changes, func(c change) bool { return isSocketFile(c.path) })
}

// restartsSocketUnasked reports whether golem infers the restart of a socket, which a daemon-reload could leave without a listener. It does so
// for a change that it cannot refuse, like a removal, and for one that another scroll's trigger allows.
func (l *timeline) restartsSocketUnasked(w *port.World, p Pending) bool {
	if !systemd.IsSocket(p.Unit) || l.hasUnitTrigger(p) || l.hasCommandTrigger(p) {
		return false
	}
	mayRefuse := l.HasScroll && p.change.cause == byNewGlyph
	return !mayRefuse || p.hasAppliedTrigger(w, l.Lineage)
}

// wasActiveSocket reports whether a unit is a socket that may have been active when the run was planned.
func (m *Monitor) wasActiveSocket(unit string) bool {
	planned := m.forecast.index
	hasAsked := planned != nil && planned.sockets != nil
	return systemd.IsSocket(unit) && (!hasAsked || slices.Contains(planned.sockets, unit))
}

// recordSocketStart returns the observer of an action on a unit that is no service. A socket starts only while it and its service are
// down, so its start counts as a restart of both.
func (m *Monitor) recordSocketStart(verb, unit string) (done func(error)) {
	at := host.MonotonicNow()
	return func(err error) {
		if err == nil && systemd.IsSocket(unit) && verb != "stop" {
			files := unitfiles.Read(m.root)
			m.actions = append(m.actions, action{restart, unit, at}, action{restart, files.Triggered(files.Unit(unit)).ID, at})
		}
	}
}
