//go:build amd64 || arm64

package watch

import (
	"maps"
	"slices"
	"sync"
	"unsafe"

	"golang.org/x/sys/unix"
)

// An effect classifies how a system call changes a path.
type effect int

const (
	opens    effect = iota // may create a file, or write to it
	alters                 // changes the size or metadata of an existing path
	creates                // creates a path, and fails if it exists
	makesDir               // like creates, for a directory
	links                  // creates a hard link; the preceding arguments name the existing file
	unlinks
	removesDir
	renames // the new path is in the following arguments
	binds   // the path is in a socket's address
)

// none is the index of an argument that a system call does not have.
const none = -1

// A call gives the positions of a system call's arguments: directory descriptor, file name and flags. In a call
// without a file name, like fchmod, the descriptor refers to the file itself.
type call struct {
	effect
	dir, name, flags int
	// follows is true if the call follows a symbolic link at the end of the path, unless its flags forbid that.
	follows bool
}

// calls returns the system calls that change paths, by number.
var calls = sync.OnceValue(func() map[uint32]call {
	all := map[uint32]call{
		unix.SYS_OPENAT:        {opens, 0, 1, 2, true},
		unix.SYS_OPENAT2:       {opens, 0, 1, 2, true},
		unix.SYS_TRUNCATE:      {alters, none, 0, none, true},
		unix.SYS_MKDIRAT:       {makesDir, 0, 1, none, false},
		unix.SYS_MKNODAT:       {creates, 0, 1, none, false},
		unix.SYS_LINKAT:        {links, 2, 3, 4, false},
		unix.SYS_SYMLINKAT:     {creates, 1, 2, none, false},
		unix.SYS_UNLINKAT:      {unlinks, 0, 1, 2, false},
		unix.SYS_RENAMEAT:      {renames, 0, 1, none, false},
		unix.SYS_RENAMEAT2:     {renames, 0, 1, 4, false},
		unix.SYS_FCHMOD:        {alters, 0, none, none, false},
		unix.SYS_FCHMODAT:      {alters, 0, 1, none, true},
		unix.SYS_FCHMODAT2:     {alters, 0, 1, 3, true},
		unix.SYS_FCHOWN:        {alters, 0, none, none, false},
		unix.SYS_FCHOWNAT:      {alters, 0, 1, 4, true},
		unix.SYS_UTIMENSAT:     {alters, 0, 1, 3, true},
		unix.SYS_SETXATTR:      {alters, none, 0, none, true},
		unix.SYS_LSETXATTR:     {alters, none, 0, none, false},
		unix.SYS_FSETXATTR:     {alters, 0, none, none, false},
		unix.SYS_SETXATTRAT:    {alters, 0, 1, 2, true},
		unix.SYS_REMOVEXATTR:   {alters, none, 0, none, true},
		unix.SYS_LREMOVEXATTR:  {alters, none, 0, none, false},
		unix.SYS_FREMOVEXATTR:  {alters, 0, none, none, false},
		unix.SYS_REMOVEXATTRAT: {alters, 0, 1, 2, true},
		unix.SYS_FILE_SETATTR:  {alters, 0, 1, 4, true},
		unix.SYS_IOCTL:         {alters, 0, none, none, false}, // only FS_IOC_SETFLAGS passes the filter
		unix.SYS_BIND:          {binds, none, 1, none, false},
	}
	maps.Copy(all, olderCalls)
	return all
})

// writeFlags are the flags with which opening a file can change it.
const writeFlags = unix.O_WRONLY | unix.O_RDWR | unix.O_CREAT | unix.O_TRUNC

// filter returns the seccomp program that hands system calls to golem's listener process: those that change paths, and
// those that send a reload signal. It cannot decode a 32-bit program's calls, so it hands over that program's exit,
// and the log is marked as incomplete. It rejects io_uring with ENOSYS, because those writes bypass system calls.
func filter() []unix.SockFilter {
	const nr, arch, args = 0, 4, 16 // offsets in struct seccomp_data
	load := func(at uint32) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: at}
	}
	ifEqual := func(k uint32, elseSkip uint8) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ, K: k, Jf: elseSkip}
	}
	answer := func(k uint32) unix.SockFilter { return unix.SockFilter{Code: unix.BPF_RET, K: k} }
	notify, allow := answer(unix.SECCOMP_RET_USER_NOTIF), answer(unix.SECCOMP_RET_ALLOW)
	f := []unix.SockFilter{
		load(arch),
		{Code: unix.BPF_JMP | unix.BPF_JEQ, K: nativeArch, Jt: 4},
		load(nr), ifEqual(exitGroup32, 1), notify, allow,
		load(nr), ifEqual(unix.SYS_IO_URING_SETUP, 1), answer(unix.SECCOMP_RET_ERRNO | uint32(unix.ENOSYS)),
	}
	f = append(f, ifEqual(unix.SYS_KILL, 6), load(args+8),
		unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ, K: uint32(unix.SIGHUP), Jt: 2},
		unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ, K: uint32(unix.SIGUSR1), Jt: 1},
		ifEqual(uint32(unix.SIGUSR2), 1), notify, allow)
	for _, number := range slices.Sorted(maps.Keys(calls())) {
		switch c := calls()[number]; {
		case number == unix.SYS_IOCTL:
			f = append(f, ifEqual(number, 4), load(args+8), ifEqual(unix.FS_IOC_SETFLAGS, 1), notify, allow)
		case c.effect == opens && c.flags != none && number != unix.SYS_OPENAT2:
			writes := unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JSET, K: writeFlags, Jf: 1}
			f = append(f, ifEqual(number, 4), load(args+8*uint32(c.flags)), writes, notify, allow)
		default:
			f = append(f, ifEqual(number, 1), notify)
		}
	}
	return append(f, allow)
}

// install puts a filter on this thread and its future children, and returns the listener's descriptor.
func install(f []unix.SockFilter) (int, error) {
	const flags = unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV |
		unix.SECCOMP_FILTER_FLAG_SPEC_ALLOW // the filter is no security boundary, so skip the costly speculation mitigations
	prog := unix.SockFprog{Len: uint16(len(f)), Filter: &f[0]}
	fd, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags, uintptr(unsafe.Pointer(&prog)))
	if errno != 0 {
		return -1, errno
	}
	return int(fd), nil
}
