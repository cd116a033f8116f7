package replace

import (
	"context"
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/linux"
)

// commit changes the path itself: it renames the prepared object into place, or updates or removes the existing one.
func (b *Batch) commit(ctx context.Context, s *Replacement) error {
	way := s.Way()
	if way == WayNone || (way == wayMake && s.To.Type == host.Dir) {
		return nil
	}
	fd, name, err := b.dirOf(s.Path)
	if way == wayRemove && host.NoDir(err) {
		return nil // already removed with its directory
	}
	if err != nil {
		return err
	}
	dir, _ := host.Split(s.Path)
	b.dirty[dir] = true
	if err := b.testNew(ctx, fd, s); err != nil {
		return err
	}
	NoteUnitFile(b.Host, s.Path)
	if b.needsOwnSync(s, way) {
		b.objects = append(b.objects, s.Path)
	}
	switch way {
	case wayMake:
		err = b.moveIn(fd, name, s)
	case waySwap:
		err = b.exchange(fd, name, s)
	case WayMeta:
		b.all = true
		if err = b.Host.MayChange("meta", s.Path); err == nil {
			err = b.setMeta(fd, name, s.Path, s.To)
		}
	case WayOver:
		err = b.writeOver(fd, name, s)
	case wayRemove:
		err = b.remove(fd, name, s)
	}
	return err
}

// NoteUnitFile records that systemd needs a daemon-reload, if path is a unit file.
func NoteUnitFile(h *host.Host, path string) {
	if host.HoldsUnits(path) {
		h.UnitFilesChanged, h.UnitFiles = true, append(h.UnitFiles, path)
	} else if _, reads := host.UserUnitsHome(path); reads {
		h.UserUnitFiles = append(h.UserUnitFiles, path)
	}
}

// moveIn renames a new object to a name that must still be free.
func (b *Batch) moveIn(dirfd int, name string, s *Replacement) error {
	if err := b.Host.MayChange("rename", s.Path); err != nil {
		return err
	}
	err := linux.Renameat2(dirfd, s.Temp, dirfd, name, linux.RENAME_NOREPLACE)
	if unsupported(err) {
		var st unix.Stat_t
		if unix.Fstatat(dirfd, name, &st, unix.AT_SYMLINK_NOFOLLOW) == nil {
			err = unix.EEXIST
		} else {
			err = unix.Renameat(dirfd, s.Temp, dirfd, name)
		}
	}
	if err != nil {
		return fmt.Errorf("rename into %s: %w", host.Quoted(s.Path), moved(err))
	}
	return nil
}

// unsupported reports whether err means that the file system lacks a flag of renameat2(2).
func unsupported(err error) bool {
	return errors.Is(err, unix.EINVAL) || errors.Is(err, unix.ENOSYS) || errors.Is(err, unix.EOPNOTSUPP)
}

// exchange atomically swaps the new object with the existing one, and then disposes of the old object.
func (b *Batch) exchange(dirfd int, name string, s *Replacement) error {
	if err := b.Host.MayChange("rename", s.Path); err != nil {
		return err
	}
	err := linux.Renameat2(dirfd, s.Temp, dirfd, name, linux.RENAME_EXCHANGE)
	switch {
	case err == nil:
		return b.removeDisplaced(dirfd, name, s)
	case errors.Is(err, unix.ENOENT):
		return fmt.Errorf("replace %s: %w: it is gone", host.Quoted(s.Path), ErrMoved)
	case errors.Is(err, unix.EBUSY) && s.From.Type == host.File && s.To.Type == host.File:
		return b.writeOver(dirfd, name, s) // a mount point that statx(2) did not report
	case unsupported(err) && s.To.Type != host.Dir && s.From.Type != host.Dir:
		return b.renameOver(dirfd, name, s)
	}
	return fmt.Errorf("replace %s: %w", host.Quoted(s.Path), err)
}

// renameOver is exchange for file systems without RENAME_EXCHANGE. It first checks that the path is still unchanged.
func (b *Batch) renameOver(dirfd int, name string, s *Replacement) error {
	now, err := host.ObserveAt(dirfd, name, 0)
	if err != nil {
		return fmt.Errorf("look at %s: %w", host.Quoted(s.Path), err)
	}
	if !host.Untouched(now, s.From) {
		return fmt.Errorf("replace %s: %w", host.Quoted(s.Path), ErrMoved)
	}
	return host.Wrap(unix.Renameat(dirfd, s.Temp, dirfd, name), "replace", s.Path)
}

