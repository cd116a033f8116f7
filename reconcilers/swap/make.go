package swap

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
)

// MakeParent makes a directory that has to be there before a path can be.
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
	return b.setMeta(fd, name, up.Path, up.Node)
}

// beside calls create to make the new object. If the temporary name is taken, an earlier attempt of
// this very step left it there: it is nobody else's. It is removed, and create is called again.
func (b *Batch) beside(dirfd int, s *Replacement, create func() error) error {
	err := create()
	if errors.Is(err, unix.EEXIST) {
		b.discard(dirfd, s)
		err = create()
	}
	return err
}

// discard removes what was made of a replacement that failed. An error is not reported: recovery and
// rollback look for the name again.
func (b *Batch) discard(dirfd int, s *Replacement) {
	if b.Host.MayChange("unlink", s.Path) != nil {
		return
	}
	if unix.Unlinkat(dirfd, s.Temp, 0) != nil {
		_ = unix.Unlinkat(dirfd, s.Temp, unix.AT_REMOVEDIR)
	}
}

// makeFile makes a new file beside its target, with all its bytes and metadata. Until it has those,
// nobody else can read it.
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
		// A new directory is made in its place: what this batch puts into it has to find it. The
		// intent is in the journal, so nothing is lost by that.
		_, name := host.Split(s.Path)
		b.all = true
		if s.To.Aside != "" {
			if err := b.moveDir(dirfd, s.To.Aside, name, s.Path); err != nil {
				return err
			}
			var st unix.Stat_t
			if unix.Fstatat(dirfd, name, &st, unix.AT_SYMLINK_NOFOLLOW) == nil {
				return b.setMeta(dirfd, name, s.Path, s.To)
			} // somebody removed it: an empty one takes its place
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

// moved turns "it is there already" into what it means here: somebody made it after golem looked.
func moved(err error) error {
	if errors.Is(err, unix.EEXIST) {
		return fmt.Errorf("%w: it was not there a moment ago", ErrMoved)
	}
	return err
}

// fill writes the wanted bytes. It checks those on the way that come from somewhere else.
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

// write writes all of some bytes to an open file.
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

// WithoutPath takes the path off an error of package os. That path is a temporary one, which means
// nothing to people.
func WithoutPath(err error) error {
	if pe, ok := errors.AsType[*os.PathError](err); ok {
		return pe.Err
	}
	return err
}

// Open returns the bytes of a wanted file, from wherever they are.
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
