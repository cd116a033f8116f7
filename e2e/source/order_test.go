// Package source checks the rules of golem's source tree: the order of its packages, and who may import what.
package source

import (
	"bytes"
	"encoding/json"
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
)

// order has golem's packages from top to bottom. Each may import those after it. A package that is
// not here is a kind: it stands where "a kind" does, and imports other kinds only along kindEdges.
var order = []string{
	"golem", "golem/commands",
	"golem/commands/internal/statuscmd", "golem/commands/internal/journalcmd", "golem/commands/internal/adoptcmd", "golem/commands/internal/resticcmd",
	"golem/commands/internal/modulecmd", "golem/commands/internal/runcmd", "golem/commands/internal/checkcmd", "golem/commands/internal/scrollcmd",
	"golem/commands/internal/hostscmd", "golem/commands/internal/varscmd",
	"golem/commands/internal/testcmd", "golem/commands/internal/sandbox",
	"golem/commands/internal/remote", "golem/commands/internal/load", "golem/commands/internal/secrets",
	"golem/commands/internal/command", "golem/commands/internal/ui",
	"golem/commands/internal/fleet", "golem/commands/internal/rollout", "golem/commands/internal/notes",
	"golem/commands/internal/preview", "golem/commands/internal/status", "golem/commands/internal/display", "golem/commands/internal/help", "golem/commands/internal/modules",
	"golem/commands/editors", "golem/apply", "golem/apply/internal/output",
	"golem/apply/internal/overlap", "golem/apply/internal/addresses", "golem/apply/internal/kernellog",
	"golem/plan", "golem/plan/internal/markup", "golem/plan/internal/layout", "golem/plan/unchanged",
	"golem/reconcilers/adopt",
	"golem/reconcilers/adopt/internal/edits", "golem/reconcilers/adopt/internal/secrets", "golem/reconcilers",
	"golem/reconcilers/internal/modulecheck", "golem/reconcilers/checks", "golem/reconcilers/internal/verify/health", "golem/reconcilers/internal/verify/effect", "golem/reconcilers/facts",
	"golem/reconcilers/internal/backup",
	"golem/reconcilers/internal/backup/localdumps", "golem/reconcilers/internal/backup/dumplog",
	"golem/reconcilers/internal/hostunits",
	"a kind",
	"golem/reconcilers/packages/upgrade", "golem/reconcilers/packages/scripts", "golem/reconcilers/packages/apt",
	"golem/reconcilers/packages/migration",
	"golem/reconcilers/packages/txn", "golem/reconcilers/packages/purge",
	"golem/reconcilers/capture", "golem/reconcilers/ownfile", "golem/reconcilers/paths/internal/edit", "golem/reconcilers/place",
	"golem/reconcilers/single", "golem/reconcilers/fetch",
	"golem/reconcilers/internal/programs",
	"golem/reconcilers/internal/checkpoint",
	"golem/reconcilers/internal/backup/interlock", "golem/reconcilers/internal/backup/sqlitecopy", "golem/reconcilers/internal/system/files",
	"golem/reconcilers/internal/backup/restic", "golem/reconcilers/internal/backup/series",
	"golem/reconcilers/internal/system/listing", "golem/reconcilers/internal/system/images", "golem/reconcilers/internal/system/engines",
	"golem/reconcilers/internal/system/grub", "golem/reconcilers/internal/system/sysctl", "golem/reconcilers/internal/verify/faults",
	"golem/reconcilers/internal/system/restart", "golem/reconcilers/internal/undo/changeset", "golem/reconcilers/internal/undo/uses",
	"golem/reconcilers/internal/selfcopy",
	"golem/reconcilers/internal/undo/original", "golem/reconcilers/internal/system/sshd", "golem/reconcilers/internal/system/room",
	"golem/reconcilers/internal/system/passwd", "golem/reconcilers/internal/system/systemd", "golem/reconcilers/internal/installed",
	"golem/reconcilers/internal/system/stopped", "golem/reconcilers/internal/backup/pending",
	"golem/reconcilers/internal/system/libdnf",
	"golem/reconcilers/internal/verify/certificates",
	"golem/reconcilers/internal/verify/configtest", "golem/reconcilers/internal/system/rpm", "golem/reconcilers/internal/system/dpkg", "golem/reconcilers/internal/system/filelock",
	"golem/reconcilers/internal/system/nginx", "golem/reconcilers/internal/system/sockets", "golem/reconcilers/internal/system/ufw",
	"golem/reconcilers/internal/system/unitfiles", "golem/reconcilers/internal/system/unitsyntax", "golem/reconcilers/internal/system/rootfs",
	"golem/reconcilers/internal/undo/moves", "golem/reconcilers/internal/undo/watch", "golem/reconcilers/internal/system/devices", "golem/reconcilers/internal/problem",
	"golem/reconcilers/internal/system/confine",
	"golem/reconcilers/internal/claims",
	"golem/internal/datahistory",
	"golem/internal/firstboot",
	"golem/internal/apparmor",
	"golem/internal/migrating",
	"golem/internal/triggers",
	"golem/internal/traits",
	"golem/internal/modulesteps",
	"golem/internal/services",
	"golem/internal/batching", "golem/reconcilers/internal/parallel",
	"golem/internal/readback",
	"golem/internal/boot",
	"golem/reconcilers/port", "golem/internal/links/linktest", "golem/internal/links", "golem/reconcilers/swap", "golem/reconcilers/internal/system/selinux",
	"golem/reconcilers/internal/system/privatekey",
	"golem/reconcilers/internal/system/pathclass", "golem/reconcilers/host",
	"golem/reconcilers/internal/system/linux", "golem/reconcilers/internal/system/mountinfo",
	"golem/reconcilers/internal/system/proc",
	"golem/reconcilers/internal/shell",
	"golem/internal/runstate", "golem/internal/pins",
	"golem/internal/kills",
	"golem/internal/unanswered",
	"golem/state", "golem/scrolls", "golem/scrolls/internal/funcs", "golem/scrolls/internal/syntax", "golem/scrolls/internal/mask", "golem/scrolls/internal/usage", "golem/reconcilers/entry", "golem/scrolls/pattern", "golem/scrolls/quickjson", "golem/docs",
	"golem/internal/agefile",
	"golem/internal/due",
	"golem/internal/othertools",
	"golem/internal/lists",
	"golem/internal/privilege",
}

