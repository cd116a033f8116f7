package manual

import (
	"os/exec"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
)

// TestMakeTryShowsThatTheTreeComesBack runs what the README has people begin with.
func TestMakeTryShowsThatTheTreeComesBack(t *testing.T) {
	t.Parallel()
	bin, err := harness.Binary()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("../../examples/try.sh", bin)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	harness.Says(t, string(out), "Applied as revision 1")
}

func TestTheREADMEHasTheFiguresOfThePageOnPerformance(t *testing.T) {
	_, table, _ := strings.Cut(sectionAt(harness.ReadPage(t, "../../docs/performance.md"), "#a-real-server"), "---:|\n")
	rows, _, _ := strings.Cut(table, "\n\n")
	if rows == "" {
		t.Fatal("docs/performance.md has no table of a real server")
	}
	harness.Says(t, sectionAt(harness.ReadPage(t, "../../README.md"), "#speed"), rows)
}

func TestTheREADMEsFirstScreenHasAScrollItsPlanAndTwoCommands(t *testing.T) {
	const screen = 45 // lines
	lines := strings.Split(harness.ReadPage(t, "../../README.md"), "\n")
	harness.SaysAll(t, strings.Join(lines[:screen], "\n"), "```hcl", "# golem plan", "\nPlan: ", "\nmake try ", "\nmake test ")
}
