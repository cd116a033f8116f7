package manual

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/steady"
)

// A runner runs the snippets that need no live host: golem acts on a tree, and the directory web is a scroll.
type runner struct{ dir string }

func newRunner(t *testing.T) *runner {
	t.Helper()
	bin, err := harness.Binary()
	if err != nil {
		t.Fatal(err)
	}
	r := &runner{t.TempDir()}
	r.write(t, "bin/golem", "#!/bin/sh\nexec "+bin+" --root "+r.dir+"/tree \"$@\"\n", 0o755)
	r.write(t, "web/web.hcl", "name = \"web\"\n\nfile \"/etc/motd\" {\n  content = \"hello\\n\"\n}\n", 0o644)
	if err := os.MkdirAll(filepath.Join(r.dir, "tree/etc"), 0o755); err != nil {
		t.Fatal(err)
	}
	return r
}

func (r *runner) write(t *testing.T, name, text string, mode os.FileMode) {
	t.Helper()
	path := filepath.Join(r.dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), mode); err != nil {
		t.Fatal(err)
	}
}

// sh runs a snippet, and returns what it prints.
func (r *runner) sh(t *testing.T, text string) string {
	t.Helper()
	cmd := exec.Command("bash", "-euc", text)
	cmd.Dir = r.dir
	cmd.Env = append(os.Environ(), "PATH="+r.dir+"/bin:"+os.Getenv("PATH"))
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s\n%s\n%v", text, out, err)
	}
	return string(out)
}

// kept copies all that is there, and returns what brings it back to the same place: a journal belongs to its path.
func (r *runner) kept(t *testing.T) (back func(*testing.T)) {
	t.Helper()
	copied := filepath.Join(t.TempDir(), "kept")
	replace := func(t *testing.T, from, to string) {
		t.Helper()
		if err := os.RemoveAll(to); err != nil {
			t.Fatal(err)
		}
		if out, err := exec.Command("cp", "-a", from, to).CombinedOutput(); err != nil {
			t.Fatalf("copy %s: %v\n%s", from, err, out)
		}
	}
	replace(t, r.dir, copied)
	return func(t *testing.T) {
		t.Helper()
		replace(t, copied, r.dir)
	}
}

func TestTheEditorsPagesSnippetsDoWhatThePageSays(t *testing.T) {
	steady.NeedPrograms(t, "git")
	r := newRunner(t)
	editors := harness.ReadPage(t, "../../docs/editors.md")
	r.sh(t, harness.Snippet(t, editors, "editors"))
	r.sh(t, "git init -q\n"+harness.Snippet(t, editors, "hook"))
	var known map[string]struct{ Body []string }
	if err := json.Unmarshal([]byte(harness.ReadPage(t, filepath.Join(r.dir, ".vscode/golem.code-snippets"))), &known); err != nil {
		t.Fatal(err)
	}
	if body := known["file"].Body; len(body) == 0 || body[0] != `file "/etc/motd" {` {
		t.Errorf("the snippet for a file is %q", body)
	}
	hook := ".git/hooks/pre-commit"
	r.sh(t, hook)
	r.write(t, "web/web.hcl", "name = \"web\"\nfile   \"/etc/motd\" {}\n", 0o644)
	if out := r.sh(t, hook+" || echo refused"); !strings.HasSuffix(out, "refused\n") {
		t.Errorf("the hook lets a scroll pass that is not laid out:\n%s", out)
	}
}
