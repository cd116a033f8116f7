package host

import (
	"errors"
	"os"
	"strconv"
	"strings"
	"syscall"
)

// This file has the questions about golem's own privileges that both the commands and the kinds ask.

// MayMount reports whether golem has CAP_SYS_ADMIN. It returns true if the capabilities cannot be read.
func MayMount() bool {
	const sysAdmin = 21
	text, err := os.ReadFile("/proc/self/status")
	_, rest, ok := strings.Cut(string(text), "\nCapEff:\t")
	if err != nil || !ok {
		return true
	}
	line, _, _ := strings.Cut(rest, "\n")
	caps, err := strconv.ParseUint(line, 16, 64)
	return err != nil || caps&(1<<sysAdmin) != 0
}

// GiveToSudoCaller makes the user who ran sudo the owner of a file that golem has just created. It takes the open file, since
// that user may be able to replace the path with a link. The file stays root's if its file system cannot have that owner.
func GiveToSudoCaller(f *os.File) error {
	uid, errUID := strconv.ParseUint(os.Getenv("SUDO_UID"), 10, 31)
	gid, errGID := strconv.ParseUint(os.Getenv("SUDO_GID"), 10, 31)
	if isUnderSudo := os.Geteuid() == 0 && errUID == nil; !isUnderSudo {
		return nil
	}
	group := int(gid)
	if errGID != nil {
		group = -1 // leaves the group as it is
	}
	err := f.Chown(int(uid), group)
	if errors.Is(err, syscall.EPERM) || errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	return err
}
