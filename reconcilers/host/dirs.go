package host

import (
	"errors"
	"fmt"
	"os"
	"sync"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host/linux"
)

// Dirs caches open directories, so that many files in one directory need only one path lookup.
// Create it with NewDirs, and close it after use.
type Dirs struct {
	// Devs maps the device number of each file system visited to one of its directories.
	Devs map[uint64]string

	h    *Host
	open map[string]int
	none map[string]error // the errors for missing directories; valid while h.ChangeCount() equals the next field
	at   int64
}

// maxOpenDirs limits the descriptors that one Dirs keeps open. A run uses about ten Dirs, which together must stay well
// below the limit on open files (ulimit -n).
var maxOpenDirs = sync.OnceValue(func() int {
	const most, least, share = 64, 4, 16
	var may unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &may) != nil {
		return most
	}
	return max(least, int(min(most, may.Cur/share)))
})

// NewDirs returns an empty Dirs.
func (h *Host) NewDirs() *Dirs {
	return &Dirs{h: h, open: map[string]int{}, none: map[string]error{}, Devs: map[uint64]string{}}
}

// Find is like Fd, but also caches that a directory is missing, until golem changes the host or Close is called.
// Use it only for reading.
func (d *Dirs) Find(path string) (int, error) {
	if now := d.h.changes.Load(); now != d.at {
		clear(d.none)
		d.at = now
	}
	if err := d.none[path]; err != nil {
		return -1, err
	}
	fd, err := d.Fd(path)
	if NoDir(err) {
		d.none[path] = err
	}
	return fd, err
}

// Fd returns a descriptor of a directory. It is valid until the next call of Fd, Drop or Close.
// Fd follows no symbolic links: a link anywhere in the path results in ELOOP.
func (d *Dirs) Fd(path string) (int, error) {
	if fd, ok := d.open[path]; ok {
		return fd, nil
	}
	if len(d.open) >= maxOpenDirs() {
		d.Close()
	}
	fd, err := d.h.OpenDir(path)
	if err != nil {
		return -1, err
	}
	d.open[path] = fd
	var st unix.Stat_t
	if unix.Fstat(fd, &st) == nil {
		d.Devs[uint64(st.Dev)] = path
	}
	return fd, nil
}

// Drop closes a directory and all directories below it. Call it before removing or renaming the directory.
func (d *Dirs) Drop(path string) {
	for p, fd := range d.open {
		if p == path || Beneath(p, path) {
			unix.Close(fd)
			delete(d.open, p)
		}
	}
}

// Close closes all directories. The Dirs can be used again.
func (d *Dirs) Close() {
	d.Drop("/")
	clear(d.none)
}

// NoDir reports whether err means that the path is missing or is not a directory.
func NoDir(err error) bool {
	return errors.Is(err, unix.ENOENT) || errors.Is(err, unix.ENOTDIR) || errors.Is(err, unix.ELOOP)
}

// OpenDir opens a directory. It fails if any component of the path is a symlink.
func (h *Host) OpenDir(path string) (int, error) {
	rel := Relative(path)
	for _, access := range []uint64{unix.O_RDONLY, linux.O_PATH} {
		fd, err := linux.Openat2(h.Rootfd, rel, &linux.OpenHow{
			Flags:   access | unix.O_DIRECTORY | unix.O_CLOEXEC,
			Resolve: linux.RESOLVE_NO_SYMLINKS | linux.RESOLVE_BENEATH,
		})
		switch {
		case err == nil:
			return fd, nil
		case errors.Is(err, unix.ENOSYS), errors.Is(err, unix.EPERM):
			return h.walkDir(rel)
		case errors.Is(err, unix.EACCES) && access == unix.O_RDONLY:
			continue // a directory that may be entered but not listed
		default:
			return -1, err
		}
	}
	return -1, unix.EACCES
}

// walkDir is OpenDir for kernels and sandboxes without openat2(2).
func (h *Host) walkDir(rel string) (int, error) {
	fd, err := unix.Dup(h.Rootfd)
	if err != nil {
		return -1, err
	}
	for _, name := range Elements(rel) {
		next, err := unix.Openat(fd, name, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
		if errors.Is(err, unix.EACCES) {
			next, err = unix.Openat(fd, name, linux.O_PATH|unix.O_DIRECTORY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
		}
		unix.Close(fd)
		if err != nil {
			return -1, err
		}
		fd = next
	}
	return fd, nil
}

// OpenAt opens a file for reading. It fails if any component of the path is a symlink.
func (h *Host) OpenAt(p string) (*os.File, error) {
	dir, name := Split(p)
	d := h.NewDirs()
	defer d.Close()
	fd, err := d.Fd(dir)
	if err != nil {
		h.Trace.Saw(p, nil, err)
		return nil, fmt.Errorf("open %s: %w", Quoted(p), err)
	}
	h.Trace.look(fd, name, p)
	f, err := unix.Openat(fd, name, unix.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", Quoted(p), err)
	}
	return os.NewFile(uintptr(f), name), nil
}

// ReadDir lists the names in a directory, whose path must have no symlinks. A missing directory gives an empty list.
func (h *Host) ReadDir(p string) ([]string, error) {
	fd, err := h.OpenDir(p)
	if errors.Is(err, unix.ENOENT) || errors.Is(err, unix.ENOTDIR) {
		h.Trace.noDir(p)
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", Quoted(p), err)
	}
	f := os.NewFile(uintptr(fd), p)
	defer f.Close()
	names, err := f.Readdirnames(-1)
	if err != nil {
		return nil, fmt.Errorf("list %s: %w", Quoted(p), err)
	}
	h.Trace.listed(int(f.Fd()), p, names)
	return names, nil
}
