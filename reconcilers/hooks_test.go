package reconcilers_test

import (
	"bytes"
	"encoding/json"
	"fmt"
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

	"golem/reconcilers"
)

const portPath, singlePath = "golem/reconcilers/port", "golem/reconcilers/kit/single"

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

// hooks returns the interfaces in a package's hooks.go. Generic ones are instantiated with state.
func (p *program) hooks(path string, state types.Type) (all []types.Type) {
	for _, named := range declared(p.packages[path]) {
		if types.IsInterface(named) && filepath.Base(p.fset.Position(named.Obj().Pos()).Filename) == "hooks.go" {
			all = append(all, instance(named, state))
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

// states reports whether a package has `var _ hook = t{}`, or the same of a pointer.
func (p *program) states(pkg *types.Package, hook types.Type, t *types.Named) (found bool) {
	for _, file := range p.files[pkg] {
		ast.Inspect(file, func(n ast.Node) bool {
			if spec, ok := n.(*ast.ValueSpec); ok && spec.Names[0].Name == "_" && spec.Type != nil && len(spec.Values) == 1 {
				value := p.info.TypeOf(spec.Values[0])
				if pointer, ok := value.(*types.Pointer); ok {
					value = pointer.Elem()
				}
				named, ok := types.Unalias(value).(*types.Named)
				found = found || ok && named.Origin() == t && types.Identical(p.info.TypeOf(spec.Type), hook)
			}
			_, body := n.(*ast.FuncDecl)
			return !body
		})
	}
	return found
}

// hookMistakes lists the hooks that a package implements without stating them, and the exported methods of its reconcilers and
// resources that belong to no interface.
func (p *program) hookMistakes(pkg *types.Package) (all []string) {
	short := func(t types.Type) string { return types.TypeString(t, (*types.Package).Name) }
	for _, named := range declared(pkg) {
		if types.IsInterface(named) {
			continue
		}
		t, hooks := instance(named, types.Typ[types.Int]), p.hooks(portPath, nil)
		var known []types.Type
		if state := p.stateOf(t); state != nil {
			known = append(known, p.contract(singlePath, "Resource", state))
			hooks = p.hooks(singlePath, state)
			for _, forwarded := range []string{"TreeRefuser", "FileAdopter", "RebootRecoverer"} {
				hooks = append(hooks, p.contract(portPath, forwarded, nil))
			}
		} else if reconciler := p.contract(portPath, "Reconciler", nil); implements(t, reconciler) {
			known = append(known, reconciler)
			hooks = append(hooks, p.contract("golem/reconcilers/data/checkpoint", "StoreUser", nil))
			hooks = append(hooks, p.contract("golem/reconcilers/port/readback", "Reader", nil), p.contract("golem/reconcilers/port/readback", "HaltReader", nil))
		}
		isKind, own := len(known) > 0, slices.Collect(named.Methods())
		for _, hook := range hooks {
			if !implements(t, hook) || !slices.ContainsFunc(own, func(m *types.Func) bool { return hasMethod(hook, m.Name()) }) {
				continue // the embedded type states its own hooks
			}
			if known = append(known, hook); !p.states(pkg, hook, named) && !p.states(p.packages[portPath], hook, named) {
				all = append(all, fmt.Sprintf("%s does not state that it is a %s", short(named), short(hook)))
			}
		}
		for _, m := range own {
			isKnown := slices.ContainsFunc(known, func(iface types.Type) bool { return hasMethod(iface, m.Name()) })
			if isKind && m.Exported() && !isKnown && pkg.Path() != singlePath {
				all = append(all, fmt.Sprintf("%s.%s belongs to no hook, so golem never calls it", short(named), m.Name()))
			}
		}
	}
	return all
}

func TestEveryImplementedOptionalInterfaceHasACompileTimeAssertion(t *testing.T) {
	p := mustLoad(t)
	for _, pkg := range p.packages {
		for _, mistake := range p.hookMistakes(pkg) {
			t.Errorf("%s: see reconcilers/port/hooks.go", mistake)
		}
	}
}

// edited checks a copy of a kind in which one text is replaced.
func (p *program) edited(t *testing.T, kind, old, replacement string) (*types.Package, error) {
	t.Helper()
	listed, found := p.listed["golem/reconcilers/"+kind], false
	var files []*ast.File
	for _, name := range listed.GoFiles {
		text, err := os.ReadFile(filepath.Join(listed.Dir, name))
		if err != nil {
			t.Fatal(err)
		}
		found = found || strings.Contains(string(text), old)
		file, err := parser.ParseFile(p.fset, name, strings.Replace(string(text), old, replacement, 1), parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	if !found {
		t.Fatalf("%s has no %q", kind, old)
	}
	return p.check(listed.ImportPath, files...)
}

func TestAMisspelledHookDoesNotCompile(t *testing.T) {
	p := mustLoad(t)
	for _, c := range []struct{ kind, method string }{{"kinds/service", "Halt"}, {"kinds/service", "FiresLast"}, {"kinds/hostname", "Compared"}} {
		_, err := p.edited(t, c.kind, ") "+c.method+"(", ") "+c.method+"x(")
		if err == nil || !strings.Contains(err.Error(), "missing method "+c.method) {
			t.Errorf("%s with a misspelled %s: %v", c.kind, c.method, err)
		}
	}
}

func TestAnOptionalInterfaceWithoutACompileTimeAssertionIsDetected(t *testing.T) {
	p := mustLoad(t)
	for _, c := range []struct{ kind, before, method, want string }{
		{"kinds/service", "func (Reconciler) FiresLast(", "func (Reconciler) Shares() {}", "service.Reconciler does not state that it is a port.Sharer"},
		{"kinds/hostname", "func (names) Show(", "func (names) Resting(s State) State { return s }", "hostname.names does not state that it is a single.Stabilizer[hostname.State]"},
		{"kinds/hostname", "func (names) Show(", "func (names) Rests(s State) State { return s }", "hostname.names.Rests belongs to no hook, so golem never calls it"},
	} {
		pkg, err := p.edited(t, c.kind, c.before, c.method+"\n"+c.before)
		if err != nil {
			t.Fatal(err)
		}
		if got := p.hookMistakes(pkg); !slices.Equal(got, []string{c.want}) {
			t.Errorf("with %s: %q, want %q", c.method, got, c.want)
		}
	}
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
	if len(seen) < len(reconcilers.Reconcilers) {
		t.Fatalf("only %d stored types were found", len(seen))
	}
}
