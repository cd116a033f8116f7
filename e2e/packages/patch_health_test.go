package packages

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// This file tests what follows an upgrade: restarts, checks, and the way back of a host that is worse than before.

// daemon returns a package with a service that runs a script. Its postinst restarts it.
func daemon(name, version, script string) machine.Package {
	p := toy{name: name, traits: []string{"service"}}.version(1)
	p.Version = version
	p.Files["/usr/bin/"+name] = "#!/bin/sh\n" + script + "\n"
	p.Files["/lib/systemd/system/"+name+".service"] = "[Service]\nExecStart=/usr/bin/" + name + "\n[Install]\nWantedBy=multi-user.target\n"
	return p
}

// serves is the script of a daemon that writes its version into /run.
func serves(name, version string) string {
	return "echo " + version + " >/run/" + name + ".version\nsleep infinity"
}

// runsVersion wants a daemon that serves a version.
func runsVersion(m *machine.Machine, name, version string) {
	m.T.Helper()
	m.Until(name+" runs version "+version, func() bool { return m.Run("cat", "/run/"+name+".version").Stdout == version+"\n" })
	m.Is(name + ".service active")
}

// withService runs a service of the host's own for the time of a rule.
func withService(t *testing.T, m *machine.Machine, unit, settings string) {
	t.Helper()
	file := "/etc/systemd/system/" + unit
	m.Write(file, "[Service]\n"+settings+"\n[Install]\nWantedBy=multi-user.target\n")
	m.Sh("systemctl daemon-reload; systemctl enable --quiet --now " + unit)
	t.Cleanup(func() {
		m.Sh("systemctl disable --quiet --now " + unit + "; rm " + file + "; systemctl daemon-reload; systemctl reset-failed")
	})
}

const checksVersion = machine.OneAttempt + `file "/etc/note" { content = "x" }
check "command" {
  run     = ["sh", "-c", "test $(tool) != 2"]
  timeout = "1s"
}
`

func TestTheHealthOfAnUpgradedHost(t *testing.T) {
	t.Parallel()
	machine.Boot(t).Rules(
		machine.Rule{Name: "ServicesOnReplacedFilesAreRestartedOnceOrNamed", Test: testRestarts},
		machine.Rule{Name: "AVersionThatBreaksACheckGoesAndIsNotRepeated", Test: testBrokenCheck},
		machine.Rule{Name: "AVersionThatBreaksAUnitGoes", Test: testBrokenUnit},
		machine.Rule{Name: "ACheckThatFailedBeforeDoesNotCount", Test: testCheckThatFailedBefore},
		machine.Rule{Name: "AServerThatMayHaveConvertedItsDataStays", Test: testConvertedData},
		machine.Rule{Name: "TheReportWarnsOfUnattendedUpgrades", Test: testUnattendedWarning},
	)
}

func testRestarts(t *testing.T, m *machine.Machine) {
	library := func(version string) machine.Package {
		p := release("libtoy", version)
		p.Files["/usr/lib/libtoy.so"] = m.Sh("cat /usr/lib/*-linux-gnu/libacl.so.1") + version
		return p
	}
	m.Repo(library("1"), daemon("app", "1", serves("app", "1")))
	byHand(m, "install libtoy app")
	const uses = "Environment=LD_PRELOAD=/usr/lib/libtoy.so\nExecStart=/bin/sleep infinity"
	withService(t, m, "user.service", uses)
	withService(t, m, "docker.service", uses)
	withService(t, m, "other.service", "ExecStart=/bin/sleep infinity")
	m.Repo(library("2"), daemon("app", "2", "echo start >>/run/app.starts\n"+serves("app", "2")))
	user, docker, other := m.PID("user.service"), m.PID("docker.service"), m.PID("other.service")

	plan, report, _ := strings.Cut(patch(m, 0, "--verbose"), "\nPlan: ")
	harness.SaysAll(t, plan, "restart user.service it uses /usr/lib/libtoy.so", "a restart would end containers")
	harness.SaysAll(t, report, "user.service restarted", "docker.service: not restarted", "app.service restarted by its package")
	runsVersion(m, "app", "2")
	m.Holds("/run/app.starts", "start\n")
	if m.PID("user.service") == user || m.PID("docker.service") != docker || m.PID("other.service") != other {
		t.Errorf("the wrong services were restarted:\n%s", report)
	}

	user = m.PID("user.service")
	said := unpatch(m, 0)
	runsVersion(m, "app", "1")
	if m.PID("user.service") == user || m.PID("docker.service") != docker || m.PID("other.service") != other {
		t.Errorf("the way back restarted the wrong services:\n%s", said)
	}
}

