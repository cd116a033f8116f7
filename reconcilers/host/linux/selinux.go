package linux

import (
	"os"
	"path"
	"sync"

	"golang.org/x/sys/unix"
)

// SELinuxLabel is the extended attribute that holds a file's SELinux context.
const SELinuxLabel = "security.selinux"

// SELinuxDir is where the kernel's selinuxfs is mounted.
const SELinuxDir = "/sys/fs/selinux"

// HasSELinux reports whether a selinuxfs is mounted below a root directory, and is not read-only.
func HasSELinux(root string) bool {
	var st unix.Statfs_t
	const readOnly = 1 // ST_RDONLY
	return unix.Statfs(path.Join(root, SELinuxDir, "enforce"), &st) == nil && st.Flags&readOnly == 0
}

// loaderCacheLabel is the label of a file that every domain may read and none may run. It is nil without SELinux.
var loaderCacheLabel = sync.OnceValue(func() []byte {
	if !HasSELinux("/") {
		return nil
	}
	label := make([]byte, 256)
	n, err := unix.Getxattr("/etc/ld.so.cache", SELinuxLabel, label)
	if err != nil {
		return nil
	}
	return label[:n]
})

// LabelForChildren lets a confined program, like useradd, inherit a descriptor of one of golem's own files. Without that, SELinux
// logs a denial and replaces the descriptor with /dev/null. The file's mode still decides who can open it.
func LabelForChildren(f *os.File) {
	if label := loaderCacheLabel(); label != nil {
		_ = unix.Fsetxattr(int(f.Fd()), SELinuxLabel, label, 0) // most programs are not confined, and need no label
	}
}
