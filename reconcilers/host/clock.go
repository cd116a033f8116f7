package host

import (
	"time"

	"golang.org/x/sys/unix"
)

// MonotonicNow reads the clock of systemd's timestamps, which setting the time does not move.
func MonotonicNow() time.Duration {
	var now unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_MONOTONIC, &now) // this clock always exists
	return time.Duration(now.Nano())
}
