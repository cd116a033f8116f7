package cli

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
)

// TestEveryClaimOfSecurityNamesItsTest: a claim without a test is a hope.
func TestEveryClaimOfSecurityNamesItsTest(t *testing.T) {
	page := harness.ReadPage(t, "../../SECURITY.md")
	names := regexp.MustCompile(`<!-- (\w+) -->`).FindAllStringSubmatch(page, -1)
	if len(names) < 10 {
		t.Fatalf("SECURITY.md names %d tests", len(names))
	}
	for _, m := range names {
		if scripts, _ := filepath.Glob("../testdata/script/" + m[1] + ".txtar"); len(scripts) == 1 {
			continue
		}
		if out, err := exec.Command("grep", "-rlE", "--include=*_test.go", "^func "+m[1]+`\(`, "../..").Output(); err != nil || len(out) == 0 {
			t.Errorf("SECURITY.md names %s, which is no test (%v)", m[1], err)
		}
	}
}

// TestLoadingAScrollRunsNothing: validate and fmt start no program and write nothing, whatever a scroll holds.
func TestLoadingAScrollRunsNothing(t *testing.T) {
	t.Parallel()
	b := harness.NewBox(t)
	b.Declare("command \"x\" {\n  run    = [\"true\"]\n  unless = [\"false\"]\n}\ncheck \"command\" {\n  run = [\"true\"]\n}\n" +
		"data \"command\" \"x\" {\n  run = [\"true\"]\n}\n")
	before, tree := b.Print(), b.Tree
	b.Tree = "/" // a live host, on which golem would run these
	for _, args := range [][]string{{"validate", b.Scroll}, {"fmt", "--check", b.Scroll}} {
		programs := 0
		for _, line := range systemCalls(b, "execve,openat,unlinkat,renameat2,mkdirat", args...) {
			switch {
			case strings.Contains(line, "execve("):
				programs++
			case testing.CoverMode() != "" && strings.Contains(line, "/tmp.cov"): // the counters of make cover
			case strings.Contains(line, "O_CREAT"), strings.Contains(line, "unlinkat("), strings.Contains(line, "renameat2("), strings.Contains(line, "mkdirat("):
				t.Errorf("golem %v: %s", args, line)
			}
		}
		if programs != 1 {
			t.Errorf("golem %v started %d programs, and is one itself", args, programs)
		}
	}
	b.Tree = tree
	b.Same("after validate and fmt", before)
}
