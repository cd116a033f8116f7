package source

import (
	"bytes"
	"cmp"
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golem/e2e/steady"
)

// No test runs on these systems. A check of the types finds the calls and fields that they lack, in a tenth of a build's time.
func TestTheTypesAreRightOnOtherSystems(t *testing.T) {
	steady.Slow(t, "it fetches a module")
	for _, system := range []string{"darwin", "linux"} {
		t.Run(system+"-arm64", func(t *testing.T) {
			checked := map[string]*types.Package{"unsafe": types.Unsafe}
			files := token.NewFileSet()
			for _, p := range listForSystem(t, system, "arm64") {
				if checked[p.ImportPath] == nil {
					checked[p.ImportPath] = checkTypes(t, files, p, checked)
				}
			}
			if checked["golem"] == nil {
				t.Error("golem's main package was not checked")
			}
		})
	}
}

// A listedPackage is the answer of go list for one package.
type listedPackage struct {
	ImportPath, Dir string
	GoFiles         []string
	ImportMap       map[string]string
}

// listForSystem returns the packages of golem's binary, each after its imports.
func listForSystem(t *testing.T, system, arch string) (all []listedPackage) {
	t.Helper()
	list := exec.Command("go", "list", "-deps", "-json=ImportPath,Dir,GoFiles,ImportMap", "golem")
	list.Env, list.Stderr = append(os.Environ(), "GOOS="+system, "GOARCH="+arch, "CGO_ENABLED=0"), os.Stderr
	out, err := list.Output()
	for d := json.NewDecoder(bytes.NewReader(out)); err == nil && d.More(); {
		var p listedPackage
		err = d.Decode(&p)
		all = append(all, p)
	}
	if err != nil {
		t.Fatal(err)
	}
	return all
}

type importFunc func(path string) (*types.Package, error)

func (f importFunc) Import(path string) (*types.Package, error) { return f(path) }

// checkTypes checks all of a package of golem, and only the declarations of a library.
func checkTypes(t *testing.T, files *token.FileSet, p listedPackage, checked map[string]*types.Package) *types.Package {
	t.Helper()
	var parsed []*ast.File
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(files, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		parsed = append(parsed, file)
	}
	config := types.Config{
		IgnoreFuncBodies: !strings.HasPrefix(p.ImportPath+"/", "golem/"),
		Sizes:            types.SizesFor("gc", "arm64"),
		Importer:         importFunc(func(path string) (*types.Package, error) { return checked[cmp.Or(p.ImportMap[path], path)], nil }),
	}
	result, err := config.Check(p.ImportPath, files, parsed, nil)
	if err != nil {
		t.Fatal(err)
	}
	return result
}
