package runs

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// orderScroll draws a scroll in which each command, when it is undone, notes what of all that stood before it is gone.
func orderScroll(next func(n int) int) string {
	glyphs := map[string]string{
		"/law/a": "file", "/law/b": "file", "/law/c": "directory", "/usr/share/order/data": "apt",
		"/law/d": "command", "/law/e": "command", "/law/f": "command",
	}
	names := []string{"/law/a", "/law/b", "/law/c", "/law/d", "/law/e", "/law/f", "/usr/share/order/data"}
	for i := range names {
		at := i + next(len(names)-i)
		names[i], names[at] = names[at], names[i]
	}
	names = names[:2+next(len(names)-1)]
	cut := next(len(names) + 1)
	var b strings.Builder
	for i, name := range names {
		if i == 0 || i == cut {
			fmt.Fprintf(&b, "%sscroll \"leaf%d\" {\n", strings.Repeat("}\n", min(i, 1)), next(2)+2*min(i, 1))
		}
		switch glyphs[name] {
		case "file":
			fmt.Fprintf(&b, "file %q { content = \"%d\" }\n", name, next(2))
		case "directory":
			fmt.Fprintf(&b, "directory %q {}\n", name)
		case "apt":
			b.WriteString("apt \"order\" {}\n")
		case "command":
			undo := fmt.Sprintf("for it in %s; do test -e $it || echo %s misses $it >> /root/missed; done; rm -f %[2]s", strings.Join(append(names[:i:i], "/"), " "), name)
			run := fmt.Sprintf("echo %d > %s", next(2), name)
			fmt.Fprintf(&b, "command %q {\n  run  = [\"sh\", \"-c\", %q]\n  undo = [\"sh\", \"-c\", %q]\n  on_change = \"replace\"\n}\n", name, run, undo)
		}
	}
	return b.String() + "}\n"
}

// The ways in which an undo fails on a running host: what stands in its way, and what is said of it.
var stuckUndos = []struct{ way, scroll, key, breaks, mends, says string }{
	{
		"it fails", `command "it" {
  run  = ["true"]
  undo = ["/usr/local/bin/it"]
}`, "command:it", `printf '#!/bin/sh\necho no way >&2\nexit 1\n' >/usr/local/bin/it`, `printf '#!/bin/sh\n' >/usr/local/bin/it`, "undo: run /usr/local/bin/it: no way",
	},
	{
		"its program is gone", `command "it" {
  run  = ["true"]
  undo = ["/usr/local/bin/it"]
}`, "command:it", "mv /usr/local/bin/it /root/it", "mv /root/it /usr/local/bin/it", "nothing on this host is the program /usr/local/bin/it",
	},
	{
		"its directory is gone", `command "it" {
  run  = ["true"]
  undo = ["true"]
  dir  = "/opt/it"
}`, "command:it", "rmdir /opt/it", "mkdir /opt/it", "there is no directory /opt/it",
	},
	{
		"its user is gone", `command "it" {
  run  = ["true"]
  undo = ["true"]
  user = "it"
}`, "command:it", "userdel it", "useradd -r it", `no user is called "it"`,
	},
	{
		"a service does not let itself be stopped", `service "order-idle" {
  state = "running"
}`, "service:order-idle.service", "mkdir -p /run/systemd/system/order-idle.service.d; printf '[Unit]\nRefuseManualStop=yes\n' >/run/systemd/system/order-idle.service.d/no.conf; systemctl daemon-reload",
		"rm -r /run/systemd/system/order-idle.service.d; systemctl daemon-reload", "order-idle.service",
	},
	{
		"a package's script fails", `apt "resists" {}`, "apt:resists", "touch /run/resists", "rm /run/resists", "pre-removal script",
	},
}

