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

// A Memory is everything that a plan was made of, and what it said.
type Memory struct {
	// Key stands for all that is no file: arguments, variables, facts, golem itself.
	Key [32]byte
	// Began is when the run began, before it read anything.
	Began   time.Time
	Journal string   // its path
	Inputs  []string // absolute paths that the scroll was loaded from, or that it looked for
	Host    *host.Host
	Plan    json.RawMessage // for the caller
}

// magic begins the file. It changes with the format.
const magic = "golem unchanged 2\n"

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// ErrRecent says that something changed too shortly before the run to be told from a later change.
var ErrRecent = errors.New("something changed just now")

// Save writes the memory to a file, or says why there can be none. It is no part of the journal: if it is lost, the next run takes longer.
func (m *Memory) Save(file string) error {
	looks, asked, err := m.Host.Trace.Looks()
	if err != nil {
		return err
	}
	mark, since, err := state.Mark(m.Journal)
	if err != nil {
		return err
	}
	if !m.old(since.UnixNano()) {
		return ErrRecent
	}
	w := &writer{m: m, kept: map[uint64]bool{}}
	w.b = append(w.b, m.Key[:]...)
	w.number(uint64(time.Now().UnixNano()))
	w.text(mark)
	w.text(string(m.Plan))
	commands, err := json.Marshal(asked)
	if err != nil {
		return err
	}
	w.text(string(commands))
	if err := errors.Join(w.section(w.inputs), w.section(func() error { return w.looks(looks) })); err != nil {
		return err
	}
	head := binary.LittleEndian.AppendUint32([]byte(magic), crc32.Checksum(w.b, castagnoli))
	return put(file, append(head, w.b...))
}

// old says whether what changed last at a time would have another time if it changed once more since the run began.
func (m *Memory) old(changed int64) bool { return host.TimestampReliable(changed, m.Began) }

// put writes a file for golem's user alone, whole or not at all.
func put(file string, data []byte) error {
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
	return forget(dir)
}

// most is how many scrolls are remembered.
const most = 32

// forget removes the oldest files of a directory that holds too many.
func forget(dir string) error {
	all, err := os.ReadDir(dir)
	if err != nil || len(all) <= most {
		return err
	}
	age := map[string]time.Time{}
	for _, entry := range all {
		if st, err := entry.Info(); err == nil {
			age[entry.Name()] = st.ModTime()
		}
	}
	slices.SortFunc(all, func(a, b os.DirEntry) int { return age[a.Name()].Compare(age[b.Name()]) })
	for _, entry := range all[:len(all)-most] {
		err = errors.Join(err, os.Remove(filepath.Join(dir, entry.Name())))
	}
	return err
}

// A writer spells a memory.
type writer struct {
	m    *Memory
	b    []byte
	kept map[uint64]bool // file systems, and whether their times tell of every change
}

func (w *writer) number(n uint64) { w.b = binary.LittleEndian.AppendUint64(w.b, n) }

func (w *writer) text(s string) {
	w.number(uint64(len(s)))
	w.b = append(w.b, s...)
}

// section spells a part as a text.
func (w *writer) section(spell func() error) error {
	at := len(w.b)
	w.number(0)
	err := spell()
	binary.LittleEndian.PutUint64(w.b[at:], uint64(len(w.b)-at-8))
	return err
}

// stat spells what tells one state of a file from another.
func (w *writer) stat(s host.Stat) { w.b = appendStat(w.b, s) }

func appendStat(b []byte, s host.Stat) []byte {
	for _, n := range [...]uint64{s.Dev, s.Ino, s.Size, uint64(s.Mtime), uint64(s.Ctime), uint64(s.Mode), uint64(s.UID)<<32 | uint64(s.GID)} {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	return b
}

const statLen = 7 * 8

// inputs spells what the scroll was loaded from.
func (w *writer) inputs() error {
	all := slices.Compact(slices.Sorted(slices.Values(w.m.Inputs)))
	w.number(uint64(len(all)))
	for _, path := range all {
		is, err := inputAt(path)
		if err != nil {
			return err
		}
		if err := errors.Join(w.tells(path, is[0], unix.O_NOFOLLOW), w.tells(path, is[1], 0)); err != nil {
			return err
		}
		w.text(path)
		w.stat(is[0])
		w.stat(is[1])
	}
	return nil
}

// inputAt looks at a path of the machine that golem runs on: at what stands there, and at what that leads to.
func inputAt(path string) (is [2]host.Stat, err error) {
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

// tells refuses a file whose times may not tell of its next change. how is unix.O_NOFOLLOW where a link itself is meant.
func (w *writer) tells(path string, s host.Stat, how int) error {
	if s == (host.Stat{}) { // nothing is there
		return nil
	}
	if !w.m.old(s.Ctime) {
		return ErrRecent
	}
	return w.local(path, s.Dev, how)
}

// local refuses a file system that is not known to note the time of every change, like one of another machine, or of the kernel.
func (w *writer) local(path string, dev uint64, how int) error {
	known, ok := w.kept[dev]
	if !ok {
		var err error
		if known, err = keepsTimes(path, how); err != nil {
			return err
		}
		w.kept[dev] = known
	}
	if !known {
		return fmt.Errorf("%s: its times may not tell of every change", path)
	}
	return nil
}

// chunk is how many names of one directory are looked at by one goroutine.
const chunk = 512

// looks spells what was read of the host, directory by directory.
func (w *writer) looks(looks host.Looks) error {
	// Large directories first: so all processors end at about the same time.
	dirs := slices.SortedFunc(maps.Keys(looks), func(a, b string) int { return cmp.Or(len(looks[b])-len(looks[a]), cmp.Compare(a, b)) })
	for _, dir := range dirs {
		for part := range slices.Chunk(slices.Sorted(maps.Keys(looks[dir])), chunk) {
			w.text(dir)
			if err := w.section(func() error { return w.names(dir, part, looks[dir]) }); err != nil {
				return err
			}
		}
	}
	return nil
}

func (w *writer) names(dir string, names []string, looks map[string]*host.Look) error {
	dir = filepath.Join(w.m.Host.Root, dir)
	for _, name := range names {
		l := looks[name]
		w.b = append(w.b, byte(len(name)), byte(len(name)>>8), byte(l.Is), byte(l.Read))
		w.b = append(w.b, name...)
		switch l.Is {
		case host.SawOther:
			if err := w.tells(dir+"/"+name, l.Stat, unix.O_NOFOLLOW); err != nil {
				return err
			}
			w.stat(l.Stat)
		case host.SawDir:
			w.stat(l.Stat)
			w.number(l.Attrs)
			w.number(l.Names)
		}
		if l.Read&host.ReadContent != 0 {
			w.b = append(w.b, l.Content[:]...)
		}
	}
	return nil
}
