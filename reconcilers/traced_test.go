package reconcilers

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// pastTheHost are the files of traced kinds that read the machine without the Host, with why no plan with nothing to do
// depends on it.
var pastTheHost = map[string]string{
	"paths/from_url.go": "what was downloaded is known by its checksum",
	"packages/sweep.go": "the kernel's release is a fact of the host",
	"packages/deb.go":   "package files are only needed for a change",
	"units/schedule.go": "it reads what another program wrote for golem",
}

// TestATracedKindReadsOnlyThroughTheHost: what is read past the Host is not in its Trace, and golem would say that nothing has
// changed where something has. Read through port.World or its Host. If no plan with nothing to do can depend on it, add the
// file above.
func TestATracedKindReadsOnlyThroughTheHost(t *testing.T) {
	reads := map[string][]string{
		"os": {"Open", "OpenFile", "ReadFile", "ReadDir", "Stat", "Lstat", "Readlink", "DirFS"}, "exec": {"Command", "CommandContext"},
		"http": {"Get", "NewRequest", "NewRequestWithContext"}, "net": {"Dial", "DialTimeout", "Interfaces", "LookupHost"},
	}
	traced := 0
	for _, dir := range tracedPackages(t) {
		files, err := filepath.Glob(dir + "/*.go")
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range files {
			if strings.HasSuffix(file, "_test.go") {
				continue
			}
			traced++
			parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, 0)
			if err != nil {
				t.Fatal(err)
			}
			ast.Inspect(parsed, func(n ast.Node) bool {
				if call, ok := n.(*ast.SelectorExpr); ok {
					if pkg, ok := call.X.(*ast.Ident); ok && slices.Contains(reads[pkg.Name], call.Sel.Name) && pastTheHost[file] == "" {
						t.Errorf("%s calls %s.%s, which no Trace notices", file, pkg.Name, call.Sel.Name)
					}
				}
				return true
			})
		}
	}
	if traced == 0 {
		t.Error("no kind is traced")
	}
}

var tracedKind = regexp.MustCompile(`Traced:\s+true`)

// tracedPackages are the packages that declare a traced kind, and those that they share.
func tracedPackages(t *testing.T) []string {
	dirs := []string{"place", "single", "entry"}
	files, err := filepath.Glob("*/*.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if tracedKind.Match(text) {
			dirs = append(dirs, filepath.Dir(file))
		}
	}
	slices.Sort(dirs)
	return slices.Compact(dirs)
}
