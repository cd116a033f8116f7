// Package files reads, copies and moves trees of data, for backups and checkpoints. Their owners can change them at any time,
// so all access goes through open directories, and follows no link but root's. Memory does not grow with the number of files.
//
//   - walk.go visits a tree, and mounts.go lets package links resolve a path without hanging on a dead network mount.
//   - owners.go gives restored files the numbers that their owners have on this host.
//   - place.go moves a restored tree into place, and present files aside. aside.go makes the directories for those.
//   - copy.go copies a tree. rename.go moves one entry, by a copy if it must.
package files

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
)

// An Entry is a name in an open directory.
type Entry struct {
	Dir  int
	Name string
	Path string
	Stat unix.Stat_t // zero if the entry does not exist
}

// At returns the entry for a path whose directory is open. A missing entry is no error.
func At(dir int, file string) (Entry, error) {
	e := Entry{Dir: dir, Name: path.Base(file), Path: file}
	err := unix.Fstatat(dir, e.Name, &e.Stat, unix.AT_SYMLINK_NOFOLLOW)
	if errors.Is(err, fs.ErrNotExist) {
		return e, nil
	}
	return e, host.Wrap(err, "read", file)
}

// With calls use with the entry for a path without links. It fails if the path's directory is missing.
func With(h *host.Host, file string, use func(Entry) error) error {
	dir, err := h.OpenDir(path.Dir(file))
	if err != nil {
		return host.Wrap(err, "open", path.Dir(file))
	}
	defer unix.Close(dir)
	e, err := At(dir, file)
	if err != nil {
		return err
	}
	return use(e)
}

func (e Entry) Exists() bool { return e.Stat.Mode != 0 }
func (e Entry) IsDir() bool  { return e.Stat.Mode&unix.S_IFMT == unix.S_IFDIR }
func (e Entry) IsFile() bool { return e.Stat.Mode&unix.S_IFMT == unix.S_IFREG }
func (e Entry) IsLink() bool { return e.Stat.Mode&unix.S_IFMT == unix.S_IFLNK }

// Counts reports whether the entry counts as a file of a backup. restic saves no sockets.
func (e Entry) Counts() bool { return !e.IsDir() && e.Stat.Mode&unix.S_IFMT != unix.S_IFSOCK }

// Size returns the size of a regular file, and 0 for all other types.
func (e Entry) Size() int64 {
	if !e.IsFile() {
		return 0
	}
	return e.Stat.Size
}

// Allocated returns the least room that a copy of the file needs: without its holes, and shared among its hard links.
func (e Entry) Allocated() int64 {
	const blockSize = 512
	return min(e.Size(), int64(e.Stat.Blocks)*blockSize) / max(1, int64(e.Stat.Nlink))
}

// Mode returns the permissions, with setuid, setgid and the sticky bit.
func (e Entry) Mode() uint32 { return uint32(e.Stat.Mode) & 0o7777 }

// Open opens the entry for reading. It fails on a link, and does not wait on a pipe.
func (e Entry) Open() (*os.File, error) {
	flags := unix.O_RDONLY | unix.O_NOFOLLOW | unix.O_NONBLOCK | unix.O_CLOEXEC
	if e.IsDir() {
		flags = unix.O_RDONLY | unix.O_NOFOLLOW | unix.O_DIRECTORY | unix.O_CLOEXEC
	}
	fd, err := unix.Openat(e.Dir, e.Name, flags, 0)
	if err != nil {
		return nil, host.Wrap(err, "open", e.Path)
	}
	return os.NewFile(uintptr(fd), e.Path), nil
}

func (e Entry) xattrs() host.LinkXattrs { return host.LinkXattrs{Path: host.ProcPath(e.Dir, e.Name)} }

// childOf is path.Join for a clean directory. Cleaning each path anew would make a deep tree slow.
func childOf(dir, name string) string { return strings.TrimSuffix(dir, "/") + "/" + name }

// eachName calls visit for each name in an open directory.
func eachName(dir *os.File, visit func(name string) error) error {
	for {
		names, err := dir.Readdirnames(1024)
		for _, name := range names {
			if err := visit(name); err != nil {
				return err
			}
		}
		if errors.Is(err, io.EOF) || errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// A Walker visits a tree, each directory before its contents. It passes over entries that vanish meanwhile.
type Walker struct {
	// Skips, if set, is asked before any system call on a path.
	Skips func(path string) bool
	// Visit may return fs.SkipDir for a directory. Any other error ends the walk.
	Visit func(Entry) error
	// Unreadable, if set, receives the errors of single entries, and the walk goes on.
	Unreadable func(error)
}

// Walk visits a path without links, and everything below it. A missing path is no error.
func (w Walker) Walk(h *host.Host, top string) error {
	dir, err := h.OpenDir(path.Dir(top))
	if err != nil {
		return w.tolerate(host.Wrap(err, "open", path.Dir(top)))
	}
	defer unix.Close(dir)
	return w.WalkAt(dir, top)
}

// WalkAt is Walk for a path whose directory is open.
func (w Walker) WalkAt(parent int, file string) error {
	if w.Skips != nil && w.Skips(file) {
		return nil
	}
	e, err := At(parent, file)
	if err != nil || !e.Exists() {
		return w.tolerate(err)
	}
	err = w.Visit(e)
	if errors.Is(err, fs.SkipDir) {
		return nil
	}
	if err != nil || !e.IsDir() {
		return err
	}
	dir, err := e.Open()
	if err != nil {
		return w.tolerate(err)
	}
	defer dir.Close()
	var visitErr error
	err = eachName(dir, func(name string) error {
		visitErr = w.WalkAt(int(dir.Fd()), childOf(file, name))
		return visitErr
	})
	if visitErr != nil {
		return visitErr
	}
	return w.tolerate(err)
}

func (w Walker) tolerate(err error) error {
	if err == nil || host.NoDir(err) {
		return nil
	}
	if w.Unreadable == nil {
		return err
	}
	w.Unreadable(err)
	return nil
}

// HasFiles reports whether there is anything but directories and skipped paths at or below a path.
func HasFiles(h *host.Host, top string, skips func(path string) bool) (bool, error) {
	err := Walker{Skips: skips, Visit: func(e Entry) error {
		if e.Counts() {
			return fs.SkipAll
		}
		return nil
	}}.Walk(h, top)
	if errors.Is(err, fs.SkipAll) {
		return true, nil
	}
	return false, err
}
