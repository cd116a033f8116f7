package commands

import "golang.org/x/sys/unix"

// inputWaits reports whether a read from a terminal would return at once.
func inputWaits(tty int) bool {
	n, err := unix.Poll([]unix.PollFd{{Fd: int32(tty), Events: unix.POLLIN}}, 0)
	return err == nil && n > 0
}

// dropInput discards what was typed at a terminal and not read.
func dropInput(tty int) error { return unix.IoctlSetInt(tty, unix.TCFLSH, unix.TCIFLUSH) }
