package e2e

import (
	"strings"
	"testing"
)

// TestTryWithPackages has one host for the rules of commands that call apt.
func TestTryWithPackages(t *testing.T) {
	t.Parallel()
	boot(t).rules(
		rule{"AnInstallationIsShownWorksAndIsUndone", testAnInstallationIsShownWorksAndIsUndone},
		rule{"RuntimeFilesGoWithTheirService", testRuntimeFilesGoWithTheirService},
		rule{"AnUpgradeIsUndoneWithoutTheOldPackage", testAnUpgradeIsUndoneWithoutTheOldPackage},
		rule{"AfterDpkgHasWorkedOnlyUnneededPackagesGo", testAfterDpkgHasWorkedOnlyUnneededPackagesGo},
		rule{"AKernelIsRefusedInTheCopy", testAKernelIsRefusedInTheCopy},
		rule{"AptAtWorkOnTheHostMeanwhileStopsIt", testAptAtWorkOnTheHostMeanwhileStopsIt},
	)
}

// dpkgIsClean fails unless dpkg and apt find their database in order.
func (m *machine) dpkgIsClean() {
	m.t.Helper()
	if said := m.sh("dpkg --audit; apt-get -qq check"); said != "" {
		m.t.Errorf("dpkg is not in order:\n%s", said)
	}
}

func testAnInstallationIsShownWorksAndIsUndone(t *testing.T, m *machine) {
	m.sh("touch /var/log/dpkg.log /var/log/alternatives.log")
	found := m.print()
	install := []string{"try", "--auto-approve", "--name", "n", "--", "apt-get", "install", "-y", "-qq", "nginx-light"}
	said := m.golem(0, install...).stdout
	saysAll(t, said, "+ package nginx-light 1.", "+ start nginx.service", "+ /var/www/")
	if strings.Contains(said, "/var/lib/dpkg") || strings.Count(said, "\n") > 60 {
		t.Errorf("the plan is not about packages:\n%s", said)
	}
	says(t, m.page(80), "nginx")
	says(t, m.read("/var/log/dpkg.log"), "status installed nginx-light")
	m.dpkgIsClean()
	saysAll(t, m.untry("n"), "packages (", "stop nginx.service")
	m.same("after destroy", found)

	m.repo(tiny{Name: "other"})
	m.golem(0, install...)
	m.sh("apt-get install -y -qq other")
	m.untry("n")
	m.dpkgIsClean()
	says(t, m.installed("other"), "install ok installed")
	m.sh("apt-get purge -y -qq other")
	m.sameButTimes("after destroy, with another installation in between", found)
}

func testRuntimeFilesGoWithTheirService(_ *testing.T, m *machine) {
	m.sh("touch /var/log/dpkg.log")
	found := m.print()
	m.try("c", "apt-get install -y -qq cron")
	m.until("cron runs", func() bool { return m.exists("/run/crond.reboot") })
	m.untry("c")
	m.same("after destroy", found)
}

func testAnUpgradeIsUndoneWithoutTheOldPackage(t *testing.T, m *machine) {
	m.repo(tiny{Name: "tool", Files: map[string]string{"/usr/share/tool/v": "1", "/usr/share/tool/old": "x"}})
	m.sh("apt-get install -y -qq tool")
	m.repoDrop("tool", "1.0")
	m.repo(tiny{Name: "tool", Version: "2.0", Files: map[string]string{"/usr/share/tool/v": "2"}})
	found := m.print()
	says(t, m.golem(0, "try", "--auto-approve", "--name", "up", "--", "apt-get", "upgrade", "-y", "-qq").stdout, "~ package tool 1.0 → 2.0")
	m.holds("/usr/share/tool/v", "2")
	says(t, m.untry("up"), "restores the old version of 1 package (tool)")
	m.same("after destroy", found)
}

func testAfterDpkgHasWorkedOnlyUnneededPackagesGo(t *testing.T, m *machine) {
	m.repo(
		tiny{Name: "lib", Files: map[string]string{"/usr/share/lib/a": "1"}, Postinst: "echo made >/usr/share/lib/made"},
		tiny{Name: "app", Depends: "lib", Files: map[string]string{"/usr/share/app/v1": "1"}},
		tiny{Name: "db", Postinst: "mkdir -p /var/lib/db", Postrm: `[ "$1" != purge ] || rm -rf /var/lib/db`},
		tiny{Name: "user", Depends: "lib"},
	)
	m.try("t", "apt-get install -y -qq app db; echo own >/opt/own")
	m.repo(tiny{Name: "app", Version: "2.0", Depends: "lib", Files: map[string]string{"/usr/share/app/v2": "2"}})
	m.sh("apt-get install -y -qq user app; echo rows >/var/lib/db/rows")

	said := m.untry("t")
	saysAll(t, said, "removes 2 packages (app, db)", "the package lib stays with its files and accounts, because user needs it", "its data stays: /var/lib/db")
	m.dpkgIsClean()
	m.holds("/usr/share/lib/made", "made\n")
	m.holds("/var/lib/db/rows", "rows\n")
	m.sh("test ! -e /opt/own; test ! -e /usr/share/app; rm -r /var/lib/db /usr/share/lib/made")
	if m.installed("app") != "" || m.installed("db") != "" {
		t.Errorf("dpkg still knows app (%s) or db (%s)", m.installed("app"), m.installed("db"))
	}
}

func testAKernelIsRefusedInTheCopy(t *testing.T, m *machine) {
	m.repo(tiny{Name: "linux-image-9"})
	found := m.print()
	says(t, m.golem(1, "try", "--auto-approve", "--", "apt-get", "install", "-y", "-qq", "linux-image-9").stderr, "golem try --live")
	m.same("after the refusal", found)
}

func testAptAtWorkOnTheHostMeanwhileStopsIt(t *testing.T, m *machine) {
	m.repo(tiny{Name: "tried"}, tiny{Name: "meanwhile"})
	cmd, term := m.atTerminal(t, "golem try -- apt-get install -y -qq tried")
	term.await(prompt)
	m.sh("apt-get install -y -qq meanwhile")
	says(t, answerAt(t, cmd, term, "yes", 1), "since the command started; nothing was changed")
	if m.dpkgIsClean(); m.installed("tried") != "" || m.installed("meanwhile") == "" {
		t.Error("dpkg's database is not that of the host")
	}
}
