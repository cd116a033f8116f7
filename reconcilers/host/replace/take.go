package replace

import (
	"errors"
	"fmt"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/linux"
)

// makeHardLink creates a hard link to s.LinkTo under the temporary name. The target may still have its own temporary name.
func (b *Batch) makeHardLink(dirfd int, s *Replacement) error {
	if err := b.Host.MayChange("create", s.Path); err != nil {
		return err
	}
	dir, name := host.Split(s.LinkTo)
	if temp, ok := b.made[s.LinkTo]; ok {
		name = temp
	}
	from, err := b.Host.OpenDir(dir)
	if err != nil {
		return fmt.Errorf("open %s: %w", host.Quoted(dir), err)
	}
	defer unix.Close(from)
	if err := b.beside(dirfd, s, func() error { return unix.Linkat(from, name, dirfd, s.Temp, 0) }); err != nil {
		return fmt.Errorf("link %s to %s: %w", host.Quoted(s.Path), host.Quoted(s.LinkTo), err)
	}
	return nil
}

// take moves s.Take, which already has its metadata, to the temporary name. It returns false if the file must be copied.
func (b *Batch) take(dirfd int, s *Replacement) (taken bool, err error) {
	err = b.beside(dirfd, s, func() error {
		return linux.Renameat2(unix.AT_FDCWD, s.Take, dirfd, s.Temp, linux.RENAME_NOREPLACE)
	})
	if errors.Is(err, unix.EXDEV) || unsupported(err) || errors.Is(err, unix.ENOENT) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("move in the new %s: %w", host.Quoted(s.Path), err)
	}
	fd, err := unix.Openat(dirfd, s.Temp, unix.O_RDONLY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return true, fmt.Errorf("open the new %s: %w", host.Quoted(s.Path), err)
	}
	defer unix.Close(fd)
	if err := dropOverlayXattrs(fd); err != nil {
		return true, fmt.Errorf("%s: %w", host.Quoted(s.Path), err)
	}
	if !b.each {
		return true, nil
	}
	return true, b.syncFile(fd, s.Path)
}

// dropOverlayXattrs removes the extended attributes that overlayfs added to a file.
func dropOverlayXattrs(fd int) error {
	buf := make([]byte, 1<<10)
	n, err := unix.Flistxattr(fd, buf)
	if errors.Is(err, unix.ERANGE) {
		buf = make([]byte, 1<<16)
		n, err = unix.Flistxattr(fd, buf)
	}
	if err != nil {
		return fmt.Errorf("list extended attributes: %w", err)
	}
	for name := range strings.SplitSeq(string(buf[:n]), "\x00") {
		if linux.IsOverlayAttr(name) {
			if err := unix.Fremovexattr(fd, name); err != nil {
				return fmt.Errorf("remove extended attribute %s: %w", name, err)
			}
		}
	}
	return nil
}
