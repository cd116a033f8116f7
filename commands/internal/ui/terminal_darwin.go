package ui

import "golang.org/x/sys/unix"

// hasPendingInput reports whether a read from a terminal would return at once. macOS's poll does not support devices.
func hasPendingInput(tty int) bool {
	var readable unix.FdSet
	readable.Set(tty)
	n, err := unix.Select(tty+1, &readable, nil, nil, &unix.Timeval{})
	return err == nil && n > 0
}

// dropInput discards the unread input of a terminal.
func dropInput(tty int) error { return unix.IoctlSetPointerInt(tty, unix.TIOCFLUSH, unix.TCIFLUSH) }

// AllowJobControl is only needed on Linux, for sudo-rs.
func AllowJobControl() {}
