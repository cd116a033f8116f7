package effect

import (
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
)

// ServerOf returns the sockets on which a unit listens now, and the executables that hold them. It sees no socket inside
// a container.
func ServerOf(h *host.Host, unit string) port.Server {
	s := port.Server{Unit: unit}
	if h.Root != "/" || !h.Systemd() || systemd.Suffix(unit) != "service" {
		return s
	}
	root := rootfs.Root(h.Root)
	processes := processesOf(root, unit)
	if len(processes) == 0 {
		s.IsDown = true
		return s
	}
	ports, paths := listeningSockets(), listeningUnixSockets(root)
	for _, p := range processes {
		if stat, exists := p.Stat(); exists && (s.StartedAt == 0 || stat.StartedAt < s.StartedAt) {
			s.StartedAt = stat.StartedAt
		}
		for _, open := range p.Descriptors(maxDescriptors) {
			if address := ports[open.Target] + paths[open.Target]; address != "" {
				s.Sockets = appendNew(s.Sockets, address)
				s.Programs = appendNew(s.Programs, strings.TrimSuffix(p.Link("exe"), " (deleted)"))
			}
		}
	}
	return s
}

// listeningUnixSockets maps each Unix socket that accepts connections, like "socket:[7]", to its path.
func listeningUnixSockets(root rootfs.Root) map[string]string {
	const flagsField, inodeField, pathField, acceptsConnections = 3, 6, 7, "00010000"
	all := map[string]string{}
	for line := range strings.Lines(root.Read("/proc/net/unix")) {
		if f := strings.Fields(line); len(f) > pathField && f[flagsField] == acceptsConnections {
			all["socket:["+f[inodeField]+"]"] = f[pathField]
		}
	}
	return all
}
