package host

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"path"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sys/unix"
)

// A Trace records the paths and commands that a plan reads, so that a later run can check quickly that nothing has
// changed (package golem/plan/unchanged). It misses reads that bypass this package. A kind sets Kind.Traced to promise
// that it makes no such reads.
//
// A nil Trace records nothing.
type Trace struct {
	mu      sync.Mutex
	looks   Looks
	asked   []Asked
	lost    error
	changed bool // a command that may change the host ran
}

// Looks holds a Trace's observations, by directory and name.
type Looks map[string]map[string]*Look

// lookKeys returns a real path's two keys in Looks.
func lookKeys(p string) (dir, name string) {
	dir, name = Split(p)
	return dir, cmp.Or(name, ".")
}

// A Look is the recorded observation of one real path. Looks can be compared with ==.
type Look struct {
	Is   Sight
	Read Reading // whether content, attributes or directory entries were read, too
	Stat Stat
	// Content is the hash of a file's bytes.
	Content [sha256.Size]byte
	// Attrs and Names are hashes: of a directory's extended attributes and flags, and of the names in it.
	Attrs, Names uint64
}

// A Sight is the type of object that a Look found.
type Sight uint8

// The values of Look.Is.
const (
	SawNothing Sight = iota
	SawDir
	SawOther
	SawNoDir // whatever is there, it is no directory
)

// A Reading is a set of flags for the data that was read in addition to stat(2).
type Reading uint8

// The flags of Look.Read. The first two apply to directories.
const (
	ReadAttrs Reading = 1 << iota
	ReadNames
	ReadContent // also implies that the file has no extended attributes or flags
)

// A Stat holds the stat(2) fields that reveal a change. In a directory's Look, size and times are zero, because they
// change with its entries.
type Stat struct {
	Dev, Ino, Size uint64
	Mtime, Ctime   int64
	Mode, UID, GID uint32
}

// StatOf converts the result of stat(2). It keeps the times even of a directory.
func StatOf(st *unix.Stat_t) Stat {
	return Stat{
		Dev: uint64(st.Dev), Ino: st.Ino, Size: uint64(st.Size), Mtime: st.Mtim.Nano(), Ctime: st.Ctim.Nano(), Mode: uint32(st.Mode), UID: st.Uid, GID: st.Gid,
	}
}

// lookOf returns a Look with only the result of stat(2).
func lookOf(st *unix.Stat_t) Look {
	l := Look{Is: SawOther, Stat: StatOf(st)}
	if st.Mode&unix.S_IFMT == unix.S_IFDIR {
		l.Is, l.Stat.Size, l.Stat.Mtime, l.Stat.Ctime = SawDir, 0, 0, 0
	}
	return l
}

// An Asked is a recorded query, with the hash of its output.
type Asked struct {
	Command Command `json:"Command"`
	Answer  uint64  `json:"Answer"` // a hash
}

// errMoved invalidates a Trace in which two observations of one path differ.
var errMoved = errors.New("it changed while it was looked at")

// Looks returns the recorded paths and queries. An error means that the trace is incomplete, and gives the reason.
func (t *Trace) Looks() (Looks, []Asked, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.looks, t.asked, t.lost
}

// Changed reports whether a command ran that may have changed the host.
func (t *Trace) Changed() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.changed
}

// Lose marks the trace as incomplete.
func (t *Trace) Lose(why error) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.lost == nil {
		t.lost = why
	}
}

// Saw records the result of stat(2) for a real path.
func (t *Trace) Saw(p string, st *unix.Stat_t, err error) {
	switch {
	case t == nil:
	case NoDir(err):
		t.record(p, Look{Is: SawNothing})
	case err != nil:
		t.Lose(err)
	default:
		t.record(p, lookOf(st))
	}
}

// noDir records that p is not a directory.
func (t *Trace) noDir(p string) {
	if t != nil {
		t.record(p, Look{Is: SawNoDir})
	}
}

// look calls stat(2) on a name in an open directory, and records the result. Call it before reading the file.
func (t *Trace) look(dirfd int, name, p string) {
	if t != nil {
		var st unix.Stat_t
		err := unix.Fstatat(dirfd, name, &st, unix.AT_SYMLINK_NOFOLLOW)
		t.Saw(p, &st, err)
	}
}

func (t *Trace) record(p string, l Look) {
	dir, name := lookKeys(p)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.lost != nil {
		return
	}
	if was := t.looks[dir][name]; was != nil {
		t.join(was, l)
		return
	}
	if t.looks == nil {
		t.looks = Looks{}
	}
	if t.looks[dir] == nil {
		t.looks[dir] = map[string]*Look{}
	}
	t.looks[dir][name] = new(l)
}

// join merges l into an earlier observation of the same path. The caller holds the lock.
func (t *Trace) join(was *Look, l Look) {
	var same bool
	if *was, same = was.with(l); !same {
		t.lost = cmp.Or(t.lost, errMoved)
	}
}

