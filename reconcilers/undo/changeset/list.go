package changeset

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
	"os"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/linux"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
)

// few is the maximum number of paths stored directly in a journal record. A longer list gets a separate blob, because
// records are read and written whole, often by code that does not need the paths.
const few = 100

// A List is the form in which a journal record stores a change set. Call Open before using Paths.
type List struct {
	Paths   []Path
	blobRef *blobRef
}

// A blobRef refers to the blobs of a List that is too long to store inline.
type blobRef struct {
	Stored
	Count int `json:"count"`
	// Removed is one blob with the contents of many deleted files, concatenated in list order. Those files have
	// Path.Packed set.
	Removed *Stored `json:"removed,omitempty"`
	// Needs lists all other blobs that the paths refer to, so that the journal does not delete them.
	Needs []Stored `json:"needs,omitempty"`
}

// A Stored refers to a blob in the journal.
type Stored struct {
	Blob string `json:"blob"`
}

// MarshalJSON encodes a short list as an array, and a long list as a reference to its blob.
func (l List) MarshalJSON() ([]byte, error) {
	if l.blobRef != nil {
		return json.Marshal(l.blobRef)
	}
	return json.Marshal(l.Paths)
}

// UnmarshalJSON decodes an array of paths or a reference to a blob.
func (l *List) UnmarshalJSON(src []byte) error {
	if src = bytes.TrimSpace(src); len(src) == 0 || src[0] != '{' {
		return json.Unmarshal(src, &l.Paths)
	}
	l.blobRef = &blobRef{}
	return json.Unmarshal(src, l.blobRef)
}

// Record builds a List for a journal record, storing a long list as a blob. The files' contents must already be stored.
func Record(store port.Store, paths []Path) (List, error) { return record(store, paths, nil) }

func record(store port.Store, paths []Path, removed *Stored) (List, error) {
	l := List{Paths: paths}
	if len(paths) <= few {
		return l, nil
	}
	l.blobRef = &blobRef{Count: len(paths), Removed: removed}
	known := map[string]bool{"": true}
	for i := range paths {
		for _, blob := range []string{paths[i].Before.Blob, paths[i].After.Blob} {
			if !known[blob] {
				known[blob], l.blobRef.Needs = true, append(l.blobRef.Needs, Stored{blob})
			}
		}
	}
	var err error
	if l.blobRef.Blob, err = store.Put(host.Encode(paths)); err != nil {
		return l, fmt.Errorf("keep the list of changed files: %w", err)
	}
	return l, nil
}

// Open loads Paths from the list's blob, if the list is not stored inline.
func (l *List) Open(blobs host.Blobs) error {
	if l.blobRef == nil || l.Paths != nil {
		return nil
	}
	src, size, err := blobs.OpenBlob(l.blobRef.Blob)
	var data []byte
	if err == nil {
		data = make([]byte, size)
		_, err = io.ReadFull(src, data)
		err = errors.Join(err, src.Close())
	}
	if sum := sha256.Sum256(data); err == nil && hex.EncodeToString(sum[:]) != l.blobRef.Blob {
		err = errors.New("its bytes are not those that were put")
	}
	if err == nil {
		l.Paths = make([]Path, 0, l.blobRef.Count)
		err = json.Unmarshal(data, &l.Paths)
	}
	if err != nil {
		return fmt.Errorf("read the list of changed files: %w", err)
	}
	var at int64
	for i := range l.Paths {
		if p := &l.Paths[i]; p.Packed && l.blobRef.Removed != nil {
			p.Before.Src = section(blobs, l.blobRef.Removed.Blob, at, p.Before.Size)
			at += p.Before.Size
		}
	}
	return nil
}

// section returns a function that opens size bytes of a blob, starting at the given offset.
func section(blobs host.Blobs, blob string, at, size int64) func() (io.ReadCloser, error) {
	return func() (io.ReadCloser, error) {
		src, _, err := blobs.OpenBlob(blob)
		if err != nil {
			return nil, err
		}
		if file, ok := src.(io.Seeker); ok {
			_, err = file.Seek(at, io.SeekStart)
		} else {
			_, err = io.CopyN(io.Discard, src, at)
		}
		if err != nil {
			return nil, errors.Join(err, src.Close())
		}
		return struct {
			io.Reader
			io.Closer
		}{io.LimitReader(src, size), src}, nil
	}
}

// KeepBack stores in the journal all content that the undo r removes or overwrites, and returns the List of r's paths.
func KeepBack(w *port.World, store port.Store, r *Return) (List, error) {
	var removed *Stored
	if len(r.Paths) > few {
		p := &packer{dirs: w.Host.NewDirs()}
		defer p.dirs.Close()
		others := map[host.Bytes]bool{} // files shown to the user as backups; each needs its own blob
		for i := range r.Foreign {
			others[r.Foreign[i].Path] = true
		}
		for i := range r.Paths {
			one := &r.Paths[i]
			isRemovedFile := one.Before.Type == host.File && one.After.Type == host.Absent
			if isRemovedFile && one.Before.Size <= host.MaxEditSize && !others[one.Path] {
				one.Packed = true
				p.paths = append(p.paths, one)
				r.Know(*one)
			}
		}
		if len(p.paths) > 0 {
			blob, err := store.PutStream(p)
			if err != nil {
				return List{}, fmt.Errorf("keep what goes: %w", err)
			}
			removed = &Stored{blob}
		}
	}
	if err := Keep(w, store, r.Paths); err != nil {
		return List{}, err
	}
	return record(store, r.Paths, removed)
}

// A packer reads the bytes of many files, one after another.
type packer struct {
	dirs  *host.Dirs
	paths []*Path // the files that remain to be read
	file  int
	open  bool
	hash  hash.Hash
}

// Read implements io.Reader. It fails if a file has changed since it was hashed.
func (p *packer) Read(buf []byte) (int, error) {
	for len(p.paths) > 0 {
		at := string(p.paths[0].Path)
		if !p.open {
			dir, name := host.Split(at)
			fd, err := p.dirs.Fd(dir)
			if err == nil {
				p.file, err = unix.Openat(fd, name, unix.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
			}
			if err != nil {
				return 0, host.Wrap(err, "open", at)
			}
			p.open, p.hash = true, sha256.New()
		}
		n, err := unix.Read(p.file, buf)
		if errors.Is(err, unix.EINTR) {
			continue
		}
		if n > 0 {
			p.hash.Write(buf[:n])
			return n, nil
		}
		p.open = false
		if err = errors.Join(err, unix.Close(p.file)); err != nil {
			return 0, host.Wrap(err, "read", at)
		}
		if hex.EncodeToString(p.hash.Sum(nil)) != p.paths[0].Before.Hash {
			return 0, fmt.Errorf("read %s: %w", host.Quoted(at), replace.ErrMoved)
		}
		p.paths = p.paths[1:]
	}
	return 0, io.EOF
}

// fileOf copies a node's content into an anonymous in-memory file.
func fileOf(n host.Node) (*os.File, error) {
	src, err := n.Src()
	if err != nil {
		return nil, err
	}
	defer src.Close()
	fd, err := linux.MemfdCreate("original", linux.MFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("make a file in memory: %w", err)
	}
	f := os.NewFile(uintptr(fd), "original")
	if _, err = io.Copy(f, src); err == nil {
		_, err = f.Seek(0, io.SeekStart)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}
