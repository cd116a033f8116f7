package unchanged

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/state"
)

// A Memory is a cache entry: a plan and all its inputs.
type Memory struct {
	// Key is a hash of the inputs that are not files: arguments, variables, facts and golem itself.
	Key [32]byte
	// Began is when the run began, before it read anything.
	Began   time.Time
	Journal string   // the journal's path
	Inputs  []string // absolute paths that the scroll was loaded from, or that it looked for
	Host    *host.Host
	Plan    json.RawMessage // opaque to this package
}

// magic is the first line of a cache file. Its number changes whenever the format does.
const magic = "golem unchanged 2\n"

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// ErrRecent means that a file changed so recently that its timestamp might not reveal a further change.
var ErrRecent = errors.New("something changed just now")

// Save writes the cache entry to file, or returns the reason why the plan cannot be cached. The file is not part of the
// journal: losing it only slows the next run down.
func (m *Memory) Save(file string) error {
	looks, asked, err := m.Host.Trace.Looks()
	if err != nil {
		return err
	}
	mark, since, err := state.Mark(m.Journal)
	if err != nil {
		return err
	}
	if !m.isOldEnough(since.UnixNano()) {
		return ErrRecent
	}
	w := &writer{entry: m, reliableDevices: map[uint64]bool{}}
	w.buf = append(w.buf, m.Key[:]...)
	w.writeUint64(uint64(time.Now().UnixNano()))
	w.writeString(mark)
	w.writeString(string(m.Plan))
	commands, err := json.Marshal(asked)
	if err != nil {
		return err
	}
	w.writeString(string(commands))
	if err := errors.Join(w.writeSection(w.writeInputs), w.writeSection(func() error { return w.writeObservations(looks) })); err != nil {
		return err
	}
	head := binary.LittleEndian.AppendUint32([]byte(magic), crc32.Checksum(w.buf, castagnoli))
	return writeCacheFile(file, append(head, w.buf...))
}

// isOldEnough reports whether a timestamp is so far before the run's start that any later write would alter it.
func (m *Memory) isOldEnough(changed int64) bool { return host.TimestampReliable(changed, m.Began) }

// writeCacheFile atomically writes a file that only golem's user can read, and trims the cache to maxCacheFiles files.
func writeCacheFile(file string, data []byte) error {
	dir := filepath.Dir(file)
	if err := os.Mkdir(dir, 0o700); err != nil && !errors.Is(err, os.ErrExist) {
		return err
	}
	err := host.ReplaceFile(file, ".new-", func(tmp *os.File) error {
		_, err := tmp.Write(data)
		return err
	})
	if err != nil {
		return err
	}
	return evictOldest(dir)
}

// maxCacheFiles limits the number of scrolls that are cached.
const maxCacheFiles = 32

func evictOldest(dir string) error {
	all, err := os.ReadDir(dir)
	if err != nil || len(all) <= maxCacheFiles {
		return err
	}
	age := map[string]time.Time{}
	for _, entry := range all {
		if st, err := entry.Info(); err == nil {
			age[entry.Name()] = st.ModTime()
		}
	}
	slices.SortFunc(all, func(a, b os.DirEntry) int { return age[a.Name()].Compare(age[b.Name()]) })
	for _, entry := range all[:len(all)-maxCacheFiles] {
		err = errors.Join(err, os.Remove(filepath.Join(dir, entry.Name())))
	}
	return err
}

// A writer encodes a Memory.
type writer struct {
	entry           *Memory
	buf             []byte
	reliableDevices map[uint64]bool // caches hasReliableTimestamps by device number
}

func (w *writer) writeUint64(n uint64) { w.buf = binary.LittleEndian.AppendUint64(w.buf, n) }

func (w *writer) writeString(s string) {
	w.writeUint64(uint64(len(s)))
	w.buf = append(w.buf, s...)
}

// writeSection calls encode, and prefixes its output with the length.
func (w *writer) writeSection(encode func() error) error {
	at := len(w.buf)
	w.writeUint64(0)
	err := encode()
	binary.LittleEndian.PutUint64(w.buf[at:], uint64(len(w.buf)-at-8))
	return err
}

func (w *writer) writeStat(s host.Stat) { w.buf = appendStat(w.buf, s) }

