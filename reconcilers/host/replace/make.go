package replace

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/selinux"
)

// MakeParent creates a parent directory, unless it already exists.
func (b *Batch) MakeParent(up PathNode) error {
	fd, name, err := b.dirOf(up.Path)
	if err != nil {
		return err
	}
	if err := b.Host.MayChange("mkdir", up.Path); err != nil {
		return err
	}
	err = unix.Mkdirat(fd, name, 0o700)
	if errors.Is(err, unix.EEXIST) {
		return nil // an earlier replacement of this run made it
	}
	if err != nil {
		return fmt.Errorf("make directory %s: %w", host.Quoted(up.Path), err)
	}
	b.all = true
	if err := b.setMeta(fd, name, up.Path, up.Node); err != nil || !b.needsPolicyLabel(up.Node) {
		return err
	}
	return selinux.LabelNew(b.Host, up.Path) // at once, so that the directory's contents inherit the label
}

// beside runs the callback, which creates the new file, link or directory under its temporary name. If an earlier
// attempt left that name behind, beside removes the leftover and tries again.
func (b *Batch) beside(dirfd int, s *Replacement, create func() error) error {
	err := create()
	if errors.Is(err, unix.EEXIST) {
		b.discard(dirfd, s)
		err = create()
	}
	return err
}

// discard removes a failed replacement's temporary object. It ignores errors, because recovery and rollback try again.
func (b *Batch) discard(dirfd int, s *Replacement) {
	if b.Host.MayChange("unlink", s.Path) != nil {
		return
	}
	if unix.Unlinkat(dirfd, s.Temp, 0) != nil {
		_ = unix.Unlinkat(dirfd, s.Temp, unix.AT_REMOVEDIR)
	}
}

// makeFile creates the new file under its temporary name. The file has mode 0600 until its content is complete.
func (b *Batch) makeFile(dirfd int, s *Replacement) error {
	if err := b.Host.MayChange("create", s.Path); err != nil {
		return err
	}
	if s.Take != "" {
		if taken, err := b.take(dirfd, s); taken || err != nil {
			return err
		}
	}
	var fd int
	err := b.beside(dirfd, s, func() (err error) {
		fd, err = unix.Openat(dirfd, s.Temp, unix.O_WRONLY|unix.O_CREAT|unix.O_EXCL|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0o600)
		return err
	})
	if err != nil {
		return fmt.Errorf("create %s: %w", host.Quoted(s.Path), err)
	}
	defer unix.Close(fd)
	if s.To.Flags != host.Any && s.To.Flags != 0 {
		if err := host.SetFlags(fd, s.To.Flags); err != nil {
			return fmt.Errorf("%s: %w", host.Quoted(s.Path), err)
		}
	}
	if err := b.fill(fd, s.Path, s.To); err != nil {
		return err
	}
	dir, _ := host.Split(s.Path)
	is, known := b.owners[dir]
	if !known {
		if is, err = ownerOf(fd, s.Path); err != nil {
			return err
		}
		b.owners[dir] = is
	}
	if err := b.setFileMeta(fd, s.Path, is, s.To); err != nil {
		return err
	}
	if b.each {
		return b.syncFile(fd, s.Path)
	}
	return nil
}

func (b *Batch) makeLink(dirfd int, s *Replacement) error {
	if err := b.Host.MayChange("symlink", s.Path); err != nil {
		return err
	}
	err := b.beside(dirfd, s, func() error { return unix.Symlinkat(string(s.To.Target), dirfd, s.Temp) })
	if err != nil {
		return fmt.Errorf("make link %s: %w", host.Quoted(s.Path), err)
	}
	return b.setMeta(dirfd, s.Temp, s.Path, s.To)
}

