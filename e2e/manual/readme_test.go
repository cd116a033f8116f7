package manual

import (
	"os/exec"
	"path/filepath"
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

func TestTheManualKeepsItsWordLimits(t *testing.T) {
	for patterns, limit := range map[string]int{"README.md": 900, "README.md docs/*.md": 40_000, "docs/kinds/*.md": 24_000} {
		words := 0
		for pattern := range strings.FieldsSeq(patterns) {
			names, err := filepath.Glob("../../" + pattern)
			if len(names) == 0 {
				t.Fatalf("no page matches %s: %v", pattern, err)
			}
			for _, name := range names {
				words += len(strings.Fields(harness.ReadPage(t, name)))
			}
		}
		if words > limit {
			t.Errorf("%s: %d words, want at most %d", patterns, words, limit)
		}
	}
}

func TestTheREADMEHasTheFiguresOfThePageOnPerformance(t *testing.T) {
	_, table, _ := strings.Cut(sectionAt(harness.ReadPage(t, "../../docs/performance.md"), "#a-real-server"), "---:|\n")
	rows, _, _ := strings.Cut(table, "\n\n")
	if rows == "" {
		t.Fatal("docs/performance.md has no table of a real server")
	}
	harness.Says(t, sectionAt(harness.ReadPage(t, "../../README.md"), "#speed"), rows)
}
