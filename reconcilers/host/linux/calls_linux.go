package linux

import (
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// The constants of package unix that only Linux has.
const (
	AT_EMPTY_PATH              = unix.AT_EMPTY_PATH
	AT_NO_AUTOMOUNT            = unix.AT_NO_AUTOMOUNT
	BTRFS_SUPER_MAGIC          = unix.BTRFS_SUPER_MAGIC
	CAP_AUDIT_CONTROL          = unix.CAP_AUDIT_CONTROL
	CAP_BPF                    = unix.CAP_BPF
	CAP_MAC_ADMIN              = unix.CAP_MAC_ADMIN
	CAP_MAC_OVERRIDE           = unix.CAP_MAC_OVERRIDE
	CAP_MKNOD                  = unix.CAP_MKNOD
	CAP_NET_ADMIN              = unix.CAP_NET_ADMIN
	CAP_PERFMON                = unix.CAP_PERFMON
	CAP_SYSLOG                 = unix.CAP_SYSLOG
	CAP_SYS_ADMIN              = unix.CAP_SYS_ADMIN
	CAP_SYS_BOOT               = unix.CAP_SYS_BOOT
	CAP_SYS_MODULE             = unix.CAP_SYS_MODULE
	CAP_SYS_RAWIO              = unix.CAP_SYS_RAWIO
	CAP_SYS_TIME               = unix.CAP_SYS_TIME
	CAP_WAKE_ALARM             = unix.CAP_WAKE_ALARM
	CLOCK_BOOTTIME             = unix.CLOCK_BOOTTIME
	CLONE_FS                   = unix.CLONE_FS
	CLONE_NEWIPC               = unix.CLONE_NEWIPC
	CLONE_NEWNET               = unix.CLONE_NEWNET
	CLONE_NEWNS                = unix.CLONE_NEWNS
	CLONE_NEWPID               = unix.CLONE_NEWPID
	CLONE_NEWUTS               = unix.CLONE_NEWUTS
	EXT4_SUPER_MAGIC           = unix.EXT4_SUPER_MAGIC
	FALLOC_FL_KEEP_SIZE        = unix.FALLOC_FL_KEEP_SIZE
	FS_IOC_GETFLAGS            = unix.FS_IOC_GETFLAGS
	FS_IOC_SETFLAGS            = unix.FS_IOC_SETFLAGS
	F_OFD_SETLK                = unix.F_OFD_SETLK
	F_SETLEASE                 = unix.F_SETLEASE
	LINUX_CAPABILITY_VERSION_3 = unix.LINUX_CAPABILITY_VERSION_3
	MFD_CLOEXEC                = unix.MFD_CLOEXEC
	MNT_DETACH                 = unix.MNT_DETACH
	MSDOS_SUPER_MAGIC          = unix.MSDOS_SUPER_MAGIC
	MSG_CMSG_CLOEXEC           = unix.MSG_CMSG_CLOEXEC
	MS_BIND                    = unix.MS_BIND
	MS_NODEV                   = unix.MS_NODEV
	MS_NOEXEC                  = unix.MS_NOEXEC
	MS_NOSUID                  = unix.MS_NOSUID
	MS_PRIVATE                 = unix.MS_PRIVATE
	MS_RDONLY                  = unix.MS_RDONLY
	MS_REC                     = unix.MS_REC
	MS_REMOUNT                 = unix.MS_REMOUNT
	O_NOATIME                  = unix.O_NOATIME
	O_PATH                     = unix.O_PATH
	PR_CAPBSET_DROP            = unix.PR_CAPBSET_DROP
	PR_CAPBSET_READ            = unix.PR_CAPBSET_READ
	PR_CAP_AMBIENT             = unix.PR_CAP_AMBIENT
	PR_CAP_AMBIENT_CLEAR_ALL   = unix.PR_CAP_AMBIENT_CLEAR_ALL
	RENAME_EXCHANGE            = unix.RENAME_EXCHANGE
	RENAME_NOREPLACE           = unix.RENAME_NOREPLACE
	RESOLVE_BENEATH            = unix.RESOLVE_BENEATH
	RESOLVE_NO_SYMLINKS        = unix.RESOLVE_NO_SYMLINKS
	SOCK_CLOEXEC               = unix.SOCK_CLOEXEC
	STATX_ATTR_MOUNT_ROOT      = unix.STATX_ATTR_MOUNT_ROOT
	STATX_BASIC_STATS          = unix.STATX_BASIC_STATS
	STATX_BTIME                = unix.STATX_BTIME
	TIOCGPTN                   = unix.TIOCGPTN
	TIOCSPTLCK                 = unix.TIOCSPTLCK
	TMPFS_MAGIC                = unix.TMPFS_MAGIC
	UTIME_OMIT                 = unix.UTIME_OMIT
	XFS_SUPER_MAGIC            = unix.XFS_SUPER_MAGIC
)

// The types of package unix that only Linux has.
type (
	CapUserData   = unix.CapUserData
	CapUserHeader = unix.CapUserHeader
	OpenHow       = unix.OpenHow
	Statx_t       = unix.Statx_t
	Sysinfo_t     = unix.Sysinfo_t
)

// Capget calls unix.Capget.
func Capget(head *CapUserHeader, data *CapUserData) error {
	return unix.Capget(head, data)
}

// Capset calls unix.Capset.
func Capset(head *CapUserHeader, data *CapUserData) error {
	return unix.Capset(head, data)
}

// Fallocate calls unix.Fallocate.
func Fallocate(fd int, mode uint32, off, size int64) error {
	return unix.Fallocate(fd, mode, off, size)
}

// Futimens sets the times of an open file. Unlike unix.Futimes, it needs no /proc.
func Futimens(fd int, times *[2]unix.Timespec) error {
	if _, _, errno := unix.Syscall6(unix.SYS_UTIMENSAT, uintptr(fd), 0, uintptr(unsafe.Pointer(times)), 0, 0, 0); errno != 0 {
		return errno
	}
	return nil
}

// Gettid calls unix.Gettid.
func Gettid() int {
	return unix.Gettid()
}

// MemfdCreate calls unix.MemfdCreate.
func MemfdCreate(name string, flags int) (int, error) {
	return unix.MemfdCreate(name, flags)
}

// Mount calls unix.Mount.
func Mount(source, target, fstype string, flags uintptr, data string) error {
	return unix.Mount(source, target, fstype, flags, data)
}

// Openat2 calls unix.Openat2.
func Openat2(dirfd int, path string, how *OpenHow) (int, error) {
	return unix.Openat2(dirfd, path, how)
}

// Pipe2 calls unix.Pipe2.
func Pipe2(fds []int, flags int) error {
	return unix.Pipe2(fds, flags)
}

// PivotRoot calls unix.PivotRoot.
func PivotRoot(newRoot, putOld string) error {
	return unix.PivotRoot(newRoot, putOld)
}

// Prctl calls unix.Prctl.
func Prctl(option int, arg2, arg3, arg4, arg5 uintptr) error {
	return unix.Prctl(option, arg2, arg3, arg4, arg5)
}

// PrctlRetInt calls unix.PrctlRetInt.
func PrctlRetInt(option int, arg2, arg3, arg4, arg5 uintptr) (int, error) {
	return unix.PrctlRetInt(option, arg2, arg3, arg4, arg5)
}

// Renameat2 calls unix.Renameat2.
func Renameat2(oldDirfd int, oldPath string, newDirfd int, newPath string, flags uint) error {
	return unix.Renameat2(oldDirfd, oldPath, newDirfd, newPath, flags)
}

// Statx calls unix.Statx.
func Statx(dirfd int, path string, flags, mask int, st *Statx_t) error {
	return unix.Statx(dirfd, path, flags, mask, st)
}

// Syncfs calls unix.Syncfs.
func Syncfs(fd int) error {
	return unix.Syncfs(fd)
}

// Sysinfo calls unix.Sysinfo.
func Sysinfo(info *Sysinfo_t) error {
	return unix.Sysinfo(info)
}

// Unshare calls unix.Unshare.
func Unshare(flags int) error {
	return unix.Unshare(flags)
}

// Namespaces returns the attributes that start a process in its own process group, and in the new namespaces in flags.
func Namespaces(flags uintptr) *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Cloneflags: flags}
}
