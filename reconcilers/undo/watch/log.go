package watch

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"golem/internal/flock"
	"golem/reconcilers/host"
	"golem/state"
)

// A Change is a path's state before and after one author, like a package's script, wrote to it; see Options.Author. If
// several authors alternate on a path, each period is a separate Change.
type Change struct {
	// Number is the change's position in its log.
	Number int
	Path   string
	Author string
	// Before and After have a Src if the log stores their content. It stores every original file, and every resulting
	// text file of at most 4 MiB.
	Before, After host.Node
	// Born is the earliest time at which the old file is known to have existed, in nanoseconds.
	Born int64
	// Ahead is true if the path was saved before the command started, because Options.Ahead lists it.
	Ahead bool
}

// A Log lists the changes of one or more watched commands.
type Log struct {
	// Changes are ordered by their first system call. They exclude paths that ended up unchanged, and the changes of
	// the host's hooks (SplitHooks).
	Changes []Change
	// Others lists the paths that ended up unchanged, or whose final state was not recorded.
	Others []Change
	// Gaps describes the changes that could not be recorded.
	Gaps []string
	// Signalled are the processes that were sent SIGHUP, SIGUSR1 or SIGUSR2.
	Signalled []int
	// Parameters maps each file in /proc/sys that a command opened for writing to the SHA-256 of its initial value.
	Parameters map[string]string
	// Began is a time just before the first command started, in nanoseconds. No file that a command wrote is older.
	Began int64
}

// Read verifies and returns a finished log of file changes, without modifying it. A log that was never begun is empty.
// Saved file contents are read on demand, so the log file must still exist then.
func Read(logs state.Logs, name state.LogName) (*Log, error) {
	if isBegun, err := logs.Verify(name); err != nil || !isBegun {
		return &Log{}, err
	}
	f, err := os.Open(logs.File(name))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	entries, end, err1 := scan(f)
	size, err2 := f.Seek(0, io.SeekEnd)
	synced, err3 := state.LogSynced(f)
	if err := errors.Join(err1, err2, err3); err != nil {
		return nil, host.Wrap(err, "read", f.Name())
	}
	if synced == 0 { // an older golem's log was only given a checksum later, so verify each entry's content
		whole, err := countWhole(f, entries)
		if err != nil {
			return nil, host.Wrap(err, "read", f.Name())
		}
		if whole < len(entries) {
			end = entries[whole].at
		}
	}
	lacksResults := len(newRecorder(order{}, nil, entries).authors) > 0
	if end < cmp.Or(synced, size) || lacksResults {
		return nil, logs.Explain(name, damagedAt(f, end))
	}
	return assemble(f.Name(), entries), nil
}

// Recover reads a log, after completing it if a crash left it unfinished. Because it writes to the log, call it only
// while applying or undoing the change that the log belongs to.
func Recover(h *host.Host, logs state.Logs, name state.LogName) (*Log, error) {
	if _, err := logs.Verify(name); err != nil {
		return nil, err
	}
	log, err := Finish(h, logs.File(name))
	return log, logs.Explain(name, err)
}

// Finish reads the log in file, or returns an empty log if the file does not exist. It waits for a listener that is
// still writing. If the listener has died, Finish truncates any incomplete entry and records the paths' final states.
func Finish(h *host.Host, file string) (*Log, error) {
	if _, err := os.Lstat(file); errors.Is(err, fs.ErrNotExist) {
		return &Log{}, nil
	}
	log, entries, err := openLog(file)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	scanned := log.size
	if err := newRecorder(newOrder(h, file, Options{}), log, entries).endAbandoned(); err != nil {
		return nil, err
	}
	if log.size != scanned {
		entries, _, err = scan(log.File)
	}
	return assemble(file, entries), host.Wrap(err, "read", file)
}

// Append adds changes of links and directories that were discovered after the log was written. It skips paths that the
// log already has.
func Append(file string, changes []Change) error {
	log, entries, err := openLog(file)
	if err != nil {
		return err
	}
	defer log.Close()
	for _, c := range changes {
		at := host.Bytes(c.Path)
		if err == nil && !slices.ContainsFunc(entries, func(e entry) bool { return e.Path == at }) {
			err = errors.Join(log.add(entry{Path: at, Author: c.Author, Node: &c.Before}, nil), log.add(entry{Path: at, Node: &c.After, Result: true}, nil))
		}
	}
	return host.Wrap(errors.Join(err, log.sync()), "write", file)
}

// Record calls change, and logs the given paths before and after, as if a watched command had changed them.
func Record(h *host.Host, file, author string, paths []string, change func() error) error {
	return Options{}.Record(h, file, author, paths, change)
}

// Record runs the callback, and logs the state of the given paths before and after it, using the options o.
func (o Options) Record(h *host.Host, file, author string, paths []string, change func() error) error {
	if len(paths) == 0 {
		return change()
	}
	r, err := openRecorder(newOrder(h, file, o))
	if err != nil {
		return err
	}
	defer r.log.Close()
	if err := errors.Join(r.endAbandoned(), r.log.add(entry{Time: Now()}, nil)); err != nil {
		return err
	}
	for _, p := range paths {
		if err := r.original(p, author); err != nil {
			return err
		}
	}
	if err := r.log.sync(); err != nil {
		return err
	}
	return errors.Join(change(), r.end())
}

