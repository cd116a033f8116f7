package ui

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// hasPendingInput reports whether a read from a terminal would return at once.
func hasPendingInput(tty int) bool {
	n, err := unix.Poll([]unix.PollFd{{Fd: int32(tty), Events: unix.POLLIN}}, 0)
	return err == nil && n > 0
}

// dropInput discards the unread input of a terminal.
func dropInput(tty int) error { return unix.IoctlSetInt(tty, unix.TCFLSH, unix.TCIFLUSH) }

// AllowJobControl resets SIGTTIN and SIGTTOU to their default action, which os/signal cannot do. In a pipeline, sudo
// keeps golem in the background until one of these signals stops golem. But sudo-rs 0.2.5 starts programs with both
// signals ignored, so reading the terminal would fail.
func AllowJobControl() {
	const maskSize = 8
	var byDefault [4]uint64 // the kernel's struct sigaction, with SIG_DFL
	for _, sig := range []unix.Signal{unix.SIGTTIN, unix.SIGTTOU} {
		// Ignore errors: if a sandbox refuses the call, the later read from the terminal reports the failure.
		_, _, _ = unix.RawSyscall6(unix.SYS_RT_SIGACTION, uintptr(sig), uintptr(unsafe.Pointer(&byDefault)), 0, maskSize, 0, 0)
	}
}
