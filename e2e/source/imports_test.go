// Package source checks the rules of golem's source tree: its floors, and who may import what.
package source

import (
	"bytes"
	"encoding/json"
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
)

// testPackages are for tests alone, with what they may import. No package imports them but in its tests.
var testPackages = map[string][]string{
	"golem/e2e/bench":                    nil,
	"golem/e2e/steady":                   nil,
	"golem/e2e/steady/corpus":            {"golem/e2e/steady"},
	"golem/e2e/steady/lives":             {"golem/e2e/steady"},
	"golem/reconcilers/testkit/linktest": {"golem/reconcilers/host", "golem/reconcilers/host/links"},
	"golem/reconcilers/testkit/fake":     nil,
	"golem/reconcilers/testkit/fakednf": {
		"golem/reconcilers/testkit/fake", "golem/reconcilers/host", "golem/reconcilers/port",
		"golem/reconcilers/system/libdnf", "golem/reconcilers/system/rpm",
	},
	"golem/reconcilers/testkit/laws": {
		"golem/e2e/steady", "golem/reconcilers/testkit/fake", "golem/reconcilers/port", "golem/reconcilers/host", "golem/state", "golem/scrolls",
		"golem/reconcilers/port/claims",
		"golem/reconcilers/kit/single", // for the faulty kinds of its own tests
	},
	"golem/reconcilers/testkit/applytest": {
		"golem/e2e/steady", "golem/reconcilers/testkit/fake", "golem/apply", "golem/plan", "golem/reconcilers", "golem/reconcilers/port", "golem/reconcilers/host",
		"golem/reconcilers/testkit/laws", "golem/reconcilers/undo/watch", "golem/reconcilers/upgrade", "golem/state", "golem/scrolls",
	},
}

// mayImport returns what a package for tests may import, and reports whether it is one. The rooms of e2e and their
// harness run the binary.
func mayImport(pkg string) ([]string, bool) {
	may, listed := testPackages[pkg]
	if listed || !strings.HasPrefix(pkg, "golem/e2e/") {
		return may, listed
	}
	return []string{"golem/e2e/steady", "golem/e2e/steady/lives", "golem/e2e/internal/harness", "golem/e2e/internal/machine", "golem/e2e/internal/samples"}, true
}

// goTool runs the go command in the module's root.
func goTool(t *testing.T, args ...string) string {
	t.Helper()
	cmd := exec.Command("go", args...)
	cmd.Dir = "../.."
	out, err := cmd.Output()
	if err != nil {
		var exit *exec.ExitError
		if errors.As(err, &exit) {
			t.Fatalf("go %s: %v\n%s", strings.Join(args, " "), err, exit.Stderr)
		}
		t.Fatalf("go %s: %v", strings.Join(args, " "), err)
	}
	return string(out)
}

// A golemPackage is what go list says of a package.
type golemPackage struct {
	ImportPath, Dir                    string
	GoFiles                            []string
	Imports, TestImports, XTestImports []string
}

func (p golemPackage) own(imports []string) []string {
	return slices.DeleteFunc(slices.Clone(imports), func(name string) bool { return name != "golem" && !strings.HasPrefix(name, "golem/") })
}

// golemPackages are the packages of the module, but for the programs that lie in the tests' data.
var golemPackages = sync.OnceValues(func() (all []golemPackage, err error) {
	cmd := exec.Command("go", "list", "-e", "-json=ImportPath,Dir,GoFiles,Imports,TestImports,XTestImports", "./...") // -e: also with a cycle
	cmd.Dir = "../.."
	out, err := cmd.Output()
	for d := json.NewDecoder(bytes.NewReader(out)); err == nil && d.More(); {
		var p golemPackage
		err = d.Decode(&p)
		all = append(all, p)
	}
	return all, err
})

func eachPackage(t *testing.T, look func(p golemPackage)) {
	t.Helper()
	all, err := golemPackages()
	if err != nil || len(all) < len(floors) {
		t.Fatalf("go list names %d packages: %v", len(all), err)
	}
	for _, p := range all {
		look(p)
	}
}

// A second client would lack the first one's retries and flags, and a second parser its escapes.
func TestEachSystemHasOneClient(t *testing.T) {
	clients := map[string][]string{
		`[]string{"systemctl"`:   {"golem/reconcilers/system/systemd"},
		`, "systemctl", "`:       {"golem/reconcilers/host"}, // is-system-running, before any World exists
		`"/proc/self/mountinfo"`: {"golem/reconcilers/host/mountinfo"},
	}
	eachPackage(t, func(p golemPackage) {
		if _, ok := mayImport(p.ImportPath); ok {
			return
		}
		for _, name := range p.GoFiles {
			source, err := os.ReadFile(filepath.Join(p.Dir, name))
			if err != nil {
				t.Fatal(err)
			}
			for text, owners := range clients {
				if bytes.Contains(source, []byte(text)) && !slices.Contains(owners, p.ImportPath) {
					t.Errorf("%s/%s has %s: use the client in reconcilers/system", p.ImportPath, name, text)
				}
			}
		}
	})
}

func TestTestPackagesImportOnlyWhatTheyMay(t *testing.T) {
	eachPackage(t, func(p golemPackage) {
		may, ok := mayImport(p.ImportPath)
		if !ok {
			return
		}
		for _, imported := range p.own(slices.Concat(p.Imports, p.TestImports, p.XTestImports)) {
			if !slices.Contains(may, imported) {
				t.Errorf("%s imports %s", p.ImportPath, imported)
			}
		}
	})
}

