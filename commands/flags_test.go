package commands

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// inAppliedTree changes into a directory with a scroll of three files, which has been applied twice to ./tree.
func inAppliedTree(t *testing.T) {
	t.Helper()
	t.Setenv("GOLEM_STATE", "")
	t.Chdir(t.TempDir())
	const scroll = `name = "web"
variable "v" { default = "new" }
file "/a" { content = var.v }
file "/b,c" { content = var.v }
file "/d" { content = var.v }
`
	if err := os.WriteFile("main.hcl", []byte(scroll), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir("tree", 0o755); err != nil {
		t.Fatal(err)
	}
	expect(t, "apply --auto-approve --var v=1", 0, "")
	expect(t, "apply --auto-approve --var v=2", 0, "")
}

// expect runs a command line on ./tree, and checks its exit code and output. Two apostrophes are an empty argument.
func expect(t *testing.T, line string, wantCode int, pattern string) {
	t.Helper()
	args := strings.Split("--root tree "+strings.ReplaceAll(line, "''", ""), " ")
	code, stdout, stderr := runGolem(t, args...)
	if code != wantCode || !regexp.MustCompile(pattern).MatchString(stdout+stderr) {
		t.Errorf("golem %s: exit %d, want %d and %s:\n%s%s", line, code, wantCode, pattern, stdout, stderr)
	}
}

func TestAnEmptyOrZeroFlagIsNotAnUnsetOne(t *testing.T) {
	inAppliedTree(t)
	for _, c := range []struct{ line, flag, refusal string }{
		{"plan", "--root ''", "--root is empty"},
		{"plan", "--name ''", "--name is empty"},
		{"plan", "--inventory ''", "--inventory is empty"},
		{"plan", "--on ''", "--on"},
		{"plan", "--on=", "--on"},
		{"plan", "--sudo=false", "--sudo goes with --on"},
		{"plan", "--security=false", "--security goes with --upgrade"},
		{"plan --drift", "--out ''", "--drift does not go with --out"},
		{"plan --drift", "--html=false", "--drift does not go with --html"},
		{"graph", "--format ''", "--format is mermaid or dot"},
		{"show", "--against ''", "--against needs a revision"},
		{"output", "--scroll ''", "the path of the scroll is empty"},
		{"adopt --print-only file /a", "--exclude ''", "go with --scan"},
		{"adopt --print-only file /a", "--out ''", "--out goes with --scan"},
		{"rollback --auto-approve", "--to ''", `--to "" is not a revision`},
		{"apply --auto-approve", "--confirm-within 5ms", "at least a second"},
		{"apply --auto-approve", "--max-failures 0", "--max-failures goes with --on"},
		{"pause why", "--for ''", "at least a second"},
	} {
		expect(t, c.line+" "+c.flag, 1, c.refusal)
		expect(t, c.line, 0, "")
	}
}

func TestARepeatedFlagAddsToAListAndReplacesAValue(t *testing.T) {
	inAppliedTree(t)
	expect(t, "plan --detailed-exitcode --exclude file:/a --exclude file:/d", 2, "/b,c")
	expect(t, "plan --brief --target file:/a --target file:/b,c", 0, "(?s)~[^\n]*/a.*~[^\n]*/b,c")
	expect(t, "plan --detailed-exitcode --var v=1 --var v=2", 0, "")
	expect(t, "graph --format mermaid --format dot", 0, "digraph")
	expect(t, "show --against 9 --against 1", 0, "")
	expect(t, "show --against 1 --against 9", 1, "no such revision")
	expect(t, "apply --json --auto-approve --auto-approve=false", 1, "--json cannot ask")
}

func TestTheEnvironmentSetsAFlagUnlessTheCommandLineDoes(t *testing.T) {
	inAppliedTree(t)
	expect(t, "state check", 0, "tree/var/lib/golem") // GOLEM_STATE is empty
	t.Setenv("GOLEM_STATE", "env.db")
	expect(t, "state check", 1, "env.db: there is none")
	expect(t, "state check --state flag.db", 1, "flag.db: there is none")
	expect(t, "state check --state ''", 0, "tree/var/lib/golem")
}
