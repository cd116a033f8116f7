package enginetest

import (
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

func TestAGrantMayPrecedeTheBlockOfADirectoryThatAnEarlierFileCreates(t *testing.T) {
	h := applytest.NewTempHost(t)
	s := applytest.ScrollOf(applytest.LeafOf("a",
		applytest.Glyph("file", scrolls.Attrs{"path": "/d/it", "content": "it"}),
		access("/d", "user:1001", "x"),
		applytest.Glyph("directory", scrolls.Attrs{"path": "/d", "mode": "0750"}),
	))
	h.MustApply(t, s)
	if _, err := unix.Getxattr(h.RootDir+"/d", "system.posix_acl_access", nil); err != nil {
		t.Errorf("the directory has no ACL: %v", err)
	}
	if info, err := os.Stat(h.RootDir + "/d"); err != nil || info.Mode().Perm() != 0o750 {
		t.Errorf("the directory lacks its mode: %v, %v", info, err)
	}
	h.MustApply(t, nil)
	if _, err := os.Stat(h.RootDir + "/d"); !os.IsNotExist(err) {
		t.Errorf("the destroy left the directory: %v", err)
	}
}
