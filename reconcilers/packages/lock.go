package packages

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
)

// A LockedError says that another program is at work on the packages.
type LockedError struct {
	Path    string
	PID     int    // 0 if not known
	Command string // "" if not known
}

func (e *LockedError) Error() string {
	text := "the packages are locked (" + e.Path + ")"
	if e.PID > 0 {
		text += fmt.Sprintf(" by process %d", e.PID)
	}
	if e.Command != "" {
		text += ": " + e.Command
	}
	return text
}

// Hint says what to do. Deleting the lock file would be wrong.
func (*LockedError) Hint() string {
	return "wait until it is done and run golem again"
}

var dpkgLocks = []string{"/var/lib/dpkg/lock-frontend", "/var/lib/dpkg/lock", "/var/cache/apt/archives/lock", "/var/lib/apt/lists/lock"}

// patiently runs a program of apt's or dpkg's, and again once another program has released the lock that it needs.
// golem itself waits: apt knows no waiting for some of its locks, and tells nobody whom it waits for. It waits as long as
// one command may take.
func (v view) patiently(c host.Command) (host.Output, error) {
	const mostFree = 5 // how often in a row nobody may hold the lock: then it cannot be had for another reason
	free := 0
	for left := v.w.Timeout; ; {
		out, err := v.run(c)
		if err == nil {
			return out, nil
		}
		locked, ok := errors.AsType[*LockedError](lockedOut(v.w.Host, out))
		if !ok {
			return out, err
		}
		if free++; holderOf(v.w.Host, locked.Path) != nil {
			free = 0
		}
		if free > mostFree || !v.awaitRelease(locked, &left) {
			if v.ctx.Err() != nil {
				return host.Output{}, v.ctx.Err()
			}
			return out, err
		}
	}
}

// awaitRelease waits until another program has released a lock, and says so. It returns false if the time that is left
// does not do, or on an interrupt.
func (v view) awaitRelease(locked *LockedError, left *time.Duration) bool {
	const pause = 500 * time.Millisecond
	defer v.w.Host.Waiting("for the packages: " + strings.TrimPrefix(locked.Error(), "the packages are "))()
	for {
		if *left -= pause; *left < 0 || v.w.Host.Wait(v.ctx, pause) != nil {
			return false
		}
		if holderOf(v.w.Host, locked.Path) == nil {
			return true
		}
	}
}

// locked says which other program is changing the packages now; nil for none.
func locked(h *host.Host) *LockedError {
	for _, path := range dpkgLocks[:2] {
		if e := holderOf(h, path); e != nil {
			return e
		}
	}
	return nil
}

// A NotRootError says that apt or dpkg may not change packages for whoever runs golem.
type NotRootError struct{}

func (*NotRootError) Error() string {
	return "only root can change packages, and golem is run by somebody else"
}

// Hint says what to do.
func (*NotRootError) Hint() string { return "run golem with sudo" }

// lockedOut returns an error if apt or dpkg failed because they could not get a lock: a LockedError if another program
// has it.
func lockedOut(h *host.Host, out host.Output) error {
	said := string(out.Stderr)
	if h.UID != 0 && (strings.Contains(said, "are you root?") || strings.Contains(said, "Permission denied") || strings.Contains(said, "superuser privilege")) {
		return &NotRootError{}
	}
	if !strings.Contains(said, "Could not get lock") && !strings.Contains(said, "Unable to lock") &&
		!strings.Contains(said, "Unable to acquire the dpkg frontend lock") && !strings.Contains(said, "was locked by another process") {
		return nil
	}
	for _, path := range dpkgLocks {
		if strings.Contains(said, path) || path == dpkgLocks[0] && strings.Contains(said, "frontend lock") {
			if e := holderOf(h, path); e != nil {
				return e
			}
			return &LockedError{Path: path} // it was released since
		}
	}
	return &LockedError{Path: dpkgLocks[1]}
}

// holderOf says which process holds a lock; nil if none does.
func holderOf(h *host.Host, path string) *LockedError {
	f, err := h.OpenAt(path)
	if err != nil {
		return nil // nobody ever locked it
	}
	defer f.Close()
	lock := unix.Flock_t{Type: unix.F_WRLCK}
	if err := unix.FcntlFlock(f.Fd(), unix.F_GETLK, &lock); err != nil || lock.Type == unix.F_UNLCK {
		return nil
	}
	return &LockedError{Path: path, PID: int(lock.Pid), Command: commandOf(int(lock.Pid))}
}

// commandOf returns a process's command line; "" if it cannot be read.
func commandOf(pid int) string {
	data, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	if pid == 0 || err != nil {
		return ""
	}
	return host.Quoted(strings.TrimSpace(string(bytes.ReplaceAll(data, []byte{0}, []byte{' '}))))
}
