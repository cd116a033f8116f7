package unchanged

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"hash/crc32"
	"io"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/state"
)

// Recall returns the plan that the file remembers, if everything it was made of is as it was; nil if not. Either way, it returns
// what was read of files then. What is damaged, belongs to somebody else or is of another golem is no memory.
func Recall(ctx context.Context, file string, key [32]byte, journal string, h *host.Host) (plan json.RawMessage, known host.Known) {
	r := open(file)
	if r == nil || !bytes.Equal(r.next(len(key)), key[:]) {
		return nil, nil
	}
	if saved := int64(r.number()); time.Now().UnixNano() < saved { // the clock was set back: times tell nothing
		return nil, nil
	}
	was, answer, commands, inputs, looks := r.text(), r.text(), r.text(), r.text(), r.text()
	var asked []host.Asked
	if r.broken || json.Unmarshal(commands, &asked) != nil {
		return nil, nil
	}
	if mark, _, err := state.Mark(journal); err != nil || mark != string(was) || !(&reader{b: inputs}).sameInputs() || !(&reader{b: looks}).sameHost(h) {
		return nil, knownIn(looks)
	}
	for _, a := range asked {
		if !h.SameAnswer(ctx, a) {
			return nil, knownIn(looks)
		}
	}
	if ctx.Err() != nil {
		return nil, nil
	}
	return answer, nil
}

// A reader reads what a writer spelled. At the first mistake it is broken, and everything it returns is empty.
type reader struct {
	b      []byte
	broken bool
}

// open returns the file behind its head; nil if it is not whole, or somebody else may have written it.
func open(file string) *reader {
	fd, err := unix.Open(file, unix.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil
	}
	f := os.NewFile(uintptr(fd), file)
	defer f.Close()
	var st unix.Stat_t
	if unix.Fstat(fd, &st) != nil || st.Mode != unix.S_IFREG|0o600 || int(st.Uid) != os.Geteuid() {
		return nil
	}
	b := make([]byte, st.Size)
	if _, err := io.ReadFull(f, b); err != nil {
		return nil
	}
	rest, ok := bytes.CutPrefix(b, []byte(magic))
	if !ok || len(rest) < 4 || binary.LittleEndian.Uint32(rest) != crc32.Checksum(rest[4:], castagnoli) {
		return nil
	}
	return &reader{b: rest[4:]}
}

func (r *reader) next(n int) []byte {
	if n < 0 || n > len(r.b) {
		r.broken, r.b = true, nil
		return nil
	}
	part := r.b[:n]
	r.b = r.b[n:]
	return part
}

func (r *reader) number() uint64 {
	if b := r.next(8); b != nil {
		return binary.LittleEndian.Uint64(b)
	}
	return 0
}

func (r *reader) text() []byte { return r.next(int(r.number())) }

// look reads one name in a directory, and what was seen there.
func (r *reader) look() (name []byte, l host.Look) {
	head := r.next(4)
	if r.broken {
		return nil, l
	}
	name = r.next(int(head[0]) | int(head[1])<<8)
	l.Is, l.Read = host.Sight(head[2]), host.Reading(head[3])
	if l.Is == host.SawOther || l.Is == host.SawDir {
		l.Stat = r.stat()
	}
	if l.Is == host.SawDir {
		l.Attrs, l.Names = r.number(), r.number()
	}
	if l.Read&host.ReadContent != 0 {
		copy(l.Content[:], r.next(len(l.Content)))
	}
	return name, l
}

func (r *reader) stat() (s host.Stat) {
	s.Dev, s.Ino, s.Size, s.Mtime, s.Ctime = r.number(), r.number(), r.number(), int64(r.number()), int64(r.number())
	s.Mode = uint32(r.number())
	ids := r.number()
	s.UID, s.GID = uint32(ids>>32), uint32(ids)
	return s
}

// sameInputs looks again at what the scroll was loaded from.
func (r *reader) sameInputs() bool {
	for range r.number() {
		path, was := r.text(), r.next(2*statLen)
		if r.broken {
			return false
		}
		is, err := inputAt(string(path))
		if err != nil || !bytes.Equal(appendStat(appendStat(nil, is[0]), is[1]), was) {
			return false
		}
	}
	return !r.broken
}

// sameHost looks again at all that was read of the host, on all processors.
func (r *reader) sameHost(h *host.Host) bool {
	type part struct {
		dir  string
		rest []byte
	}
	var parts []part
	for len(r.b) > 0 {
		parts = append(parts, part{string(r.text()), r.text()})
	}
	if r.broken {
		return false
	}
	var at atomic.Int64
	var other atomic.Bool
	look := func() {
		for !other.Load() {
			i := int(at.Add(1)) - 1
			if i >= len(parts) {
				return
			}
			if !sameDir(h, parts[i].dir, &reader{b: parts[i].rest}) {
				other.Store(true)
			}
		}
	}
	var wait sync.WaitGroup
	for range min(runtime.GOMAXPROCS(0), len(parts)) - 1 {
		wait.Go(look)
	}
	look()
	wait.Wait()
	return !other.Load()
}

// sameDir looks again at names in one directory.
func sameDir(h *host.Host, dir string, r *reader) bool {
	fd, err := h.OpenDir(dir)
	if err != nil && !host.NoDir(err) {
		return false
	}
	if err == nil {
		defer unix.Close(fd)
	}
	none := err != nil
	for len(r.b) > 0 {
		name, was := r.look()
		if r.broken {
			return false
		}
		if none {
			if was.Is != host.SawNothing && was.Is != host.SawNoDir {
				return false
			}
			continue
		}
		is, err := h.LookAgain(fd, dir, string(name), was)
		if err != nil || is.Is != was.Is && (was.Is != host.SawNoDir || is.Is == host.SawDir) {
			return false
		}
		if was.Is == host.SawNothing || was.Is == host.SawNoDir {
			continue
		}
		if is.Stat != was.Stat || is.Attrs != was.Attrs || is.Names != was.Names {
			return false
		}
	}
	return !r.broken
}
