package watch

import "golang.org/x/sys/unix"

const (
	nativeArch  = unix.AUDIT_ARCH_X86_64
	exitGroup32 = 252
)

// olderCalls lists the legacy system calls that amd64 has in addition to the *at variants.
var olderCalls = map[uint32]call{
	unix.SYS_OPEN:      {opens, none, 0, 1, true},
	unix.SYS_CREAT:     {opens, none, 0, none, true},
	unix.SYS_MKDIR:     {makesDir, none, 0, none, false},
	unix.SYS_MKNOD:     {creates, none, 0, none, false},
	unix.SYS_LINK:      {links, none, 1, none, false},
	unix.SYS_SYMLINK:   {creates, none, 1, none, false},
	unix.SYS_UNLINK:    {unlinks, none, 0, none, false},
	unix.SYS_RMDIR:     {removesDir, none, 0, none, false},
	unix.SYS_RENAME:    {renames, none, 0, none, false},
	unix.SYS_CHMOD:     {alters, none, 0, none, true},
	unix.SYS_CHOWN:     {alters, none, 0, none, true},
	unix.SYS_LCHOWN:    {alters, none, 0, none, false},
	unix.SYS_UTIME:     {alters, none, 0, none, true},
	unix.SYS_UTIMES:    {alters, none, 0, none, true},
	unix.SYS_FUTIMESAT: {alters, 0, 1, none, true},
}