// remove deletes a file, a link or an empty directory. A file or link is first renamed to the temporary name, so that
// it can be backed up if somebody changed it at the last moment.
func (b *Batch) remove(dirfd int, name string, s *Replacement) error {
	if s.From.Type == host.Dir && s.From.Aside != "" {
		return b.moveDir(dirfd, name, s.From.Aside, s.Path)
	}
	if s.From.Type == host.Dir {
		if err := b.Host.MayChange("rmdir", s.Path); err != nil {
			return err
		}
		b.Dirs.Drop(s.Path)
		err := unix.Unlinkat(dirfd, name, unix.AT_REMOVEDIR)
		switch {
		case errors.Is(err, unix.ENOTEMPTY), errors.Is(err, unix.EEXIST):
			if s.MayStay {
				return nil
			}
			return fmt.Errorf("remove %s: the directory is not empty", host.Quoted(s.Path))
		case err != nil && !errors.Is(err, unix.ENOENT):
			return fmt.Errorf("remove %s: %w", host.Quoted(s.Path), err)
		}
		return nil
	}
	if err := b.Host.MayChange("rename", s.Path); err != nil {
		return err
	}
	err := linux.Renameat2(dirfd, name, dirfd, s.Temp, linux.RENAME_NOREPLACE)
	if unsupported(err) {
		err = unix.Renameat(dirfd, name, dirfd, s.Temp)
	}
	if errors.Is(err, unix.ENOENT) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("remove %s: %w", host.Quoted(s.Path), err)
	}
	return b.removeDisplaced(dirfd, name, s)
}

// moveDir renames a directory out of the way, or back; see host.Node.Aside. A missing directory is not an error.
func (b *Batch) moveDir(dirfd int, from, to, path string) error {
	if err := b.Host.MayChange("rename", path); err != nil {
		return err
	}
	b.Dirs.Drop(path)
	err := linux.Renameat2(dirfd, from, dirfd, to, linux.RENAME_NOREPLACE)
	if unsupported(err) {
		err = unix.Renameat(dirfd, from, dirfd, to) // safe: rename(2) never replaces a non-empty directory
	}
	if err != nil && !errors.Is(err, unix.ENOENT) {
		return fmt.Errorf("move %s: %w", host.Quoted(path), err)
	}
	return nil
}

// removeDisplaced deletes the replaced file, which now has the temporary name. If somebody changed it since the plan,
// it is backed up first. But if it cannot be backed up, or s only edits it, the changed file is moved back and the
// error is ErrMoved.
func (b *Batch) removeDisplaced(dirfd int, name string, s *Replacement) error {
	was, seen, err := b.displaced(dirfd, s)
	if err != nil {
		return err
	}
	cannotBackUp := !Keepable(was.Type) && was.Type != s.From.Type
	if !seen && (s.Edits || cannotBackUp) {
		if err := b.putBack(dirfd, name, s.Path, s.Temp); err != nil {
			return err
		}
		if Keepable(was.Type) {
			return fmt.Errorf("edit %s: %w: somebody else wrote it just now", host.Quoted(s.Path), ErrMoved)
		}
		return fmt.Errorf("replace %s: %w: it is a %s", host.Quoted(s.Path), ErrMoved, was.Type)
	}
	if !seen && Keepable(was.Type) {
		if err := b.keepOpen(dirfd, s.Temp, s.Path, was, inTheWay); err != nil {
			return err
		}
	}
	return b.unlinkTemp(dirfd, s.Path, s.Temp, was.Type)
}

