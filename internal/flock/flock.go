// Package flock takes the locks of flock(2). Closing the file releases its lock.
package flock

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// ErrHeld means that another open file has the lock.
var ErrHeld error = unix.EWOULDBLOCK

// Lock waits for the exclusive lock on f.
func Lock(f *os.File) error { return flock(f, unix.LOCK_EX) }

// Try takes the exclusive lock on f, or returns ErrHeld.
func Try(f *os.File) error { return flock(f, unix.LOCK_EX|unix.LOCK_NB) }

// TryShared takes a shared lock on f, or returns ErrHeld.
func TryShared(f *os.File) error { return flock(f, unix.LOCK_SH|unix.LOCK_NB) }

// Unlock releases the lock, also for the processes that have inherited f.
func Unlock(f *os.File) error { return flock(f, unix.LOCK_UN) }

func flock(f *os.File, how int) error {
	for {
		if err := unix.Flock(int(f.Fd()), how); !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}
