package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/steady"
)

func TestACopyOfAModuleKeepsItsLineEndingsInACloneThatConvertsThem(t *testing.T) {
	t.Parallel()
	steady.NeedPrograms(t, "git")
	b := harness.NewBox(t)
	in := harness.Call{Dir: b.Dir}
	b.Write("repo/main.hcl", "name = \"db\"\n"+in.Must(t, 0, "add", "postgresql", "repo").Stdout)
	commitAndClone := func(to string) {
		cmd := exec.Command("sh", "-ec", `git init -q; git add -A; git -c user.name=a -c user.email=a@example.org commit -qm x
			git clone -q -c core.autocrlf=true . "../$0"`, to)
		cmd.Dir, cmd.Env = filepath.Join(b.Dir, "repo"), []string{"PATH=" + os.Getenv("PATH"), "HOME=" + b.Dir, "GIT_CONFIG_NOSYSTEM=1"}
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	commitAndClone("with")
	const dump, attributes = "/modules/postgresql/dump.sh", "repo/modules/postgresql/.gitattributes"
	if !strings.Contains(b.Read("with/main.hcl"), "\r\n") || b.Read("with"+dump) != b.Read("repo"+dump) {
		t.Error("git converted the module, or not the user's own file")
	}
	if a := in.Must(t, 0, "validate", "with"); a.Stderr != "" {
		t.Errorf("the clone gets a warning:\n%s", a.Stderr)
	}

	b.Must(os.Remove(filepath.Join(b.Dir, attributes))) // as in the copy of an older golem
	commitAndClone("without")
	harness.Says(t, in.Must(t, 1, "validate", "without").Stderr, "Error: Program has Windows line endings")
	harness.SaysAll(t, in.Must(t, 0, "add", "--update", "postgresql", "repo").Stdout, "up to date", "added .gitattributes")
	harness.Says(t, b.Read(attributes), "eol=lf")

	b.Write(attributes, "# mine\n")
	in.Must(t, 0, "add", "postgresql", "repo")
	in.Must(t, 0, "add", "--update", "postgresql", "repo")
	if b.Read(attributes) != "# mine\n" {
		t.Error("golem wrote over the user's .gitattributes")
	}
}
