package ubuntu

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestAPackageInZstdComesFromAnArchiveOrAFileAndGoes(t *testing.T) {
	m := boot(t)
	harness.Says(t, m.Read("/etc/apt/sources.list.d/ubuntu.sources"), "Types: deb")
	harness.Says(t, m.Sh("cd /dev/shm; cp /srv/repo/cron_*.deb cron.deb; grep -ao 'control.tar.[a-z]*' cron.deb"), "control.tar.zst")
	found := m.Print()
	for _, glyph := range []string{`apt "cron" {}`, `apt "cron" { source = "cron.deb" }`} {
		m.Write("/dev/shm/web.hcl", "name = \"web\"\n"+glyph+"\n")
		m.Golem(0, "apply", "--auto-approve", "/dev/shm/web.hcl")
		m.Is("cron.service active")
		m.Destroy()
		m.Sh("rm -f /run/crond.pid /run/crond.reboot") // the daemon wrote them
		m.Same("after "+glyph, found)
	}
}

// daemon is a package with a program of its own, whose scripts never restart it.
func daemon(m *machine.Machine, version string) machine.Package {
	return machine.Package{
		Name: "daemon", Version: version, Postinst: "chmod 755 /usr/bin/daemon",
		Files: map[string]string{"/usr/bin/daemon": m.Read("/usr/bin/dash")},
	}
}

func TestNeedrestartRestartsNothingThatThePlanDoesNotName(t *testing.T) {
	m := boot(t)
	m.Repo(daemon(m, "1.0"), daemon(m, "2.0"), daemon(m, "3.0"), machine.Package{Name: "tool"})
	m.Write("/etc/needrestart/conf.d/zz-restart.conf", "$nrconf{restart} = 'a';\n") // 22.04 would ask
	m.Unit("daemon.service", "[Service]\nExecStartPre=/bin/sh -c 'echo started >>/run/daemon.starts'\nExecStart=/usr/bin/daemon -c 'sleep infinity; true'\n")
	m.Sh("apt-get install -y daemon=1.0; systemctl start daemon")
	first := m.PID("daemon.service")
	m.Golem(0, "try", "--auto-approve", "--name", "tool", "--", "apt-get", "install", "-y", "tool")

	m.Declare(`apt "daemon" { version = "2.0" }`)
	m.Apply()
	m.Golem(0, "destroy", "--auto-approve", "--name", "tool") // by apt, because dpkg has worked since the try
	m.Has("daemon=2.0", "tool-")
	if now := m.PID("daemon.service"); now != first {
		t.Errorf("the service was restarted: %s, then %s", first, now)
	}
	said := m.Sh("apt-get install -y daemon=3.0 2>&1")
	if m.PID("daemon.service") == first {
		t.Errorf("needrestart restarts nothing after apt by hand either, so this test shows nothing:\n%s", said)
	}

	// golem upgrade restarts it by itself, and needrestart does not do so again.
	m.Golem(0, "state", "forget", "apt:daemon")
	m.Repo(daemon(m, "4.0"))
	m.Sh("rm /run/daemon.starts")
	m.Golem(0, "upgrade", "--auto-approve")
	m.Has("daemon=4.0")
	m.Holds("/run/daemon.starts", "started\n")
}

func TestGolemWaitsForUnattendedUpgradesAndLeavesTheirWork(t *testing.T) {
	m := boot(t)
	m.Repo(machine.Package{Name: "tool"}, machine.Package{Name: "wanted", Postinst: "echo made >/etc/wanted.conf"})
	m.Sh("apt-get install -y tool")
	m.Repo(machine.Package{Name: "tool", Version: "2.0", Postinst: `touch /run/upgrading; while [ -e /run/upgrading ]; do sleep 0.1; done
echo upgraded >/etc/tool.conf`})
	m.Write("/etc/apt/apt.conf.d/52tests", "Unattended-Upgrade::Origins-Pattern:: \"site=*\";\n")
	m.Must("systemctl", "start", "--no-block", "apt-daily-upgrade.service")
	m.Until("unattended-upgrades runs dpkg", func() bool { return m.Exists("/run/upgrading") })

	m.Declare(`apt "wanted" {}`)
	cmd := m.Start(append([]string{"golem"}, machine.ApplySite...)...)
	said := func() string { return fmt.Sprint(cmd.Stdout, cmd.Stderr) }
	m.Until("golem says whom it waits for", func() bool { return strings.Contains(said(), "unattended-upgr") })
	m.Has("wanted-")
	m.Must("rm", "/run/upgrading")
	if err := cmd.Wait(); err != nil {
		t.Fatalf("%v\n%s", err, said())
	}
	m.Has("wanted=1.0", "tool=2.0")

	m.Destroy()
	m.Has("wanted-", "tool=2.0")
	m.Holds("/etc/tool.conf", "upgraded\n")
}

func TestTheModuleAutoUpdatesLeavesTheUpdatesThatWereOnBefore(t *testing.T) {
	m := boot(t)
	m.AddModules("auto-updates")
	m.Sh("systemctl enable -q --now apt-daily.timer apt-daily-upgrade.timer")
	m.Declare(hurried + "scroll \"updates\" {\n  source = \"./modules/auto-updates\"\n  reboot = \"04:00\"\n}\n")
	found := m.Print()
	m.Apply()
	m.Settled()
	harness.Says(t, m.Must("apt-config", "dump"), `Automatic-Reboot-Time "04:00"`)
	m.Destroy()
	m.Same("after destroy", found)
}

// TestThePlanSaysThatASnapStays has a stand-in for snapd, because the real one needs its store. As there, a service does the
// work, and not the package's script.
func TestThePlanSaysThatASnapStays(t *testing.T) {
	m := boot(t)
	m.Repo(machine.Package{Name: "snapd", Files: map[string]string{
		"/usr/bin/snap":                          "#!/bin/sh\nexec systemctl start \"snapd@$2\"\n",
		"/usr/lib/systemd/system/snapd@.service": "[Service]\nType=oneshot\nExecStart=/bin/sh -c 'mkdir -p /snap/%i; echo program >/snap/%i/current'\n",
	}}, machine.Package{
		Name: "browser", Version: "1:1snap1-0ubuntu5", PreDepends: "snapd", Preinst: "snap install browser",
		Files: map[string]string{"/usr/bin/browser": "#!/bin/sh\nexec /snap/browser/current\n"},
	}, machine.Package{Name: "nightly", Version: "1:1snapshot1-0ubuntu1"})
	m.Sh("apt-get install -y snapd")
	m.Declare("apt \"browser\" {}\napt \"nightly\" {}\n")

	const stays = "Cannot be undone apt:browser it only installs a snap, which stays when the package goes; snap remove removes it Plan:"
	harness.Says(t, m.Apply().Stdout, stays)
	m.Settled()
	harness.Says(t, m.Destroy().Stdout, stays)
	m.Has("browser-", "snapd=1.0")
	m.Holds("/snap/browser/current", "program\n")
}
