package modules

import (
	"net/http"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestUpdatesInstallThemselves(t *testing.T) {
	t.Parallel()
	m := machine.BootWhole(t)
	m.AddModules("auto-updates")
	m.Repo(machine.Package{Name: "tool"}, machine.Package{Name: "tool.d"}, machine.Package{Name: "tool-d"}, machine.Package{Name: "kept-15"})
	m.Sh("apt-get install -y -qq tool tool.d tool-d kept-15 >/dev/null 2>&1")
	scroll := useModule("auto-updates", `reboot = "04:00"`, `exclude = ["tool.d", "kept-*"]`, `origins = ["site=*"]`)

	found := m.Print()
	m.Declare(scroll)
	m.Apply()
	m.Settled()
	m.Is("apt-daily.timer active", "apt-daily-upgrade.timer active")
	harness.SaysAll(t, m.Must("apt-config", "dump"), `Automatic-Reboot "true"`, `Automatic-Reboot-Time "04:00"`, "label=Debian-Security")
	m.Destroy()
	m.SameButTimes("after destroy", found)

	m.Write("/etc/apt/apt.conf.d/99off", "APT::Periodic::Enable \"0\";\n")
	m.Declare(machine.OneAttempt + scroll)
	harness.Says(t, m.ApplyFails(3), `APT::Periodic::Enable "0"`)
	m.Sh("rm /etc/apt/apt.conf.d/99off")

	m.Apply()
	for _, name := range []string{"tool", "tool.d", "tool-d", "kept-15"} {
		m.Repo(machine.Package{Name: name, Version: "2.0"})
	}
	moveArchiveBehindProxy(m)
	m.Sh("systemctl start apt-daily.service; systemctl start apt-daily-upgrade.service") // as their timers do
	m.Has("tool=2.0", "tool-d=2.0", "tool.d=1.0", "kept-15=1.0")
}

// moveArchiveBehindProxy makes the proxy in /etc/environment the only way to the machine's packages.
func moveArchiveBehindProxy(m *machine.Machine) {
	m.T.Helper()
	m.StartProxy()
	m.ServerAt("127.0.0.1:7082", http.FileServer(http.Dir(m.Inside("/srv/repo"))).ServeHTTP).Start()
	m.Write("/etc/environment", `http_proxy="`+machine.ProxyURL+"\"\n")
	m.Sh("sed -i 's|file:/srv/repo|http://apt." + machine.OutsideDomain + ":7082|' $(grep -rl file:/srv/repo /etc/apt)")
}

func TestAnUpdateReachesTheServicesThatRunItsCode(t *testing.T) {
	t.Parallel()
	m := machine.BootWhole(t)
	m.AddModules("auto-updates")
	program := machine.Package{Name: "tool", Files: map[string]string{"/usr/lib/tool/sleep": m.Read("/bin/sleep")}, Postinst: "chmod 755 /usr/lib/tool/sleep"}
	m.Repo(program)
	m.Unit("tool@.service", "[Service]\nExecStart=/usr/lib/tool/sleep infinity\n")
	m.Write("/usr/local/sbin/shutdown", "#!/bin/sh\necho \"$*\" >/run/shutdown-asked\n") // these hosts have no logind to schedule one
	m.Sh("chmod 755 /usr/local/sbin/shutdown; apt-get install -y -qq tool >/dev/null 2>&1; systemctl start tool@shop")
	m.Declare(hurried + useModule("auto-updates", `reboot = "04:00"`, `restart = ["tool@sh*", "ssh"]`, `origins = ["site=*"]`))
	m.Apply()
	update := func(version string) {
		program.Version = version
		m.Repo(program)
		m.Sh("rm -f /var/lib/apt/periodic/*; systemctl start apt-daily.service; systemctl start apt-daily-upgrade.service")
		m.Has("tool=" + version)
	}

	shop, ssh := m.PID("tool@shop"), m.PID("ssh")
	update("2.0")
	if m.PID("tool@shop") == shop || m.PID("ssh") != ssh || m.Exists("/run/reboot-required") {
		t.Errorf("want only the shop restarted, and no reboot:\n%s", m.Must("journalctl", "-u", "apt-daily-upgrade"))
	}

	m.Must("systemctl", "start", "tool@other")
	other := m.PID("tool@other")
	update("3.0")
	if m.PID("tool@other") != other {
		t.Error("a service was restarted that restart does not name")
	}
	harness.Says(t, m.Golem(0, "status").Stdout, "/run/reboot-required exists")
	m.Holds("/run/shutdown-asked", "-r 04:00\n")
}
