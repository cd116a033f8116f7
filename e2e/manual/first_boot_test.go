package manual

import (
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// logged is a command that waits until golem's log has some words. So nothing here depends on how fast a host boots.
func logged(words string) string {
	return "timeout 90 sh -c 'until journalctl --unit=golem-boot --output=cat --no-pager | grep -qF \"" + words + "\"; do sleep 0.2; done'\n"
}

// serveHTTP answers one request for a file of the archive.
const serveHTTP = `#!/bin/sh
read -r _ path _
while read -r line && [ ${#line} -gt 1 ]; do :; done
if [ -f "/srv/repo$path" ]; then
	printf 'HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: %s\r\n\r\n' "$(stat -c %s "/srv/repo$path")"
	exec cat "/srv/repo$path"
fi
printf 'HTTP/1.1 404 Not Found\r\nConnection: close\r\nContent-Length: 0\r\n\r\n'
`

// TestApplyAtTheFirstBootWaitsForWhatIsNotThereYet boots a host on which another program installs packages, names cannot be
// looked up yet, and units are starting.
func TestApplyAtTheFirstBootWaitsForWhatIsNotThereYet(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	const atBoot = "[Install]\nWantedBy=multi-user.target\n"
	m.Repo(machine.UnitPackage("daemon"), machine.Package{Name: "updates", Postinst: "touch /run/updating\n" + logged("waiting for the packages: locked")})
	m.Unit("updates.service", "[Service]\nType=exec\nExecStart=/usr/bin/dpkg --install /srv/repo/updates_1.0_all.deb\n"+atBoot)
	m.Unit("names.service", "[Service]\nType=exec\nExecStart=/root/names\n"+atBoot)
	m.Write("/root/names", "#!/bin/sh\n"+logged("waiting for the network: ")+"echo 127.0.0.1 packages.test >>/etc/hosts\n")
	m.Unit("packages.socket", "[Socket]\nListenStream=127.0.0.1:8000\nAccept=yes\n[Install]\nWantedBy=sockets.target\n")
	m.Unit("packages@.service", "[Service]\nStandardInput=socket\nStandardError=journal\nExecStart=/root/serve\n")
	m.Write("/root/serve", serveHTTP)
	m.Unit("slow.service", "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/sleep 3\n"+atBoot)
	m.Unit("late.service", "[Unit]\nAfter=slow.service\n"+machine.Sleeper)
	m.Write("/etc/apt/sources.list", "deb [trusted=yes] http://packages.test:8000/ ./\n")
	m.Write("/etc/golem/host/web.hcl", "name = \"web\"\napt \"daemon\" {}\nservice \"daemon\" { state = \"running\" }\nservice \"late\" { state = \"running\" }\n")
	layOutPackage(m)
	m.Sh(harness.Snippet(t, harness.ReadPage(t, "../../docs/running.md"), "boot"))
	// golem begins once the packages are locked.
	m.Write("/etc/systemd/system/golem-boot.service.d/wait.conf", "[Service]\nExecStartPre=/usr/bin/timeout 60 /bin/sh -c 'until [ -e /run/updating ]; do sleep 0.1; done'\n")
	m.Sh("chmod 755 /root/names /root/serve; apt-get clean; rm -rf /var/lib/apt/lists/*\n" +
		"systemctl daemon-reload; systemctl enable --quiet updates names packages.socket slow")
	m.Reboot()
	log := m.AwaitLog("golem-boot", "Applied as revision", 1)
	harness.SaysAll(t, log, "waiting for the packages: locked (/var/lib/dpkg/lock", "waiting for the network: ", "Applied as revision 1")
	m.Has("daemon=1.0", "updates=1.0")
	m.Is("daemon.service active", "late.service active")
	harness.Says(t, m.Golem(0, "plan", "/etc/golem/host").Stdout, "No changes.")
}

func TestTheBootUnitWaitsForANetworkThatComesAfterTheBoot(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Write("/etc/golem/host/web.hcl", "name = \"web\"\napt \"daemon\" {}\n")
	m.Repo(machine.UnitPackage("daemon"))
	m.Write("/etc/apt/sources.list", "deb [trusted=yes] http://packages.test:8000/ ./\n")
	m.Sh(harness.Snippet(t, harness.ReadPage(t, "../../docs/running.md"), "boot") + "apt-get clean; rm -rf /var/lib/apt/lists/*")
	m.Reboot()
	m.AwaitLog("golem-boot", "waiting for the network: ", 1)
	m.Until("the boot has ended", func() bool { return m.Run("systemctl", "is-system-running").Code == 0 })
	m.Write("/etc/apt/sources.list", "deb [trusted=yes] file:/srv/repo ./\n")
	m.AwaitLog("golem-boot", "Applied as revision 1", 1)
}
