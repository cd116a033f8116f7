package git

import (
	"context"
	"crypto/sha1" //nolint:gosec // git's object ids
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/linux"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
)

// No function in this file follows a symlink: the checkout's owner could use one to redirect golem's reads and writes.

// observe returns a path's metadata and, for a file, its content.
func (r runner) observe(path string) (host.Node, error) {
	return r.w.Host.Observe(r.w.Dirs, path, host.MaxEditSize)
}

// read returns the text of a file; "" if there is none.
func (r runner) read(path string) (string, error) {
	n, err := r.observe(path)
	return string(n.Data), err
}

// exists reports whether anything is at a path.
func (r runner) exists(path string) (bool, error) {
	n, err := r.w.Lstat(path)
	return err == nil && n.Type != host.Absent, err
}

// relative returns a path relative to the checkout's root.
func (r runner) relative(path string) string { return strings.TrimPrefix(path, r.dir+"/") }

// holds reports whether a path's content, after the changes planned so far, has the git object id of the given entry.
func (r runner) holds(path string, want entry) (bool, error) {
	n, err := r.w.Look(path)
	if err != nil || !want.isFile() || n.Type != want.nodeType() {
		return false, err
	}
	var content io.ReadCloser
	switch {
	case n.Type == host.Link:
		content, n.Size = io.NopCloser(strings.NewReader(string(n.Target))), int64(len(n.Target))
	case n.Data != nil || n.Blob != "" || n.Local != "" || n.Src != nil:
		content, err = replace.Open(n, r.w.Blobs)
	default:
		content, err = r.w.Host.OpenAt(path)
	}
	if err != nil {
		return false, err
	}
	defer content.Close()
	sum := sha1.New() //nolint:gosec // git's object ids
	if len(want.id) == 2*sha256.Size {
		sum = sha256.New()
	}
	_, err = io.Copy(sum, io.MultiReader(strings.NewReader(fmt.Sprintf("blob %d\x00", n.Size)), content))
	return hex.EncodeToString(sum.Sum(nil)) == want.id, host.Wrap(err, "read", path)
}

// An editor changes a checkout, and backs up the local files that it overwrites or removes.
type editor struct {
	runner
	journal
}

// A journal is where an editor stores its backups.
type journal struct {
	store port.Store
	keep  replace.Keeper
}

// write replaces a file of the repository, durably. Only the checkout's owner may read a new one.
func (e editor) write(ctx context.Context, path, text string) error {
	return e.put(ctx, path, func(s *replace.Replacement) {
		s.Write([]byte(text), e.user().UID, e.user().GID)
		s.Known = s.From.Hash // needs no backup: the journal and markerFile record git's state
	})
}

// put replaces a path in the checkout through replace.Batch.Put. The callback sets the path's new state.
func (e editor) put(ctx context.Context, path string, decide func(*replace.Replacement)) error {
	defer e.w.Forget()
	b := replace.NewBatch(e.w.Host, e.w.Blobs, e.keep, 1)
	defer b.Close()
	return b.Put(ctx, path, replace.TempNameAfter(path), decide)
}

// change opens a path's parent directory, and passes its descriptor and the path's base name to the callback.
func (e editor) change(verb, path string, do func(dirfd int, name string) error) error {
	defer e.w.Forget()
	if err := e.w.Host.MayChange(verb, path); err != nil {
		return err
	}
	dir, name := host.Split(path)
	fd, err := e.w.Host.OpenDir(dir)
	if err != nil {
		return host.Wrap(err, "open", dir)
	}
	defer unix.Close(fd)
	return host.Wrap(do(fd, name), verb, path)
}

// removeAll removes a path with everything below it.
func (e editor) removeAll(path string) error {
	if there, err := e.exists(path); !there {
		return err
	}
	return e.change("remove", path, func(fd int, name string) error { return replace.WithoutPath(os.RemoveAll(host.ProcPath(fd, name))) })
}

// removeEmpty removes a directory if it is empty.
func (e editor) removeEmpty(path string) error {
	if n, err := e.w.Lstat(path); err != nil || n.Type != host.Dir {
		return err
	}
	defer e.w.Forget()
	return host.Remove(e.w.Dirs, path)
}

// mkdir makes a directory for the user that runs git. It inherits from its parent like any other directory.
func (e editor) mkdir(path string) error {
	return e.change("mkdir", path, func(dirfd int, name string) error {
		if err := unix.Mkdirat(dirfd, name, host.DefaultDirMode); err != nil {
			return err
		}
		fd, err := unix.Openat(dirfd, name, unix.O_DIRECTORY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
		if err != nil {
			return err
		}
		defer unix.Close(fd)
		var st unix.Stat_t
		if err := unix.Fstat(fd, &st); err != nil {
			return err
		}
		if err := unix.Fchmod(fd, uint32(st.Mode)&unix.S_ISGID|host.DefaultDirMode); err != nil || e.as == nil {
			return err
		}
		if st.Mode&unix.S_ISGID != 0 {
			return unix.Fchown(fd, e.as.UID, host.Any)
		}
		return unix.Fchown(fd, e.as.UID, e.as.GID)
	})
}

// rename renames a path. The destination must not exist.
func (e editor) rename(from, to string) error {
	dir, old := host.Split(from)
	source, err := e.w.Host.OpenDir(dir)
	if err != nil {
		return host.Wrap(err, "open", dir)
	}
	defer unix.Close(source)
	return e.change("rename", to, func(fd int, name string) error {
		err := linux.Renameat2(source, old, fd, name, linux.RENAME_NOREPLACE)
		if errors.Is(err, unix.EINVAL) || errors.Is(err, unix.ENOSYS) { // the file system lacks the flag
			return unix.Renameat(source, old, fd, name)
		}
		return err
	})
}

// sync flushes the file system that contains dir to disk.
func (e editor) sync(dir string) error {
	if err := e.w.Host.MayChange("sync", dir); err != nil {
		return err
	}
	fd, err := e.w.Host.OpenDir(dir)
	if err != nil {
		return host.Wrap(err, "open", dir)
	}
	defer unix.Close(fd)
	return host.Wrap(linux.Syncfs(fd), "sync the file system of", dir)
}
