package state

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golem/scrolls"

	"golang.org/x/sys/unix"
)

// A Reader reads a journal that another process may be writing. It takes no lock, and never writes the journal's files.
type Reader struct {
	store
	c             *conn
	tempDir       string // holds a temporary copy of the database; "" if the original is open
	openedVersion fileVersion
}

// maxReadAttempts limits how often a reader starts over because the journal changed.
const maxReadAttempts = 8

var errChangedDuringRead = errors.New("it keeps changing")

// Read opens the journal at path for reading. A missing journal reads as an empty one.
func Read(path string, o Options) (*Reader, error) {
	o = o.withDefaults()
	path, err := filepath.Abs(path)
	if err != nil {
		return nil, fmt.Errorf("open journal: %w", err)
	}
	given := path
	if path, err = resolveJournalLink(path); err != nil {
		return nil, err
	}
	r := &Reader{}
	r.store = store{path: path, unresolvedPath: given, opts: o, withConn: r.readConsistently}
	if f, err := os.Open(path + ".lock"); err == nil {
		r.lastRunID = readLastRunID(f)
		_ = f.Close()
	}
	err = r.readConsistently(func(c *conn) error {
		if c == nil {
			return nil
		}
		return checkBinding(c, o)
	})
	if err != nil {
		return nil, errors.Join(translateError(path, err), r.Close())
	}
	return r, nil
}

// Exists reports whether there is a journal.
func (r *Reader) Exists() bool { return r.c != nil }

// Close closes the database, and removes its temporary copy if there is one.
func (r *Reader) Close() error {
	var err error
	if r.c != nil {
		err = r.c.close()
		r.c = nil
	}
	if r.tempDir != "" {
		err = errors.Join(err, os.RemoveAll(r.tempDir))
		r.tempDir = ""
	}
	return err
}

// readConsistently runs fn, and runs it again if the database file changed meanwhile. That happens when a writer
// closes, prunes or migrates the journal. Ordinary commits go to the write-ahead log, which a Reader reads from a copy.
func (r *Reader) readConsistently(fn func(*conn) error) error {
	for range maxReadAttempts {
		if r.c == nil {
			err := r.open()
			if errors.Is(err, errChangedDuringRead) || err != nil && r.hasChanged() {
				continue
			}
			if err != nil {
				return err
			}
		}
		err := fn(r.c)
		if r.c == nil || r.tempDir != "" || !r.hasChanged() {
			return err
		}
		if err := r.Close(); err != nil {
			return err
		}
	}
	return fmt.Errorf("read journal %s: %w", r.path, errChangedDuringRead)
}

// hasChanged reports whether the database file changed since it was opened.
func (r *Reader) hasChanged() bool {
	now, err := statVersion(r.path)
	return err == nil && now != r.openedVersion
}

// open opens the database, or a copy if it has a write-ahead log or an old schema. Without a journal, r.c stays nil.
func (r *Reader) open() error {
	r.glyphCache = &glyphCache{glyphs: map[int64]*scrolls.Glyph{}} // start empty: ids may be reused after a prune
	var err error
	if r.openedVersion, err = statVersion(r.path); err != nil {
		return err
	}
	found, err := checkFile(r.path)
	if err != nil || !found {
		return err
	}
	log, err := os.Stat(r.path + "-wal")
	switch {
	case errors.Is(err, fs.ErrNotExist) || err == nil && log.Size() == 0:
		err = r.openInPlace()
	case err == nil:
		err = r.openCopy(true)
	}
	if err != nil {
		return errors.Join(err, r.Close())
	}
	return nil
}

const (
	safetyParams = "&_pragma=temp_store(memory)&_pragma=trusted_schema(0)&_pragma=cell_size_check(1)"
	readerParams = "&_pragma=query_only(1)" + safetyParams
)

func (r *Reader) openInPlace() error {
	var err error
	if r.c, err = connect(r.path, r.path, "mode=ro&immutable=1"+readerParams); err != nil {
		return err
	}
	have, err := schemaVersion(r.c, len(migrations))
	if err != nil || have == len(migrations) {
		return err
	}
	if err := r.Close(); err != nil {
		return err
	}
	return r.openCopy(false)
}

// openCopy opens a private copy of the journal, and migrates the copy to the current schema.
func (r *Reader) openCopy(log bool) error {
	var err error
	if r.tempDir, err = os.MkdirTemp("", "golem-"); err != nil {
		return fmt.Errorf("copy journal: %w", err)
	}
	file := filepath.Join(r.tempDir, "planroom.db")
	if err := r.copyTo(file, log); err != nil {
		return err
	}
	if r.c, err = connect(r.path, file, "mode=rw&_pragma=synchronous(off)"+safetyParams); err != nil {
		return err
	}
	have, err := schemaVersion(r.c, len(migrations))
	if err != nil || have == len(migrations) {
		return err
	}
	return wrap(runMigrations(r.c, migrations, have), "migrate copy of journal")
}

// copyTo copies the database to file and, if asked, its write-ahead log, too.
func (r *Reader) copyTo(file string, log bool) error {
	names := []string{""}
	if log {
		names = append(names, "-wal")
	}
	for _, name := range names {
		f, err := copyFile(r.path+name, file+name)
		if errors.Is(err, fs.ErrNotExist) && name != "" {
			return cmp.Or(r.Close(), errChangedDuringRead)
		}
		if err == nil {
			err = f.Close()
		}
		if err != nil {
			return fmt.Errorf("copy journal: %w", err)
		}
	}
	now, err := statVersion(r.path)
	if err == nil && now != r.openedVersion {
		err = cmp.Or(r.Close(), errChangedDuringRead)
	}
	return err
}

// A fileVersion is the part of stat that changes when the database file is written or replaced.
type fileVersion struct {
	dev, ino     uint64
	size         int64
	mtime, ctime unix.Timespec
}

// clockTick is an upper bound on the resolution of the kernel clock that sets file timestamps.
const clockTick = 20 * time.Millisecond

// timestampResolution guesses the resolution of a file's timestamps. Some file systems have 1 second, and FAT has 2.
func timestampResolution(st *unix.Stat_t) time.Duration {
	if st.Mtim.Nsec == 0 && st.Ctim.Nsec == 0 {
		return 2 * time.Second
	}
	return clockTick
}

// statVersion returns the database file's version. After a recent change it waits for a clock tick, because a second
// change within the tick would not alter the timestamps.
func statVersion(path string) (fileVersion, error) {
	for {
		var st unix.Stat_t
		err := unix.Stat(path, &st)
		if errors.Is(err, unix.ENOENT) {
			return fileVersion{}, nil
		}
		if err != nil {
			return fileVersion{}, fmt.Errorf("open journal: %w", &fs.PathError{Op: "stat", Path: path, Err: err})
		}
		tick := timestampResolution(&st)
		if age := time.Since(time.Unix(st.Mtim.Unix())); age < 0 || age >= tick {
			return fileVersion{uint64(st.Dev), st.Ino, st.Size, st.Mtim, st.Ctim}, nil
		}
		time.Sleep(tick / 2)
	}
}