// kindEdges has every import of a kind by a kind, with its reason. A kind that only needs to ask the system uses a client in
// reconcilers/internal instead.
var kindEdges = map[[2]string]string{
	{"paths", "access"}:                      "a path's mode and ACL are compared without golem's grants, which are added again afterwards",
	{"paths", "archives"}:                    "a path may lie in a tree that an archive unpacks, or behind one of its links",
	{"paths", "internal/kinds/trees"}:        "a recursive directory declares its contents, and a path there has its original in their record",
	{"internal/kinds/trees", "access"}:       "a mode is compared without golem's grants, as in paths",
	{"containers", "internal/kinds/compose"}: "a network is free once the run has removed the project that uses it",
	{"mounts", "paths"}:                      "a mount or swap declares its line in /etc/fstab as an edit of that file",
	{"locales", "internal/kinds/databases"}:  "PostgreSQL cannot open a database without its locale",
	{"repository", "packages"}:               "an apt repository is tested with apt, and changes the versions that apt can plan",
	{"internal/kinds/compose", "archives"}:   "a project's source is listed and checked as an archive's",
	{"processes", "units"}:                   "a process is a unit, so its triggers are those of a service",
}

func edgeOf(from, to string) [2]string {
	return [2]string{strings.TrimPrefix(from, "golem/reconcilers/"), strings.TrimPrefix(to, "golem/reconcilers/")}
}

