package files

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/port/claims"
)

// A Copier copies a file or a tree like cp -a, with owners, attributes, flags, times, hard links and holes. Where the file system
// can, the copy shares its blocks with the original. It leaves out sockets.
type Copier struct {
	// Skips is asked before any system call on a path below the top.
	Skips func(path string) bool
	// OmitsIfEmpty reports whether the copy lacks a directory from which nothing is copied.
	OmitsIfEmpty func(path string) bool

	top   Entry             // of the copy
	links map[uint64]string // by inode, the first copy of each file with hard links, relative to top.Dir
}

// Copy creates to, in a directory that only golem's user can enter. If from does not exist, it does nothing.
func (c Copier) Copy(ctx context.Context, from, to Entry) error {
	c.top, c.links = to, map[uint64]string{}
	return c.copy(ctx, from, to)
}

func (c *Copier) copy(ctx context.Context, from, to Entry) error {
	if err := ctx.Err(); err != nil || !from.Exists() {
		return err
	}
	if first := c.links[from.Stat.Ino]; first != "" && from.IsFile() {
		return host.Wrap(unix.Linkat(c.top.Dir, first, to.Dir, to.Name, 0), "link", to.Path)
	}
	var err error
	switch {
	case from.IsDir():
		err = c.copyDir(ctx, from, to)
	case from.IsFile():
		err = c.copyFile(ctx, from, to)
	case from.Counts():
		err = copySpecial(from, to)
	default:
		return nil
	}
	if errors.Is(err, errLeftOut) {
		return nil
	}
	if err != nil {
		return err
	}
	return to.SetTimes(from)
}

// errLeftOut is for an entry that has vanished, or that is omitted.
var errLeftOut = errors.New("left out")

func openOriginal(e Entry) (*os.File, error) {
	f, err := e.Open()
	if errors.Is(err, fs.ErrNotExist) {
		return nil, errLeftOut
	}
	return f, err
}

func (c *Copier) copyDir(ctx context.Context, from, to Entry) error {
	source, err := openOriginal(from)
	if err != nil {
		return err
	}
	defer source.Close()
	if err := unix.Mkdirat(to.Dir, to.Name, 0o700); err != nil {
		return host.Wrap(err, "create", to.Path)
	}
	target, err := to.Open()
	if err != nil {
		return err
	}
	defer target.Close()
	copyFlags(source, target)
	err = eachName(source, func(name string) error {
		file := childOf(from.Path, name)
		if c.Skips != nil && c.Skips(file) {
			return nil
		}
		child, err := At(int(source.Fd()), file)
		if err != nil {
			return err
		}
		return c.copy(ctx, child, Entry{Dir: int(target.Fd()), Name: name, Path: childOf(to.Path, name)})
	})
	if err != nil {
		return err
	}
	if c.OmitsIfEmpty != nil && c.OmitsIfEmpty(from.Path) && unix.Unlinkat(to.Dir, to.Name, unix.AT_REMOVEDIR) == nil {
		return errLeftOut
	}
	return CopyMetadata(source, target, claims.Claim{})
}

func (c *Copier) copyFile(ctx context.Context, from, to Entry) error {
	source, err := openOriginal(from)
	if err != nil {
		return err
	}
	defer source.Close()
	info, err := source.Stat()
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() {
		return fmt.Errorf("copy %s: somebody has just replaced it", from.Path)
	}
	fd, err := unix.Openat(to.Dir, to.Name, unix.O_WRONLY|unix.O_CREAT|unix.O_EXCL|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0o600)
	if err != nil {
		return host.Wrap(err, "create", to.Path)
	}
	target := os.NewFile(uintptr(fd), to.Path)
	copyFlags(source, target)
	if from.Stat.Nlink > 1 {
		c.links[from.Stat.Ino] = c.top.Name + strings.TrimPrefix(to.Path, c.top.Path)
	}
	err = host.Wrap(copyContent(ctx, source, target, info.Size()), "copy", from.Path)
	if err == nil {
		err = CopyMetadata(source, target, claims.Claim{})
	}
	return errors.Join(err, target.Close())
}

// copyFlags gives a new, empty file or directory the inode flags of another one. btrfs accepts chattr +C only then, and shares
// blocks only between files that agree in that flag.
func copyFlags(source, target *os.File) {
	_ = host.SetFlags(int(target.Fd()), host.ReadFlags(int(source.Fd()))) // the copy's file system may lack a flag
}

// copyContent copies the parts of a file that are no holes.
func copyContent(ctx context.Context, source, target *os.File, size int64) error {
	const chunk = 16 << 20 // so that a full disk or an interrupt ends the copy soon
	for at := int64(0); at < size; {
		start, err := source.Seek(at, unix.SEEK_DATA)
		if errors.Is(err, unix.ENXIO) { // the rest is a hole
			return target.Truncate(size)
		}
		if err != nil {
			return err
		}
		end, err1 := source.Seek(start, unix.SEEK_HOLE)
		_, err2 := source.Seek(start, io.SeekStart)
		_, err3 := target.Seek(start, io.SeekStart)
		if err := errors.Join(err1, err2, err3); err != nil {
			return err
		}
		for at = start; at < end; at = min(end, at+chunk) {
			if _, err := io.CopyN(target, source, min(end-at, chunk)); err != nil {
				return err
			}
			if err := ctx.Err(); err != nil {
				return err
			}
		}
	}
	return nil
}

// copySpecial copies a link, a pipe or a device.
func copySpecial(from, to Entry) error {
	attrs, err := host.ReadXattrs(from.xattrs())
	if err == nil {
		err = createSpecial(from, to)
	}
	if err == nil {
		err = errors.Join(unix.Fchownat(to.Dir, to.Name, int(from.Stat.Uid), int(from.Stat.Gid), unix.AT_SYMLINK_NOFOLLOW), host.SetXattrs(to.xattrs(), attrs))
	}
	if err == nil && !from.IsLink() {
		err = unix.Fchmodat(to.Dir, to.Name, from.Mode(), 0)
	}
	return host.Wrap(err, "copy", from.Path)
}

func createSpecial(from, to Entry) error {
	if !from.IsLink() {
		return unix.Mknod(host.ProcPath(to.Dir, to.Name), uint32(from.Stat.Mode), int(from.Stat.Rdev))
	}
	target, err := host.Readlinkat(from.Dir, from.Name)
	if err != nil {
		return err
	}
	return unix.Symlinkat(target, to.Dir, to.Name)
}
