// Package boot tells whether a host is a file tree, a system that is not booted, or a booted one (ADR 0184).
package boot

import (
	"os"

	"golem/reconcilers/host"
)

// A State says how much of a host is there to be changed.
type State int

const (
	// Tree is the directory of --root. No program runs inside it.
	Tree State = iota
	// NotBooted is a chroot, or a build with --for-image. Its programs run, but on another system's kernel.
	NotBooted
	// Booted is a system that runs on its own. That includes a container without systemd.
	Booted
)

// StateOf returns the state of a host.
func StateOf(h *host.Host) State {
	switch {
	case !h.Booted:
		return Tree
	case h.IsChroot || h.ForImage:
		return NotBooted
	}
	return Booted
}

// IsUp reports whether the host is booted, so that the kernel's state and the running processes are its own.
func IsUp(h *host.Host) bool { return StateOf(h) == Booted }

// IsAhead reports whether the host's programs run although its boot is still to come.
func IsAhead(h *host.Host) bool { return StateOf(h) == NotBooted }

// HasOwnSystemd reports whether systemd is process 1. A chroot with a process 1 of its own may see the builder's /run.
func HasOwnSystemd(h *host.Host) bool {
	name, err := os.ReadFile("/proc/1/comm") // some hosts hide it from users
	return h.Systemd() && (err != nil || string(name) == "systemd\n")
}
