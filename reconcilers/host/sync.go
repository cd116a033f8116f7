package host

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"sync"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host/linux"
)

// syncState tracks whether the host has writes that may not be on the disk yet.
type syncState struct {
	mu     sync.Mutex
	needed bool
	// failed has the devices whose file systems are known to have shut down; nil until the first write. They take no more
	// writes, so they must not fail later work on other disks.
	failed map[string]bool
}

// MarkUnsynced records that something writes to the host without syncing. Do calls it for each changing command.
func (h *Host) MarkUnsynced() {
	s := &h.unsynced
	s.mu.Lock()
	defer s.mu.Unlock()
	s.needed = true
	if s.failed != nil {
		return
	}
	s.failed = map[string]bool{}
	mounts, _ := h.localMounts() // Sync reads them again, and returns the error
	for _, m := range mounts {
		s.failed[m.device] = h.hasShutDown(m)
	}
}

// hasShutDown reports whether a file system has shut down after a disk error. Reading any attribute then fails with EIO.
func (h *Host) hasShutDown(m mount) bool {
	_, err := unix.Lgetxattr(path.Join(h.Root, m.at), "user.golem", nil)
	return errors.Is(err, unix.EIO)
}

// Sync writes the file system of the root, and the local ones below it, to their disks. It does nothing unless MarkUnsynced
// was called since the last Sync.
func (h *Host) Sync() error {
	s := &h.unsynced
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.needed {
		return nil
	}
	if err := h.MayChange("sync", "file systems"); err != nil {
		return err
	}
	mounts, err := h.localMounts()
	if err != nil {
		return fmt.Errorf("list the file systems to sync: %w", err)
	}
	if !slices.ContainsFunc(mounts, func(m mount) bool { return m.at == "/" }) {
		mounts = append(mounts, mount{at: "/"})
	}
	synced := map[string]bool{}
	for _, m := range mounts {
		if synced[m.device] || s.failed[m.device] {
			continue
		}
		if synced[m.device], err = h.syncMount(m.at); err != nil {
			s.failed[m.device] = h.hasShutDown(m)
			return &syncError{m.at, err}
		}
	}
	s.needed = false
	return nil
}

// syncMount syncs the file system of a mount point. It returns false if the mount point no longer exists, is a special
// file like a device, or golem has no permission to open it.
func (h *Host) syncMount(at string) (bool, error) {
	var st unix.Stat_t
	fd := -1
	err := unix.Fstatat(h.Rootfd, Relative(at), &st, unix.AT_SYMLINK_NOFOLLOW|linux.AT_NO_AUTOMOUNT)
	if is := st.Mode & unix.S_IFMT; err == nil && (is == unix.S_IFDIR || is == unix.S_IFREG) {
		fd, err = unix.Openat(h.Rootfd, Relative(at), unix.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	}
	if NoDir(err) || errors.Is(err, unix.EACCES) || errors.Is(err, unix.EPERM) {
		return false, nil
	}
	if fd < 0 {
		return false, err
	}
	defer unix.Close(fd)
	return true, linux.Syncfs(fd)
}

// A syncError reports that a file system could not write to its disk.
type syncError struct {
	at  string
	err error
}

func (e *syncError) Error() string {
	return fmt.Sprintf("sync the file system of %s: %v", Quoted(e.at), e.err)
}

func (e *syncError) Unwrap() error { return e.err }

// Hint returns advice for the user.
func (e *syncError) Hint() string {
	return "check that disk for errors (dmesg) and free space (df), then run golem again"
}