// with merges two observations of one path, and reports whether they are consistent.
func (l Look) with(other Look) (Look, bool) {
	if other.Is == SawNoDir {
		l, other = other, l
	}
	if l.Is == SawNoDir {
		return other, other.Is != SawDir
	}
	readByBoth := l.Read & other.Read
	sameAttrs := readByBoth&ReadAttrs == 0 || l.Attrs == other.Attrs
	sameNames := readByBoth&ReadNames == 0 || l.Names == other.Names
	sameContent := readByBoth&ReadContent == 0 || l.Content == other.Content
	sameDetails := sameAttrs && sameNames && sameContent
	same := l.Is == other.Is && l.Stat == other.Stat && sameDetails
	if other.Read&ReadAttrs != 0 {
		l.Attrs = other.Attrs
	}
	if other.Read&ReadNames != 0 {
		l.Names = other.Names
	}
	if other.Read&ReadContent != 0 {
		l.Content = other.Content
	}
	l.Read |= other.Read
	return l, same
}

// observed adds a hash to the trace: of a directory's attributes, or of a plain file's content. A file's attributes need
// no hash, because changing them changes its ctime.
func (t *Trace) observed(p string, n Node) {
	if t == nil || (n.Type != Dir && !n.plain()) {
		return
	}
	l := Look{Is: SawOther, Read: ReadContent}
	if n.Type == Dir {
		l = Look{Is: SawDir, Read: ReadAttrs, Attrs: attrsOf(n)}
	} else if _, err := hex.Decode(l.Content[:], []byte(n.Hash)); err != nil {
		return
	}
	dir, name := lookKeys(p)
	t.mu.Lock()
	defer t.mu.Unlock()
	if was := t.looks[dir][name]; was != nil && was.Is == l.Is {
		l.Stat = was.Stat
		t.join(was, l)
	}
}

func attrsOf(n Node) uint64 {
	return sumOf(Encode(Node{Xattrs: n.Xattrs, Flags: n.Flags, Mount: n.Mount}))
}

// listed records the names in a directory.
func (t *Trace) listed(fd int, p string, names []string) {
	if t == nil {
		return
	}
	var st unix.Stat_t
	if err := unix.Fstat(fd, &st); err != nil {
		t.Lose(err)
		return
	}
	l := lookOf(&st)
	l.Read, l.Names = ReadNames, namesOf(names)
	t.record(p, l)
}

func namesOf(names []string) uint64 {
	return sumOf([]byte(strings.Join(slices.Sorted(slices.Values(names)), "/")))
}

func sumOf(data []byte) uint64 {
	sum := sha256.Sum256(data)
	return binary.LittleEndian.Uint64(sum[:])
}

// traceFiles adds the files that determine a command's output (Command.ToldBy) to the trace. For a directory, it also
// adds the names of its entries.
func (h *Host) traceFiles(files []string) {
	if h.Trace == nil {
		return
	}
	d := h.NewDirs()
	defer d.Close()
	for _, p := range files {
		var st unix.Stat_t
		dir, name := Split(p)
		fd, err := d.Fd(dir)
		if err == nil {
			if err = unix.Fstatat(fd, name, &st, unix.AT_SYMLINK_NOFOLLOW); err == nil && st.Mode&unix.S_IFMT == unix.S_IFLNK {
				err = unix.ELOOP
			}
		}
		if err != nil && !errors.Is(err, unix.ENOENT) {
			h.Trace.Lose(err) // for example a link, whose target is not traced
			continue
		}
		h.Trace.Saw(p, &st, err)
		if _, err := h.ReadDir(p); err != nil {
			h.Trace.Lose(err)
		}
	}
}

// ran records a query and its output. A command that cannot be repeated makes the trace incomplete.
func (t *Trace) ran(c Command, out Output, err error) {
	switch {
	case t == nil:
	case c.Changes || c.Awaited:
		t.mu.Lock()
		t.changed = true
		t.mu.Unlock()
		t.Lose(errors.New("a command changed the host"))
	case len(c.ToldBy) > 0:
	case c.Secret || errors.Is(err, context.Canceled):
		t.Lose(errors.New("a command cannot be asked again"))
	default:
		t.mu.Lock()
		defer t.mu.Unlock()
		t.asked = append(t.asked, Asked{c, answerOf(out, err)})
	}
}

func answerOf(out Output, err error) uint64 {
	text := append(slices.Clip(out.Stdout), 0)
	if err != nil {
		text = append(text, err.Error()...)
	}
	return sumOf(text)
}

// SameAnswer repeats a recorded query, and reports whether its output is unchanged.
func (h *Host) SameAnswer(ctx context.Context, a Asked) bool {
	out, err := h.Do(ctx, a.Command)
	return answerOf(out, err) == a.Answer
}

// LookAgain observes an entry of an open directory again, so that the caller can compare the result with the given
// earlier Look. dir is the directory's real path.
func (h *Host) LookAgain(dirfd int, dir, name string, was Look) (Look, error) {
	var st unix.Stat_t
	err := unix.Fstatat(dirfd, name, &st, unix.AT_SYMLINK_NOFOLLOW)
	if errors.Is(err, unix.ENOENT) {
		return Look{Is: SawNothing}, nil
	}
	if err != nil {
		return Look{}, err
	}
	l := lookOf(&st)
	if l.Is != SawDir || was.Read == 0 {
		return l, nil
	}
	if was.Read&ReadAttrs != 0 {
		n, err := ObserveAt(dirfd, name, 0)
		if err != nil {
			return Look{}, err
		}
		l.Attrs = attrsOf(n)
	}
	if was.Read&ReadNames != 0 {
		names, err := h.ReadDir(path.Join(dir, name))
		if err != nil {
			return Look{}, err
		}
		l.Names = namesOf(names)
	}
	l.Read = was.Read
	return l, nil
}
