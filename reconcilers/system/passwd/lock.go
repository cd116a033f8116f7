package passwd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/linux"
	"golem/reconcilers/host/selinux"
)

const (
	// lockFile is the file that lckpwdf(3) locks. Every tool that writes account files takes this lock.
	lockFile = "/etc/.pwd.lock"
	// lockTime is how long golem waits for the lock, as the tools do.
	lockTime = 15 * time.Second
)

// Lock takes the lock that the host's tools take before they write users and groups.
func Lock(ctx context.Context, h *host.Host) (unlock func(), err error) {
	wrong := func(err error) error { return fmt.Errorf("lock %s: %w", lockFile, err) }
	if err := h.MayChange("lock", lockFile); err != nil {
		return nil, err
	}
	dir, name := host.Split(lockFile)
	at, err := h.OpenDir(dir)
	if err != nil {
		return nil, wrong(err)
	}
	defer unix.Close(at)
	isNew := unix.Fstatat(at, name, new(unix.Stat_t), unix.AT_SYMLINK_NOFOLLOW) != nil
	fd, err := unix.Openat(at, name, unix.O_RDWR|unix.O_CREAT|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0o600)
	if err != nil {
		return nil, wrong(err)
	}
	if isNew { // the confined tools must be able to open the file
		selinux.Note(h, selinux.LabelNew(h, lockFile))
	}
	deadline := time.Now().Add(lockTime)
	for {
		err := unix.FcntlFlock(uintptr(fd), linux.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_WRLCK})
		if err == nil {
			return func() { unix.Close(fd) }, nil
		}
		isHeld := errors.Is(err, unix.EAGAIN) || errors.Is(err, unix.EACCES)
		if !isHeld || time.Now().After(deadline) || ctx.Err() != nil {
			unix.Close(fd)
			return nil, errors.Join(wrong(err), ctx.Err())
		}
		time.Sleep(50 * time.Millisecond)
	}
}
