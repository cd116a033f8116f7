package cli

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
)

// A run by root never reaches through what another user could plant.
func TestUnsafePathsAreRefused(t *testing.T) {
	t.Parallel()
	harness.AsRoot(t, "give files to others")
	b := harness.NewBox(t)
	b.Write("tree/home/ada/mine", "ada's\n")
	b.Write("tree/etc/shadow", "root's\n")
	b.Write("tree/srv/open/x", "x\n")
	b.Must(os.Chmod(b.Tree+"/srv/open", 0o777))
	b.Must(os.MkdirAll(b.Tree+"/tmp", 0o755))
	b.Must(os.Chmod(b.Tree+"/tmp", 0o777|os.ModeSticky))
	b.Must(os.Chown(b.Tree+"/home/ada", 1000, 1000))
	b.Must(os.Chown(b.Tree+"/home/ada/mine", 1000, 1000))
	b.Must(os.Symlink("../../etc/shadow", b.Tree+"/home/ada/rc"))
	b.Must(os.Symlink("../../etc", b.Tree+"/home/ada/dir"))
	b.Must(exec.Command("cp", b.Tree+"/etc/shadow", b.Tree+"/home/ada/third").Run())
	b.Must(os.Chown(b.Tree+"/home/ada/third", 4242, 4242))
	before := b.Print()
	for name, scroll := range map[string]string{
		"below a world-writable directory":       "file \"/srv/open/y\" {\n  content = \"y\\n\"\n}\n",
		"deeper below it":                        "file \"/srv/open/a/b\" {\n  content = \"y\\n\"\n}\n",
		"an edit below it":                       "line \"x\" {\n  path = \"/srv/open/x\"\n  line = \"y\"\n}\n",
		"an edit through a link in ada's home":   "line \"x\" {\n  path = \"/home/ada/rc\"\n  line = \"y\"\n}\n",
		"a followed link in ada's home":          "file \"/home/ada/rc\" {\n  content = \"y\\n\"\n  follow = true\n}\n",
		"below a linked directory in ada's home": "file \"/home/ada/dir/passwd\" {\n  content = \"y\\n\"\n}\n",
		"a third user's file in ada's home":      "file \"/home/ada/third\" {\n  content = \"y\\n\"\n}\n",
	} {
		b.Declare(scroll)
		if a := b.Run("apply", "--auto-approve", b.Scroll); a.Code != 1 || !strings.Contains(a.Stderr, "site.hcl line") {
			t.Errorf("%s: apply exits %d\n%s%s", name, a.Code, a.Stdout, a.Stderr)
		}
		b.Same(name, before)
	}

	// Ada's own files, and a world-writable directory with the sticky bit, are fine.
	b.Declare("file \"/home/ada/mine\" {\n  content = \"y\\n\"\n}\nfile \"/home/ada/new\" {\n  content = \"y\\n\"\n}\nfile \"/tmp/y\" {\n  content = \"y\\n\"\n}\n")
	b.Apply()
	b.Destroy()
	b.Same("after destroy", before)
}
