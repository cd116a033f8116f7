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

// Recall returns the plan cached in file if all its inputs are unchanged. Otherwise it returns the cached state of the
// host's files, to speed up planning. Both results are nil if the cache is unusable, for example because file is
// damaged, belongs to another user or was saved with another key.
func Recall(ctx context.Context, file string, key [32]byte, journal string, h *host.Host) (plan json.RawMessage, known host.Known) {
	r := openCacheFile(file)
	if r == nil || !bytes.Equal(r.readN(len(key)), key[:]) {
		return nil, nil
	}
	if saved := int64(r.readUint64()); time.Now().UnixNano() < saved { // the clock was set back, so timestamps are unreliable
		return nil, nil
	}
	was, answer, commands, inputs, looks := r.readBytes(), r.readBytes(), r.readBytes(), r.readBytes(), r.readBytes()
	var asked []host.Asked
	if r.isCorrupt || json.Unmarshal(commands, &asked) != nil {
		return nil, nil
	}
	mark, _, err := state.Mark(journal)
	journalChanged := err != nil || mark != string(was)
	if journalChanged || !(&reader{buf: inputs}).areInputsUnchanged() || !(&reader{buf: looks}).isHostUnchanged(h) {
		return nil, indexObservations(looks)
	}
	for _, a := range asked {
		if !h.SameAnswer(ctx, a) {
			return nil, indexObservations(looks)
		}
	}
	if ctx.Err() != nil {
		return nil, nil
	}
	return answer, nil
}

// A reader decodes a cache file. After the first error, isCorrupt is set and all reads return zero values.
type reader struct {
	buf       []byte
	isCorrupt bool
}

// openCacheFile returns a reader positioned after the header. It returns nil if the file is damaged, or if another user
// may have written it.
func openCacheFile(file string) *reader {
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
	return &reader{buf: rest[4:]}
}

func (r *reader) readN(n int) []byte {
	if n < 0 || n > len(r.buf) {
		r.isCorrupt, r.buf = true, nil
		return nil
	}
	part := r.buf[:n]
	r.buf = r.buf[n:]
	return part
}

func (r *reader) readUint64() uint64 {
	if b := r.readN(8); b != nil {
		return binary.LittleEndian.Uint64(b)
	}
	return 0
}

func (r *reader) readBytes() []byte { return r.readN(int(r.readUint64())) }

// readObservation reads the name and the observed state of one directory entry.
func (r *reader) readObservation() (name []byte, l host.Look) {
	head := r.readN(4)
	if r.isCorrupt {
		return nil, l
	}
	name = r.readN(int(head[0]) | int(head[1])<<8)
	l.Is, l.Read = host.Sight(head[2]), host.Reading(head[3])
	if l.Is == host.SawOther || l.Is == host.SawDir {
		l.Stat = r.readStat()
	}
	if l.Is == host.SawDir {
		l.Attrs, l.Names = r.readUint64(), r.readUint64()
	}
	if l.Read&host.ReadContent != 0 {
		copy(l.Content[:], r.readN(len(l.Content)))
	}
	return name, l
}

func (r *reader) readStat() (s host.Stat) {
	s.Dev, s.Ino, s.Size, s.Mtime, s.Ctime = r.readUint64(), r.readUint64(), r.readUint64(), int64(r.readUint64()), int64(r.readUint64())
	s.Mode = uint32(r.readUint64())
	ids := r.readUint64()
	s.UID, s.GID = uint32(ids>>32), uint32(ids)
	return s
}

// areInputsUnchanged reports whether the files that the scroll was loaded from are unchanged.
func (r *reader) areInputsUnchanged() bool {
	for range r.readUint64() {
		path, was := r.readBytes(), r.readN(2*statLen)
		if r.isCorrupt {
			return false
		}
		is, err := statInput(string(path))
		if err != nil || !bytes.Equal(appendStat(appendStat(nil, is[0]), is[1]), was) {
			return false
		}
	}
	return !r.isCorrupt
}

// isHostUnchanged reports whether all paths that the plan read are unchanged. It checks them in parallel.
func (r *reader) isHostUnchanged(h *host.Host) bool {
	type part struct {
		dir  string
		rest []byte
	}
	var parts []part
	for len(r.buf) > 0 {
		parts = append(parts, part{string(r.readBytes()), r.readBytes()})
	}
	if r.isCorrupt {
		return false
	}
	var at atomic.Int64
	var changed atomic.Bool
	worker := func() {
		for !changed.Load() {
			i := int(at.Add(1)) - 1
			if i >= len(parts) {
				return
			}
			if !isDirUnchanged(h, parts[i].dir, &reader{buf: parts[i].rest}) {
				changed.Store(true)
			}
		}
	}
	var wait sync.WaitGroup
	for range min(runtime.GOMAXPROCS(0), len(parts)) - 1 {
		wait.Go(worker)
	}
	worker()
	wait.Wait()
	return !changed.Load()
}

// isDirUnchanged reports whether the entries of dir that r lists are unchanged.
func isDirUnchanged(h *host.Host, dir string, r *reader) bool {
	fd, err := h.OpenDir(dir)
	if err != nil && !host.NoDir(err) {
		return false
	}
	if err == nil {
		defer unix.Close(fd)
	}
	none := err != nil
	for len(r.buf) > 0 {
		name, was := r.readObservation()
		if r.isCorrupt {
			return false
		}
		if none {
			if was.Is != host.SawNothing && was.Is != host.SawNoDir {
				return false
			}
			continue
		}
		is, err := h.LookAgain(fd, dir, string(name), was)
		typeChanged := is.Is != was.Is && (was.Is != host.SawNoDir || is.Is == host.SawDir)
		if err != nil || typeChanged {
			return false
		}
		if was.Is == host.SawNothing || was.Is == host.SawNoDir {
			continue
		}
		if is.Stat != was.Stat || is.Attrs != was.Attrs || is.Names != was.Names {
			return false
		}
	}
	return !r.isCorrupt
}