func testBrokenCheck(t *testing.T, m *machine.Machine) {
	outdated(m, "tool", "other")
	m.Declare(checksVersion)
	m.Apply()
	before := m.Print()
	said := patch(m, 3)
	harness.SaysAll(t, said, "scroll web: check command", "its changes were undone")
	m.Same("after the failed check", before)

	harness.SaysAll(t, patch(m, 1), "an unattended run does not repeat it", "--exclude")
	patch(m, 0, "--exclude", "tool")
	m.Has("tool=1", "other=2")
	harness.Says(t, patch(m, 1), "does not repeat it")
	m.Repo(release("tool", "3"))
	harness.Says(t, patch(m, 0), "1 check passed")
	m.Has("tool=3")
	unpatch(m, 0)
	harness.Says(t, patch(m, 1), "does not repeat it")
}

func testBrokenUnit(t *testing.T, m *machine.Machine) {
	m.Repo(daemon("app", "1", serves("app", "1")))
	byHand(m, "install app")
	m.Repo(daemon("app", "2", "rm /run/app.version; echo no such option >&2; exit 1"))
	runsVersion(m, "app", "1")
	before := m.Print()
	harness.SaysAll(t, patch(m, 3), "app.service", "no such option", "its changes were undone")
	runsVersion(m, "app", "1")
	m.Same("after the failed unit", before)
}

func testCheckThatFailedBefore(t *testing.T, m *machine.Machine) {
	outdated(m, "tool", "other")
	m.Declare(checksVersion)
	m.Apply()
	byHand(m, "install tool")
	harness.Says(t, patch(m, 0), "1 check failed before this run")
	m.Has("other=2")
}

func testConvertedData(t *testing.T, m *machine.Machine) {
	outdated(m, "tool")
	m.Repo(release("mariadb-server", "1:10.11.6-1"))
	byHand(m, "install mariadb-server")
	t.Cleanup(func() { m.Must("rm", "-r", "/var/lib/mysql") })
	m.Write("/var/lib/mysql/ibdata1", "rows")
	m.Repo(release("mariadb-server", "1:10.11.9-1"))
	saysNot(t, patch(m, 0, "mariadb-server"), "Cannot be undone")

	m.Repo(release("mariadb-server", "1:11.8.2-1"))
	m.Declare(checksVersion)
	m.Apply()
	said := patch(m, 3)
	harness.SaysAll(t, said, "takes a checkpoint first: /var/lib/mysql", "the upgrade stays", "golem rollback --upgrade --data")
	m.Has("tool=2", "mariadb-server=1:11.8.2-1")
	harness.Says(t, machine.PlanSection(unpatch(m, 0), "Cannot be undone"), "may be converted")
	m.Has("tool=1", "mariadb-server=1:10.11.9-1")
	m.Write("/var/lib/mysql/ibdata1", "converted")
	unpatch(m, 0, "--data")
	m.Holds("/var/lib/mysql/ibdata1", "rows")
}

func testUnattendedWarning(t *testing.T, m *machine.Machine) {
	outdated(m, "tool")
	byHand(m, "install unattended-upgrades")
	const periodic = "/etc/apt/apt.conf.d/20auto-upgrades" // Debian's package switches itself on in this file
	withFile(t, m, periodic, "APT::Periodic::Unattended-Upgrade \"0\";\n")
	patch(m, 0)
	saysNot(t, unpatch(m, 0), "unattended-upgrades")
	m.Write(periodic, "APT::Periodic::Unattended-Upgrade \"1\";\n")
	m.Repo(release("tool", "3"))
	saysNot(t, patch(m, 0), "unattended-upgrades")
	harness.SaysAll(t, unpatch(m, 0), "unattended-upgrades is set to run", "apt-mark hold tool")
}