// TestRandomTestsDrawTheSameAtEveryRun: one that draws something new may fail where nothing was changed.
func TestRandomTestsDrawTheSameAtEveryRun(t *testing.T) {
	isSuite := func(name string) bool {
		return name == "golem/reconcilers/testkit/laws" || name == "golem/reconcilers/testkit/applytest"
	}
	eachPackage(t, func(p golemPackage) {
		imports := slices.Concat(p.TestImports, p.XTestImports)
		if slices.Contains(imports, "pgregory.net/rapid") && !slices.Contains(imports, "golem/e2e/steady") && !slices.ContainsFunc(imports, isSuite) {
			t.Errorf("the tests of %s draw by chance, and import neither golem/e2e/steady nor golem/reconcilers/testkit/laws", p.ImportPath)
		}
	})
}

// TestNoPackageOnlyNamesWhatOthersHave: a reader would have to look at two places for one thing.
func TestNoPackageOnlyNamesWhatOthersHave(t *testing.T) {
	eachPackage(t, func(p golemPackage) {
		for _, name := range p.GoFiles {
			file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			if slices.ContainsFunc(file.Decls, isItsOwn) {
				return
			}
		}
		if len(p.GoFiles) > 0 {
			t.Errorf("%s has nothing of its own", p.ImportPath)
		}
	})
}

// isItsOwn says that a declaration is neither an import nor another name for what a package has.
func isItsOwn(d ast.Decl) bool {
	gen, ok := d.(*ast.GenDecl)
	if !ok {
		return true
	}
	return slices.ContainsFunc(gen.Specs, func(spec ast.Spec) bool {
		switch spec := spec.(type) {
		case *ast.TypeSpec:
			return !spec.Assign.IsValid()
		case *ast.ValueSpec:
			return !slices.ContainsFunc(spec.Values, func(e ast.Expr) bool { _, other := e.(*ast.SelectorExpr); return other })
		}
		return false
	})
}

// A library stays in the package that has the use for it.
func TestLibrariesStayInTheirPackages(t *testing.T) {
	rules := []struct {
		library  string
		packages []string // that may import it directly
	}{
		{"modernc.org/sqlite", []string{"golem/state", "golem/reconcilers/backup/sqlitecopy", "golem/reconcilers/system/rpm"}},
		{"database/sql", []string{"golem/state", "golem/reconcilers/backup/sqlitecopy", "golem/reconcilers/system/rpm", "golem/reconcilers/testkit/fakednf"}},
		{"github.com/urfave/cli/v3", []string{
			"golem/commands", "golem/commands/command", "golem/commands/help",
			"golem/commands/statuscmd", "golem/commands/journalcmd", "golem/commands/adoptcmd", "golem/commands/resticcmd",
			"golem/commands/runcmd", "golem/commands/checkcmd", "golem/commands/scrollcmd", "golem/commands/testcmd",
			"golem/commands/hostscmd", "golem/commands/varscmd",
		}},
		{"github.com/charmbracelet/lipgloss", []string{"golem/plan/layout"}},
		{"github.com/hashicorp/hcl/v2", []string{"golem/scrolls", "golem/scrolls/funcs", "golem/scrolls/syntax", "golem/scrolls/vartext", "golem/commands/lsp"}},
		{"github.com/hashicorp/hcl-lang/schema", []string{"golem/commands/lsp"}},
		{"github.com/creachadair/jrpc2", []string{"golem/commands/lsp"}},
	}
	eachPackage(t, func(p golemPackage) {
		for _, rule := range rules {
			if slices.Contains(p.Imports, rule.library) && !slices.Contains(rule.packages, p.ImportPath) {
				t.Errorf("%s imports %s; only %v may", p.ImportPath, rule.library, rule.packages)
			}
		}
	})
}

// bubbletea asks the terminal for its colours when it is loaded and waits five seconds
// where nobody answers.
func TestBubbleteaIsNeverLinked(t *testing.T) {
	deps := strings.Fields(goTool(t, "list", "-deps", "golem"))
	if !slices.Contains(deps, "github.com/charmbracelet/lipgloss") {
		t.Fatal("go list -deps golem does not name lipgloss, so this test sees nothing")
	}
	for _, dep := range deps {
		if strings.Contains(dep, "bubbletea") || strings.Contains(dep, "charmbracelet/bubbles") {
			t.Errorf("golem links %s", dep)
		}
	}
}

// modernc.org/sqlite works with exactly the libc that its own go.mod names.
func TestLibcIsTheOneThatSQLiteAsksFor(t *testing.T) {
	var sqlite, libc struct{ Version, GoMod string }
	for path, into := range map[string]any{"modernc.org/sqlite": &sqlite, "modernc.org/libc": &libc} {
		if err := json.Unmarshal([]byte(goTool(t, "list", "-m", "-json", path)), into); err != nil {
			t.Fatal(err)
		}
	}
	var mod struct {
		Require []struct{ Path, Version string }
	}
	if err := json.Unmarshal([]byte(goTool(t, "mod", "edit", "-json", sqlite.GoMod)), &mod); err != nil {
		t.Fatal(err)
	}
	asked := ""
	for _, r := range mod.Require {
		if r.Path == "modernc.org/libc" {
			asked = r.Version
		}
	}
	if asked == "" || libc.Version != asked {
		t.Errorf("modernc.org/libc is %s; sqlite %s asks for %q", libc.Version, sqlite.Version, asked)
	}
}
