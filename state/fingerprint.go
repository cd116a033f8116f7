package state

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// ErrRestless reports that Mark cannot fingerprint the journal, because a run is in progress or was interrupted.
var ErrRestless = errors.New("the journal is in use, or has to be recovered")

// Mark returns a fingerprint that changes with every write to the journal at path, and the time of the last write.
// It does not open the database.
func Mark(path string) (mark string, since time.Time, err error) {
	if path, err = resolveJournalLink(path); err != nil {
		return "", since, err
	}
	f, err := os.Open(path + ".lock")
	if err != nil {
		return "", since, err
	}
	defer f.Close()
	last, err := io.ReadAll(io.LimitReader(f, 100))
	if err != nil {
		return "", since, err
	}
	if len(last) > 0 && !strings.HasPrefix(string(last), "last run ") { // the lock was not released
		return "", since, ErrRestless
	}
	var st unix.Stat_t
	if err := unix.Stat(path+"-wal", &st); !errors.Is(err, unix.ENOENT) && (err != nil || st.Size > 0) {
		return "", since, ErrRestless
	}
	if err := unix.Stat(path, &st); err != nil {
		return "", since, err
	}
	since = time.Unix(st.Ctim.Unix())
	return fmt.Sprint(st.Dev, st.Ino, st.Size, st.Mtim.Nano(), st.Ctim.Nano(), " ", string(last)), since, nil
}
