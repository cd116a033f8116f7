package runs

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// testRollbackBringsARealHostBack: packages, units, files and a process as an earlier
// revision left them; what golem stopped since runs again; and the found state is what
// destroy still gives back.
func testRollbackBringsARealHostBack(t *testing.T, m *machine.Machine) {
	found := m.Print()
	m.Declare(`
scroll "one" {
  apt "law-a" {}
  file "/etc/law.conf" {
    content = "first\n"
  }
  service "law-idle" {
    state   = "running"
    enabled = true
  }
  process "law-own" {
    command = ["/bin/sleep", "infinity"]
  }
}
`)
	m.Apply()
	first := machine.WithoutTimes(m.Print())
	m.Declare(`
scroll "one" {
  file "/etc/law.conf" {
    content = "second\n"
  }
  apt "law-d" {}
  process "law-own" {
    command = ["/bin/sleep", "1000000"]
  }
}
scroll "two" {
  service "law-busy" {
    state = "stopped"
  }
}
`)
	m.Apply()
	m.Declare("scroll \"two\" {\n  line \"l\" {\n    path = \"/etc/hosts\"\n    line = \"10.9.9.9 law\"\n  }\n}\n")
	m.Apply()
	if m.Active("law-busy.service") == "active" {
		t.Fatal("the unit was not stopped")
	}
	a := m.Golem(0, "rollback", "--to", "1", "--auto-approve")
	harness.SaysAll(t, a.Stdout, "golem plan · web on host1 · revision 3 → 4 · rolls back to revision 1",
		"start law-busy.service it was running in the revision that this rolls back to",
		"The scroll's files did not change: the next apply of them brings the newer version back.")
	if diff := harness.Difference(first, machine.WithoutTimes(m.Print())); diff != "" {
		t.Errorf("rolled back, the host is not as revision 1 left it:\n%s", diff)
	}
	harness.Says(t, m.Golem(0, "rollback", "--to", "1").Stdout, "No changes.")
	if row := m.Golem(0, "history").Stdout; !strings.Contains(row, "rollback to 1") {
		t.Errorf("history says\n%s", row)
	}
	m.Destroy()
	m.Same("after destroy", found)
}
