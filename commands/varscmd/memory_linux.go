package varscmd

import (
	"os"
	"slices"

	"golang.org/x/sys/unix"
)

// memoryDirs returns the usual directories for temporary files that are in memory, the most private one first.
func memoryDirs() []string {
	return slices.DeleteFunc([]string{os.Getenv("XDG_RUNTIME_DIR"), "/dev/shm", os.TempDir()}, func(dir string) bool {
		var st unix.Statfs_t
		return unix.Statfs(dir, &st) != nil || (st.Type != unix.TMPFS_MAGIC && st.Type != unix.RAMFS_MAGIC)
	})
}
