package sockets

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/proc"
	"golem/reconcilers/host/rootfs"
)

// A Listener is a socket that waits for clients.
type Listener struct {
	Port
	// Program is the name of the oldest process that has the socket. It is "" for the kernel's own sockets, and for those
	// of another user without root.
	Program string
	Service string // the systemd service of Program; "" for none
	inode   string
}

// IsLoopback reports whether only the host itself reaches the socket.
func (l Listener) IsLoopback() bool { return address(l.IP).IsLoopback() }

// Link returns the target of a descriptor's link in /proc, like "socket:[4711]".
func (l Listener) Link() string { return "socket:[" + l.inode + "]" }

// listeners reads the sockets from /proc/net, without their programs. It skips unreadable files.
func listeners(h *host.Host) (all []Listener) {
	if h.IsAhead() { // the sockets are the builder's
		return nil
	}
	const addressField, stateField, inodeField = 1, 3, 9
	for _, file := range []string{"tcp", "tcp6", "udp", "udp6"} {
		protocol, state := file[:3], map[string]string{"tcp": "0A", "udp": "07"}[file[:3]]
		for line := range strings.Lines(rootfs.Root(h.Root).Head("/proc/net/"+file, 1<<30)) {
			f := strings.Fields(line)
			if len(f) <= stateField || f[stateField] != state {
				continue
			}
			if ip, n, ok := parseSocket(f[addressField]); ok {
				all = append(all, Listener{Port: Port{ipText(ip), n, protocol}, inode: f[min(inodeField, len(f)-1)]})
			}
		}
	}
	return all
}

func ipText(ip netip.Addr) string {
	if ip.IsUnspecified() {
		return ""
	}
	return ip.String()
}

// Listeners returns the listening sockets that isWanted selects, with their programs. It searches the processes only if there are any.
func Listeners(h *host.Host, isWanted func(Listener) bool) []Listener {
	all := slices.DeleteFunc(listeners(h), func(l Listener) bool { return !isWanted(l) })
	if len(all) == 0 {
		return nil
	}
	processes, _ := proc.All(h.Root) // without the list, no program is known
	holders := map[string]proc.Process{}
	for _, process := range slices.Backward(processes) {
		for _, open := range process.Descriptors(0) {
			if inode, isSocket := strings.CutPrefix(open.Target, "socket:["); isSocket {
				holders[strings.TrimSuffix(inode, "]")] = process
			}
		}
	}
	for i, l := range all {
		if process, isKnown := holders[l.inode]; isKnown {
			all[i].Program, all[i].Service = process.Name(), process.Service()
		}
	}
	return all
}

// ProgramOn returns the name of a program that listens on a port, or "" if none is known.
func ProgramOn(h *host.Host, p Port) string {
	for _, l := range Listeners(h, func(l Listener) bool { return l.Overlaps(p) }) {
		if l.Program != "" {
			return l.Program
		}
	}
	return ""
}

// ByProgram returns a text like " by apache2" for a message that a port is in use, or "" if no program is known.
func ByProgram(h *host.Host, p Port) string {
	if name := ProgramOn(h, p); name != "" {
		return fmt.Sprint(" by ", host.Quoted(name))
	}
	return ""
}
