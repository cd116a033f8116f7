package files

import (
	"fmt"
	"testing"

	"golem/e2e/internal/machine"
)

// The block "directory" comes later than the one that created its path, but stands above it, so the destroy undoes it last.
func TestADirectoryThatAnyKindCreatedIsNoOriginal(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Sh(`apt-get install -y -qq --no-install-recommends git; git config --system user.name a; git config --system user.email a@b; git init -q /srv/up`)
	m.Push("mkdir lib; echo 1 >lib/a; tar -cf /srv/app.tar lib")
	m.Repo(machine.Package{Name: "tool", Version: "1", Files: map[string]string{"/usr/share/tool/a": ""}})
	for _, c := range []struct{ name, block, dir string }{
		{"a checkout", machine.AppCheckout, "/srv/app"},
		{"a directory of a checkout", machine.AppCheckout, "/srv/app/lib"},
		{"an archive", `archive "/srv/app" { source = "/srv/app.tar" }`, "/srv/app"},
		{"a home", `user "ada" {}`, "/home/ada"},
		{"a package", `apt "tool" {}`, "/usr/share/tool"},
		{"a mount point", "mount \"/srv/app\" {\nsource = \"tmpfs\"\ntype = \"tmpfs\"\n}", "/srv/app"},
		{"a captured command", "command \"make\" {\nrun = \"mkdir /srv/app; touch /srv/app/a\"\ncapture = true\n}", "/srv/app"},
		{"a command with an undo", "command \"make\" {\nrun = \"mkdir /srv/app\"\nundo = \"rmdir /srv/app\"\n}", "/srv/app"},
	} {

		m.Declare(c.block + "\n")
		m.Apply()
		m.Declare(fmt.Sprintf("directory %q { mode = \"0710\" }\n%s\n", c.dir, c.block))
		m.Apply()
		if said := m.Destroy().Stdout; m.Exists(c.dir) {
			t.Fatalf("%s: the destroy left %s:\n%s", c.name, c.dir, said)
		}
	}
}
