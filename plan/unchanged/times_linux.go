package unchanged

import "golang.org/x/sys/unix"

const zfsMagic = 0x2fc12fc1

// hasReliableTimestamps reports whether the file system of path is known to timestamp every change.
func hasReliableTimestamps(path string, openFlags int) (bool, error) {
	fd, err := unix.Open(path, unix.O_PATH|unix.O_CLOEXEC|openFlags, 0)
	if err != nil {
		return false, err
	}
	defer unix.Close(fd)
	var st unix.Statfs_t
	if err := unix.Fstatfs(fd, &st); err != nil {
		return false, err
	}
	switch int64(st.Type) & 0xffffffff {
	case unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC, unix.TMPFS_MAGIC, unix.F2FS_SUPER_MAGIC, unix.OVERLAYFS_SUPER_MAGIC, zfsMagic:
		return true, nil
	}
	return false, nil
}
