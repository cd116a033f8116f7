package rpm

import (
	"os"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

func TestTheRPMInstallsTheTimerAndLeavesTheJournal(t *testing.T) {
	steady.Programs.Only(t, "it builds and installs the package")
	t.Parallel()
	packages := map[string]string{"/root/old.rpm": machine.RPMPackage(t, 1), "/root/new.rpm": machine.RPMPackage(t, 0)}
	machine.OnEachRPMHost(t, func(t *testing.T, m *machine.Machine) { testGolemsRPM(t, m, packages) })
}

func testGolemsRPM(t *testing.T, m *machine.Machine, packages map[string]string) {
	m.Must("rm", "/usr/local/bin/golem")
	for to, from := range packages {
		data, err := os.ReadFile(from)
		m.Check(err)
		m.Write(to, string(data))
	}
	m.Must("mkdir", "-p", "/usr/share/fish/vendor_completions.d", "/usr/share/zsh/site-functions") // they belong to the shells
	found := m.Print()
	timerIs := func(want string) {
		t.Helper()
		if got := m.Enabled("golem.timer"); got != want {
			t.Errorf("the timer is %s, want %s", got, want)
		}
	}

	m.Must("dnf", "-qy", "install", "/root/old.rpm")
	timerIs("disabled")
	for path := range strings.FieldsSeq(m.Must("rpm", "-ql", "golem")) {
		if !strings.Contains(path, "golem") { // its mode would conflict with that of the package filesystem
			t.Errorf("the package owns %s", path)
		}
	}
	m.Write("/etc/golem/host/host.hcl", "name = \"host\"\n"+`file "/etc/greeting" { content = "by the timer" }`)
	m.Must("systemctl", "enable", "--now", "golem.timer")
	m.Must("systemctl", "start", "golem.service")
	m.Holds("/etc/greeting", "by the timer")
	m.Golem(0, "status")

	settings := m.Read("/etc/golem/golem.hcl")
	m.Write("/etc/golem/golem.hcl", settings+"# mine\n")
	m.Must("dnf", "-qy", "upgrade", "/root/new.rpm")
	timerIs("enabled")
	harness.Says(t, m.Read("/etc/golem/golem.hcl"), "# mine")

	m.Golem(0, "destroy", "--auto-approve", "--name", "host")
	m.Write("/etc/golem/golem.hcl", settings)
	m.Must("rm", "/etc/golem/host/host.hcl")
	harness.Says(t, m.Sh("dnf -y remove golem 2>&1"), "golem's journal stays in /var/lib/golem")
	m.Same("after the removal", found)
}
