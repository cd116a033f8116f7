package packages

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// A line in a file that a package of the same run brings: the plan does not promise that
// golem makes it.
func testALineInTheFileOfAPackageThatComesIsToldTruly(t *testing.T, m *machine.Machine) {
	m.Repo(shipsTiny, machine.Package{Name: "other"})
	found := m.Print()
	line := func(path string) string {
		return "line \"l\" {\n  path = \"" + path + "\"\n  line = \"golem's\"\n}\n"
	}
	m.Declare("apt \"ships\" {}\n" + line("/etc/x/ships.conf"))
	plan := strings.Join(strings.Fields(m.Plan()), " ")
	harness.Says(t, plan, "add creates the file if it is still missing")
	m.Apply()
	if got := m.Read("/etc/x/ships.conf"); got != "# of the package\ngolem's\n" {
		t.Errorf("the file is %q", got)
	}
	m.Settled()
	m.Destroy()
	m.Same("after destroy", found)

	// The one that is named like the path, of several; none, where none ships anything, and
	// where the package comes after the line.
	for _, c := range [][2]string{
		{"apt \"other\" {}\nfile \"/etc/one\" {\n  content = \"\"\n}\napt \"ships\" {}\n" + line("/etc/x/ships.conf"), "; apt:ships may bring the file"},
		{"apt \"other\" {}\nfile \"/etc/one\" {\n  content = \"\"\n}\napt \"ships\" {}\n" + line("/etc/y/conf"), "; apt:other or apt:ships may bring the file"},
		{"apt \"ships\" {}\n" + line("/srv/x.conf"), ""},
		{line("/etc/x/y.conf") + "apt \"ships\" {}\n", ""},
	} {
		m.Declare(c[0])
		plan := strings.Join(strings.Fields(m.Plan("--verbose")), " ")
		harness.Says(t, plan, "add creates the file")
		if c[1] != "" {
			harness.Says(t, plan, c[1])
		} else if strings.Contains(plan, "may bring") {
			t.Errorf("it tells of a package:\n%s", plan)
		}
	}
}
