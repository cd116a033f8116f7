package packages

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// A package that golem brought and that ships a directory of its own, with a conffile.
var shipsTiny = machine.Package{
	Name: "ships", Files: map[string]string{"/etc/x/ships.conf": "# of the package\n"}, Conffiles: []string{"/etc/x/ships.conf"},
}

func testAFileInItsPackagesOwnDirectoryOutlivesThePackage(t *testing.T, m *machine.Machine) {
	m.Repo(shipsTiny, machine.Package{Name: "also", Files: map[string]string{"/etc/y/also.conf": "# of the package\n"}, Conffiles: []string{"/etc/y/also.conf"}})
	found := m.Print()
	files := []string{"/etc/x/ships.conf", "/etc/y/other.conf"} // one that the package has, and one beside that
	scroll := ""
	for _, name := range files {
		scroll += "file \"" + name + "\" {\n  content = \"golem's\\n\"\n}\n"
	}
	m.Declare("apt \"ships\" {}\napt \"also\" {}\n" + scroll)
	m.Apply()
	m.Declare(scroll)
	m.Apply()
	for _, name := range files {
		if got := m.Read(name); got != "golem's\n" {
			t.Errorf("%s has %q", name, got)
		}
	}
	m.Has("ships-", "also-")
	m.Settled()
	m.Destroy()
	m.Same("after destroy", found)
}

func testAnUpgradeWhoseOldVersionIsNowhereHoldsNothingUp(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "vv", Version: "1.0"})
	m.Must("apt-get", "install", "-qy", "vv")
	m.Sh("apt-get clean")
	m.RepoDrop("vv", "1.0")
	m.Repo(machine.Package{Name: "vv", Version: "2.0"})
	m.Declare("apt \"vv\" {\n  version = \"2.0\"\n}\nfile \"/etc/other\" {\n  content = \"\"\n}\n")
	harness.Says(t, m.Plan(), "Cannot be undone apt:vv")
	m.Apply()
	plan := m.Plan("--destroy")
	harness.Says(t, plan, "it stays at 2.0")
	m.Destroy()
	if m.Exists("/etc/other") || m.Installed("vv") != "install ok installed 2.0" {
		t.Errorf("/etc/other is there: %v, vv is %q", m.Exists("/etc/other"), m.Installed("vv"))
	}
}

func testTheUnitsOfAPackageAreToldTruly(t *testing.T, m *machine.Machine) {
	m.Repo(machine.UnitPackage("aa"))
	found := m.Print()
	// Its scripts start it, and the plan does not say that nothing changes.
	m.Declare("apt \"aa\" {}\nservice \"aa\" {\n  state   = \"stopped\"\n  enabled = false\n}\n")
	plan := m.Plan()
	harness.Says(t, plan, "service:aa.service change set up once it is there")
	harness.Says(t, plan, "stop aa.service declared stopped, in case its package starts it")
	m.Apply()
	if m.Active("aa.service") != "inactive" || m.Enabled("aa.service") != "disabled" {
		t.Errorf("aa is %s and %s", m.Active("aa.service"), m.Enabled("aa.service"))
	}
	// A service does not stay declared when the package that brings its unit goes.
	m.Declare("service \"aa\" {\n  state   = \"stopped\"\n  enabled = false\n}\n")
	harness.Says(t, m.Golem(1, "plan", machine.Site).Stderr, "takes apt:aa away, which brings aa.service")
	m.Destroy()
	m.Same("after destroy", found)
}

func TestARestartTellsWhatIsBoundToIt(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Unit("x.service", machine.Sleeper)
	m.Unit("part.service", "[Unit]\nPartOf=x.service\n"+machine.Sleeper)
	m.Unit("needs.service", "[Unit]\nRequires=x.service\n"+machine.Sleeper)
	m.Sh("systemctl start x part needs")
	m.Declare("file \"/etc/x.conf\" {\n  content = \"\"\n}\nservice \"x\" {\n  restart_on = [\"file:/etc/x.conf\"]\n}\n")
	plan := m.Plan()
	for _, unit := range []string{"x", "part", "needs"} {
		harness.Says(t, plan, "restart "+unit+".service")
	}
	report := m.Apply("--verbose").Stdout
	for _, unit := range []string{"x", "part", "needs"} {
		harness.Says(t, report, unit+".service restarted:")
	}
}

// What a kept leaf's transaction could do without the package that fails is done, and is
// not told as somebody else's doing.
func testAKeptLeafKeepsThePackagesBeforeTheOneThatFails(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "aa"}, machine.Package{Name: "bad", Postinst: "exit 1"})
	m.Declare(`scroll "s" {
  policy {
    on_exhaust = "keep"
    retry {
      max_attempts = 1
    }
  }
  apt "aa" {}
  apt "bad" {}
}
`)
	a := m.Golem(3, "apply", "--auto-approve", machine.Site)
	if strings.Contains(a.Stdout, "host moved") {
		t.Errorf("golem takes its own doing for another's:\n%s", a.Stdout)
	}
	if m.Installed("bad") != "" {
		t.Errorf("bad is %q", m.Installed("bad"))
	}
}
