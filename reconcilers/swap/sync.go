package swap

import (
	"errors"
	"fmt"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
)

// syncFile makes one file durable.
func (b *Batch) syncFile(fd int, path string) error {
	if err := b.Host.MayChange("sync", path); err != nil {
		return err
	}
	err := unix.Fsync(fd)
	for errors.Is(err, unix.EINTR) {
		err = unix.Fsync(fd)
	}
	if err != nil {
		return fmt.Errorf("sync %s: %w", host.Quoted(path), err)
	}
	return nil
}

// sync makes the batch durable so far: each changed directory, or whole file systems. what is "temps"
// before anything is moved in, and "names" after it.
func (b *Batch) sync(what string) error {
	if b.each && !b.all && (what == "temps" || len(b.dirty) == 0) {
		return nil // each new object was synced as it was made
	}
	if err := b.Host.MayChange("sync", what); err != nil {
		return err
	}
	if !b.each || b.all {
		return b.syncAll()
	}
	for dir := range b.dirty {
		if err := b.syncDir(dir); err != nil {
			return err
		}
	}
	return nil
}

func (b *Batch) syncDir(dir string) error {
	fd, err := b.Dirs.Fd(dir)
	if errors.Is(err, unix.ENOENT) || errors.Is(err, unix.ENOTDIR) {
		return nil // it went in this batch too; its own directory is synced for that
	}
	if err != nil {
		return fmt.Errorf("open %s: %w", host.Quoted(dir), err)
	}
	err = unix.Fsync(fd)
	if errors.Is(err, unix.EBADF) { // a directory that may not be listed has no real descriptor
		unix.Sync()
		return nil
	}
	if err != nil && !errors.Is(err, unix.EINVAL) {
		return fmt.Errorf("sync %s: %w", host.Quoted(dir), err)
	}
	return nil
}

// syncAll syncs every file system that this batch has met.
func (b *Batch) syncAll() error {
	for _, dir := range b.Dirs.Devs {
		fd, err := b.nearest(dir)
		if err != nil {
			return fmt.Errorf("open %s: %w", host.Quoted(dir), err)
		}
		err = unix.Syncfs(fd)
		if errors.Is(err, unix.EBADF) {
			unix.Sync()
			return nil
		}
		if err != nil {
			return fmt.Errorf("sync the file system of %s: %w", host.Quoted(dir), err)
		}
	}
	return nil
}

// nearest opens a directory or, if that went in this batch, the nearest one above it. Both are on one file system.
func (b *Batch) nearest(dir string) (int, error) {
	fd, err := b.Dirs.Fd(dir)
	for host.NoDir(err) && dir != "/" {
		dir, _ = host.Split(dir)
		fd, err = b.Dirs.Fd(dir)
	}
	return fd, err
}