func appendStat(b []byte, s host.Stat) []byte {
	for _, n := range [...]uint64{s.Dev, s.Ino, s.Size, uint64(s.Mtime), uint64(s.Ctime), uint64(s.Mode), uint64(s.UID)<<32 | uint64(s.GID)} {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	return b
}

const statLen = 7 * 8

// writeInputs encodes the path and metadata of each file that the scroll was loaded from.
func (w *writer) writeInputs() error {
	all := slices.Compact(slices.Sorted(slices.Values(w.entry.Inputs)))
	w.writeUint64(uint64(len(all)))
	for _, path := range all {
		is, err := statInput(path)
		if err != nil {
			return err
		}
		if err := errors.Join(w.checkTimestamp(path, is[0], unix.O_NOFOLLOW), w.checkTimestamp(path, is[1], 0)); err != nil {
			return err
		}
		w.writeString(path)
		w.writeStat(is[0])
		w.writeStat(is[1])
	}
	return nil
}

// statInput returns the results of lstat and stat for a local path. A missing file gives zero values.
func statInput(path string) (is [2]host.Stat, err error) {
	for i, look := range []func(string, *unix.Stat_t) error{unix.Lstat, unix.Stat} {
		var st unix.Stat_t
		switch err := look(path, &st); {
		case err == nil:
			is[i] = host.StatOf(&st)
		case !errors.Is(err, unix.ENOENT) && !errors.Is(err, unix.ENOTDIR):
			return is, err
		}
	}
	return is, nil
}

// checkTimestamp returns an error if a file's timestamp might not reveal its next change. Pass unix.O_NOFOLLOW in
// openFlags to check a symlink itself.
func (w *writer) checkTimestamp(path string, s host.Stat, openFlags int) error {
	if s == (host.Stat{}) { // the path does not exist
		return nil
	}
	if !w.entry.isOldEnough(s.Ctime) {
		return ErrRecent
	}
	return w.checkFileSystem(path, s.Dev, openFlags)
}

// checkFileSystem rejects file systems that may not timestamp every change, like NFS or /proc.
func (w *writer) checkFileSystem(path string, dev uint64, openFlags int) error {
	isReliable, ok := w.reliableDevices[dev]
	if !ok {
		var err error
		if isReliable, err = hasReliableTimestamps(path, openFlags); err != nil {
			return err
		}
		w.reliableDevices[dev] = isReliable
	}
	if !isReliable {
		return fmt.Errorf("%s: its times may not tell of every change", path)
	}
	return nil
}

// entriesPerChunk is the number of directory entries that one goroutine of Recall checks at a time.
const entriesPerChunk = 512

// writeObservations encodes the plan's reads from the host, directory by directory.
func (w *writer) writeObservations(looks host.Looks) error {
	// Large directories come first, so that Recall's goroutines finish at about the same time.
	dirs := slices.SortedFunc(maps.Keys(looks), func(a, b string) int { return cmp.Or(len(looks[b])-len(looks[a]), cmp.Compare(a, b)) })
	for _, dir := range dirs {
		for part := range slices.Chunk(slices.Sorted(maps.Keys(looks[dir])), entriesPerChunk) {
			w.writeString(dir)
			if err := w.writeSection(func() error { return w.writeDirEntries(dir, part, looks[dir]) }); err != nil {
				return err
			}
		}
	}
	return nil
}

func (w *writer) writeDirEntries(dir string, names []string, looks map[string]*host.Look) error {
	dir = filepath.Join(w.entry.Host.Root, dir)
	for _, name := range names {
		l := looks[name]
		w.buf = append(w.buf, byte(len(name)), byte(len(name)>>8), byte(l.Is), byte(l.Read))
		w.buf = append(w.buf, name...)
		switch l.Is {
		case host.SawOther:
			if err := w.checkTimestamp(dir+"/"+name, l.Stat, unix.O_NOFOLLOW); err != nil {
				return err
			}
			w.writeStat(l.Stat)
		case host.SawDir:
			w.writeStat(l.Stat)
			w.writeUint64(l.Attrs)
			w.writeUint64(l.Names)
		}
		if l.Read&host.ReadContent != 0 {
			w.buf = append(w.buf, l.Content[:]...)
		}
	}
	return nil
}