func (b *Batch) makeDir(dirfd int, s *Replacement) error {
	if err := b.Host.MayChange("mkdir", s.Path); err != nil {
		return err
	}
	if s.Way() == wayMake {
		// Create a new directory under its final name, because later paths of this batch may be inside it.
		// That is safe, as the step is already in the journal.
		_, name := host.Split(s.Path)
		b.all = true
		if s.To.Aside != "" {
			if err := b.moveDir(dirfd, s.To.Aside, name, s.Path); err != nil {
				return err
			}
			var st unix.Stat_t
			if unix.Fstatat(dirfd, name, &st, unix.AT_SYMLINK_NOFOLLOW) == nil {
				return b.setMeta(dirfd, name, s.Path, s.To)
			} // the directory that golem had moved out of the way is gone, so create an empty one
		}
		if err := unix.Mkdirat(dirfd, name, 0o700); err != nil {
			return fmt.Errorf("make directory %s: %w", host.Quoted(s.Path), moved(err))
		}
		return b.setMeta(dirfd, name, s.Path, s.To)
	}
	if err := b.beside(dirfd, s, func() error { return unix.Mkdirat(dirfd, s.Temp, 0o700) }); err != nil {
		return fmt.Errorf("make directory %s: %w", host.Quoted(s.Path), err)
	}
	return b.setMeta(dirfd, s.Temp, s.Path, s.To)
}

// moved converts EEXIST to ErrMoved: somebody created the path after golem observed it.
func moved(err error) error {
	if errors.Is(err, unix.EEXIST) {
		return fmt.Errorf("%w: it was not there a moment ago", ErrMoved)
	}
	return err
}

// fill writes the node's content to fd. It verifies the size and hash of streamed content.
func (b *Batch) fill(fd int, path string, want host.Node) error {
	if want.Data != nil && want.Src == nil {
		return b.write(fd, path, want.Data)
	}
	src, err := Open(want, b.blobs)
	if err != nil {
		return fmt.Errorf("write %s: %w", host.Quoted(path), err)
	}
	defer src.Close()
	hash := sha256.New()
	buf := make([]byte, min(want.Size+1, 1<<20))
	var size int64
	for {
		n, rerr := src.Read(buf)
		if n > 0 {
			hash.Write(buf[:n])
			size += int64(n)
			if err := b.write(fd, path, buf[:n]); err != nil {
				return err
			}
		}
		if errors.Is(rerr, io.EOF) {
			break
		}
		if rerr != nil {
			return fmt.Errorf("write %s: read its content: %w", host.Quoted(path), rerr)
		}
	}
	if size != want.Size || hex.EncodeToString(hash.Sum(nil)) != want.Hash {
		return fmt.Errorf("write %s: its source changed since the plan: %w", host.Quoted(path), ErrMoved)
	}
	return nil
}

// write writes all of data to fd.
func (b *Batch) write(fd int, path string, data []byte) error {
	for len(data) > 0 {
		if err := b.Host.MayChange("write", path); err != nil {
			return err
		}
		n, err := unix.Write(fd, data[:min(len(data), 1<<20)])
		if err != nil && !errors.Is(err, unix.EINTR) {
			return fmt.Errorf("write %s: %w", host.Quoted(path), err)
		}
		data = data[max(n, 0):]
	}
	return nil
}

// WithoutPath unwraps an *os.PathError. Use it where the path is temporary, and would only confuse the user.
func WithoutPath(err error) error {
	if pe, ok := errors.AsType[*os.PathError](err); ok {
		return pe.Err
	}
	return err
}

// Open returns a reader for a node's content, from its Src, Data, Local or Blob.
func Open(n host.Node, blobs host.Blobs) (io.ReadCloser, error) {
	switch {
	case n.Src != nil:
		return n.Src()
	case n.Data != nil:
		return io.NopCloser(bytes.NewReader(n.Data)), nil
	case n.Local != "":
		return os.Open(n.Local)
	case n.Blob != "":
		r, _, err := blobs.OpenBlob(n.Blob)
		return r, err
	}
	return nil, fmt.Errorf("the bytes %s are nowhere to be had", host.ShortHash(n.Hash))
}
