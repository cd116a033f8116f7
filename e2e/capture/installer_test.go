package capture

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// vendor is what installers do: a program, a library, a user, a unit that starts, a line in a shared file, and a cache.
const vendor = `#!/bin/sh
set -e
install -D -m 0755 /dev/stdin /opt/acme/bin/acme <<'X'
#!/bin/sh
exec sleep infinity
X
ln -sf /opt/acme/bin/acme /usr/local/bin/acme
useradd --system --user-group --home-dir /opt/acme --shell /usr/sbin/nologin acme
usermod --append --groups adm acme
install -d -o acme -g acme -m 0750 /var/lib/acme /var/log/acme
echo "10.0.0.9 acme.internal" >>/etc/hosts
mkdir -p /etc/ld.so.conf.d && echo /opt/acme/lib >/etc/ld.so.conf.d/acme.conf && ldconfig
cat >/etc/systemd/system/acme.service <<'X'
[Service]
User=acme
ExecStart=/opt/acme/bin/acme
[Install]
WantedBy=multi-user.target
X
systemctl daemon-reload
systemctl enable --now acme.service
`

// TestVendorsInstallerIsShownCapturedAndUndone has one installer go all the ways that there are.
func TestVendorsInstallerIsShownCapturedAndUndone(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Write("/root/install.sh", vendor)
	found := m.Print()
	m.Declare(`
command "acme" {
  run     = ["sh", "/root/install.sh"]
  capture = true
}
`)
	harness.Says(t, m.Plan(), "+ command:acme run runs sh /root/install.sh")
	shown := m.Plan("--try", "--out", "/root/site/plan")
	harness.Says(t, shown, "+ command:acme run runs sh /root/install.sh: creates")
	harness.Says(t, shown, "+ acme:x:")
	harness.Says(t, shown, "+ /opt/acme/ 1 file")
	harness.Says(t, shown, "start acme.service")
	if strings.Index(shown, "/etc/systemd/system/acme.service") > strings.Index(shown, "+ /opt/acme/") {
		t.Errorf("units do not come first:\n%s", shown)
	}
	if strings.Contains(shown, "acme:!") || strings.Contains(m.Read("/root/site/plan"), "acme:!") {
		t.Error("it shows what only root may read")
	}
	m.Same("after plan", found)

	// What was approved is put in place, and nothing runs again.
	m.Sh("mv /root/install.sh /root/moved.sh")
	harness.Says(t, m.Golem(0, "apply", "/root/site/plan").Stdout, "start it yourself: systemctl start acme.service")
	m.Sh("mv /root/moved.sh /root/install.sh; systemctl start acme.service")
	captured := machine.WithoutTimes(m.Print())
	if m.Must("id", "-nG", "acme") != "acme adm\n" {
		t.Error("the user is not in its groups")
	}
	harness.Says(t, m.Plan(), "No changes.")

	// What is gone is made again.
	m.Sh("rm /opt/acme/bin/acme")
	harness.Says(t, m.Plan(), "! command:acme repair /opt/acme/bin/acme is gone; runs sh /root/install.sh")
	m.Apply()
	if diff := harness.Difference(captured, machine.WithoutTimes(m.Print())); diff != "" {
		t.Errorf("repaired, the host is not as it was:\n%s", diff)
	}

	// Others add to what the installer changed, too.
	m.Sh("useradd --no-create-home bob; usermod --append --groups adm bob; echo 10.0.0.10 other >>/etc/hosts")
	going := m.Plan("--destroy")
	harness.Says(t, going, "stop acme.service its unit file goes")
	harness.Says(t, going, "directories, and restores ")
	m.Destroy()
	if got := m.Run("systemctl", "is-active", "acme.service").Stdout; got != "inactive\n" {
		t.Errorf("after destroy, its service is %s", got)
	}
	harness.Says(t, m.Must("cat", "/etc/hosts"), "10.0.0.10 other")
	if got := m.Must("id", "-nG", "bob"); got != "bob adm\n" {
		t.Errorf("bob is in the groups %s", got)
	}
	m.Sh("userdel bob; sed -i '/10.0.0.10 other/d' /etc/hosts")
	if diff := harness.Difference(machine.WithoutTimes(found), machine.WithoutTimes(m.Print())); diff != "" {
		t.Errorf("after destroy, the host is not as it was:\n%s", diff)
	}
	found = m.Print()

	// What could change more than files is not tried.
	m.Declare("command \"db\" {\n  run = [\"touch\", \"/etc/reached\"]\n  capture = true\n  reach = [\"/run\"]\n}\n")
	shown = m.Plan("--try")
	harness.Says(t, machine.PlanSection(strings.ReplaceAll(shown, "\r", ""), "Cannot be undone"), "what it does through /run, which it reaches")
	if strings.Contains(shown, "creates 1 path") {
		t.Error("a command that reaches out of its layers was tried")
	}

	// golem try does the same for a command that is in no scroll. One that fails changes nothing.
	harness.Says(t, m.Golem(1, "try", "--auto-approve", "--", "sh", "-c", "echo half >/etc/half; exit 3").Stderr, "exit status 3")
	m.Same("after a command that failed", found)
	m.Golem(0, "try", "--auto-approve", "--", "sh", "/root/install.sh")
	m.Golem(0, "destroy", "--auto-approve", "--name", "try-sh")
	m.Same("after destroy", found)

	// Run directly, it comes to the same.
	m.Sh("sh /root/install.sh")
	if diff := harness.Difference(captured, machine.WithoutTimes(m.Print())); diff != "" {
		t.Errorf("captured and run directly, it is not the same:\n%s", diff)
	}
}

