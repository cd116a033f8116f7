// Package rootfs reads a live host's files as its programs do: through links, and without a cache. It is meant for checks,
// and treats an unreadable file as empty. Code that changes a host uses package host.
package rootfs

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"syscall"
)

// A Root is the path of the host's root directory.
type Root string

// Path returns the host's path p with the root directory as its prefix.
func (r Root) Path(p string) string { return path.Join(string(r), p) }

func (r Root) inside(name string) string { return path.Join("/", strings.TrimPrefix(name, string(r))) }

// Read returns the text of a regular file, up to 64 MiB, which is also the limit of an account file.
func (r Root) Read(p string) string { return r.Head(p, 64<<20) }

// Head returns the first bytes of a regular file. It opens no pipe or device.
func (r Root) Head(p string, most int64) string {
	info, err := os.Stat(r.Path(p))
	if err != nil || !info.Mode().IsRegular() {
		return ""
	}
	fd, err := syscall.Open(r.Path(p), syscall.O_RDONLY|syscall.O_CLOEXEC, 0) // os.Open makes five more calls for each file
	if err != nil {
		return ""
	}
	f := os.NewFile(uintptr(fd), p)
	defer f.Close()
	text := bytes.NewBuffer(make([]byte, 0, min(most, info.Size())+bytes.MinRead))
	if _, err := text.ReadFrom(io.LimitReader(f, most)); err != nil {
		return ""
	}
	return text.String()
}

// List returns a directory's entries, sorted.
func (r Root) List(dir string) []fs.DirEntry {
	entries, _ := os.ReadDir(r.Path(dir)) // an unreadable directory counts as empty
	return entries
}

// Glob returns the paths that match a pattern, sorted.
func (r Root) Glob(pattern string) []string {
	found, _ := filepath.Glob(r.Path(pattern)) // a bad pattern matches nothing
	for i := range found {
		found[i] = r.inside(found[i])
	}
	return found
}

// Link returns the absolute target of the symbolic link p, or "" if p is not a link.
func (r Root) Link(p string) string {
	target, err := os.Readlink(r.Path(p))
	if err != nil || path.IsAbs(target) {
		return target
	}
	return path.Join(path.Dir(p), target)
}

// Real resolves the symbolic links in p. It returns p unchanged if that fails.
func (r Root) Real(p string) string {
	name, err := filepath.EvalSymlinks(r.Path(p))
	if err != nil {
		return p
	}
	return r.inside(name)
}

// Lacks reports whether a path is known not to exist, after following links. It returns false on a permission error.
func (r Root) Lacks(p string) bool {
	_, err := os.Stat(r.Path(p))
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) || errors.Is(err, syscall.ELOOP)
}

// Program returns the path of a program in the system's directories; "" if there is none.
func (r Root) Program(name string) string {
	for _, dir := range []string{"/usr/local/sbin/", "/usr/local/bin/", "/usr/sbin/", "/usr/bin/", "/sbin/", "/bin/"} {
		if !r.Lacks(dir + name) {
			return dir + name
		}
	}
	return ""
}
