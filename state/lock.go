package state

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"golem/internal/flock"

	"golang.org/x/sys/unix"
)

const lockPollInterval = 20 * time.Millisecond

// A lock is the journal's flock. One golem writes at a time, and the kernel unlocks when that golem dies.
type lock struct {
	f *os.File
	// lastRunID is the id of the newest run when the lock was last released; 0 if unknown. It is stored outside the
	// database to detect a database that was restored from an older backup.
	lastRunID int64
}

// takeLock locks PATH.lock, waiting up to the timeout, and writes the pid and the time into the file.
func takeLock(path string, o Options) (*lock, error) {
	if err := o.injectFault("lock"); err != nil {
		return nil, err
	}
	name := path + ".lock"
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0o600)
	if errors.Is(err, unix.ELOOP) {
		return nil, &UnsafeError{name, "it is a symbolic link"}
	}
	if err != nil {
		return nil, fmt.Errorf("lock journal: %w", err)
	}
	if err = wrap(makePrivate(f), "lock journal"); err == nil {
		err = awaitLock(f, path, o)
	}
	last := readLastRunID(f)
	if err == nil {
		err = wrap(f.Truncate(0), "lock journal")
	}
	if err == nil {
		_, err = fmt.Fprintf(f, "%d %s\n", o.PID, o.Now().UTC().Format(time.RFC3339))
		err = wrap(err, "lock journal")
	}
	if err != nil {
		f.Close()
		return nil, err
	}
	return &lock{f, last}, nil
}

func readLastRunID(f *os.File) (run int64) {
	buf := make([]byte, 100)
	n, _ := f.ReadAt(buf, 0)
	_, _ = fmt.Sscanf(string(buf[:n]), lastRunFormat, &run)
	return run
}

const lastRunFormat = "last run %d\n"

func awaitLock(f *os.File, path string, o Options) error {
	deadline := time.Now().Add(o.LockTimeout)
	for {
		err := flock.Try(f)
		switch {
		case err == nil:
			return nil
		case !errors.Is(err, flock.ErrHeld):
			return fmt.Errorf("lock journal %s: %w", path, err)
		}
		left := time.Until(deadline)
		if left <= 0 {
			return newLockedError(f, path)
		}
		select {
		case <-time.After(min(left, lockPollInterval)):
		case <-o.Interrupt:
			return fmt.Errorf("lock journal %s: %w", path, context.Canceled)
		}
	}
}

func newLockedError(f *os.File, path string) *LockedError {
	locked := &LockedError{Path: path}
	buf := make([]byte, 100)
	n, _ := f.ReadAt(buf, 0)
	if words := strings.Fields(string(buf[:n])); len(words) == 2 {
		locked.PID, _ = strconv.Atoi(words[0])
		locked.Since = words[1]
	}
	return locked
}

// release replaces the pid in the lock file with the newest run's id, and unlocks. The file is not removed,
// because two runs could then lock different files of the same name.
//
// The unlock is explicit, because a child between fork and exec shares the open file and would keep it locked.
func (l *lock) release() {
	_ = l.f.Truncate(0)
	if l.lastRunID > 0 {
		_, _ = l.f.WriteAt(fmt.Appendf(nil, lastRunFormat, l.lastRunID), 0)
	}
	_ = flock.Unlock(l.f)
	_ = l.f.Close()
}

// makePrivate gives an open file the mode 0600, whatever the umask was.
func makePrivate(f *os.File) error {
	st, err := f.Stat()
	if err != nil {
		return err
	}
	if !st.Mode().IsRegular() {
		return fmt.Errorf("open %s: not a regular file", f.Name())
	}
	if st.Mode().Perm() == 0o600 {
		return nil
	}
	return f.Chmod(0o600)
}
