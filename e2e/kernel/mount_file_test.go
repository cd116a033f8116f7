package kernel

import (
	"fmt"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestAFileIsBoundAndFollowsItsSource(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Write("/etc/stock.conf", "stock\n")
	m.Sh("mkdir -p /run/mount") // as any use of mount(8) does
	found := m.Print()
	const binds = `
mount "/jail/etc/app.conf" {
  source  = "/srv/app.conf"
  options = "bind,ro"
}
mount "/etc/stock.conf" {
  source  = "/srv/app.conf"
  options = "bind"
}
`
	declare := func(content, more string) {
		m.Declare(fmt.Sprintf("file \"/srv/app.conf\" { content = %q }\n", content) + binds + more)
	}
	show := func(content string) {
		t.Helper()
		m.Holds("/jail/etc/app.conf", content)
		m.Holds("/etc/stock.conf", content)
		harness.Says(t, m.Must("findmnt", "-n", "-o", "OPTIONS", "/jail/etc/app.conf"), "ro,")
		declare(content, "")
		harness.Says(t, m.Plan(), "No changes.")
	}
	declare("one", machine.FailsLast)
	m.ApplyFails(3)
	m.Same("after a failed leaf", found)

	declare("one", "")
	harness.SaysAll(t, m.Plan(), "/srv/app.conf, a file", "it hides the file that is there")
	m.Apply()
	show("one")
	declare("two", "")
	m.Apply()
	show("two")
	declare("three", machine.FailsLast)
	m.ApplyFails(3)
	show("two")
	declare("lost", "command \"kills\" {\n  run  = \"kill -9 $PPID\"\n  undo = [\"true\"]\n}\n")
	m.Run(append([]string{"golem"}, machine.ApplySite...)...)
	declare("two", "")
	m.Apply()
	show("two")
	declare("four", "")
	m.Apply()
	m.Golem(0, "rollback", "--auto-approve", "--name", "web")
	show("two")

	m.Sh("cp -a /srv/app.conf /srv/new; mv /srv/new /srv/app.conf")
	harness.Says(t, m.Plan(), "its source has been replaced")
	m.Apply()
	show("two")
	m.Must("umount", "/jail/etc/app.conf")
	m.Destroy()
	m.Same("after destroy", found)

	for scroll, want := range map[string]string{
		"mount \"/srv\" {\n  source = \"/etc/stock.conf\"\n  options = \"bind\"\n}\n":                        "/srv is a directory, and the source is a file",
		"mount \"/etc/stock.conf\" {\n  source = \"/srv\"\n  options = \"bind\"\n}\n":                        "Not a directory",
		"file \"/srv/app.conf\" { content = \"x\" }\nfile \"/etc/stock.conf\" { content = \"y\" }\n" + binds: "Mount point is declared twice",
	} {
		m.Declare(scroll)
		harness.Says(t, m.ApplyFails(1), want)
	}
	m.Same("after what was refused", found)

	declare("five", "")
	m.Apply()
	m.Reboot()
	show("five")
	m.Destroy()
	m.SameButTimes("after a boot, at which systemd touches a mount point, and destroy", found)
}
