package systemd

import (
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/host/selinux"
)

// RemoveLink removes a link, unless somebody has changed it.
func RemoveLink(h *host.Host, l Link) error {
	d := h.NewDirs()
	defer d.Close()
	now, err := h.Observe(d, l.Path, 0)
	if err != nil || now.Type == host.Absent {
		return err
	}
	now.Mtime = 0
	if host.Differs(now, l.Node) != "" {
		return nil
	}
	if err := h.MayChange("unlink", l.Path); err != nil {
		return err
	}
	dir, name := host.Split(l.Path)
	fd, err := d.Fd(dir)
	if err == nil {
		err = unix.Unlinkat(fd, name, 0)
	}
	if err == nil {
		err = unix.Fsync(fd)
	}
	if err != nil {
		return fmt.Errorf("remove link %s: %w", host.Quoted(l.Path), err)
	}
	h.UnitFilesChanged = true
	return nil
}

// RestoreLink recreates a link, and its missing parent directories with the metadata in dirs. It does nothing if
// another file is in the way.
func RestoreLink(h *host.Host, l Link, dirs []Link) error {
	dir, name := host.Split(l.Path)
	if there, err := restoreDirs(h, l.Path, dirs); err != nil || !there {
		return err
	}
	d := h.NewDirs()
	defer d.Close()
	now, err := h.Observe(d, l.Path, 0)
	if err != nil {
		return err
	}
	fd, err := d.Fd(dir)
	if err != nil {
		return fmt.Errorf("open %s: %w", host.Quoted(dir), err)
	}
	if now.Type == host.Absent {
		if err := h.MayChange("symlink", l.Path); err != nil {
			return err
		}
		if l.Node.Type == host.Link {
			err = unix.Symlinkat(string(l.Node.Target), fd, name)
		} else {
			err = makeEmptyFile(fd, name, l.Node)
		}
		if err != nil {
			return fmt.Errorf("make link %s: %w", host.Quoted(l.Path), err)
		}
		h.UnitFilesChanged = true
		if err := selinux.LabelNew(h, l.Path); err != nil {
			return err
		}
	} else if now.Type != l.Node.Type || now.Target != l.Node.Target {
		return nil
	}
	if now.UID != l.Node.UID || now.GID != l.Node.GID || now.Type == host.Absent {
		if err := unix.Fchownat(fd, name, l.Node.UID, l.Node.GID, unix.AT_SYMLINK_NOFOLLOW); err != nil {
			return fmt.Errorf("give %s its owner: %w", host.Quoted(l.Path), err)
		}
	}
	if err := unix.Fsync(fd); err != nil {
		return fmt.Errorf("sync %s: %w", host.Quoted(dir), err)
	}
	return nil
}

func makeEmptyFile(dirfd int, name string, n host.Node) error {
	fd, err := unix.Openat(dirfd, name, unix.O_WRONLY|unix.O_CREAT|unix.O_EXCL|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0o600)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	return unix.Fchmod(fd, uint32(n.Mode))
}

// restoreDirs recreates the missing parent directories of a link, with their saved metadata if the given list has it. It
// returns false if a file is in the way.
func restoreDirs(h *host.Host, link string, known []Link) (there bool, err error) {
	b := replace.NewBatch(h, host.NoBlobs{}, nil, 1)
	defer b.Close()
	b.Around = func(dir string, _ host.Node) host.Node {
		if i := slices.IndexFunc(known, func(d Link) bool { return d.Path == dir }); i >= 0 {
			return known[i].Node
		}
		return host.Node{Type: host.Dir, Mode: host.DefaultDirMode, UID: host.Any, GID: host.Any, Flags: host.Any}
	}
	blocked, err := b.MakeAround(link)
	return blocked == "", err
}

// RemoveEmptyDir removes a directory if it exists and is empty.
func RemoveEmptyDir(h *host.Host, dir string) error {
	above, name := host.Split(dir)
	d := h.NewDirs()
	defer d.Close()
	fd, err := d.Fd(above)
	if errors.Is(err, unix.ENOENT) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("open %s: %w", host.Quoted(above), err)
	}
	if err := h.MayChange("rmdir", dir); err != nil {
		return err
	}
	err = unix.Unlinkat(fd, name, unix.AT_REMOVEDIR)
	isNoEmptyDir := errors.Is(err, unix.ENOENT) || errors.Is(err, unix.ENOTEMPTY) || errors.Is(err, unix.ENOTDIR)
	if err != nil && !isNoEmptyDir {
		return fmt.Errorf("remove %s: %w", host.Quoted(dir), err)
	}
	return nil
}