// assemble builds a Log from raw entries, by pairing each path's state before a change with its next recorded state.
func assemble(file string, entries []entry) *Log {
	l := &Log{Changes: make([]Change, 0, len(entries)/2)}
	open := map[host.Bytes]int{}
	for _, e := range entries {
		if e.Gap != "" && !slices.Contains(l.Gaps, e.Gap) {
			l.Gaps = append(l.Gaps, e.Gap)
		}
		l.addEffect(e)
		l.Began = cmp.Or(l.Began, e.Time)
		if e.End {
			clear(open)
		}
		if e.Node == nil {
			continue
		}
		n := e.Node.Whole()
		if e.Bytes {
			n.Src = section(file, e.at, n.Size)
		}
		if i, ok := open[e.Path]; ok {
			l.Changes[i].After = n
			delete(open, e.Path)
		}
		if !e.Result {
			open[e.Path] = len(l.Changes)
			l.Changes = append(l.Changes, Change{
				Number: len(l.Changes), Path: string(e.Path), Author: e.Author, Before: n, After: n, Born: e.Born, Ahead: e.Ahead,
			})
		}
	}
	l.Changes = slices.DeleteFunc(l.Changes, func(c Change) bool {
		isUntouched := host.Untouched(c.Before, c.After)
		if isUntouched {
			l.Others = append(l.Others, c)
		}
		return isUntouched
	})
	l.Changes, _ = SplitHooks(l.Changes)
	return l
}

// section returns a function that opens size bytes of a file, starting at the given offset.
func section(file string, at, size int64) func() (io.ReadCloser, error) {
	return func() (io.ReadCloser, error) {
		f, err := os.Open(file)
		if err != nil {
			return nil, err
		}
		return struct {
			io.Reader
			io.Closer
		}{io.NewSectionReader(f, at, size), f}, nil
	}
}

func copyHashed(to io.Writer, from io.Reader) (string, error) {
	sum := sha256.New()
	_, err := io.Copy(io.MultiWriter(to, sum), from)
	return hex.EncodeToString(sum.Sum(nil)), err
}

// A logFile is a log that is open and locked for appending.
type logFile struct {
	*os.File
	adding sync.Mutex // serializes appends: several goroutines log the files' final states
	// size is the length of the log's complete entries, and syncedSize the length that is synced to disk.
	size, syncedSize int64
	// written is the log's mtime when it was opened, and synced the time of the last sync.
	written, synced time.Time
	// dirty is true if the log has an entry that must be synced at once. named is true once the log's directory is synced.
	dirty, named bool
}

// openLog opens or creates a log and locks it. It truncates any incomplete entry that a crash left at the end.
func openLog(file string) (*logFile, []entry, error) {
	f, err := os.OpenFile(file, os.O_RDWR|os.O_CREATE|unix.O_NOFOLLOW, 0o600)
	if err != nil {
		return nil, nil, err
	}
	l := &logFile{File: f}
	err = flock.Lock(f)
	var st fs.FileInfo
	var entries []entry
	if err == nil {
		st, err = f.Stat()
	}
	if err == nil {
		l.written = st.ModTime()
		entries, l.size, err = scan(f)
	}
	if err == nil && l.size < st.Size() {
		err = cutTornEnd(f, l.size, st.Size())
	}
	if err != nil {
		return nil, nil, errors.Join(host.Wrap(err, "open", file), f.Close())
	}
	return l, entries, nil
}

// errMoved reports that another program wrote to a file while it was copied.
var errMoved = errors.New("it keeps changing")

// add appends an entry, with the bytes of content if that is not nil. After an error the log is as it was.
func (l *logFile) add(e entry, content io.Reader) error {
	e.Bytes = content != nil
	line := e.line()
	l.adding.Lock()
	defer l.adding.Unlock()
	w := io.NewOffsetWriter(l.File, l.size)
	_, err := w.Write(line)
	size := int64(len(line))
	if err == nil && e.Bytes {
		var hash string
		if hash, err = copyHashed(w, content); err == nil && hash != e.Node.Hash {
			err = errMoved
		}
		size += e.Node.Size
	}
	if err != nil {
		return errors.Join(err, l.Truncate(l.size))
	}
	l.size += size
	return nil
}

// sync flushes the log to disk if it has an urgent entry, like a file's old content. Entries for new paths are only
// flushed every syncEvery, so a power cut may lose a few.
func (l *logFile) sync() error {
	if !l.dirty && (l.size == l.syncedSize || time.Since(l.synced) < syncEvery) {
		return nil
	}
	if err := l.Sync(); err != nil {
		return err
	}
	if !l.named {
		dir, err := os.Open(filepath.Dir(l.Name()))
		if err != nil {
			return err
		}
		if err := errors.Join(dir.Sync(), dir.Close()); err != nil {
			return err
		}
	}
	l.dirty, l.named, l.synced, l.syncedSize = false, true, time.Now(), l.size
	return state.MarkLogSynced(l.File, l.size)
}

// seal syncs the log, and then appends the given marker entry. The marker proves that all earlier entries reached the
// disk, so their checksums need not be verified after a crash.
func (l *logFile) seal(mark entry) error {
	if l.size > l.syncedSize {
		if err := l.Sync(); err != nil {
			return err
		}
	}
	l.dirty = true
	return errors.Join(l.add(mark, nil), l.sync())
}