// testPackages are for tests alone, with what they may import. No package imports them but in its tests.
var testPackages = map[string][]string{
	"golem/e2e/bench":         nil,
	"golem/e2e/steady":        nil,
	"golem/e2e/steady/corpus": {"golem/e2e/steady"},
	"golem/e2e/steady/lives":  {"golem/e2e/steady"},
	"golem/reconcilers/fake":  nil,
	"golem/reconcilers/fake/fakednf": {
		"golem/reconcilers/fake", "golem/reconcilers/host", "golem/reconcilers/port",
		"golem/reconcilers/internal/system/libdnf", "golem/reconcilers/internal/system/rpm",
	},
	"golem/reconcilers/suite": {
		"golem/e2e/steady", "golem/reconcilers/fake", "golem/reconcilers/port", "golem/reconcilers/host", "golem/state", "golem/scrolls",
		"golem/reconcilers/internal/claims", "golem/internal/boot", "golem/internal/traits",
		"golem/reconcilers/single", // for the faulty kinds of its own tests
	},
	"golem/reconcilers/suite/applytest": {
		"golem/e2e/steady", "golem/reconcilers/fake", "golem/apply", "golem/plan", "golem/reconcilers", "golem/reconcilers/port", "golem/reconcilers/host",
		"golem/reconcilers/suite", "golem/reconcilers/internal/undo/watch", "golem/state", "golem/scrolls",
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

func placeOf(pkg string) int {
	if at := slices.Index(order, pkg); at >= 0 {
		return at
	}
	return slices.Index(order, "a kind")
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
	cmd := exec.Command("go", "list", "-json=ImportPath,Dir,GoFiles,Imports,TestImports,XTestImports", "./...")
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
	if err != nil || len(all) < len(order) {
		t.Fatalf("go list names %d packages: %v", len(all), err)
	}
	for _, p := range all {
		look(p)
	}
}

func TestAPackageImportsOnlyWhatStandsBelowIt(t *testing.T) {
	eachPackage(t, func(p golemPackage) {
		if _, ok := mayImport(p.ImportPath); ok {
			return
		}
		for _, imported := range p.own(p.Imports) {
			if kindEdges[edgeOf(p.ImportPath, imported)] != "" {
				continue
			}
			if _, ok := mayImport(imported); ok || placeOf(imported) <= placeOf(p.ImportPath) {
				t.Errorf("%s imports %s, which does not stand below it", p.ImportPath, imported)
			}
		}
	})
}

func TestEveryListedEdgeBetweenKindsExists(t *testing.T) {
	unused := maps.Clone(kindEdges)
	eachPackage(t, func(p golemPackage) {
		for _, imported := range p.Imports {
			if slices.Contains(order, p.ImportPath) || slices.Contains(order, imported) {
				continue // only kinds may have an exception
			}
			delete(unused, edgeOf(p.ImportPath, imported))
		}
	})
	for edge := range unused {
		t.Errorf("the kind %s does not import the kind %s: remove it from kindEdges", edge[0], edge[1])
	}
}

func TestTheSmallestKindDependsOnNoOtherKind(t *testing.T) {
	const kind = "golem/reconcilers/hostname"
	deps := golemPackage{}.own(strings.Fields(goTool(t, "list", "-deps", kind)))
	if kinds := slices.DeleteFunc(deps, func(dep string) bool { return slices.Contains(order, dep) }); !slices.Equal(kinds, []string{kind}) {
		t.Errorf("%s is built from the kinds %v", kind, kinds)
	}
}

// A second client would lack the first one's retries and flags, and a second parser its escapes.
func TestEachSystemHasOneClient(t *testing.T) {
	clients := map[string][]string{
		`[]string{"systemctl"`:   {"golem/reconcilers/internal/system/systemd"},
		`, "systemctl", "`:       {"golem/reconcilers/host"}, // is-system-running, before any World exists
		`"/proc/self/mountinfo"`: {"golem/reconcilers/internal/system/mountinfo"},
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
					t.Errorf("%s/%s has %s: use the client in reconcilers/internal", p.ImportPath, name, text)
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
	isSuite := func(name string) bool { return strings.HasPrefix(name, "golem/reconcilers/suite") }
	eachPackage(t, func(p golemPackage) {
		imports := slices.Concat(p.TestImports, p.XTestImports)
		if slices.Contains(imports, "pgregory.net/rapid") && !slices.Contains(imports, "golem/e2e/steady") && !slices.ContainsFunc(imports, isSuite) {
			t.Errorf("the tests of %s draw by chance, and import neither golem/e2e/steady nor golem/reconcilers/suite", p.ImportPath)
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
		{"modernc.org/sqlite", []string{"golem/state", "golem/reconcilers/internal/backup/sqlitecopy", "golem/reconcilers/internal/system/rpm"}},
		{"database/sql", []string{"golem/state", "golem/reconcilers/internal/backup/sqlitecopy", "golem/reconcilers/internal/system/rpm", "golem/reconcilers/fake/fakednf"}},
		{"github.com/urfave/cli/v3", []string{
			"golem/commands", "golem/commands/internal/command", "golem/commands/internal/help",
			"golem/commands/internal/statuscmd", "golem/commands/internal/journalcmd", "golem/commands/internal/adoptcmd", "golem/commands/internal/resticcmd",
			"golem/commands/internal/runcmd", "golem/commands/internal/checkcmd", "golem/commands/internal/scrollcmd", "golem/commands/internal/testcmd",
			"golem/commands/internal/hostscmd", "golem/commands/internal/varscmd",
		}},
		{"github.com/charmbracelet/lipgloss", []string{"golem/plan/internal/layout"}},
		{"github.com/hashicorp/hcl/v2", []string{"golem/scrolls", "golem/scrolls/internal/syntax", "golem/commands/editors"}},
		{"github.com/hashicorp/hcl-lang/schema", []string{"golem/commands/editors"}},
		{"github.com/creachadair/jrpc2", []string{"golem/commands/editors"}},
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
