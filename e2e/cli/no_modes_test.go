package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"golem/e2e/internal/harness"
)

// TestAFileSystemWithoutModesIsNotRepaired has a file on one that takes a chmod and forgets it, as that of /boot/efi does.
func TestAFileSystemWithoutModesIsNotRepaired(t *testing.T) {
	t.Parallel()
	b := harness.NewBox(t)
	image, boot := filepath.Join(b.Dir, "ntfs.img"), filepath.Join(b.Tree, "boot")
	b.Must(os.MkdirAll(boot, 0o755))
	harness.Sparse(t, image, 8<<20)
	for _, tool := range []string{"mkntfs", "ntfs-3g"} {
		if _, err := exec.LookPath(tool); err != nil || !harness.Mountable() {
			t.Skip("a file system of that kind takes root and ntfs-3g")
		}
	}
	b.Must(harness.Quiet(exec.Command("mkntfs", "-F", "-Q", "-q", image)))
	if err := harness.Quiet(exec.Command("ntfs-3g", "-o", "umask=0022", image, boot)); err != nil {
		t.Skip("no file system of that kind can be mounted here: " + err.Error()) // that takes FUSE and a loop device
	}
	t.Cleanup(func() { b.Must(unix.Unmount(boot, 0)) })
	b.Declare("file \"/boot/loader.conf\" {\n  content = \"default linux\\n\"\n  mode    = \"0600\"\n}\n")
	b.Apply()
	b.Want(0, "plan", "--detailed-exitcode", b.Scroll)
	own := b.Journal
	b.Journal = filepath.Join(boot, "planroom.db") // every user could read it there
	harness.Says(t, b.Want(1, "apply", "--auto-approve", b.Scroll).Stderr, "keeps no modes")
	b.Journal = own
	b.Destroy()
	if _, err := os.Lstat(filepath.Join(boot, "loader.conf")); !os.IsNotExist(err) {
		t.Errorf("after destroy, its file is there (%v)", err)
	}
}
