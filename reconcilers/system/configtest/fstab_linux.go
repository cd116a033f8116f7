package configtest

import (
	"strings"

	"golang.org/x/sys/unix"
)

// kernelLacksOption reports whether the kernel rejects a mount option as unknown. It mounts nothing, and returns false
// if fsopen(2) fails.
func kernelLacksOption(fsType, option string) bool {
	fd, err := unix.Fsopen(fsType, unix.FSOPEN_CLOEXEC)
	if err != nil {
		return false
	}
	defer unix.Close(fd)
	if name, value, hasValue := strings.Cut(option, "="); hasValue {
		err = unix.FsconfigSetString(fd, name, value)
	} else {
		err = unix.FsconfigSetFlag(fd, name)
	}
	if err == nil {
		return false
	}
	message := make([]byte, 512)
	n, err := unix.Read(fd, message)
	return err == nil && strings.Contains(string(message[:n]), "Unknown parameter")
}
