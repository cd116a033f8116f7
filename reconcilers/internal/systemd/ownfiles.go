package systemd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
)

// WriteFile writes the file of a unit of golem's own, durably and at once.
func WriteFile(h *host.Host, p, text string) error {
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
	if err := unix.Unlinkat(fd, fresh, 0); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("write %s: %w", p, err)
	}
	file, err := unix.Openat(fd, fresh, unix.O_WRONLY|unix.O_CREAT|unix.O_EXCL|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0o600)
	if err != nil {
		return fmt.Errorf("write %s: %w", p, err)
	}
	f := os.NewFile(uintptr(file), p)
	_, err = f.WriteString(text)
	if err = errors.Join(err, f.Chmod(0o644), f.Sync(), f.Close()); err == nil {
		err = unix.Renameat(fd, fresh, fd, name)
	}
	if err == nil {
		err = unix.Fsync(fd)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", p, err)
	}
	return nil
}

// RemoveFile removes such a file, durably, if it is there.
func RemoveFile(h *host.Host, p string) error {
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
	for _, n := range []string{name, "." + name + ".new"} {
		if err := unix.Unlinkat(fd, n, 0); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("remove %s: %w", p, err)
		}
	}
	if err := unix.Fsync(fd); err != nil {
		return fmt.Errorf("sync %s: %w", dir, err)
	}
	return nil
}
