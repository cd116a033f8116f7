package unchanged

import "golang.org/x/sys/unix"

const zfsMagic = 0x2fc12fc1

// keepsTimes reports whether the file system of a path is known to note the time of every change. how has flags for open.
func keepsTimes(path string, how int) (bool, error) {
	fd, err := unix.Open(path, unix.O_PATH|unix.O_CLOEXEC|how, 0)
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
