package source

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// namedKinds has the places where the engine still names a kind. Add none: add a field to port.Traits instead.
var namedKinds = map[string]string{
	"apply/revisions/past_runs.go": "git",
	"apply/report_undo.go":         "command",
	"plan/doubts_unmatched.go":     "directory",
	"plan/warnings.go":             "file process container",
}

var kindOrSort = regexp.MustCompile(`(?i)(kind|sort)s?(\(\))?$|^kinds|MakeKey$`)

// kindsNamedIn returns the texts that a file compares with a kind or a sort, makes a key of, or declares as kinds.
func kindsNamedIn(file *ast.File) (names []string) {
	note := func(subject ast.Expr, values ...ast.Expr) {
		for _, value := range values {
			literal, ok := value.(*ast.BasicLit)
			if !ok || !kindOrSort.MatchString(types.ExprString(subject)) {
				continue
			}
			if name, err := strconv.Unquote(literal.Value); err == nil && name != "" {
				names = append(names, name)
			}
		}
	}
	for n := range ast.Preorder(file) {
		switch n := n.(type) {
		case *ast.BinaryExpr:
			if n.Op == token.EQL || n.Op == token.NEQ {
				note(n.X, n.Y)
			}
		case *ast.CallExpr:
			note(n.Fun, n.Args...)
		case *ast.SwitchStmt:
			for _, clause := range n.Body.List {
				if n.Tag != nil {
					note(n.Tag, clause.(*ast.CaseClause).List...)
				}
			}
		case *ast.ValueSpec:
			for i, value := range n.Values {
				note(n.Names[i], value)
				if list, ok := value.(*ast.CompositeLit); ok {
					note(n.Names[i], list.Elts...)
				}
			}
		}
	}
	return names
}

func TestEachWayToNameAKindIsDetected(t *testing.T) {
	for _, code := range []string{
		`const commandKind = "git"`, `var treeKinds = []string{"git"}`, `var _ = g.Kind == "git"`, `var _ = scrolls.MakeKey("git", name)`,
		`func f() { switch key.Kind() { case "git": } }`,
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", "package p\n"+code, 0)
		if err != nil {
			t.Fatal(err)
		}
		if got := kindsNamedIn(file); !slices.Equal(got, []string{"git"}) {
			t.Errorf("%s: found %q", code, got)
		}
	}
}

// isKind reports whether a kind of resources has a name. Checks and errors have kinds, too.
func isKind(name string) bool {
	_, err := os.Stat("../../docs/kinds/" + name + ".md")
	return err == nil
}

func TestTheEngineKnowsNoFurtherKindByName(t *testing.T) {
	found := map[string][]string{}
	eachPackage(t, func(p golemPackage) {
		dir := strings.TrimPrefix(p.ImportPath, "golem/")
		if top, _, _ := strings.Cut(dir, "/"); !slices.Contains([]string{"apply", "plan"}, top) {
			return
		}
		for _, name := range p.GoFiles {
			file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			found[dir+"/"+name] = kindsNamedIn(file)
		}
	})
	for file, kinds := range found {
		for _, kind := range kinds {
			if isKind(kind) && !slices.Contains(strings.Fields(namedKinds[file]), kind) {
				t.Errorf("%s names the kind %q: ask its port.Traits", file, kind)
			}
		}
	}
	for file, kinds := range namedKinds {
		for kind := range strings.FieldsSeq(kinds) {
			if !slices.Contains(found[file], kind) {
				t.Errorf("%s no longer names the kind %q: remove it from namedKinds", file, kind)
			}
		}
	}
}
