package selinux

import (
	"strconv"
	"strings"

	"golem/reconcilers/host"
)

// ChecksPort reports whether a confined program needs the policy's consent to listen on a port. The kernel does not ask
// for the ports that it hands out to clients.
func ChecksPort(h *host.Host, port int) bool {
	return IsEnforcing(h) && !isInRange(port, wordsIn(h, "/proc/sys/net/ipv4/ip_local_port_range"))
}

// LocalPortType returns the type that semanage has given to a TCP port, or "". It reads semanage's file, because that program
// takes seconds, and may be missing.
func LocalPortType(h *host.Host, port int) (name string) {
	for _, store := range []string{"/var/lib/selinux/", "/etc/selinux/"} {
		for line := range strings.Lines(textOf(h, store+policyName(h)+"/active/ports.local")) {
			f := strings.Fields(line) // portcon tcp 2000-2010 system_u:object_r:ssh_port_t:s0
			if len(f) < 4 || f[1] != "tcp" || !isInRange(port, strings.Split(f[2], "-")) {
				continue
			}
			name = label(f[3]).typeName()
			if !strings.Contains(f[2], "-") { // a single port wins over a range
				return name
			}
		}
	}
	return name
}

// isInRange reports whether a port lies between the first and the last of some numbers.
func isInRange(port int, bounds []string) bool {
	if len(bounds) == 0 {
		return false
	}
	low, lowErr := strconv.Atoi(bounds[0])
	high, highErr := strconv.Atoi(bounds[len(bounds)-1])
	return lowErr == nil && highErr == nil && low <= port && port <= high
}

// TypeOf returns the type of a path without links, like sshd_exec_t, or "" if it is unknown.
func TypeOf(h *host.Host, at string) string {
	l := newLabeller(h, h)
	defer l.dirs.Close()
	return l.read(at).label.typeName()
}
