package linux

import (
	"os"
	"strconv"
	"sync"

	"golang.org/x/sys/unix"
)

// HasProc reports whether /proc is mounted. A chroot may lack it.
var HasProc = sync.OnceValue(func() bool {
	_, err := os.Stat("/proc/self/fd")
	return err == nil
})

// DirPath returns a path of an open directory, for system calls that take no descriptor. Without /proc, it is the directory's
// present name, which a rename can outdate.
func DirPath(dirfd int) string {
	name := "/proc/self/fd/" + strconv.Itoa(dirfd)
	if HasProc() {
		return name
	}
	OnOwnThread(func() {
		if Unshare(CLONE_FS) != nil || unix.Fchdir(dirfd) != nil {
			return // the caller's system call then reports the missing path
		}
		if dir, err := unix.Getwd(); err == nil {
			name = dir
		}
	})
	return name
}
