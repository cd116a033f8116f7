//go:build amd64 || arm64

package watch

import (
	"io/fs"
	"os"
	"slices"
	"syscall"

	"golem/reconcilers/host"
)

// rememberLink remembers the existing path to which a system call adds a hard link. The file's content is only saved
// if it is about to change later, because installers often link whole trees from a cache without changing them.
func (r *recorder) rememberLink(n *notification, c call, follow bool) error {
	c.name--
	if c.dir != none {
		c.dir, c.name = c.dir-2, c.name-1
	}
	name, err := n.nameOf(c)
	if err != nil || name == "" { // an unnamed file is linked by its descriptor
		return err
	}
	full, err := process(n.pid).resolve(n.dirOf(c), name, follow)
	at, ok := r.inside(full)
	if err != nil || !ok {
		return err
	}
	st, err := os.Lstat(full)
	if host.NoDir(err) {
		return nil
	}
	if err == nil && !slices.Contains(r.linked[inode(st)], at) {
		r.linked[inode(st)] = append(r.linked[inode(st)], at)
	}
	return err
}

// olderNames returns the existing paths that the command hard-linked to file, and that therefore change with it.
func (r *recorder) olderNames(file fs.FileInfo) (all []target) {
	for _, at := range r.linked[inode(file)] {
		if st, err := os.Lstat(r.outside(at)); err == nil && os.SameFile(st, file) {
			all = append(all, target{path: at})
		}
	}
	return all
}

func inode(st fs.FileInfo) uint64 {
	if sys, ok := st.Sys().(*syscall.Stat_t); ok {
		return sys.Ino
	}
	return 0
}
