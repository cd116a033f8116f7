//go:build amd64 || arm64

package watch

import (
	"bytes"
	"encoding/binary"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
)

// A notification is a system call that is blocked until the listener answers (struct seccomp_notif).
type notification struct {
	id                   uint64
	pid, flags, nr, arch uint32
	ip                   uint64
	args                 [6]uint64
}

// A target is a path that a system call is about to change.
type target struct {
	path string
	// newFile is true if the call creates the path as anything but a directory.
	newFile bool
}

// targets returns the paths that a call will change. It leaves out calls that cannot succeed.
func (r *recorder) targets(n *notification) ([]target, error) {
	c, p := calls()[n.nr], process(n.pid)
	flags, err := n.flagsOf(c)
	if err != nil {
		return nil, err
	}
	switch {
	case c.effect == opens && (flags&writeFlags == 0 || flags&unix.O_TMPFILE == unix.O_TMPFILE):
		return nil, nil
	case c.effect == opens && flags&unix.O_CREAT != 0 && flags&unix.O_EXCL != 0:
		c.effect, c.follows = creates, false
	case c.effect == opens && flags&unix.O_NOFOLLOW != 0, c.effect == alters && flags&unix.AT_SYMLINK_NOFOLLOW != 0:
		c.follows = false
	case c.effect == unlinks && flags&unix.AT_REMOVEDIR != 0:
		c.effect = removesDir
	}
	name, err := n.nameOf(c)
	isSkipped := c.effect != renames && r.isTemporary(name)
	lacksName := c.effect != alters && name == ""
	if err != nil || isSkipped || lacksName {
		return nil, err
	}
	full, err := p.resolve(n.dirOf(c), name, c.follows)
	if err != nil || full == "" {
		return nil, err
	}
	if c.effect == renames {
		return r.renamed(n, c, full, flags&unix.RENAME_EXCHANGE != 0)
	}
	if c.effect == links {
		if err := r.rememberLink(n, c, flags&unix.AT_SYMLINK_FOLLOW != 0); err != nil {
			return nil, err
		}
	}
	if c.effect == opens && host.Beneath(full, ParameterDir) {
		return nil, r.parameter(full)
	}
	at, ok := r.inside(full)
	if !ok && len(r.linked) == 0 {
		return nil, nil
	}
	st, err := os.Lstat(full)
	if ok && err != nil && !host.NoDir(err) {
		return nil, err
	}
	if !c.changes(full, st, flags) {
		return nil, nil
	}
	var all []target
	if ok {
		all = append(all, target{at, st == nil && c.effect != makesDir})
	}
	if st != nil && (c.effect == opens || c.effect == alters) {
		all = append(all, r.olderNames(st)...)
	}
	return all, nil
}

// changes reports whether the call can change the path full. st is the path's metadata, or nil if it does not exist.
func (c call) changes(full string, st fs.FileInfo, flags uint64) bool {
	switch c.effect {
	case opens:
		if st == nil {
			return flags&unix.O_CREAT != 0
		}
		return st.Mode().IsRegular()
	case creates, makesDir, links, binds:
		return st == nil
	case unlinks:
		return st != nil && !st.IsDir()
	case removesDir:
		return st != nil && st.IsDir() && isEmpty(full)
	}
	return st != nil
}

// renamed returns the old and new path of a rename. For a directory, it also returns all paths below both.
func (r *recorder) renamed(n *notification, c call, from string, exchange bool) ([]target, error) {
	c.name++
	if c.dir != none {
		c.dir, c.name = c.dir+2, c.name+1
	}
	name, err := n.nameOf(c)
	if err != nil || name == "" {
		return nil, err
	}
	to, err := process(n.pid).resolve(n.dirOf(c), name, false)
	if err != nil || to == "" {
		return nil, err
	}
	all, err := r.moved(from, to)
	if err == nil && exchange {
		var back []target
		back, err = r.moved(to, from)
		all = append(all, back...)
	}
	return all, err
}

func (r *recorder) moved(from, to string) (all []target, err error) {
	_, watchesFrom := r.inside(from)
	if _, watchesTo := r.inside(to); !watchesFrom && !watchesTo {
		return nil, nil
	}
	err = filepath.WalkDir(from, func(old string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if at, ok := r.inside(old); ok && watchesFrom {
			all = append(all, target{path: at})
		}
		next := to + old[len(from):]
		if at, ok := r.inside(next); ok && !r.isTemporary(to) {
			_, missing := os.Lstat(next)
			all = append(all, target{at, missing != nil && !d.IsDir()})
		}
		return nil
	})
	if host.NoDir(err) {
		err = nil
	}
	return all, err
}

// originals logs the current state of the paths that process p is about to change, and syncs the log.
func (r *recorder) originals(p process, targets []target, writers *writers) error {
	author := sync.OnceValue(func() string {
		if r.Author == "" {
			return ""
		}
		return p.inherited(r.Author, process(r.PID))
	})
	for _, t := range targets {
		if r.isPlainWork(t.path, t.newFile, author) {
			continue
		}
		_, seen := r.authors[t.path]
		by := author()
		if by == "" && r.isHook(p) {
			by = HookAuthor
		}
		if err := r.original(t.path, by); err != nil {
			return err
		}
		if err := r.secureName(t.path, by); err != nil {
			return err
		}
		writers.add(t.path, p, seen)
	}
	return r.log.sync()
}

// isHook reports whether a process belongs to a hook of apt or dpkg. Results are cached by PID. The cache is small, so
// that an entry is evicted before the kernel reuses its PID.
func (r *recorder) isHook(p process) bool {
	const maxCached = 32
	if _, isCached := r.hooks[int(p)]; !isCached {
		if r.hooks == nil || len(r.hooks) >= maxCached {
			r.hooks = map[int]bool{}
		}
		r.hooks[int(p)] = p.isHook(process(r.PID))
	}
	return r.hooks[int(p)]
}

func (n *notification) flagsOf(c call) (uint64, error) {
	switch {
	case n.nr == unix.SYS_OPENAT2: // the flags are the first field of struct open_how
		var how [8]byte
		_, err := process(n.pid).read(n.args[c.flags], how[:])
		return binary.NativeEndian.Uint64(how[:]), err
	case c.flags != none:
		return uint64(uint32(n.args[c.flags])), nil
	case c.effect == opens:
		return unix.O_CREAT, nil
	}
	return 0, nil
}

func (n *notification) dirOf(c call) int32 {
	if c.dir == none {
		return unix.AT_FDCWD
	}
	return int32(n.args[c.dir])
}

func (n *notification) nameOf(c call) (string, error) {
	switch {
	case c.name == none:
		return "", nil
	case c.effect != binds:
		return process(n.pid).text(n.args[c.name])
	}
	var addr [unix.SizeofSockaddrUnix]byte
	size := min(int(uint32(n.args[c.name+1])), len(addr))
	if size <= 2 {
		return "", nil
	}
	if _, err := process(n.pid).read(n.args[c.name], addr[:size]); err != nil || binary.NativeEndian.Uint16(addr[:]) != unix.AF_UNIX {
		return "", err
	}
	name, _, _ := bytes.Cut(addr[2:], []byte{0})
	return string(name), nil
}
