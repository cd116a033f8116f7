package manual

import (
	"os/exec"
	"regexp"
	"slices"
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
	figuresOf := func(text string) []string { return regexp.MustCompile(`\d+(\.\d+)?`).FindAllString(text, -1) }
	measured := figuresOf(harness.ReadPage(t, "../../docs/performance.md"))
	quoted := figuresOf(sectionAt(harness.ReadPage(t, "../../README.md"), "#speed"))
	if len(quoted) == 0 {
		t.Fatal("the README has no figure of speed")
	}
	for _, figure := range quoted {
		if !slices.Contains(measured, figure) {
			t.Errorf("the README has the figure %s, which docs/performance.md lacks", figure)
		}
	}
}

func TestTheREADMEShowsAScrollItsPlanAndAMistakeBeforeTheInstallation(t *testing.T) {
	const screen = 45 // lines
	page := harness.ReadPage(t, "../../README.md")
	harness.SaysAll(t, strings.Join(strings.Split(page, "\n")[:screen], "\n"), "```hcl", "# golem plan", "\nPlan: ", "`make try`")
	reasons, installation, _ := strings.Cut(page, "\n## Install it\n")
	harness.Says(t, reasons, "\n## When you make a mistake\n")
	harness.SaysAll(t, installation, "\nmake try ", "\nmake test ")
}
