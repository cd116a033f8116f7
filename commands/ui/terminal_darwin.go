package ui

import "golang.org/x/sys/unix"

// hasPendingInput reports whether a terminal read would return at once. It uses select: macOS cannot poll devices.
func hasPendingInput(tty int) bool {
	var readable unix.FdSet
	readable.Set(tty)
	n, err := unix.Select(tty+1, &readable, nil, nil, &unix.Timeval{})
	return err == nil && n > 0
}

// dropInput discards the unread input of a terminal.
func dropInput(tty int) error { return unix.IoctlSetPointerInt(tty, unix.TIOCFLUSH, unix.TCIFLUSH) }

// AllowJobControl does nothing on macOS. On Linux it works around sudo-rs.
func AllowJobControl() {}
