package state

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// cloneFile makes dst share the blocks of src, if the file system can.
func cloneFile(dst, src *os.File) error { return unix.IoctlFileClone(int(dst.Fd()), int(src.Fd())) }

// syncFileSystem syncs the whole file system that a file is on.
func syncFileSystem(f *os.File) error { return unix.Syncfs(int(f.Fd())) }

// startWriteback asks the kernel to begin writing a range of a file to the disk, so that a later sync is short.
func startWriteback(f *os.File, offset, size int64) {
	_ = unix.SyncFileRange(int(f.Fd()), offset, size, unix.SYNC_FILE_RANGE_WRITE) // only a hint: the sync reports a failed write
}

// tryAllocate tests whether size bytes fit into a directory, by allocating and freeing an unnamed file.
func tryAllocate(dir string, size int64) error {
	fd, err := unix.Open(dir, unix.O_TMPFILE|unix.O_WRONLY|unix.O_CLOEXEC, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(unix.Fallocate(fd, 0, 0, size), unix.Close(fd))
}
