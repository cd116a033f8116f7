package packages

import (
	"fmt"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// hanging is a script that never ends, nor do its child and its grandchild. The number
// finds them.
func hanging(n int) string {
	return fmt.Sprintf("sh -c 'sleep %d1 & sleep %d2' & sleep %d3\n", n, n, n)
}

// none fails if a process with such a command line lives on.
func none(m *machine.Machine, what string) {
	m.T.Helper()
	m.Sh("for i in $(seq 300); do pgrep -f '^" + what + "' >/dev/null || exit 0; sleep 0.2; done; ps axf >&2; exit 1")
}

func testAPackageScriptThatHangsIsKilledWithAllItStarted(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "first"}, machine.Package{Name: "hangs-in", Postinst: hanging(4711)}, machine.Package{Name: "hangs-out", Prerm: "if test -e /run/well; then exit 0; fi\n" + hanging(4712)}, machine.Package{Name: "well"})
	found := m.Print()
	policy := "policy {\n  timeout = \"4s\"\n  retry {\n    max_attempts = 1\n  }\n}\n"
	m.Declare("scroll \"bad\" {\n" + policy + "apt \"first\" {}\napt \"hangs-in\" {}\n}\nscroll \"good\" {\n  apt \"well\" {}\n}\n")
	a := m.Golem(3, "apply", "--auto-approve", machine.Site)
	none(m, "sleep 4711")
	harness.Says(t, a.Stdout, "still running after 4s")
	harness.Says(t, a.Stdout, "apt-get")
	harness.Says(t, a.Stdout, "done good")
	harness.Says(t, a.Stdout, "package hangs-in does not come to its end")
	if is := m.Installed("hangs-in"); is != "" {
		t.Errorf("hangs-in is %s", is)
	}
	if m.Installed("well") == "" {
		t.Error("the sibling did not settle")
	}

	m.Declare("scroll \"out\" {\n" + policy + "apt \"hangs-out\" {}\n}\n")
	m.Apply()
	before := m.Print()
	m.Declare(policy + "scroll \"other\" {\n  file \"/etc/other\" {\n    content = \"\"\n  }\n}\n")
	a = m.Golem(3, "apply", "--auto-approve", machine.Site)
	none(m, "sleep 4712")
	harness.Says(t, a.Stdout, "still running after 4s")
	m.Sh("rm /etc/other")
	m.Same("after a removal that hung", before)
	m.Write("/run/well", "")
	m.Destroy()
	m.Sh("rm /run/well")
	m.Same("after destroy", found)
}

func TestAUnitThatNeverGetsReadyIsGivenUp(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Unit("hangs.service", "[Service]\nType=notify\nTimeoutStartSec=infinity\nExecStart=/bin/sh -c 'sleep 47131 & sleep 47132'\n")
	found := m.Print()
	m.Declare(`scroll "bad" {
  policy {
    timeout = "2s"
    retry {
      max_attempts = 2
      base_delay   = "10ms"
    }
  }
  file "/etc/before" {
    content = ""
  }
  service "hangs" {
    state = "running"
  }
}
scroll "good" {
  file "/etc/good" {
    content = ""
  }
}
`)
	a := m.Golem(3, "apply", "--auto-approve", machine.Site)
	harness.Says(t, a.Stdout, "still running after 2s")
	harness.Says(t, a.Stdout, "systemctl")
	harness.Says(t, a.Stdout, "hangs.service")
	none(m, "sleep 4713")
	if state := m.Active("hangs.service"); state != "inactive" {
		t.Errorf("the unit is %s", state)
	}
	if m.Exists("/etc/before") || !m.Exists("/etc/good") {
		t.Error("the leaf is not what it was, or its sibling did not settle")
	}
	m.Destroy()
	m.Same("after destroy", found)
}
