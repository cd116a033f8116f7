package runs

import (
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// counted is how many calls a run makes.
func counted(s machine.Saboteur, run func()) int {
	s.M.T.Helper()
	s.M.Sh("echo 0 >/dev/shm/calls")
	run()
	return s.Called()
}

func TestProcessSurvivesEveryKill(t *testing.T) {
	t.Parallel()
	machine.Acts(t, func(t *testing.T, act string) {
		machine.NewSaboteur(machine.Boot(t), "systemctl").Walk(act, machine.Processes("one", "daily"))
	})
}

// testEveryKindSurvivesEveryKill kills golem, apt, systemctl, useradd and userdel at calls
// that change the host, of a scroll of all kinds.
func testEveryKindSurvivesEveryKill(t *testing.T, m *machine.Machine) {
	s := machine.NewSaboteur(m, "systemctl", "apt-get", "useradd", "userdel")
	for _, i := range steady.Outer(t, len(machine.Walks), 1) {
		s.Walk(machine.Walks[i], everyKindInOneLeaf)
	}
}

// testDpkgKilledUnderAptIsSettled kills dpkg where apt calls it: before it works, while it
// does, and apt with it.
func testDpkgKilledUnderAptIsSettled(t *testing.T, m *machine.Machine) {
	m.Write("/etc/apt/apt.conf.d/99saboteur", "Dir::Bin::dpkg \"/usr/local/bin/dpkg\";\n")
	t.Cleanup(func() { m.Run("rm", "/etc/apt/apt.conf.d/99saboteur") })
	s := machine.NewSaboteur(m, "dpkg")
	for _, i := range steady.Outer(t, len(machine.Walks), 1) {
		s.Walk(machine.Walks[i], "apt \"law-a\" {}\napt \"law-d\" {}\n")
	}
}

// A removal that ends in the package's postrm leaves it half installed, and dpkg does not flag it for apt to reinstall.
func TestAPackageThatIsHalfRemovedComesBack(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Repo(machine.Package{Name: "half", Files: map[string]string{"/usr/share/half": "whole"}, Postrm: "[ \"$1\" != remove ] || [ ! -e /dev/shm/fail ]\n"})
	found := m.Print()
	m.Declare("policy {\n  retry { max_attempts = 1 }\n}\napt \"half\" {}\n")
	m.Apply()
	m.Write("/dev/shm/fail", "")
	if a := m.Run("golem", "destroy", "--auto-approve", machine.Site); a.Code == 0 {
		t.Fatalf("the removal did not fail:\n%s", a.Stdout)
	}
	harness.Says(t, m.Installed("half"), "install ok installed 1.0")
	harness.Says(t, m.Read("/usr/share/half"), "whole")
	m.Must("rm", "/dev/shm/fail")
	m.Destroy()
	m.Same("after destroy", found)
}

// When dpkg fails with a purge still to do, apt writes a dummy package into dpkg's list of available ones.
func TestAPurgeThatFailsLeavesNoDummyPackage(t *testing.T) {
	t.Parallel()
	m := lawHost(t)
	m.Write("/etc/apt/apt.conf.d/99fails", "Dir::Bin::dpkg \"/usr/local/bin/dpkg\";\n")
	m.Write("/usr/local/bin/dpkg", `#!/bin/sh
case "$*" in
*--merge-avail*) touch /dev/shm/merged ;;
*'--no-triggers --configure --pending') rm /dev/shm/fail 2>/dev/null && kill -9 $$ ;;
esac
exec /usr/bin/dpkg "$@"
`)
	m.Must("chmod", "755", "/usr/local/bin/dpkg")
	m.Declare("apt \"law-a\" {}\napt \"law-d\" {}\n")
	found := m.Print()
	m.Apply()
	m.Write("/dev/shm/fail", "")
	a := m.Run("golem", "destroy", "--auto-approve", machine.Site)
	if !m.Exists("/dev/shm/merged") {
		t.Fatalf("apt wrote no dummy package:\n%s%s", a.Stdout, a.Stderr)
	}
	m.Apply()
	m.Destroy()
	m.Same("after a destroy that failed, and one that did not", found)
}

// everyKindInOneLeaf is a scroll over what lawHost has.
const everyKindInOneLeaf = `
group "law-g" {}
user "law-m" {
  groups = ["law-g", "adm"]
}
file "/home/law-m/.config/law" {
  content = "golem's\n"
  owner   = "law-m"
  group   = "law-g"
}
apt "law-a" {}
apt "law-u" {}
file "/etc/law-d.conf" {
  content = "golem's\n"
}
apt "law-d" {}
directory "/etc/law" {}
link "/etc/law/link" {
  target = "../law.conf"
}
line "l" {
  path = "/etc/hosts"
  line = "10.9.9.9 law"
}
file "/etc/law.conf" {
  content = "golem's\n"
}
service "law-idle" {
  state   = "running"
  enabled = true
}
service "law-busy" {
  restart_on = ["file:/etc/law.conf"]
}
process "law-own" {
  command = ["/bin/sleep", "infinity"]
  user    = "law-m"
}
command "law" {
  run     = ["touch", "/etc/law.ran"]
  undo    = ["rm", "-f", "/etc/law.ran"]
  creates = "/etc/law.ran"
}
access "/etc/law.conf" {
  user  = "law-m"
  perms = "rx"
}
`
