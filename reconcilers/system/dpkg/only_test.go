package dpkg

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	// dpkgPath matches a string that is the path of one of dpkg's files, and dpkgPathName this package's names for them.
	dpkgPath     = regexp.MustCompile(`^"/var/lib/(dpkg($|["/])|apt/extended_states)`)
	dpkgPathName = regexp.MustCompile(`^(Dir|\w+File)$`)
	// reads matches the names of functions that read a file or a directory.
	reads = regexp.MustCompile(`^([Oo]pen|[Rr]ead|lines|names$)`)
)

// dpkgReads returns the places where the files of one Go package read one of dpkg's files, or start a program that
// prints them. It follows a path through constants, variables and loops, by their names.
func dpkgReads(files []*ast.File) (found []token.Pos) {
	var decls []ast.Decl
	global := map[string]bool{}
	for _, file := range files {
		decls = append(decls, file.Decls...)
	}
	for _, decl := range decls {
		if gen, ok := decl.(*ast.GenDecl); ok {
			notePaths(gen, global, global)
		}
	}
	for _, decl := range decls {
		local := map[string]bool{}
		notePaths(decl, global, local)
		ast.Inspect(decl, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.CallExpr:
				hasPath := func(arg ast.Expr) bool { return isPath(arg, global, local) }
				if reads.MatchString(lastName(n.Fun)) && slices.ContainsFunc(n.Args, hasPath) {
					found = append(found, n.Pos())
				}
			case *ast.CompositeLit: // a command line
				if len(n.Elts) == 0 {
					break
				}
				if first, ok := n.Elts[0].(*ast.BasicLit); ok && (first.Value == `"dpkg-query"` || first.Value == `"dpkg-deb"`) {
					found = append(found, n.Pos())
				}
			}
			return true
		})
	}
	return found
}

// notePaths adds the names to local that a declaration gives to paths of dpkg.
func notePaths(decl ast.Decl, global, local map[string]bool) {
	note := func(name, value ast.Expr) {
		if id, ok := name.(*ast.Ident); ok && id.Name != "_" && isPath(value, global, local) {
			local[id.Name] = true
		}
	}
	ast.Inspect(decl, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.ValueSpec:
			for i, value := range n.Values {
				note(n.Names[i], value)
			}
		case *ast.AssignStmt:
			for i, value := range n.Rhs {
				note(n.Lhs[i], value)
			}
		case *ast.RangeStmt:
			note(n.Value, n.X)
		case *ast.FuncLit:
			_, inFunction := decl.(*ast.FuncDecl)
			return inFunction // its variables are not the package's
		}
		return true
	})
}

// isPath reports whether an expression is a path of dpkg, a path below one, or a list with one.
func isPath(e ast.Expr, global, local map[string]bool) bool {
	is := func(e ast.Expr) bool { return isPath(e, global, local) }
	switch e := e.(type) {
	case *ast.BasicLit:
		return dpkgPath.MatchString(e.Value)
	case *ast.Ident:
		return global[e.Name] || local[e.Name]
	case *ast.SelectorExpr:
		return lastName(e.X) == "dpkg" && dpkgPathName.MatchString(e.Sel.Name)
	case *ast.BinaryExpr:
		return e.Op == token.ADD && (is(e.X) || is(e.Y))
	case *ast.CompositeLit:
		return is(e.Type) || slices.ContainsFunc(e.Elts, is)
	case *ast.CallExpr:
		if method, ok := e.Fun.(*ast.SelectorExpr); ok && method.Sel.Name == "Path" {
			return is(method.X) // of an InfoFile
		}
		return slices.Contains([]string{"Join", "Sprintf"}, lastName(e.Fun)) && slices.ContainsFunc(e.Args, is)
	}
	return false
}

func lastName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	}
	return ""
}

// A second parser would lack the first one's handling of architectures, diversions and odd states.
func TestNoOtherPackageReadsTheFilesOfDpkg(t *testing.T) {
	const root = "../../.."
	skipped := []string{"e2e", "reconcilers/testkit", "reconcilers/system/dpkg"}
	positions, packages := token.NewFileSet(), map[string][]*ast.File{}
	err := filepath.WalkDir(root, func(name string, entry fs.DirEntry, err error) error {
		isSource := strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go")
		switch {
		case err != nil:
			return err
		case entry.Name() == "testdata", slices.Contains(skipped, strings.TrimPrefix(name, root+"/")):
			return fs.SkipDir
		case !isSource:
			return nil
		}
		file, err := parser.ParseFile(positions, name, nil, parser.SkipObjectResolution)
		packages[filepath.Dir(name)] = append(packages[filepath.Dir(name)], file)
		return err
	})
	if err != nil || packages[root+"/reconcilers/kinds/apt"] == nil {
		t.Fatalf("found the sources of %d packages: %v", len(packages), err)
	}
	for _, files := range packages {
		for _, at := range dpkgReads(files) {
			t.Errorf("%s reads a file of dpkg: add a function to package dpkg instead", positions.Position(at))
		}
	}
}

func TestTheCheckForReadersOfDpkgFilesDetectsViolations(t *testing.T) {
	for body, want := range map[string]int{
		`os.ReadFile("/var/lib/dpkg/status")`:                                  1,
		`port.ReadOrEmpty(h, dpkg.MarksFile)`:                                  1,
		`s.lines(path.Join(info, name+".md5sums"), take)`:                      1,
		`file := dpkg.Dir + "/arch"; h.OpenAt(file)`:                           1,
		`for _, f := range []string{"/a", dpkg.StatusFile} { readFile(h, f) }`: 1,
		`h.OpenAt(dpkg.InfoFile{Owner: name, Kind: "list"}.Path())`:            1,
		`run([]string{"dpkg-query", "-W"})`:                                    1,
		`if host.Beneath(at, dpkg.Dir) { h.OpenAt(at) }`:                       0,
		`os.ReadFile("/var/log/dpkg.log")`:                                     0,
	} {
		source := fmt.Sprintf("package p\nfunc f() { %s }\nconst info = \"/var/lib/dpkg/info\"\n", body)
		file := must(parser.ParseFile(token.NewFileSet(), "p.go", source, 0))
		equal(t, body, len(dpkgReads([]*ast.File{file})), want)
	}
}
