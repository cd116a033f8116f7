// Package filelock takes the locks of the package managers, which are fcntl(2) locks on whole files.
package filelock

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
)

// lockTime is how long golem waits for a running program to release its lock.
const lockTime = time.Minute

// Files are the lock files of a program, in the order in which it takes them.
type Files struct {
	Dir   string
	Names []string
	Mode  uint32 // for a file that is missing
	// Holders names the programs for messages, like "apt or dpkg".
	Holders string
}

// Lock takes all locks, or none.
func (f Files) Lock(ctx context.Context, h *host.Host) (unlock func(), err error) {
	dir, err := h.OpenDir(f.Dir)
	if err != nil {
		return nil, host.Wrap(err, "open", f.Dir)
	}
	defer unix.Close(dir)
	var held []int
	unlock = func() {
		for _, fd := range held {
			unix.Close(fd)
		}
		held = nil
	}
	for _, name := range f.Names {
		fd, err := unix.Openat(dir, name, unix.O_RDWR|unix.O_CREAT|unix.O_NOFOLLOW|unix.O_CLOEXEC, f.Mode)
		if err == nil {
			held = append(held, fd)
			err = f.await(ctx, h, fd)
		}
		if err != nil {
			unlock()
			return nil, fmt.Errorf("lock %s/%s: %w", f.Dir, name, err)
		}
	}
	return unlock, nil
}

func (f Files) await(ctx context.Context, h *host.Host, fd int) error {
	const pause = 200 * time.Millisecond
	for waited := time.Duration(0); ; waited += pause {
		err := unix.FcntlFlock(uintptr(fd), unix.F_SETLK, &unix.Flock_t{Type: unix.F_WRLCK})
		if !errors.Is(err, unix.EAGAIN) && !errors.Is(err, unix.EACCES) {
			return err
		}
		if waited >= lockTime {
			return errors.New(f.Holders + " is at work on this host")
		}
		if waited == 0 {
			defer h.Waiting("for " + f.Holders + " to finish")()
		}
		if err := h.Wait(ctx, pause); err != nil {
			return err
		}
	}
}