// TestOddCommandsAreEndedAndExplained has commands that a copy of the host cannot hold, or that somebody has to answer.
func TestOddCommandsAreEndedAndExplained(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	found := m.Print()
	m.Sh(`mkdir /small /srv/small
mount -t tmpfs -o size=18m tmpfs /small
mount -t tmpfs -o size=2m tmpfs /srv/small
head -c 10000000 /dev/zero >/etc/original`)
	for _, odd := range []struct {
		state, script, why string
		code               int
	}{
		// A disk is full: that of the layers, that of the journal, and the one where a file is to go.
		{"/small/planroom.db", "cat /dev/zero >/etc/big", "the copy of the host that it ran on is full", 1},
		{"/small/planroom.db", "echo more >>/etc/original", "no space left on its file system", 1},
		{"", "echo made >/etc/made; head -c 4000000 /dev/zero >/srv/small/big", "write /srv/small/big: no space left on device", 3},
		{"", "echo made >/etc/made; umount /srv/small", "a captured command cannot mount or unmount", 1},
		{"", "echo made >/etc/made; echo more >>/var/lib/golem/planroom.db", "golem's own journal; nothing was changed", 1},
		{"", "echo made >/etc/made; read word </dev/tty", "it asks somebody", 1},
		{"", "echo made >/etc/made; echo it lacks something >&2; exit 7", "it lacks something; nothing was changed", 1},
	} {
		args := []string{"try", "--auto-approve", "--", "sh", "-c", odd.script}
		if odd.state != "" {
			args = append([]string{"--state", odd.state}, args...)
		}
		a := m.Golem(odd.code, args...)
		if said := a.Stdout + a.Stderr; !strings.Contains(said, odd.why) {
			t.Errorf("%s: it does not say %q:\n%s", odd.script, odd.why, said)
		} else if strings.Contains(said, "hint:\n") {
			t.Errorf("%s: its hint is empty:\n%s", odd.script, said)
		}
	}
	harness.Says(t, m.Run("setpriv", "--reuid=65534", "--clear-groups", "golem", "try", "--auto-approve", "--", "true").Stderr, "only root can run a command on a copy of this host")
	if size := strings.TrimSpace(m.Must("stat", "-c", "%s", "/etc/original")); size != "10000000" {
		t.Errorf("the original has %s bytes now", size)
	}
	m.Sh("umount /small /srv/small; rmdir /small /srv/small; rm -r /etc/original /run/mount")
	m.Same("after commands that all failed", found)
}
