package host

import (
	"slices"
	"strings"
	"testing"
	"time"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestMachineBootsAndRuns(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	if got := strings.TrimSpace(m.Must("hostname")); got != "host1" {
		t.Errorf("it is called %q", got)
	}
	if got := strings.TrimSpace(m.Must("cat", "/proc/1/comm")); got != "systemd" {
		t.Errorf("its process 1 is %q", got)
	}
	if m.Active("ssh") != "active" || m.Enabled("ssh") != "enabled" {
		t.Errorf("ssh is %s and %s", m.Active("ssh"), m.Enabled("ssh"))
	}
	if got := m.Installed("nftables"); !strings.HasPrefix(got, "install ok installed ") || m.Enabled("nftables") != "disabled" {
		t.Errorf("nftables is %q and %s", got, m.Enabled("nftables"))
	}
	if got := m.Installed("no-such-package"); got != "" {
		t.Errorf("no-such-package is %q", got)
	}
	harness.Says(t, m.Must("ip", "-brief", "address"), "127.0.0.1/8")
	if n := strings.Count(m.Must("ip", "-brief", "link"), "\n"); n != 1 {
		t.Errorf("it has %d network links:\n%s", n, m.Must("ip", "-brief", "link"))
	}
	m.Golem(0, "version")
}

func TestMachineTwoAtOnceAreApart(t *testing.T) {
	t.Parallel()
	a, b := machine.Boot(t), machine.Boot(t)
	before := b.Print()
	a.Write("/etc/only-a", "a\n")
	a.Must("systemctl", "stop", "ssh")
	b.Same("after a change to another machine", before)
	if b.Exists("/etc/only-a") || b.Active("ssh") != "active" {
		t.Error("two machines are one")
	}
}

func TestMachinePrintHoldsStillAndShowsEveryChange(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	before := m.Print()
	m.Same("an idle moment later", before)
	for _, change := range []struct{ name, do, shows, undo string }{
		{"a new file", "touch /etc/x", `"/etc/x"`, "rm /etc/x"},
		{"a file's time", "cp -p /etc/hosts /root/h && touch /etc/hosts", `"/etc/hosts"`, "cp -p /root/h /etc/hosts && rm /root/h"},
		{"a mode", "chmod 0600 /etc/fstab", `"/etc/fstab"`, "chmod 0644 /etc/fstab"},
		{"a mode by another name", "chmod 0700 /usr/bin/perl", `"/usr/bin/perl5.`, "chmod 0755 /usr/bin/perl"},
		{"an attribute", "chattr +i /etc/issue", `"/etc/issue"`, "chattr -i /etc/issue"},
		{"a hold", "apt-mark hold nftables", "package nftables:amd64 hold ok installed", "apt-mark unhold nftables"},
		{"a mark", "apt-mark auto nftables", "automatic nftables:amd64", "apt-mark manual nftables"},
		{"an enabled unit", "systemctl enable nftables", `"/etc/systemd/system/sysinit.target.wants/nftables.service"`, "systemctl disable nftables"},
		{"a masked unit", "systemctl mask nftables", `"/etc/systemd/system/nftables.service"`, "systemctl unmask nftables"},
		{"a unit masked until the next boot", "systemctl mask --runtime nftables", "unit file /run/systemd/system/nftables.service /dev/null", "systemctl unmask --runtime nftables"},
		{"a started unit", "systemctl start systemd-networkd", "unit systemd-networkd.service loaded active running", "systemctl stop systemd-networkd systemd-networkd.socket"},
		{"a stopped unit", "systemctl stop ssh", "unit ssh.service loaded active running", "systemctl start ssh"},
		{"a unit that systemd has not read", "cp -p /lib/systemd/system/ssh.service /root/u && touch /lib/systemd/system/ssh.service", "stale unit Id=ssh.service", "cp -p /root/u /lib/systemd/system/ssh.service && rm /root/u"},
		{"a packet filter rule", "nft add table inet x", "nft table inet x", "nft delete table inet x"},
		{"a user", "useradd --system somebody", `"/etc/passwd"`, "userdel somebody"},
		{"a debconf answer", "echo 'man-db man-db/auto-update boolean true' | debconf-set-selections", "debconf config man-db/auto-update", "echo PURGE | DEBIAN_FRONTEND=noninteractive debconf-communicate man-db"},
	} {
		m.Sh(change.do)
		if diff := harness.Difference(before, m.Print()); !strings.Contains(diff, change.shows) {
			t.Errorf("%s does not show:\n%s", change.name, diff)
		}
		m.Sh(change.undo)
	}
	m.Same("with all of it undone", before)
}

func TestMachineInstallsAndPurgesBackToTheSame(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Repo(
		machine.Package{Name: "liblow", Version: "2.0"},
		machine.Package{
			Name: "kept", Depends: "liblow (>= 1.5)",
			Files:     map[string]string{"/etc/kept.conf": "a = 1\n", "/usr/bin/kept": "#!/bin/sh\necho kept\n"},
			Conffiles: []string{"/etc/kept.conf"},
			Postinst:  "mkdir -p /var/lib/kept; [ -e /var/lib/kept/data ] || echo mine >/var/lib/kept/data\n",
			Postrm:    "if [ \"$1\" = purge ]; then rm -rf /var/lib/kept; fi\n",
		},
		machine.Package{
			Name: "asks", PreDepends: "debconf",
			Templates: "Template: asks/colour\nType: string\nDefault: red\nDescription: Which colour?\n",
			Config:    ". /usr/share/debconf/confmodule\ndb_input high asks/colour || true\ndb_go || true\n",
			Postinst:  ". /usr/share/debconf/confmodule\ndb_get asks/colour\necho \"$RET\" >/etc/asks.conf\n",
			Postrm:    "if [ \"$1\" = purge ]; then rm -f /etc/asks.conf; . /usr/share/debconf/confmodule; db_purge; fi\n",
		},
		machine.UnitPackage("sleeper"),
	)
	before := m.Print()
	const all = "kept asks sleeper nginx-light"
	m.Sh("DEBIAN_FRONTEND=noninteractive apt-get install -y " + all)
	if m.Read("/var/lib/kept/data") != "mine\n" || m.Must("kept") != "kept\n" || m.Installed("liblow") != "install ok installed 2.0" {
		t.Error("kept is not installed")
	}
	if !slices.Contains(m.Print(), "automatic liblow:amd64") {
		t.Error("liblow does not show as installed automatically")
	}
	if m.Read("/etc/asks.conf") != "red\n" {
		t.Errorf("the answer is %q", m.Read("/etc/asks.conf"))
	}
	if m.Active("sleeper") != "active" || m.Enabled("sleeper") != "enabled" || m.Active("nginx") != "active" {
		t.Errorf("sleeper is %s and %s, nginx is %s", m.Active("sleeper"), m.Enabled("sleeper"), m.Active("nginx"))
	}
	m.Sh("DEBIAN_FRONTEND=noninteractive apt-get purge -y --autoremove " + all + " && rm -r /var/www") // a page of nginx's stays
	m.Same("after their purge", before)

	m.RepoDrop("kept", "1.0")
	if a := m.Run("apt-get", "install", "-y", "kept"); a.Code == 0 {
		t.Error("kept can be installed without an archive that has it")
	}
	// What the host itself has is in its archive, too.
	m.Sh("apt-get remove -y nftables && apt-get install -y nftables")
}

func TestMachineRebootsOnTheSameDisk(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Write("/etc/stays", "x\n")
	m.Write("/run/goes", "x\n")
	boot1 := m.Read("/proc/sys/kernel/random/boot_id")
	before := m.Print()
	m.Reboot()
	if m.Read("/etc/stays") != "x\n" || m.Exists("/run/goes") || m.Read("/proc/sys/kernel/random/boot_id") == boot1 {
		t.Error("that was no reboot")
	}
	m.Write("/run/goes", "x\n")
	m.Same("after a reboot", before)
}

func TestMachineCommandsInTheBackground(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	cmd := m.Start("sh", "-c", "echo here; exec sleep 1000")
	for range 10000 {
		if cmd.Stdout.(*machine.SyncBuffer).String() == "here\n" {
			break
		}
		time.Sleep(10 * time.Millisecond)
	}
	m.Until("sleep runs", func() bool { return m.Run("pgrep", "-x", "sleep").Code == 0 })
	m.Signal(cmd, 15)
	if err := cmd.Wait(); err == nil {
		t.Error("a command that was ended ended well")
	}
	m.Write("/etc/a/b", "through\n")
	m.Sh("ln -s /etc/a /root/link")
	if got := m.Read("/root/link/b"); got != "through\n" {
		t.Errorf("a link leads to %q", got)
	}
	m.Declare("file \"/etc/motd.d/hello\" {\n  content = \"hello\\n\"\n}\n")
	before := m.Print()
	harness.Says(t, m.Plan(), "/etc/motd.d/hello")
	if m.PlanJSON() == nil {
		t.Error("there is no plan")
	}
	m.Apply()
	if m.Read("/etc/motd.d/hello") != "hello\n" {
		t.Error("not applied")
	}
	m.Destroy()
	m.Same("after destroy", before)
}
