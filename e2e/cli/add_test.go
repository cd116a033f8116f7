package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
)

func TestEachBlockThatAddPrintsValidatesAsPrinted(t *testing.T) {
	t.Parallel()
	var listed struct{ Modules []struct{ Name string } }
	harness.NoError(t, json.Unmarshal([]byte(harness.Call{}.Must(t, 0, "add", "--json").Stdout), &listed))
	var names []string
	all := harness.NewBox(t)
	together := `name = "all"` // without a newline, as some editors save it
	for _, m := range listed.Modules {
		names = append(names, m.Name)
		b := harness.NewBox(t)
		in := harness.Call{Dir: b.Dir}
		block := in.Must(t, 0, "add", m.Name, "my server").Stdout
		b.Write("my server/main.hcl", `name = "one"`+"\n"+block)
		if a := in.Must(t, 0, "validate", "my server"); a.Stderr != "" {
			t.Errorf("the block of %s gets a warning:\n%s", m.Name, a.Stderr)
		}
		in.Must(t, 0, "fmt", "--check", "--recursive", "my server")
		for _, grants := range []string{"ssh-ed25519 AAAA", "ssh-rsa AAAA", "letsencrypt"} {
			if at := strings.Index(block, grants); at >= 0 && !strings.Contains(block[strings.LastIndex(block[:at], "\n"):at], "#") {
				t.Errorf("the block of %s has %s:\n%s", m.Name, grants, block)
			}
		}
		together += harness.Call{Dir: all.Dir}.Must(t, 0, "add", m.Name, "all").Stdout
	}
	folders, _ := filepath.Glob("../../commands/modules/*/main.hcl")
	if len(names) == 0 || len(names) != len(folders) {
		t.Errorf("golem add lists %v, and the source has %v", names, folders)
	}
	all.Write("all/main.hcl", together)
	harness.Call{Dir: all.Dir}.Must(t, 0, "validate", "all")
}

func TestAddNeverWritesOverAFileThatDiffers(t *testing.T) {
	t.Parallel()
	b := harness.NewBox(t)
	in := harness.Call{Dir: b.Dir}
	const main, readme = "modules/sshd/main.hcl", "modules/sshd/README.md"
	block := in.Must(t, 0, "add", "sshd").Stdout
	shipped := b.Read(main)

	windows := strings.ReplaceAll(shipped, "\n", "\r\n")
	b.Write(main, windows)
	a := in.Must(t, 0, "add", "sshd")
	harness.Says(t, a.Stderr, "modules/sshd is there already")
	if a.Stdout != block || b.Read(main) != windows {
		t.Errorf("a second add prints another block, or changes the copy:\n%s", a.Stdout)
	}

	refused := func(file string) {
		t.Helper()
		a := in.Must(t, 1, "add", "sshd")
		harness.Says(t, a.Stderr, "add sshd: modules/sshd differs from golem's module in "+file+"; nothing was written hint: keep your copy")
		if _, err := os.Stat(filepath.Join(b.Dir, readme)); err == nil || a.Stdout != "" {
			t.Errorf("add wrote a file, or printed %q", a.Stdout)
		}
	}
	b.Must(os.Remove(filepath.Join(b.Dir, readme)))
	b.Write(main, shipped+"# mine\n")
	refused("main.hcl")
	harness.Says(t, b.Read(main), "# mine")

	b.Must(os.RemoveAll(filepath.Join(b.Dir, "modules")))
	b.Write("modules/sshd/own.hcl", "# another module of that name\n")
	refused("own.hcl")
}

func TestAddSaysWhatIsWrongWithItsArguments(t *testing.T) {
	t.Parallel()
	b := harness.NewBox(t)
	before, _ := os.ReadDir(b.Dir)
	for args, want := range map[string]string{
		"ssh":            `there is no module "ssh" hint: did you mean sshd?`,
		"php":            "hint: the module app does that: golem add app",
		"Node.js":        "golem add app",
		"mysql":          "golem add mariadb",
		"sshd a/web.hcl": "hint: golem add sshd a >> a/web.hcl",
		"sshd firewall":  "it takes one module at a time",
		"sshd a b":       "it takes one module and one directory",
	} {
		harness.Says(t, harness.Call{Dir: b.Dir}.Must(t, 1, strings.Fields("add "+args)...).Stderr, want)
	}
	if after, _ := os.ReadDir(b.Dir); len(after) != len(before) {
		t.Errorf("add wrote something: %v", after)
	}
}
