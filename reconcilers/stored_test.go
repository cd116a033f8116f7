package reconcilers_test

import (
	"bytes"
	"encoding/json"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"

	"golem/reconcilers/port"
)

const singlePath = "golem/reconcilers/kit/single"

// A program has the declarations of the packages that this one is built from.
type program struct {
	fset     *token.FileSet
	info     types.Info
	listed   map[string]listedPackage
	compiled types.Importer
	packages map[string]*types.Package
	files    map[*types.Package][]*ast.File
}

type listedPackage struct {
	ImportPath, Dir, Export string
	GoFiles                 []string
}

var loadProgram = sync.OnceValues(func() (*program, error) {
	cmd := exec.Command("go", "list", "-deps", "-export", "-json=ImportPath,Dir,Export,GoFiles", ".")
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	p := &program{
		fset: token.NewFileSet(), info: types.Info{Types: map[ast.Expr]types.TypeAndValue{}},
		listed: map[string]listedPackage{}, packages: map[string]*types.Package{}, files: map[*types.Package][]*ast.File{},
	}
	for d := json.NewDecoder(bytes.NewReader(out)); err == nil && d.More(); {
		var one listedPackage
		err = d.Decode(&one)
		p.listed[one.ImportPath] = one
	}
	if err != nil {
		return nil, err
	}
	p.compiled = importer.ForCompiler(p.fset, "gc", func(path string) (io.ReadCloser, error) { return os.Open(p.listed[path].Export) })
	_, err = p.Import("golem/reconcilers")
	return p, err
})

// Import reads the reconcilers from their source, because compiled packages lack their unexported types.
func (p *program) Import(path string) (*types.Package, error) {
	if !strings.HasPrefix(path, "golem/reconcilers") && !strings.HasPrefix(path, "golem/internal/") { // the latter use the types of port
		return p.compiled.Import(path)
	}
	if pkg := p.packages[path]; pkg != nil {
		return pkg, nil
	}
	var files []*ast.File
	for _, name := range p.listed[path].GoFiles {
		file, err := parser.ParseFile(p.fset, filepath.Join(p.listed[path].Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	pkg, err := p.check(path, files...)
	p.packages[path] = pkg
	return pkg, err
}

func (p *program) check(path string, files ...*ast.File) (*types.Package, error) {
	pkg, err := (&types.Config{Importer: p, IgnoreFuncBodies: true}).Check(path, p.fset, files, &p.info)
	p.files[pkg] = files
	return pkg, err
}

func mustLoad(t *testing.T) *program {
	t.Helper()
	p, err := loadProgram()
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// declared returns the named types of a package.
func declared(pkg *types.Package) (all []*types.Named) {
	for _, name := range pkg.Scope().Names() {
		if obj, ok := pkg.Scope().Lookup(name).(*types.TypeName); ok && !obj.IsAlias() {
			if named, ok := obj.Type().(*types.Named); ok {
				all = append(all, named)
			}
		}
	}
	return all
}

func (p *program) contract(path, name string, state types.Type) types.Type {
	return instance(p.packages[path].Scope().Lookup(name).Type().(*types.Named), state)
}

func instance(t *types.Named, state types.Type) types.Type {
	if t.TypeParams().Len() != 1 {
		return t
	}
	made, err := types.Instantiate(nil, t, []types.Type{state}, false)
	if err != nil {
		panic(err)
	}
	return made
}

func implements(t, iface types.Type) bool {
	return types.Implements(types.NewPointer(t), iface.Underlying().(*types.Interface))
}

func hasMethod(iface types.Type, name string) bool {
	found, _, _ := types.LookupFieldOrMethod(iface, false, nil, name)
	return found != nil
}

// stateOf returns S if a type is a single.Resource[S]; else nil.
func (p *program) stateOf(t types.Type) types.Type {
	found, _, _ := types.LookupFieldOrMethod(t, true, nil, "Look")
	look, ok := found.(*types.Func)
	if !ok || look.Signature().Results().Len() == 0 {
		return nil
	}
	if state := look.Signature().Results().At(0).Type(); implements(t, p.contract(singlePath, "Resource", state)) {
		return state
	}
	return nil
}

// Without a tag, the rename of a field would change the format of journals.
func TestTheStateOfEveryResourceHasJSONTags(t *testing.T) {
	p, seen := mustLoad(t), map[types.Type]bool{}
	var walk func(typ types.Type)
	walk = func(typ types.Type) {
		if seen[typ] || hasMethod(types.NewPointer(typ), "MarshalJSON") {
			return
		}
		seen[typ] = true
		switch typ := typ.Underlying().(type) {
		case interface{ Elem() types.Type }:
			walk(typ.Elem())
		case *types.Struct:
			for i, field := range slices.Collect(typ.Fields()) {
				name, _, _ := strings.Cut(reflect.StructTag(typ.Tag(i)).Get("json"), ",")
				if name == "" && field.Exported() && !field.Embedded() {
					t.Errorf("%s: the journal stores %s, which has no JSON name", p.fset.Position(field.Pos()), field.Name())
				}
				if name != "-" && (field.Exported() || field.Embedded()) {
					walk(field.Type())
				}
			}
		}
	}
	for _, pkg := range p.packages {
		for _, named := range declared(pkg) {
			if state := p.stateOf(named); state != nil {
				walk(state)
			}
		}
	}
	if len(seen) < len(port.Types()) {
		t.Fatalf("only %d stored types were found", len(seen))
	}
}
