package state

import (
	"bufio"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// A Holder is another golem process that holds the journal's lock.
type Holder struct {
	PID   int    `json:"pid"`
	Since string `json:"since"` // RFC 3339
}

// Snapshot reads the journal's current state, and sets Busy if another golem holds the lock. It reads again if the
// holder changed meanwhile.
func (r *Reader) Snapshot() (snap *Snapshot, err error) {
	for range maxReadAttempts {
		before := lockHolder(r.path)
		if snap, err = r.store.Snapshot(); err != nil {
			return nil, err
		}
		snap.Busy = lockHolder(r.path)
		if before == nil && snap.Busy == nil || before != nil && snap.Busy != nil && *before == *snap.Busy {
			break
		}
	}
	return snap, nil
}

// lockHolder returns the process that holds the journal's lock; nil if there is none, or if that is unknown. It does
// not try to take the lock, which could make a starting run fail.
func lockHolder(path string) *Holder {
	f, err := os.Open(path + ".lock")
	if err != nil {
		return nil
	}
	defer f.Close()
	locked := newLockedError(f, path)
	if locked.PID == 0 { // releasing the lock removes the pid from the file
		return nil
	}
	if !slices.Contains(Lockers(f), locked.PID) {
		return nil // the process died, and left its pid in the file
	}
	return &Holder{locked.PID, locked.Since}
}

// Lockers returns the processes that lock an open file, according to /proc/locks. It compares only inode numbers,
// because the device numbers there can differ from stat's.
func Lockers(f *os.File) []int {
	var st unix.Stat_t
	if unix.Fstat(int(f.Fd()), &st) != nil {
		return nil
	}
	list, err := os.Open("/proc/locks")
	if err != nil {
		return nil
	}
	defer list.Close()
	var all []int
	for lines := bufio.NewScanner(list); lines.Scan(); {
		// A line looks like "1: FLOCK ADVISORY WRITE 4711 fe:01:1234 0 EOF". A waiting process has "->" after "1:".
		words := strings.Fields(lines.Text())
		if len(words) < 6 || words[1] == "->" || !strings.HasSuffix(words[5], fmt.Sprintf(":%d", st.Ino)) {
			continue
		}
		if pid, err := strconv.Atoi(words[4]); err == nil && pid > 0 {
			all = append(all, pid)
		}
	}
	return all
}
