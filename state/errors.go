package state

import (
	"database/sql"
	"errors"
	"fmt"
	"syscall"

	"golang.org/x/sys/unix"
	"modernc.org/sqlite"
	lib "modernc.org/sqlite/lib"

	"golem/scrolls"
)

// The kinds of DiskError, for errors.Is.
var (
	ErrFull     = errors.New("no space left on its file system")
	ErrIO       = errors.New("its disk cannot be read or written")
	ErrReadOnly = errors.New("its file system or file is read-only")
	ErrBusy     = errors.New("another program has it open")
	ErrOpen     = errors.New("it or a file beside it cannot be opened")
)

// ErrMissing reports that the journal has no such revision, lineage, key or backup.
var ErrMissing = errors.New("not in the journal")

// A DiskError is a read or write that the system refused.
type DiskError struct {
	Path      string
	Kind, Err error
}

func (e *DiskError) Error() string   { return fmt.Sprintf("use journal %s: %v", e.Path, e.Kind) }
func (e *DiskError) Unwrap() []error { return []error{e.Kind, e.Err} }

// Hint returns the next step for the user.
func (e *DiskError) Hint() string {
	switch {
	case errors.Is(e.Kind, ErrFull):
		return "free some space there and run golem again; the next run cleans up after an interrupted one"
	case errors.Is(e.Kind, ErrReadOnly):
		return "make it writable, or name another journal with --state"
	case errors.Is(e.Kind, ErrBusy):
		return "close the program that uses the journal, and run golem again"
	case errors.Is(e.Kind, ErrOpen):
		return "look at who may read and write the journal's directory"
	}
	return "look at the disk (dmesg), then run golem state check"
}

// A DamagedError reports that the file is damaged, or is not a journal. Err may hold SQLite's error.
type DamagedError struct {
	Path, What string
	Err        error
}

func (e *DamagedError) Error() string {
	return fmt.Sprintf("read journal %s: it is damaged: %s", e.Path, e.What)
}
func (e *DamagedError) Unwrap() error { return e.Err }

// Hint returns the next step for the user.
func (e *DamagedError) Hint() string {
	return fmt.Sprintf("run golem state check to see what is wrong. If %s is golem's journal, restore a backup of it and of %s.blobs, "+
		"or move both away to begin a new one", e.Path, e.Path)
}

// A NewerError reports that the journal's schema is newer than this golem supports.
type NewerError struct {
	Path       string
	Have, Know int
}

func (e *NewerError) Error() string {
	return fmt.Sprintf("read journal %s: its schema %d is newer than %d, the newest this golem knows", e.Path, e.Have, e.Know)
}

// Hint returns the next step for the user.
func (e *NewerError) Hint() string { return "use the golem that wrote it, or a later one" }

// A BoundError reports that the journal belongs to another machine or root directory.
type BoundError struct {
	Path                  string
	Machine, Root         string // stored in the journal
	WantMachine, WantRoot string // of the current run
}

func (e *BoundError) Error() string {
	if e.Machine != e.WantMachine {
		return fmt.Sprintf("open journal %s: it belongs to machine %q, this is %q", e.Path, e.Machine, e.WantMachine)
	}
	return fmt.Sprintf("open journal %s: it belongs to root %q, this is %q", e.Path, e.Root, e.WantRoot)
}

// Hint returns the next step for the user.
func (e *BoundError) Hint() string {
	return "if this is a copy or a clone that golem is to use here, run golem state rebind"
}

// A LockedError reports that another run holds the journal's lock.
type LockedError struct {
	Path  string
	PID   int    // of the lock's holder; 0 if unknown
	Since string // when the lock was taken; "" if unknown
}

func (e *LockedError) Error() string {
	who := "another run"
	if e.PID != 0 {
		who = fmt.Sprintf("process %d", e.PID)
	}
	if e.Since != "" {
		who += " since " + e.Since
	}
	return fmt.Sprintf("lock journal %s: held by %s", e.Path, who)
}

// Hint returns the next step for the user.
func (e *LockedError) Hint() string { return "wait for it to end, or give --lock-timeout" }

// An UnsafeError reports that the journal's path cannot be trusted.
type UnsafeError struct{ Path, Why string }

func (e *UnsafeError) Error() string { return fmt.Sprintf("open journal %s: %s", e.Path, e.Why) }

// A BlobError reports a missing or corrupt blob.
type BlobError struct{ Hash, Why string }

func (e *BlobError) Error() string { return fmt.Sprintf("read blob %s: %s", e.Hash, e.Why) }

// A ChangedError reports that a file no longer has the expected hash.
type ChangedError struct {
	Path       string
	Want, Have string // hashes
}

func (e *ChangedError) Error() string {
	return fmt.Sprintf("keep %s: it changed while it was read", e.Path)
}

// An OwnedError reports that a key belongs to another lineage.
type OwnedError struct {
	Key     scrolls.Key
	Lineage string
}

func (e *OwnedError) Error() string {
	return fmt.Sprintf("declare %s: it belongs to the scroll %q", e.Key, e.Lineage)
}

// An UnsettledError reports that an interrupted run must be recovered before a new run begins.
type UnsettledError struct{ Run int64 }

func (e *UnsettledError) Error() string {
	return fmt.Sprintf("begin run: run %d was interrupted", e.Run)
}

// Hint returns the next step for the user.
func (e *UnsettledError) Hint() string { return "run golem recover" }

func wrap(err error, format string, args ...any) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", fmt.Sprintf(format, args...), err)
}

// translateError converts SQLite and system errors to a DiskError or DamagedError. Other errors are returned unchanged.
func translateError(path string, err error) error {
	var se *sqlite.Error
	switch {
	case err == nil || errors.Is(err, sql.ErrNoRows):
		return err
	case errors.As(err, &se):
		return translateSQLiteError(path, se)
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return &DiskError{path, ErrFull, err}
	case errors.Is(err, syscall.EROFS):
		return &DiskError{path, ErrReadOnly, err}
	case errors.Is(err, syscall.EIO):
		return &DiskError{path, ErrIO, err}
	}
	return err
}

func translateSQLiteError(path string, se *sqlite.Error) error {
	kind := map[int]error{
		lib.SQLITE_FULL: ErrFull, lib.SQLITE_IOERR: ErrIO, lib.SQLITE_READONLY: ErrReadOnly,
		lib.SQLITE_BUSY: ErrBusy, lib.SQLITE_LOCKED: ErrBusy, lib.SQLITE_CANTOPEN: ErrOpen,
	}[se.Code()&0xff]
	switch code := se.Code() & 0xff; {
	case code == lib.SQLITE_CORRUPT:
		return &DamagedError{path, "its pages contradict each other", se}
	case code == lib.SQLITE_NOTADB:
		return &DamagedError{path, "it is not a database", se}
	case code == lib.SQLITE_IOERR && isDiskFull(path):
		return &DiskError{path, ErrFull, se}
	case kind != nil:
		return &DiskError{path, kind, se}
	}
	return fmt.Errorf("use journal %s: %w", path, se)
}

// isDiskFull reports whether the file system is nearly full. SQLite reports some failures to grow a file as I/O errors.
func isDiskFull(path string) bool {
	var st unix.Statfs_t
	return unix.Statfs(path, &st) == nil && st.Bavail*uint64(st.Bsize) < 64<<10
}
