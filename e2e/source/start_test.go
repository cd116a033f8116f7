package source

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// effectsAtStart lists the code that a file runs before main only for its effect: an init, or a call whose result is dropped.
func effectsAtStart(file *ast.File) (found []string) {
	for _, decl := range file.Decls {
		switch decl := decl.(type) {
		case *ast.FuncDecl:
			if decl.Recv == nil && decl.Name.Name == "init" {
				found = append(found, "init")
			}
		case *ast.GenDecl:
			for _, spec := range decl.Specs {
				v, isValue := spec.(*ast.ValueSpec)
				if !isValue || v.Type != nil || v.Names[0].Name != "_" { // one with a type asserts an interface
					continue
				}
				if call, isCall := v.Values[0].(*ast.CallExpr); isCall {
					found = append(found, types.ExprString(call.Fun))
				}
			}
		}
	}
	return found
}

// A table that an init fills is a second description of a kind, whose missing entry nobody notices. The list of servers is no
// such table: each server's only description adds itself.
func TestOnlyTheListOfTypesFillsATableAtTheStart(t *testing.T) {
	declarations := 0
	eachPackage(t, func(p golemPackage) {
		if !strings.HasPrefix(p.ImportPath, "golem/reconcilers") && !isTopInternal(p.ImportPath) {
			return
		}
		for _, name := range p.GoFiles {
			file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			for _, effect := range effectsAtStart(file) {
				if p.ImportPath == "golem/reconcilers" && name == "list.go" {
					declarations++
					continue
				}
				if p.ImportPath == "golem/reconcilers/system/servers" && effect == "Add" {
					continue
				}
				t.Errorf("%s/%s runs %s at the start: add a field to port.ResourceType instead", p.ImportPath, name, effect)
			}
		}
	})
	if declarations != 1 {
		t.Errorf("list.go has %d effects at the start, want 1", declarations)
	}
}

func TestEachEffectAtTheStartIsDetected(t *testing.T) {
	const code = "package p\nfunc init() {}\nvar _ = boot.Register(k)\nvar _ port.Firer = (*turn)(nil)\nvar r = single.New(k)"
	file, err := parser.ParseFile(token.NewFileSet(), "", code, 0)
	if err != nil {
		t.Fatal(err)
	}
	if got := effectsAtStart(file); !slices.Equal(got, []string{"init", "boot.Register"}) {
		t.Errorf("found %q", got)
	}
}

func isTopInternal(pkg string) bool { return strings.HasPrefix(pkg, "golem/internal/") }
