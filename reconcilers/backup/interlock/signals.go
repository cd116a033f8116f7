// Package interlock makes backups and runs take turns (docs/design/backup.md).
//
// A run is a golem command that may change the host. A backup excludes runs only in its phases: while it dumps, and while it has
// units stopped. A restore by hand excludes them from start to end.
//
//   - run.go is the side of a run: it announces itself, and waits for a phase or interrupts it.
//   - lock.go is the side of `golem restic`: the lock of the state directory, and the phases.
//   - awaited.go finds out whether a run is waiting for this process, which then must not wait for that run.
//   - signals.go lets the two sides see each other.
//
// Each side first raises its own signal, and then looks for the other's, so at least one sees the other. If both do, the
// backup steps back.
package interlock

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"golem/internal/flock"

	"golang.org/x/sys/unix"
)

// A signal is a kind of shared lock on the backup's state directory. A process raises one by locking the byte for its pid in
// the signal's range. The kernel removes the locks when the process dies, and they need no room on a disk.
type signal int64

const (
	runSignal       signal = iota // a run is at work, or waits to begin
	interruptSignal               // a run wants the backup's phase to end
	phaseSignal                   // a backup dumps, or has units stopped
	restoreSignal                 // a restore by hand is at work
	asideSignal                   // a command has unlocked the state directory, and goes on after a run
)

// rangeSize is above any pid.
const rangeSize = 1 << 32

// These are Linux's F_OFD_GETLK and F_OFD_SETLK. Such locks belong to an open file, and are independent of flock(2).
const getLock, setLock = 36, 37

const pollInterval = 100 * time.Millisecond

// signals is an open state directory. It does not see its own signals.
type signals struct {
	dir *os.File
	pid int
}

func openSignals(stateDir string) (*signals, error) {
	dir, err := os.Open(stateDir)
	if err != nil {
		return nil, err
	}
	return &signals{dir, os.Getpid()}, nil
}

func (s *signals) raise(sig signal) error { return s.set(sig, unix.F_RDLCK) }

func (s *signals) lower(sig signal) error { return s.set(sig, unix.F_UNLCK) }

func (s *signals) set(sig signal, how int16) error {
	err := unix.FcntlFlock(s.dir.Fd(), setLock, &unix.Flock_t{Type: how, Start: int64(sig)*rangeSize + int64(s.pid), Len: 1})
	if err != nil {
		return fmt.Errorf("lock %s: %w", s.dir.Name(), err)
	}
	return nil
}

// raisedBy returns the pids of the processes that have raised a signal.
func (s *signals) raisedBy(sig signal) (pids []int) {
	for _, offset := range s.lockedBytes(int64(sig)*rangeSize, int64(sig+1)*rangeSize) {
		pids = append(pids, int(offset%rangeSize))
	}
	return pids
}

func (s *signals) isRaised(sig signal) bool { return len(s.raisedBy(sig)) > 0 }

// lockedBytes lists the locks from start to before end. The kernel names any one lock of a range, so it asks on both sides of it.
func (s *signals) lockedBytes(start, end int64) []int64 {
	lock := unix.Flock_t{Type: unix.F_WRLCK, Start: start, Len: end - start}
	// The query fails only on a file system without locks, where raise has failed before.
	if start >= end || unix.FcntlFlock(s.dir.Fd(), getLock, &lock) != nil {
		return nil
	}
	if lock.Type == unix.F_UNLCK || lock.Len != 1 {
		return nil
	}
	return append(append(s.lockedBytes(start, lock.Start), lock.Start), s.lockedBytes(lock.Start+1, end)...)
}

// close unlocks explicitly, because a child between fork and exec shares the open directory.
func (s *signals) close() error {
	return errors.Join(unix.FcntlFlock(s.dir.Fd(), setLock, &unix.Flock_t{Type: unix.F_UNLCK}), flock.Unlock(s.dir), s.dir.Close())
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}
