package varscmd

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
)

// maxAttributeSize is the kernel's limit for one extended attribute.
const maxAttributeSize = 64 << 10

// copyACL gives tmp the ACL of the file at path, if that file has one.
func copyACL(path string, tmp *os.File) error {
	acl := make([]byte, maxAttributeSize)
	size, err := unix.Getxattr(path, host.ACLAccess, acl)
	if errors.Is(err, unix.ENODATA) || errors.Is(err, unix.ENOTSUP) {
		return nil
	}
	if err == nil {
		err = unix.Fsetxattr(int(tmp.Fd()), host.ACLAccess, acl[:size], 0)
	}
	if err != nil {
		return fmt.Errorf("copy its ACL: %w", err)
	}
	return nil
}
