package varscmd

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
)

func TestANewVersionOfAFileGetsItsACL(t *testing.T) {
	path, acl := filepath.Join(t.TempDir(), "vars.hcl"), host.ModeACL(0o600).Put(host.ACLUser, 1234, 6).Bytes()
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := unix.Setxattr(path, host.ACLAccess, acl, 0); errors.Is(err, unix.ENOTSUP) {
		t.Skip("the temporary directory has no ACLs")
	} else if err != nil {
		t.Fatal(err)
	}
	f, err := readVarFile(path)
	if err != nil {
		t.Fatal(err)
	}
	tmp, err := os.Create(path + ".new")
	if err != nil {
		t.Fatal(err)
	}
	defer tmp.Close()
	if err := f.copyAccess(tmp); err != nil {
		t.Fatal(err)
	}
	copied := make([]byte, len(acl))
	if _, err := unix.Getxattr(tmp.Name(), host.ACLAccess, copied); err != nil || !bytes.Equal(copied, acl) {
		t.Errorf("the ACL is %x (%v), want %x", copied, err, acl)
	}
}
