//go:build !linux

package linux

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// The constants have the values of Linux on amd64, so that they stay distinct.
const (
	AT_EMPTY_PATH              = 0x1000
	AT_NO_AUTOMOUNT            = 0x800
	BTRFS_SUPER_MAGIC          = 0x9123683e
	CAP_AUDIT_CONTROL          = 0x1e
	CAP_BPF                    = 0x27
	CAP_MAC_ADMIN              = 0x21
	CAP_MAC_OVERRIDE           = 0x20
	CAP_MKNOD                  = 0x1b
	CAP_NET_ADMIN              = 0xc
	CAP_PERFMON                = 0x26
	CAP_SYSLOG                 = 0x22
	CAP_SYS_ADMIN              = 0x15
	CAP_SYS_BOOT               = 0x16
	CAP_SYS_MODULE             = 0x10
	CAP_SYS_RAWIO              = 0x11
	CAP_SYS_TIME               = 0x19
	CAP_WAKE_ALARM             = 0x23
	CLOCK_BOOTTIME             = 0x7
	CLONE_FS                   = 0x200
	CLONE_NEWIPC               = 0x8000000
	CLONE_NEWNET               = 0x40000000
	CLONE_NEWNS                = 0x20000
	CLONE_NEWPID               = 0x20000000
	CLONE_NEWUTS               = 0x4000000
	EXT4_SUPER_MAGIC           = 0xef53
	FALLOC_FL_KEEP_SIZE        = 0x1
	FS_IOC_GETFLAGS            = 0x80086601
	FS_IOC_SETFLAGS            = 0x40086602
	F_OFD_SETLK                = 0x25
	F_SETLEASE                 = 0x400
	LINUX_CAPABILITY_VERSION_3 = 0x20080522
	MFD_CLOEXEC                = 0x1
	MNT_DETACH                 = 0x2
	MSDOS_SUPER_MAGIC          = 0x4d44
	MSG_CMSG_CLOEXEC           = 0x40000000
	MS_BIND                    = 0x1000
	MS_NODEV                   = 0x4
	MS_NOEXEC                  = 0x8
	MS_NOSUID                  = 0x2
	MS_PRIVATE                 = 0x40000
	MS_RDONLY                  = 0x1
	MS_REC                     = 0x4000
	MS_REMOUNT                 = 0x20
	O_NOATIME                  = 0x40000
	O_PATH                     = 0x200000
	PR_CAPBSET_DROP            = 0x18
	PR_CAPBSET_READ            = 0x17
	PR_CAP_AMBIENT             = 0x2f
	PR_CAP_AMBIENT_CLEAR_ALL   = 0x4
	RENAME_EXCHANGE            = 0x2
	RENAME_NOREPLACE           = 0x1
	RESOLVE_BENEATH            = 0x8
	RESOLVE_NO_SYMLINKS        = 0x4
	SOCK_CLOEXEC               = 0x80000
	STATX_ATTR_MOUNT_ROOT      = 0x2000
	STATX_BASIC_STATS          = 0x7ff
	STATX_BTIME                = 0x800
	TIOCGPTN                   = 0x80045430
	TIOCSPTLCK                 = 0x40045431
	TMPFS_MAGIC                = 0x1021994
	UTIME_OMIT                 = 0x3ffffffe
	XFS_SUPER_MAGIC            = 0x58465342
)

// These types replace Linux-only types of package unix. They have only the fields that golem uses.
type (
	CapUserData   struct{ Effective, Permitted, Inheritable uint32 }
	CapUserHeader struct {
		Version uint32
		Pid     int32
	}
	OpenHow struct{ Flags, Mode, Resolve uint64 }
	Statx_t struct {
		Mask, Nlink, Uid, Gid                  uint32
		Mode                                   uint16
		Ino, Size, Attributes, Attributes_mask uint64
		Btime, Mtime, Ctime                    struct {
			Sec  int64
			Nsec uint32
		}
		Dev_major, Dev_minor, Rdev_major, Rdev_minor uint32
	}
	Sysinfo_t struct {
		Totalram uint64
		Unit     uint32
	}
)

// Capget returns an error on systems other than Linux.
func Capget(head *CapUserHeader, data *CapUserData) error {
	return unix.ENOSYS
}

// Capset returns an error on systems other than Linux.
func Capset(head *CapUserHeader, data *CapUserData) error {
	return unix.ENOSYS
}

// Fallocate returns an error on systems other than Linux.
func Fallocate(fd int, mode uint32, off, size int64) error {
	return unix.ENOSYS
}

// Futimens returns an error on systems other than Linux.
func Futimens(fd int, times *[2]unix.Timespec) error {
	return unix.ENOSYS
}

// Gettid returns no thread's id on systems other than Linux.
func Gettid() int {
	return -1
}

// MemfdCreate returns an error on systems other than Linux.
func MemfdCreate(name string, flags int) (int, error) {
	return -1, unix.ENOSYS
}

// Mount returns an error on systems other than Linux.
func Mount(source, target, fstype string, flags uintptr, data string) error {
	return unix.ENOSYS
}

// Openat2 returns an error on systems other than Linux.
func Openat2(dirfd int, path string, how *OpenHow) (int, error) {
	return -1, unix.ENOSYS
}

// Pipe2 returns an error on systems other than Linux.
func Pipe2(fds []int, flags int) error {
	return unix.ENOSYS
}

// PivotRoot returns an error on systems other than Linux.
func PivotRoot(newRoot, putOld string) error {
	return unix.ENOSYS
}

// Prctl returns an error on systems other than Linux.
func Prctl(option int, arg2, arg3, arg4, arg5 uintptr) error {
	return unix.ENOSYS
}

// PrctlRetInt returns an error on systems other than Linux.
func PrctlRetInt(option int, arg2, arg3, arg4, arg5 uintptr) (int, error) {
	return -1, unix.ENOSYS
}

// Renameat2 returns an error on systems other than Linux.
func Renameat2(oldDirfd int, oldPath string, newDirfd int, newPath string, flags uint) error {
	return unix.ENOSYS
}

// Statx returns an error on systems other than Linux.
func Statx(dirfd int, path string, flags, mask int, st *Statx_t) error {
	return unix.ENOSYS
}

// Syncfs returns an error on systems other than Linux.
func Syncfs(fd int) error {
	return unix.ENOSYS
}

// Sysinfo returns an error on systems other than Linux.
func Sysinfo(info *Sysinfo_t) error {
	return unix.ENOSYS
}

// Unshare returns an error on systems other than Linux.
func Unshare(flags int) error {
	return unix.ENOSYS
}

// Namespaces returns attributes that make every start fail, so that no process runs without its isolation.
func Namespaces(uintptr) *syscall.SysProcAttr { return &syscall.SysProcAttr{Chroot: "/dev/null"} }