// TestUndoOnARealHost: each glyph that goes is undone while all is there that stood before it in the last scroll. Where an
// undo fails, the message says why, the next run says it again, another scroll is not held up, and there are two ways
// out: what stands in the way goes, or the key is forgotten.
func TestUndoOnARealHost(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Repo(machine.Package{Name: "order", Files: map[string]string{
		"/usr/share/order/data": "data\n", "/lib/systemd/system/order.service": "[Service]\nExecStart=/bin/sleep infinity\n",
	}}, machine.Package{Name: "resists", Prerm: "test ! -e /run/resists\n"})
	m.Unit("order-idle.service", "[Service]\nExecStart=/bin/sleep infinity\n")
	m.Sh(`printf '#!/bin/sh\n' >/usr/local/bin/it; chmod 755 /usr/local/bin/it; mkdir /opt/it /law; useradd -r it`)
	found := m.Print()
	r := steady.Rand(t, 2)
	scrolls := steady.Tries(3, 20)
	var told strings.Builder
	for range scrolls {
		s := orderScroll(r.IntN)
		fmt.Fprintf(&told, "%s\n", s)
		m.Declare(s)
		m.Apply()
	}
	m.Destroy()
	if m.Exists("/root/missed") {
		t.Fatalf("%sof\n%s", m.Read("/root/missed"), told.String())
	}
	m.Same("after destroy of\n"+told.String(), found)

	m.Write("/root/other/main.hcl", "name = \"other\"\nfile \"/etc/other\" {\n  content = \"\"\n}\n")
	m.Golem(0, "apply", "--auto-approve", "/root/other")
	for _, i := range steady.Some(t, len(stuckUndos), 2) {
		c := stuckUndos[i]
		m.Declare("policy {\n  retry {\n    max_attempts = 1\n  }\n}\n" + c.scroll + "\n")
		m.Apply()
		m.Sh(c.breaks)
		for _, run := range []string{"the first run", "the next run"} {
			a := m.Run("golem", "destroy", "--auto-approve", machine.Site)
			if a.Code != 1 && a.Code != 3 || !strings.Contains(a.Stdout+a.Stderr, c.says) {
				t.Errorf("%s: %s ends with %d and says\n%s%s", c.way, run, a.Code, a.Stdout, a.Stderr)
			}
		}
		if a := m.Golem(0, "apply", "--auto-approve", "--quiet", "/root/other"); a.Stdout+a.Stderr != "" {
			t.Errorf("%s: another scroll says\n%s%s", c.way, a.Stdout, a.Stderr)
		}
		m.Sh(c.mends)
		m.Golem(0, "destroy", "--auto-approve", machine.Site)
		m.Apply()
		m.Sh(c.breaks)
		m.Golem(0, "state", "forget", c.key)
		m.Golem(0, "destroy", "--auto-approve", machine.Site)
		m.Sh(c.mends)
	}

	// What uses a user may go only when a command is undone. The plan cannot know that, and says so.
	m.Declare("user \"law\" {}\ncommand \"spool\" {\n  run  = [\"install\", \"-o\", \"law\", \"/dev/null\", \"/var/lib/spool-of-law\"]\n  undo = [\"rm\", \"/var/lib/spool-of-law\"]\n}\n")
	m.Apply()
	harness.Says(t, m.Golem(0, "plan", "--destroy", machine.Site).Stdout, "it stays if it is still in use then: /var/lib/spool-of-law")
	m.Destroy()
	if m.Run("id", "law").Code == 0 {
		t.Error("the user is still there, and nothing uses it")
	}

	// Where no script of a package stops its unit, golem does.
	m.Declare("apt \"order\" {}\n")
	m.Apply()
	m.Sh("systemctl start order.service")
	m.Declare("policy {\n  retry {\n    max_attempts = 1\n  }\n}\ncommand \"no\" { run = [\"false\"] }\n")
	m.Golem(3, "apply", "--auto-approve", machine.Site)
	if is := m.Active("order.service"); is != "active" {
		t.Errorf("the removal of its package is undone, and order.service is %s", is)
	}
	harness.Says(t, m.Destroy().Stdout, "order.service")
	if is := m.Active("order.service"); is != "inactive" {
		t.Errorf("order.service is %s, and its package is gone", is)
	}

	// A key that is there already would let its owner in without the restrictions that the scroll declares.
	m.Sh("install -d -m 700 -o it /home/it/.ssh; usermod -d /home/it it; echo '" + machine.DeployKey + "' >/home/it/.ssh/authorized_keys; chown it /home/it /home/it/.ssh/authorized_keys")
	m.Declare("user \"it\" {\n  authorized_keys = [\"no-pty " + machine.DeployKey + "\"]\n}\n")
	harness.Says(t, m.Plan(), "in place of 1 line of the same key with other options")

	// A mistake in a schedule is told at plan: systemd would load the timer, and never fire it.
	m.Declare("file \"/etc/systemd/system/rep.timer\" {\n  content = \"[Timer]\\nOnCalendar=dayly\\nOnBootSec=5 parsecs\\n\"\n}\n")
	harness.SaysAll(t, m.Golem(1, "plan", machine.Site).Stderr, "Line 2 of the unit says OnCalendar=dayly, which systemd cannot read", "Line 3 of the unit says OnBootSec=5 parsecs")
	m.Declare("file \"/etc/systemd/system/rep.timer\" {\n  content = \"[Timer]\\nOnCalendar=daily\\nOnBootSec=5min\\n\"\n}\n")
	m.Plan()
	m.Golem(0, "state", "check")
}
