package replace

import (
	"fmt"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/linux"
)

// setMeta gives the named entry of the directory dirfd the node's metadata. The path is used in error messages.
func (b *Batch) setMeta(dirfd int, name, path string, want host.Node) error {
	if want.Type == host.Link {
		return b.setLinkMeta(dirfd, name, path, want)
	}
	flag := unix.O_RDONLY | unix.O_NOFOLLOW | unix.O_CLOEXEC
	if want.Type == host.Dir {
		flag |= unix.O_DIRECTORY
	}
	fd, err := unix.Openat(dirfd, name, flag, 0)
	if err != nil {
		return fmt.Errorf("open %s: %w", host.Quoted(path), err)
	}
	defer unix.Close(fd)
	is, err := ownerOf(fd, path)
	if err != nil {
		return err
	}
	if is, err = b.sealContent(fd, path, is, want); err != nil {
		return err
	}
	return b.setFileMeta(fd, path, is, want)
}

// An owner is a file's user and group.
type owner struct{ uid, gid int }

func ownerOf(fd int, path string) (owner, error) {
	var st unix.Stat_t
	if err := unix.Fstat(fd, &st); err != nil {
		return owner{}, fmt.Errorf("look at %s: %w", host.Quoted(path), err)
	}
	return owner{int(st.Uid), int(st.Gid)}, nil
}

// differs reports whether the node asks for another user or group than the receiver.
func (is owner) differs(want host.Node) bool {
	userDiffers := want.UID != host.Any && want.UID != is.uid
	groupDiffers := want.GID != host.Any && want.GID != is.gid
	return userDiffers || groupDiffers
}

// setFileMeta sets owner, extended attributes, mode, flags and modification time. The order matters: chown clears setuid
// and capabilities, chmod rewrites the ACL's mask, and any write changes the time.
func (b *Batch) setFileMeta(fd int, path string, is owner, want host.Node) error {
	if is.differs(want) {
		if err := b.Host.MayChange("chown", path); err != nil {
			return err
		}
		if err := unix.Fchown(fd, want.UID, want.GID); err != nil {
			return fmt.Errorf("set owner of %s: %w", host.Quoted(path), err)
		}
	}
	if want.Xattrs != nil {
		if err := b.Host.MayChange("xattr", path); err != nil {
			return err
		}
		if err := host.SetXattrs(host.FdXattrs(fd), want.Xattrs); err != nil {
			return fmt.Errorf("%s: %w", host.Quoted(path), err)
		}
	}
	if want.Mode != host.Any {
		if err := b.Host.MayChange("chmod", path); err != nil {
			return err
		}
		if err := unix.Fchmod(fd, uint32(want.Mode)); err != nil {
			return fmt.Errorf("set mode of %s: %w", host.Quoted(path), err)
		}
	}
	if want.Flags != host.Any {
		if err := host.SetFlags(fd, want.Flags); err != nil {
			return fmt.Errorf("%s: %w", host.Quoted(path), err)
		}
	}
	if want.Type == host.File && want.Mtime != 0 {
		return b.setTime(fd, path, want.Mtime)
	}
	return nil
}

func (b *Batch) setTime(fd int, path string, mtime int64) error {
	if err := b.Host.MayChange("utimens", path); err != nil {
		return err
	}
	times := []unix.Timespec{{Nsec: linux.UTIME_OMIT}, unix.NsecToTimespec(mtime)}
	if !linux.HasProc() {
		return host.Wrap(linux.Futimens(fd, (*[2]unix.Timespec)(times)), "set time of", path)
	}
	return host.Wrap(unix.UtimesNanoAt(unix.AT_FDCWD, fmt.Sprintf("/proc/self/fd/%d", fd), times, 0), "set time of", path)
}

func (b *Batch) setLinkMeta(dirfd int, name, path string, want host.Node) error {
	var st unix.Stat_t
	if want.UID != host.Any || want.GID != host.Any {
		if err := unix.Fstatat(dirfd, name, &st, unix.AT_SYMLINK_NOFOLLOW); err != nil {
			return fmt.Errorf("look at %s: %w", host.Quoted(path), err)
		}
		if (owner{int(st.Uid), int(st.Gid)}).differs(want) {
			if err := b.Host.MayChange("chown", path); err != nil {
				return err
			}
			if err := unix.Fchownat(dirfd, name, want.UID, want.GID, unix.AT_SYMLINK_NOFOLLOW); err != nil {
				return fmt.Errorf("set owner of %s: %w", host.Quoted(path), err)
			}
		}
	}
	if want.Xattrs != nil {
		if err := host.SetXattrs(host.LinkXattrs{Path: host.ProcPath(dirfd, name)}, want.Xattrs); err != nil {
			return fmt.Errorf("%s: %w", host.Quoted(path), err)
		}
	}
	return nil
}
