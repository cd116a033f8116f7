package source

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Without a tag, the rename of a field would change journals, backups and checkpoints. The test follows each value that golem
// encodes, also through functions that take any type.
func TestEveryFieldThatIsEncodedHasAJSONName(t *testing.T) {
	t.Parallel()
	s := &jsonSearch{fset: token.NewFileSet(), sinks: map[string]bool{}, seen: map[types.Type]bool{}, untagged: map[string]bool{}}
	product := typeCheckProduct(t, s.fset)
	for known := -1; known < len(s.sinks); {
		known = len(s.sinks)
		for _, p := range product {
			s.follow(p)
		}
	}
	for field := range s.untagged {
		t.Errorf(`%s is encoded as JSON by its Go name: give it a tag like json:"name"`, field)
	}
	for _, name := range []string{"golem/reconcilers/upgrade.Wish", "golem/reconcilers/kinds/hostname.State", "golem/scrolls.Glyph"} {
		if !slices.Contains(s.names, name) {
			t.Errorf("the search has missed %s, which the journal stores", name)
		}
	}
}

// A typedPackage is one of golem's packages with the types of its expressions.
type typedPackage struct {
	files []*ast.File
	info  *types.Info
}

// typeCheckProduct reads golem's packages from their source, because compiled packages lack their unexported types.
func typeCheckProduct(t *testing.T, fset *token.FileSet) (all []typedPackage) {
	t.Helper()
	exports, checked := map[string]string{}, map[string]*types.Package{}
	compiled := importer.ForCompiler(fset, "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })
	config := types.Config{Importer: importFunc(func(path string) (*types.Package, error) {
		if pkg := checked[path]; pkg != nil {
			return pkg, nil
		}
		return compiled.Import(path)
	})}
	for d := json.NewDecoder(strings.NewReader(goTool(t, "list", "-deps", "-export", "-json=ImportPath,Dir,Export,GoFiles", "."))); d.More(); {
		var listed struct {
			ImportPath, Dir, Export string
			GoFiles                 []string
		}
		err := d.Decode(&listed)
		if exports[listed.ImportPath] = listed.Export; err == nil && !strings.HasPrefix(listed.ImportPath, "golem/") {
			continue
		}
		p := typedPackage{info: &types.Info{
			Types: map[ast.Expr]types.TypeAndValue{}, Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{},
			Instances: map[*ast.Ident]types.Instance{},
		}}
		for _, name := range listed.GoFiles {
			file, err := parser.ParseFile(fset, filepath.Join(listed.Dir, name), nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			p.files = append(p.files, file)
		}
		if err == nil {
			checked[listed.ImportPath], err = config.Check(listed.ImportPath, fset, p.files, p.info)
		}
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, p)
	}
	return all
}

var encoderName = regexp.MustCompile(`^(Marshal|Encode)`)

// A jsonSearch finds the types that are encoded as JSON.
type jsonSearch struct {
	fset     *token.FileSet
	sinks    map[string]bool // the parameters and type parameters that lead to encoding/json, by position
	seen     map[types.Type]bool
	names    []string        // of the named types in seen
	untagged map[string]bool // fields, with their positions
}

func (s *jsonSearch) place(obj types.Object) string { return s.fset.Position(obj.Pos()).String() }

// follow visits the arguments and type arguments that a package passes to a sink.
func (s *jsonSearch) follow(p typedPackage) {
	for id, instance := range p.info.Instances {
		generic, _ := p.info.Uses[id].Type().(interface{ TypeParams() *types.TypeParamList })
		for i := 0; generic != nil && i < generic.TypeParams().Len(); i++ {
			if s.sinks[s.place(generic.TypeParams().At(i).Obj())] {
				s.visit(instance.TypeArgs.At(i))
			}
		}
	}
	for id, obj := range p.info.Defs { // a method declares its receiver's type parameters anew
		if method, ok := obj.(*types.Func); ok && id != nil && method.Signature().RecvTypeParams() != nil {
			s.followReceiver(method.Signature())
		}
	}
	for _, file := range p.files {
		for node := range ast.Preorder(file) {
			if call, ok := node.(*ast.CallExpr); ok {
				s.followCall(p.info, call)
			}
		}
	}
}

func (s *jsonSearch) followReceiver(method *types.Signature) {
	receiver := method.Recv().Type()
	if pointer, ok := receiver.(*types.Pointer); ok {
		receiver = pointer.Elem()
	}
	named, _ := receiver.(*types.Named)
	for i, param := range slices.Collect(method.RecvTypeParams().TypeParams()) {
		if s.sinks[s.place(param.Obj())] {
			s.visit(named.Origin().TypeParams().At(i))
		}
	}
}

func (s *jsonSearch) followCall(info *types.Info, call *ast.CallExpr) {
	name, _ := call.Fun.(*ast.Ident)
	if selector, ok := call.Fun.(*ast.SelectorExpr); ok {
		name = selector.Sel
	}
	callee, ok := info.Uses[name].(*types.Func)
	if !ok || callee.Pkg() == nil {
		return
	}
	params := callee.Origin().Signature().Params()
	for i, arg := range call.Args {
		param := params.At(min(i, params.Len()-1))
		isEncoder := callee.Pkg().Name() == "json" && encoderName.MatchString(callee.Name())
		isEncoded := isEncoder && param.Type().String() == "any"
		if !isEncoded && !s.sinks[s.place(param)] {
			continue
		}
		if id, ok := arg.(*ast.Ident); ok && types.IsInterface(info.TypeOf(arg)) {
			s.sinks[s.place(info.Uses[id])] = true
		}
		s.visit(info.TypeOf(arg))
	}
}

func (s *jsonSearch) visit(typ types.Type) {
	if s.seen[typ] {
		return
	}
	s.seen[typ] = true
	if param, ok := typ.(*types.TypeParam); ok {
		s.sinks[s.place(param.Obj())] = true
		return
	}
	if named, ok := types.Unalias(typ).(*types.Named); ok {
		s.names = append(s.names, named.String())
		if pkg := named.Obj().Pkg(); pkg == nil || !strings.HasPrefix(pkg.Path(), "golem/") || encodesItself(named) {
			return
		}
	}
	switch typ := typ.Underlying().(type) {
	case interface{ Elem() types.Type }:
		s.visit(typ.Elem())
	case *types.Struct:
		for i, field := range slices.Collect(typ.Fields()) {
			name, _, _ := strings.Cut(reflect.StructTag(typ.Tag(i)).Get("json"), ",")
			if name == "" && field.Exported() && !field.Embedded() {
				s.untagged[fmt.Sprintf("%s: %s", s.place(field), field.Name())] = true
			}
			if name != "-" && (field.Exported() || field.Embedded()) {
				s.visit(field.Type())
			}
		}
	}
}

// encodesItself reports whether a type, and not one that it embeds, has the method MarshalJSON or MarshalText.
func encodesItself(t *types.Named) bool {
	return slices.ContainsFunc(slices.Collect(t.Methods()), func(m *types.Func) bool { return m.Name() == "MarshalJSON" || m.Name() == "MarshalText" })
}
