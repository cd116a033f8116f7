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

// A Reader reads a journal that another process may be writing. It takes no lock and leaves no trace.
type Reader struct {
	store
	c    *conn
	temp string // the private directory of a copy, "" when the journal itself is open
	seen mark
}

// readTries limits how often a reader starts over because the journal changed.
const readTries = 8

// errMoved reports that the journal changed while it was read.
var errMoved = errors.New("it keeps changing")

// Read opens the journal at path for reading. A missing journal reads as an empty one.
func Read(path string, o Options) (*Reader, error) {
	o = o.withDefaults()
	path, err := filepath.Abs(path)
	if err != nil {
		return nil, fmt.Errorf("open journal: %w", err)
	}
	given := path
	if path, err = resolve(path); err != nil {
		return nil, err
	}
	r := &Reader{}
	r.store = store{path: path, given: given, o: o, with: r.stable}
	if f, err := os.Open(path + ".lock"); err == nil {
		r.last = lastRun(f)
		_ = f.Close()
	}
	err = r.stable(func(c *conn) error {
		if c == nil {
			return nil
		}
		return checkBound(c, o)
	})
	if err != nil {
		return nil, errors.Join(explain(path, err), r.Close())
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
	if r.temp != "" {
		err = errors.Join(err, os.RemoveAll(r.temp))
		r.temp = ""
	}
	return err
}

// stable runs fn, and runs it again if the database file changed meanwhile. That file changes only in the
// checkpoint at the end of a run. The write-ahead log is only ever read from a copy.
func (r *Reader) stable(fn func(*conn) error) error {
	for range readTries {
		if r.c == nil {
			err := r.open()
			if errors.Is(err, errMoved) || err != nil && r.moved() {
				continue
			}
			if err != nil {
				return err
			}
		}
		err := fn(r.c)
		if r.c == nil || r.temp != "" || !r.moved() {
			return err
		}
		if err := r.Close(); err != nil {
			return err
		}
	}
	return fmt.Errorf("read journal %s: %w", r.path, errMoved)
}

// moved reports whether the database file changed since it was opened.
func (r *Reader) moved() bool {
	now, err := look(r.path)
	return err == nil && now != r.seen
}

// open opens the database in place, or a copy if there is a write-ahead log. If there is no journal, r.c stays
// nil.
func (r *Reader) open() error {
	r.known = &memory{glyphs: map[int64]*scrolls.Glyph{}} // a prune may have freed the cached ids
	var err error
	if r.seen, err = look(r.path); err != nil {
		return err
	}
	found, err := checkFile(r.path)
	if err != nil || !found {
		return err
	}
	log, err := os.Stat(r.path + "-wal")
	switch {
	case errors.Is(err, fs.ErrNotExist) || err == nil && log.Size() == 0:
		err = r.openHere()
	case err == nil:
		err = r.openCopy(true)
	}
	if err != nil {
		return errors.Join(err, r.Close())
	}
	return nil
}

const (
	careful = "&_pragma=temp_store(memory)&_pragma=trusted_schema(0)&_pragma=cell_size_check(1)"
	reading = "&_pragma=query_only(1)" + careful
)

func (r *Reader) openHere() error {
	var err error
	if r.c, err = connect(r.path, r.path, "mode=ro&immutable=1"+reading); err != nil {
		return err
	}
	have, err := version(r.c, len(migrations))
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
	if r.temp, err = os.MkdirTemp("", "golem-"); err != nil {
		return fmt.Errorf("copy journal: %w", err)
	}
	file := filepath.Join(r.temp, "planroom.db")
	if err := r.copyTo(file, log); err != nil {
		return err
	}
	if r.c, err = connect(r.path, file, "mode=rw&_pragma=synchronous(off)"+careful); err != nil {
		return err
	}
	have, err := version(r.c, len(migrations))
	if err != nil || have == len(migrations) {
		return err
	}
	return wrap(run(r.c, migrations, have), "migrate copy of journal")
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
			return cmp.Or(r.Close(), errMoved)
		}
		if err == nil {
			err = f.Close()
		}
		if err != nil {
			return fmt.Errorf("copy journal: %w", err)
		}
	}
	now, err := look(r.path)
	if err == nil && now != r.seen {
		err = cmp.Or(r.Close(), errMoved)
	}
	return err
}

// A fileVersion is the part of stat that changes when the database file is written or replaced.
type mark struct {
	dev, ino     uint64
	size         int64
	mtime, ctime unix.Timespec
}

// clockTick is the least time between two changes for which every kernel shows different times.
const clockTick = 20 * time.Millisecond

// tickOf returns the least time between two changes for which a file's times differ. Some file systems count whole seconds,
// and FAT every other one.
func tickOf(st *unix.Stat_t) time.Duration {
	if st.Mtim.Nsec == 0 && st.Ctim.Nsec == 0 {
		return 2 * time.Second
	}
	return clockTick
}

// look returns the database file's version. After a recent change it waits for a clock tick, because a second
// change within the tick would not alter the timestamps.
func look(path string) (mark, error) {
	for {
		var st unix.Stat_t
		err := unix.Stat(path, &st)
		if errors.Is(err, unix.ENOENT) {
			return mark{}, nil
		}
		if err != nil {
			return mark{}, fmt.Errorf("open journal: %w", &fs.PathError{Op: "stat", Path: path, Err: err})
		}
		tick := tickOf(&st)
		if age := time.Since(time.Unix(st.Mtim.Unix())); age < 0 || age >= tick {
			return mark{uint64(st.Dev), st.Ino, st.Size, st.Mtim, st.Ctim}, nil
		}
		time.Sleep(tick / 2)
	}
}
