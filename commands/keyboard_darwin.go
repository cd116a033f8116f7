package commands

import "golang.org/x/sys/unix"

// inputWaits reports whether a read from a terminal would return at once. macOS's poll takes no devices.
func inputWaits(tty int) bool {
	var readable unix.FdSet
	readable.Set(tty)
	n, err := unix.Select(tty+1, &readable, nil, nil, &unix.Timeval{})
	return err == nil && n > 0
}

// dropInput discards what was typed at a terminal and not read.
func dropInput(tty int) error { return unix.IoctlSetPointerInt(tty, unix.TIOCFLUSH, unix.TCIFLUSH) }

// allowJobControl is only needed on Linux, for sudo-rs.
func allowJobControl() {}
