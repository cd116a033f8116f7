package scrolls

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"sort"
	"sync"
	"syscall"
)

// Content is the open content of a path in Glyph.Files.
type Content struct {
	*io.SectionReader
	io.Closer
}

// OpenContent opens a path from Glyph.Files. The content of a directory is an uncompressed tar (see Attr.Directory).
// The path may have changed since the load, so the caller must verify the hash.
func OpenContent(path string) (*Content, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	st, err := f.Stat()
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	if !st.IsDir() {
		return &Content{io.NewSectionReader(f, 0, st.Size()), f}, nil
	}
	if err := f.Close(); err != nil {
		return nil, err
	}
	d, err := listDirectory(path, func(string) {})
	if err != nil {
		return nil, err
	}
	return d.content(), nil
}

const (
	tarBlockSize = 512
	// maxDirectoryEntries keeps a wrong path like "/" from hashing a whole disk.
	maxDirectoryEntries = 100_000
)

// A directoryTar presents a directory as a tar. It keeps the headers in memory and reads the files on demand, so no
// temporary copy is needed. Content ids depend on its exact bytes: the format must not change.
type directoryTar struct {
	root    string
	entries []tarEntry
	size    int64

	mu        sync.Mutex
	openEntry *tarEntry // the entry that was read last
	openFile  *os.File  // the file of openEntry
}

// A tarEntry is one file, link or directory. Its header is followed by size bytes of the file, and then by zeros.
type tarEntry struct {
	name       string
	info       fs.FileInfo
	header     []byte
	size       int64
	start, end int64 // offsets in the tar
}

// listDirectory lists a directory, and returns its tar. It calls track with each path before it examines the path.
func listDirectory(root string, track func(string)) (*directoryTar, error) {
	d := &directoryTar{root: root}
	if err := d.add(".", track); err != nil {
		return nil, err
	}
	d.size += 2 * tarBlockSize // two blocks of zeros end a tar
	d.entries[len(d.entries)-1].end = d.size
	return d, nil
}

func (d *directoryTar) content() *Content { return &Content{io.NewSectionReader(d, 0, d.size), d} }

// pathOf returns the path of an entry. It does not clean the root, which may contain ".." after a link.
func (d *directoryTar) pathOf(name string) string { return d.root + "/" + name }

// add appends an entry, followed by its contents in name order if it is a directory.
func (d *directoryTar) add(name string, track func(string)) error {
	if len(d.entries) == maxDirectoryEntries {
		return fmt.Errorf("it holds more than %d files and directories", maxDirectoryEntries)
	}
	track(d.pathOf(name))
	info, err := os.Lstat(d.pathOf(name))
	if err != nil {
		return entryError(name, err)
	}
	header, err := d.headerOf(name, info)
	if err != nil {
		return err
	}
	var encoded bytes.Buffer
	if err := tar.NewWriter(&encoded).WriteHeader(header); err != nil {
		return entryError(name, err)
	}
	start := d.size
	d.size += int64(encoded.Len()) + (header.Size+tarBlockSize-1)/tarBlockSize*tarBlockSize
	d.entries = append(d.entries, tarEntry{name: name, info: info, header: encoded.Bytes(), size: header.Size, start: start, end: d.size})
	if !info.IsDir() {
		return nil
	}
	children, err := os.ReadDir(d.pathOf(name))
	if err != nil {
		return entryError(name, err)
	}
	for _, child := range children {
		if child.Name() == ".git" { // in a submodule or a worktree, it is a file
			continue
		}
		if err := d.add(path.Join(name, child.Name()), track); err != nil {
			return err
		}
	}
	return nil
}

// headerOf returns an entry's header. It omits the metadata that differs between two clones: times, owners, the setgid
// bit of directories, and write permission for the group and others, which depends on the umask.
func (d *directoryTar) headerOf(name string, info fs.FileInfo) (*tar.Header, error) {
	mode := info.Mode()
	h := &tar.Header{Format: tar.FormatGNU, Name: name, Mode: int64(mode.Perm() &^ 0o022)}
	switch mode.Type() {
	case 0:
		h.Typeflag, h.Size = tar.TypeReg, info.Size()
		if mode&fs.ModeSetuid != 0 {
			h.Mode |= syscall.S_ISUID
		}
		if mode&fs.ModeSetgid != 0 {
			h.Mode |= syscall.S_ISGID
		}
	case fs.ModeDir:
		h.Typeflag, h.Name = tar.TypeDir, name+"/"
	case fs.ModeSymlink:
		target, err := os.Readlink(d.pathOf(name))
		if err != nil {
			return nil, entryError(name, err)
		}
		h.Typeflag, h.Linkname, h.Mode = tar.TypeSymlink, target, 0o777
	default:
		return nil, fmt.Errorf("%q is a socket, a pipe or a device, which golem does not copy; move it out of the directory", name)
	}
	return h, nil
}

func entryError(name string, err error) error {
	return fmt.Errorf("read %q: %w", name, unwrapPathError(err))
}

// ReadAt implements io.ReaderAt.
func (d *directoryTar) ReadAt(p []byte, offset int64) (int, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for done := 0; done < len(p); {
		at := offset + int64(done)
		if at >= d.size {
			return done, io.EOF
		}
		e := &d.entries[sort.Search(len(d.entries), func(i int) bool { return d.entries[i].end > at })]
		part := p[done:][:min(int64(len(p)-done), e.end-at)]
		switch inFile := at - e.start - int64(len(e.header)); {
		case inFile < 0:
			part = part[:copy(part, e.header[at-e.start:])]
		case inFile < e.size:
			part = part[:min(int64(len(part)), e.size-inFile)]
			if err := d.readFile(e, part, inFile); err != nil {
				return done, entryError(e.name, err)
			}
		default:
			clear(part)
		}
		done += len(part)
	}
	return len(p), nil
}

var errChangedWhileRead = errors.New("it changed while golem read it; try again")

// readFile fills p from an entry's file, and leaves the file open for the next call.
func (d *directoryTar) readFile(e *tarEntry, p []byte, offset int64) error {
	if d.openEntry != e {
		if err := d.Close(); err != nil {
			return err
		}
		f, err := os.OpenFile(d.pathOf(e.name), os.O_RDONLY|syscall.O_NONBLOCK, 0) // a pipe may have replaced the file
		if err != nil {
			return err
		}
		d.openFile = f
		now, err := f.Stat()
		if err != nil {
			return err
		}
		if !os.SameFile(now, e.info) || now.Size() != e.size {
			return errChangedWhileRead
		}
		d.openEntry = e
	}
	_, err := d.openFile.ReadAt(p, offset)
	if errors.Is(err, io.EOF) {
		return errChangedWhileRead
	}
	return err
}

// Close closes the file that was read last.
func (d *directoryTar) Close() error {
	f := d.openFile
	if f == nil {
		return nil
	}
	d.openEntry, d.openFile = nil, nil
	return f.Close()
}

// isInside reports whether the absolute path file is below dir, once links are followed. The file need not exist.
func isInside(file, dir string) bool {
	resolved, err := filepath.EvalSymlinks(file)
	for err != nil && file != filepath.Dir(file) {
		file = filepath.Dir(file)
		resolved, err = filepath.EvalSymlinks(file)
	}
	if dir, err = filepath.EvalSymlinks(dir); err != nil {
		return false
	}
	rel, err := filepath.Rel(dir, resolved)
	return err == nil && filepath.IsLocal(rel)
}
