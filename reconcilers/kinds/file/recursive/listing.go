package recursive

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// An attr identifies one attribute of a path: its owner, group or mode.
type attr int

const (
	uid attr = iota
	gid
	mode
	attrCount
)

// A meta holds a path's owner, group and mode. A regular file's setuid and setgid bits are tracked separately, as
// privileges.
type meta [attrCount]int

func (m meta) sameOwner(other meta) bool { return m[uid] == other[uid] && m[gid] == other[gid] }

// An attrSet has a bit for each attr.
type attrSet uint8

const allAttrs attrSet = 1<<attrCount - 1

func (s attrSet) has(a attr) bool { return s&(1<<a) != 0 }

// A fileType is a type letter as in find(1). The values are stored in journals.
type fileType byte

const (
	regular   fileType = 'f'
	directory fileType = 'd'
	symlink   fileType = 'l'
	pipe      fileType = 'p' // or a socket
	device    fileType = 'c'
)

// An inode identifies a file by its inode number and its birth time, since numbers are reused. born is 0 if the file
// system has no birth times.
type inode struct{ number, born int64 }

// setID are the setuid and setgid bits.
const setID = 0o6000

// privileges are a file's setuid and setgid bits and capabilities, which chown(2) clears. They are only valid for the
// recorded content and owner.
type privileges struct {
	Bits         int    `json:"bits,omitempty"`
	Capabilities []byte `json:"capabilities,omitempty"`
	UID          int    `json:"uid"`
	GID          int    `json:"gid"`
	Hash         string `json:"sha256"`
}

func (p *privileges) ownedAs(m meta) bool { return p.UID == m[uid] && p.GID == m[gid] }

// An entry holds one path's owner, group and mode before (from) and after (to) a change. In the directory's journal
// record, from has the values from before golem's first change.
type entry struct {
	path     string
	inode    inode
	from, to meta
	// lost and gained are the privileges that the change clears and restores; nil for none.
	lost, gained *privileges
	links        uint32
	typ          fileType
	// attrs selects which of owner, group and mode this entry has values for.
	attrs attrSet
}

func (e entry) reversed() entry {
	e.from, e.to, e.lost, e.gained = e.to, e.from, e.gained, e.lost
	return e
}

// A listing encodes entries compactly for the journal, since there may be millions. It is a gzip stream in which each
// entry is a row of varints, the suffix in which its path differs from the previous path, and any privileges as JSON.
// This stored format must not change.
type listing struct {
	data  bytes.Buffer
	zip   *gzip.Writer
	last  string
	row   []byte
	count int
}

// rowLength is how many varints an entry begins with.
const rowLength = 14

func (l *listing) add(e *entry) {
	if l.zip == nil {
		l.zip, _ = gzip.NewWriterLevel(&l.data, gzip.BestSpeed) // fails only for an unknown level
	}
	shared := 0
	for shared < min(len(l.last), len(e.path)) && l.last[shared] == e.path[shared] {
		shared++
	}
	var extra []byte
	if e.lost != nil || e.gained != nil {
		extra = host.Encode([2]*privileges{e.lost, e.gained})
	}
	l.row = l.row[:0]
	for _, n := range [rowLength]int64{
		int64(shared), int64(len(e.path) - shared), int64(len(extra)), int64(e.typ), int64(e.attrs), int64(e.links), e.inode.number, e.inode.born,
		int64(e.from[uid]), int64(e.from[gid]), int64(e.from[mode]), int64(e.to[uid]), int64(e.to[gid]), int64(e.to[mode]),
	} {
		l.row = binary.AppendVarint(l.row, n)
	}
	l.row = append(append(l.row, e.path[shared:]...), extra...)
	_, _ = l.zip.Write(l.row) // writing to a bytes.Buffer cannot fail
	l.last, l.count = e.path, l.count+1
}

// finish returns the encoded listing as a file node, or the zero node if there are no entries.
func (l *listing) finish() host.Node {
	if l.zip == nil {
		return host.Node{}
	}
	_ = l.zip.Close() // writing to a bytes.Buffer cannot fail
	return host.FileNode(l.data.Bytes())
}

// eachEntry calls visit for each entry of a listing. It decodes data, or the journal's blob if data is nil.
func eachEntry(w *port.World, s stored, data []byte, visit func(entry) error) error {
	if s.Blob == "" {
		return nil
	}
	var src io.Reader = bytes.NewReader(data)
	if data == nil {
		blob, _, err := w.Blobs.OpenBlob(s.Blob)
		if err != nil {
			return fmt.Errorf("read the list of paths: %w", err)
		}
		defer blob.Close()
		src = blob
	}
	zip, err := gzip.NewReader(src)
	if err != nil {
		return fmt.Errorf("read the list of paths: %w", err)
	}
	var e entry
	for r := bufio.NewReader(zip); ; {
		if _, err := r.Peek(1); errors.Is(err, io.EOF) {
			return nil
		}
		if e, err = readEntry(r, e.path); err != nil {
			return fmt.Errorf("read the list of paths: %w", err)
		}
		if err := visit(e.movedTo(w, string(s.Root))); err != nil {
			return err
		}
	}
}

// movedTo returns the entry with its current path. root is the recursive directory's current location, which may have
// changed since the entry was saved.
func (e entry) movedTo(w *port.World, root string) entry {
	for _, m := range w.MovedDirs {
		if !host.Beneath(e.path, root) {
			e.path = m.Path(e.path)
		}
	}
	return e
}

func readEntry(r *bufio.Reader, last string) (e entry, err error) {
	var n [rowLength]int64
	for i := range n {
		if n[i], err = binary.ReadVarint(r); err != nil {
			return e, err
		}
	}
	const mostExtra = 1 << 16
	shared, own, extra := n[0], n[1], n[2]
	isSane := min(shared, own, extra) >= 0 && shared <= int64(len(last)) && max(own, extra) <= mostExtra
	if !isSane {
		return e, errors.New("it is damaged")
	}
	rest := make([]byte, own+extra)
	if _, err := io.ReadFull(r, rest); err != nil {
		return e, err
	}
	e = entry{
		path: last[:shared] + string(rest[:own]), typ: fileType(n[3]), attrs: attrSet(n[4]), links: uint32(n[5]), inode: inode{n[6], n[7]},
		from: meta{int(n[8]), int(n[9]), int(n[10])}, to: meta{int(n[11]), int(n[12]), int(n[13])},
	}
	if extra > 0 {
		var both [2]*privileges
		err = json.Unmarshal(rest[own:], &both)
		e.lost, e.gained = both[0], both[1]
	}
	return e, err
}

// An index is a list of paths with their old and new owners and modes, sorted by path.
type index []entry

func readIndex(w *port.World, s stored, data []byte) (index, error) {
	all := make(index, 0, s.Paths)
	err := eachEntry(w, s, data, func(e entry) error {
		all = append(all, e)
		return nil
	})
	all.sort()
	return all, err
}

func (x index) search(path string) (int, bool) {
	return slices.BinarySearchFunc(x, path, func(e entry, path string) int { return strings.Compare(e.path, path) })
}

// at returns the entry of a path; nil for none.
func (x index) at(path string) *entry {
	if i, ok := x.search(path); ok {
		return &x[i]
	}
	return nil
}

// beneath returns the entries inside a directory.
func (x index) beneath(dir string) index {
	from, _ := x.search(dir + "/")
	to, _ := x.search(dir + "0") // "0" follows "/" in ASCII, so this sorts after every path in dir
	return x[from:to]
}