// displaced observes the old object under the temporary name. seen is true if its content matches s.From.
func (b *Batch) displaced(dirfd int, s *Replacement) (was host.Node, seen bool, err error) {
	var st unix.Stat_t
	if err := unix.Fstatat(dirfd, s.Temp, &st, unix.AT_SYMLINK_NOFOLLOW); err != nil {
		return was, false, fmt.Errorf("look at what was at %s: %w", host.Quoted(s.Path), err)
	}
	n := host.StatNode(&st)
	sameInode := n.Ino == s.From.Ino && n.Dev == s.From.Dev
	sameTimeAndSize := n.Mtime == s.From.Mtime && st.Size == s.From.Size
	if sameInode && sameTimeAndSize && s.From.Type == host.File {
		return s.From, true, nil // the same file: its bytes need not be read
	}
	if was, err = host.ObserveAt(dirfd, s.Temp, 0); err != nil {
		return was, false, fmt.Errorf("look at what was at %s: %w", host.Quoted(s.Path), err)
	}
	return was, was.SameContent(s.From), nil
}

// putBack renames the temporary name to the path. If the path exists, the two objects are exchanged.
func (b *Batch) putBack(dirfd int, name, path, temp string) error {
	if err := b.Host.MayChange("rename", path); err != nil {
		return err
	}
	err := linux.Renameat2(dirfd, temp, dirfd, name, linux.RENAME_NOREPLACE)
	if errors.Is(err, unix.EEXIST) {
		err = linux.Renameat2(dirfd, temp, dirfd, name, linux.RENAME_EXCHANGE)
	}
	return host.Wrap(err, "restore what was at", path)
}

// inTheWay is the reason for backing up a file that changed just before golem replaced it.
const inTheWay = "was there when golem came to write, and was not what it had seen"

// KeepAt backs up the object at path. n is its observed state.
func (b *Batch) KeepAt(path string, n host.Node) error { return b.keepAt(path, n, inTheWay) }

func (b *Batch) keepAt(path string, n host.Node, reason string) error {
	fd, name, err := b.dirOf(path)
	if err != nil {
		return err
	}
	return b.keepOpen(fd, name, path, n, reason)
}

// keepOpen backs up the named entry of the directory dirfd. The backup is listed under the given path.
func (b *Batch) keepOpen(dirfd int, name, path string, n host.Node, reason string) error {
	var open func() (*os.File, error)
	if n.Type == host.File {
		open = func() (*os.File, error) {
			fd, err := unix.Openat(dirfd, name, unix.O_RDONLY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
			if err != nil {
				return nil, err
			}
			return os.NewFile(uintptr(fd), name), nil
		}
	}
	return b.keep(path, n, reason, open)
}

// writeOver overwrites a file in place; the journal already has the old content.
// It allocates the space first, so that a full disk is detected before any byte is overwritten.
func (b *Batch) writeOver(dirfd int, name string, s *Replacement) error {
	if err := b.Host.MayChange("open", s.Path); err != nil {
		return err
	}
	fd, err := unix.Openat(dirfd, name, unix.O_WRONLY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("open %s: %w", host.Quoted(s.Path), err)
	}
	defer unix.Close(fd)
	var st unix.Stat_t
	if err := unix.Fstat(fd, &st); err != nil {
		return fmt.Errorf("look at %s: %w", host.Quoted(s.Path), err)
	}
	hasChanged := st.Ino != s.From.Ino || st.Size != s.From.Size || st.Mtim.Nano() != s.From.Mtime
	if s.From.Ino != 0 && hasChanged {
		return fmt.Errorf("write %s: %w", host.Quoted(s.Path), ErrMoved)
	}
	if s.To.Size > st.Size {
		err := linux.Fallocate(fd, linux.FALLOC_FL_KEEP_SIZE, 0, s.To.Size)
		if err != nil && !errors.Is(err, unix.EOPNOTSUPP) {
			return fmt.Errorf("make room in %s: %w", host.Quoted(s.Path), err)
		}
	}
	if err := b.fill(fd, s.Path, s.To); err != nil {
		return err
	}
	if err := b.Host.MayChange("truncate", s.Path); err != nil {
		return err
	}
	if err := unix.Ftruncate(fd, s.To.Size); err != nil {
		return fmt.Errorf("write %s: %w", host.Quoted(s.Path), err)
	}
	if err := b.setFileMeta(fd, s.Path, owner{int(st.Uid), int(st.Gid)}, s.To); err != nil {
		return err
	}
	return b.syncFile(fd, s.Path)
}
