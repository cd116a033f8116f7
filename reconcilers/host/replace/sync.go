package replace

import (
	"errors"
	"fmt"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/linux"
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
	return host.Wrap(err, "sync", path)
}

// sync flushes the batch's changes to disk, per directory or per file system.
// phase is "temps" before the renames, and "names" after them.
func (b *Batch) sync(phase string) error {
	syncsPerObject := b.each && !b.all
	if syncsPerObject && (phase == "temps" || len(b.dirty) == 0) {
		return nil // each new object was synced as it was made
	}
	if err := b.Host.MayChange("sync", phase); err != nil {
		return err
	}
	for _, path := range b.objects {
		if err := b.syncObject(path); err != nil {
			return fmt.Errorf("sync %s: %w", host.Quoted(path), err)
		}
	}
	b.objects = nil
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

// needsOwnSync reports whether syncing a path's directory would miss its change. A mount point is on another file system.
// FAT stores the size and place of a file with its name, and writes them only when the file is synced under that name.
func (b *Batch) needsOwnSync(s *Replacement, way Way) bool {
	if s.To.Type != host.File && s.To.Type != host.Dir {
		return false
	}
	if way == WayMeta { // older kernels do not mark mount points
		isDirOnOtherDevice := s.To.Type == host.Dir && s.From.Dev != 0 && b.Dirs.Devs[s.From.Dev] == ""
		return s.From.Mount || isDirOnOtherDevice
	}
	return way != WayOver && b.each && !b.all
}

// syncObject syncs the file or directory at a path.
func (b *Batch) syncObject(path string) error {
	fd, name, err := b.dirOf(path)
	if err == nil {
		fd, err = unix.Openat(fd, name, unix.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	}
	if err != nil { // its mode forbids reading, or somebody has replaced it
		return b.syncHost()
	}
	defer unix.Close(fd)
	if err := unix.Fsync(fd); !errors.Is(err, unix.EINVAL) {
		return err
	}
	return nil
}

// syncHost syncs all local file systems. It is the fallback for a path that golem cannot open.
func (b *Batch) syncHost() error {
	b.Host.MarkUnsynced()
	return b.Host.Sync()
}

func (b *Batch) syncDir(dir string) error {
	fd, err := b.Dirs.Fd(dir)
	if host.NoDir(err) {
		return nil // this batch removed the directory, and syncs its parent
	}
	if err != nil {
		return fmt.Errorf("open %s: %w", host.Quoted(dir), err)
	}
	err = unix.Fsync(fd)
	if errors.Is(err, unix.EBADF) { // an unreadable directory was opened with O_PATH, which fsync rejects
		return b.syncHost()
	}
	if err != nil && !errors.Is(err, unix.EINVAL) {
		return fmt.Errorf("sync %s: %w", host.Quoted(dir), err)
	}
	return nil
}

// syncAll syncs every file system on which this batch has opened a directory.
func (b *Batch) syncAll() error {
	for _, dir := range b.Dirs.Devs {
		fd, err := b.nearest(dir)
		if err != nil {
			return fmt.Errorf("open %s: %w", host.Quoted(dir), err)
		}
		err = linux.Syncfs(fd)
		if errors.Is(err, unix.EBADF) {
			return b.syncHost()
		}
		if err != nil {
			return fmt.Errorf("sync the file system of %s: %w", host.Quoted(dir), err)
		}
	}
	return nil
}

// nearest opens dir or, if this batch removed it, its nearest existing ancestor, which is on the same file system.
func (b *Batch) nearest(dir string) (int, error) {
	fd, err := b.Dirs.Fd(dir)
	for host.NoDir(err) && dir != "/" {
		dir, _ = host.Split(dir)
		fd, err = b.Dirs.Fd(dir)
	}
	return fd, err
}
