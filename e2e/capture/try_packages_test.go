package capture

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// TestTryWithPackages has one host for the rules of commands that call apt.
func TestTryWithPackages(t *testing.T) {
	t.Parallel()
	machine.Boot(t).Rules(
		machine.Rule{Name: "AnInstallationIsShownWorksAndIsUndone", Test: testAnInstallationIsShownWorksAndIsUndone},
		machine.Rule{Name: "RuntimeFilesGoWithTheirService", Test: testRuntimeFilesGoWithTheirService},
		machine.Rule{Name: "AnUpgradeIsUndoneWithoutTheOldPackage", Test: testAnUpgradeIsUndoneWithoutTheOldPackage},
		machine.Rule{Name: "AfterDpkgHasWorkedOnlyUnneededPackagesGo", Test: testAfterDpkgHasWorkedOnlyUnneededPackagesGo},
		machine.Rule{Name: "AKernelIsRefusedInTheCopy", Test: testAKernelIsRefusedInTheCopy},
		machine.Rule{Name: "AptAtWorkOnTheHostMeanwhileStopsIt", Test: testAptAtWorkOnTheHostMeanwhileStopsIt},
	)
}

// dpkgIsClean fails unless dpkg and apt find their database in order.
func dpkgIsClean(m *machine.Machine) {
	m.T.Helper()
	if said := m.Sh("dpkg --audit; apt-get -qq check"); said != "" {
		m.T.Errorf("dpkg is not in order:\n%s", said)
	}
}

func testAnInstallationIsShownWorksAndIsUndone(t *testing.T, m *machine.Machine) {
	m.Sh("touch /var/log/dpkg.log /var/log/alternatives.log")
	found := m.Print()
	install := []string{"try", "--auto-approve", "--name", "n", "--", "apt-get", "install", "-y", "-qq", "nginx-light"}
	said := m.Golem(0, install...).Stdout
	harness.SaysAll(t, said, "+ package nginx-light 1.", "+ start nginx.service", "+ /var/www/")
	if strings.Contains(said, "/var/lib/dpkg") || strings.Count(said, "\n") > 60 {
		t.Errorf("the plan is not about packages:\n%s", said)
	}
	harness.Says(t, m.Page(80), "nginx")
	harness.Says(t, m.Read("/var/log/dpkg.log"), "status installed nginx-light")
	dpkgIsClean(m)
	harness.SaysAll(t, m.Untry("n"), "packages (", "stop nginx.service")
	m.Same("after destroy", found)

	m.Repo(machine.Package{Name: "other"})
	m.Golem(0, install...)
	m.Sh("apt-get install -y -qq other")
	m.Untry("n")
	dpkgIsClean(m)
	harness.Says(t, m.Installed("other"), "install ok installed")
	m.Sh("apt-get purge -y -qq other")
	m.SameButTimes("after destroy, with another installation in between", found)
}

func testRuntimeFilesGoWithTheirService(_ *testing.T, m *machine.Machine) {
	m.Sh("touch /var/log/dpkg.log")
	found := m.Print()
	m.Try("c", "apt-get install -y -qq cron")
	m.Until("cron runs", func() bool { return m.Exists("/run/crond.reboot") })
	m.Untry("c")
	m.Same("after destroy", found)
}

func testAnUpgradeIsUndoneWithoutTheOldPackage(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "tool", Files: map[string]string{"/usr/share/tool/v": "1", "/usr/share/tool/old": "x"}})
	m.Sh("apt-get install -y -qq tool")
	m.RepoDrop("tool", "1.0")
	m.Repo(machine.Package{Name: "tool", Version: "2.0", Files: map[string]string{"/usr/share/tool/v": "2"}})
	found := m.Print()
	harness.Says(t, m.Golem(0, "try", "--auto-approve", "--name", "up", "--", "apt-get", "upgrade", "-y", "-qq").Stdout, "~ package tool 1.0 → 2.0")
	m.Holds("/usr/share/tool/v", "2")
	harness.Says(t, m.Untry("up"), "restores the old version of 1 package (tool)")
	m.Same("after destroy", found)
}

func testAfterDpkgHasWorkedOnlyUnneededPackagesGo(t *testing.T, m *machine.Machine) {
	m.Repo(
		machine.Package{Name: "lib", Files: map[string]string{"/usr/share/lib/a": "1"}, Postinst: "echo made >/usr/share/lib/made"},
		machine.Package{Name: "app", Depends: "lib", Files: map[string]string{"/usr/share/app/v1": "1"}},
		machine.Package{Name: "db", Postinst: "mkdir -p /var/lib/db", Postrm: `[ "$1" != purge ] || rm -rf /var/lib/db`},
		machine.Package{Name: "user", Depends: "lib"},
	)
	m.Try("t", "apt-get install -y -qq app db; echo own >/opt/own")
	m.Repo(machine.Package{Name: "app", Version: "2.0", Depends: "lib", Files: map[string]string{"/usr/share/app/v2": "2"}})
	m.Sh("apt-get install -y -qq user app; echo rows >/var/lib/db/rows")

	said := m.Untry("t")
	harness.SaysAll(t, said, "removes 2 packages (app, db)", "the package lib stays with its files and accounts, because user needs it", "Data that stays /var/lib/db")
	dpkgIsClean(m)
	m.Holds("/usr/share/lib/made", "made\n")
	m.Holds("/var/lib/db/rows", "rows\n")
	m.Sh("test ! -e /opt/own; test ! -e /usr/share/app; rm -r /var/lib/db /usr/share/lib/made")
	if m.Installed("app") != "" || m.Installed("db") != "" {
		t.Errorf("dpkg still knows app (%s) or db (%s)", m.Installed("app"), m.Installed("db"))
	}
}

func testAKernelIsRefusedInTheCopy(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "linux-image-9"})
	found := m.Print()
	harness.Says(t, m.Golem(1, "try", "--auto-approve", "--", "apt-get", "install", "-y", "-qq", "linux-image-9").Stderr, "golem try --live")
	m.Same("after the refusal", found)
}

func testAptAtWorkOnTheHostMeanwhileStopsIt(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "tried"}, machine.Package{Name: "meanwhile"})
	cmd, term := atTerminal(m, t, "golem try -- apt-get install -y -qq tried")
	term.Await(harness.Prompt)
	m.Sh("apt-get install -y -qq meanwhile")
	harness.Says(t, answerAt(t, cmd, term, "yes", 1), "since the command started; nothing was changed")
	if dpkgIsClean(m); m.Installed("tried") != "" || m.Installed("meanwhile") == "" {
		t.Error("dpkg's database is not that of the host")
	}
}
