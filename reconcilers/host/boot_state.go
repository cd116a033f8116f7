package host

import "os"

// This file tells whether a host is a file tree, a system that is not booted, or a booted one (docs/design/images.md).

// A BootState says how much of a host is there to be changed.
type BootState int

const (
	// FileTree is the directory of --root. No program runs inside it.
	FileTree BootState = iota
	// NotBooted is a chroot, or a build with --for-image. Its programs run, but on another system's kernel.
	NotBooted
	// Booted is a system that runs on its own. That includes a container without systemd.
	Booted
)

// BootState returns the state of a host.
func (h *Host) BootState() BootState {
	switch {
	case !h.Booted:
		return FileTree
	case h.IsChroot || h.ForImage:
		return NotBooted
	}
	return Booted
}

// IsUp reports whether the host is booted, so that the kernel's state and the running processes are its own.
func (h *Host) IsUp() bool { return h.BootState() == Booted }

// IsAhead reports whether the host's programs run although its boot is still to come.
func (h *Host) IsAhead() bool { return h.BootState() == NotBooted }

// HasOwnSystemd reports whether systemd is process 1. A chroot with a process 1 of its own may see the builder's /run.
func (h *Host) HasOwnSystemd() bool {
	name, err := os.ReadFile("/proc/1/comm") // some hosts hide it from users
	return h.Systemd() && (err != nil || string(name) == "systemd\n")
}
