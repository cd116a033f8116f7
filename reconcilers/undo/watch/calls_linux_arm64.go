package watch

import "golang.org/x/sys/unix"

const (
	nativeArch  = unix.AUDIT_ARCH_AARCH64
	exitGroup32 = 248
)

// olderCalls is empty, because arm64 has only the *at variants of these system calls.
var olderCalls map[uint32]call
