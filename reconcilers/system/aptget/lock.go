package aptget

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/proc"
	"golem/reconcilers/system/dpkg"
)

// A LockedError means that another program holds a lock of apt or dpkg.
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

// Hint advises the user to wait. Deleting the lock file would be unsafe.
func (*LockedError) Hint() string {
	return "wait until it is done and run golem again"
}

// dpkgLocks are dpkg's two locks, then apt's own.
var dpkgLocks = []string{dpkg.Dir + "/lock-frontend", dpkg.Dir + "/lock", "/var/cache/apt/archives/lock", ListsDir + "/lock"}

// runWhenUnlocked runs apt or dpkg. If another program holds a lock, it waits and retries until the command timeout. apt
// itself cannot wait for all of its locks, and does not report who holds them.
func (c Client) runWhenUnlocked(command host.Command) (host.Output, error) {
	const mostFree = 5 // after this many consecutive failures without a lock holder, the lock is not the cause
	free := 0
	for left := c.w.Timeout; ; {
		out, err := c.run(command)
		if err == nil {
			return out, nil
		}
		locked, ok := errors.AsType[*LockedError](lockedOut(c.w.Host, out))
		if !ok {
			return out, err
		}
		free++
		if holderOf(c.w.Host, locked.Path) != nil {
			free = 0
		}
		if free > mostFree || !c.AwaitRelease(locked, &left) {
			if c.ctx.Err() != nil {
				return host.Output{}, c.ctx.Err()
			}
			return out, err
		}
	}
}

// AwaitRelease waits until another program has released a lock, and subtracts the wait from the time that is left. It
// returns false if that time runs out, or on an interrupt.
func (c Client) AwaitRelease(locked *LockedError, left *time.Duration) bool {
	const pause = 500 * time.Millisecond
	defer c.w.Host.Waiting("for the packages: " + strings.TrimPrefix(locked.Error(), "the packages are "))()
	for {
		*left -= pause
		if *left < 0 || c.w.Host.Wait(c.ctx, pause) != nil {
			return false
		}
		if holderOf(c.w.Host, locked.Path) == nil {
			return true
		}
	}
}

// Locked returns an error that names the holder of dpkg's lock, or nil if the lock is free.
func Locked(h *host.Host) *LockedError {
	for _, path := range dpkgLocks[:2] {
		if e := holderOf(h, path); e != nil {
			return e
		}
	}
	return nil
}

// A NotRootError means that apt or dpkg failed because golem is not running as root.
type NotRootError struct{}

func (*NotRootError) Error() string {
	return "only root can change packages, and golem is run by somebody else"
}

// Hint advises the user to run golem with sudo.
func (*NotRootError) Hint() string { return "run golem with sudo" }

// lockedOut returns a LockedError or NotRootError if the output shows that apt or dpkg could not get a lock, and otherwise nil.
func lockedOut(h *host.Host, out host.Output) error {
	said := string(out.Stderr)
	says := func(texts ...string) bool {
		return slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(said, text) })
	}
	if h.UID != 0 && says("are you root?", "Permission denied", "superuser privilege") {
		return &NotRootError{}
	}
	if !says("Could not get lock", "Unable to lock", "Unable to acquire the dpkg frontend lock", "was locked by another process") {
		return nil
	}
	for _, path := range dpkgLocks {
		if says(path) || (path == dpkgLocks[0] && says("frontend lock")) {
			if e := holderOf(h, path); e != nil {
				return e
			}
			return &LockedError{Path: path} // the lock has been released meanwhile
		}
	}
	return &LockedError{Path: dpkgLocks[1]}
}

// holderOf returns the process that holds a lock; nil if none does.
func holderOf(h *host.Host, path string) *LockedError {
	f, err := h.OpenAt(path)
	if err != nil {
		return nil // the lock file exists only after its first use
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
	arguments := proc.Of(pid).Arguments()
	if len(arguments) == 0 {
		return ""
	}
	return host.Quoted(strings.TrimSpace(strings.Join(arguments, " ")))
}
