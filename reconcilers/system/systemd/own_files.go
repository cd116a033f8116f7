package systemd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/selinux"
)

// WriteFile atomically and durably writes one of golem's own unit files.
func WriteFile(h *host.Host, p, text string) error {
	return changeOwn(h, "write", p, func(dirfd int, name, fresh string) error {
		file, err := unix.Openat(dirfd, fresh, unix.O_WRONLY|unix.O_CREAT|unix.O_EXCL|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0o600)
		if err != nil {
			return err
		}
		f := os.NewFile(uintptr(file), p)
		_, err = f.WriteString(text)
		if err = errors.Join(err, f.Chmod(0o644), f.Sync(), f.Close()); err != nil {
			return err
		}
		if err := unix.Renameat(dirfd, fresh, dirfd, name); err != nil {
			return err
		}
		return selinux.LabelNew(h, p)
	})
}

// RemoveFile durably removes a file that WriteFile wrote. A missing file is no error.
func RemoveFile(h *host.Host, p string) error {
	return changeOwn(h, "remove", p, func(dirfd int, name, _ string) error { return unlinkIfThere(dirfd, name) })
}

// changeOwn removes a leftover temporary file for p, calls change, and syncs the directory.
func changeOwn(h *host.Host, verb, p string, change func(dirfd int, name, fresh string) error) error {
	if err := h.MayChange("own", p); err != nil {
		return err
	}
	d := h.NewDirs()
	defer d.Close()
	dir, name := host.Split(p)
	fd, err := d.Fd(dir)
	if err != nil {
		return fmt.Errorf("open %s: %w", dir, err)
	}
	fresh := "." + name + ".new"
	if err = unlinkIfThere(fd, fresh); err == nil {
		err = change(fd, name, fresh)
	}
	if err == nil {
		err = unix.Fsync(fd)
	}
	return host.Wrap(err, verb, p)
}

func unlinkIfThere(dirfd int, name string) error {
	if err := unix.Unlinkat(dirfd, name, 0); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
