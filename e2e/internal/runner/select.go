package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// A listedPackage is what go list says of a package.
type listedPackage struct {
	ImportPath, Name, Dir              string
	GoFiles, TestGoFiles, XTestGoFiles []string
	Deps                               []string
}

func (j job) list(patterns ...string) ([]listedPackage, error) {
	const fields = "-json=ImportPath,Name,Dir,GoFiles,TestGoFiles,XTestGoFiles,Deps"
	cmd := j.goCommand(append([]string{"list", fields}, patterns...)...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	var all []listedPackage
	for d := json.NewDecoder(bytes.NewReader(out)); err == nil && d.More(); {
		var p listedPackage
		err = d.Decode(&p)
		all = append(all, p)
	}
	if err != nil {
		return nil, fmt.Errorf("list the packages %s: %w", strings.Join(patterns, " "), err)
	}
	return all, nil
}

// A selection is some test functions of a package.
type selection struct {
	path, dir string
	tests     []string
}

// selectTests returns the tests that match -run and are not among passed. With -using, they also reach one of its names
// through their own package and the tests' helper packages. No list of a job's tests has to be kept, so none can miss one.
func (j job) selectTests(passed []string) ([]selection, error) {
	all, err := j.list("./...")
	if err != nil {
		return nil, err
	}
	helpers := uses{}
	for _, p := range all {
		if !slices.Contains(p.Deps, "testing") {
			continue
		}
		if p.Name == "steady" { // this file names every job
			p.GoFiles = slices.DeleteFunc(p.GoFiles, func(file string) bool { return file == "jobs.go" })
		}
		if _, err := helpers.add(p, p.GoFiles); err != nil {
			return nil, err
		}
	}
	asked, err := j.list(j.patterns...)
	if err != nil {
		return nil, err
	}
	var selected []selection
	for _, p := range asked {
		own := uses{}
		tests, err := own.add(p, slices.Concat(p.TestGoFiles, p.XTestGoFiles))
		if err != nil {
			return nil, err
		}
		ofJob := reaching(j.using, own, helpers)
		tests = slices.DeleteFunc(tests, func(test string) bool {
			inJob := len(j.using) == 0 || (ofJob[p.Name+"."+test] && p.Name != "steady")
			return !inJob || !j.run.MatchString(test) || slices.Contains(passed, p.ImportPath+" "+test)
		})
		if len(tests) > 0 {
			selected = append(selected, selection{p.ImportPath, p.Dir, tests})
		}
	}
	if len(selected) == 0 && len(j.using) == 0 {
		return nil, fmt.Errorf("select tests: none matches %q\nhint: check RUN and PKG", j.run)
	}
	if len(selected) == 0 {
		return nil, fmt.Errorf("select tests: none in %v matches %q and uses one of %v", j.patterns, j.run, j.using)
	}
	return selected, nil
}

// uses has the names that each declaration mentions. A function or a variable is called package.name, and a method .name,
// whatever its type. So it may have too many, but never too few.
type uses map[string][]string

// testName matches the functions that go test -run selects from.
var testName = regexp.MustCompile(`^(Test|Fuzz|Example)`)

// add reads files of a package, and returns the test functions in them.
func (u uses) add(p listedPackage, files []string) (tests []string, err error) {
	for _, name := range files {
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, fmt.Errorf("select tests: %w", err)
		}
		scope := scopeOf(p.Name, file)
		note := func(name string, n ast.Node) { u[name] = append(u[name], scope.namesIn(n)...) }
		ast.Inspect(file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.ValueSpec:
				for _, name := range n.Names {
					note(p.Name+"."+name.Name, n)
				}
			case *ast.FuncDecl:
				if n.Recv != nil {
					note("."+n.Name.Name, n)
					break
				}
				note(p.Name+"."+n.Name.Name, n)
				if testName.MatchString(n.Name.Name) && n.Name.Name != "TestMain" {
					tests = append(tests, n.Name.Name)
				}
			default:
				return true
			}
			return false
		})
	}
	return tests, nil
}

// A scope says which packages the names in a file belong to.
type scope struct {
	unqualified []string          // the file's own package, and those that it imports with a dot
	imported    map[string]string // by the name that the file gives them
}

func scopeOf(pkg string, file *ast.File) scope {
	s := scope{unqualified: []string{pkg}, imported: map[string]string{}}
	for _, spec := range file.Imports {
		name := path.Base(strings.Trim(spec.Path.Value, `"`))
		switch {
		case spec.Name == nil:
			s.imported[name] = name
		case spec.Name.Name == ".":
			s.unqualified = append(s.unqualified, name)
		default:
			s.imported[spec.Name.Name] = name
		}
	}
	return s
}

func (s scope) namesIn(n ast.Node) (names []string) {
	ast.Inspect(n, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.Ident:
			for _, pkg := range s.unqualified {
				names = append(names, pkg+"."+n.Name)
			}
		case *ast.SelectorExpr:
			if left, ok := n.X.(*ast.Ident); ok && s.imported[left.Name] != "" {
				names = append(names, s.imported[left.Name]+"."+n.Sel.Name)
			}
			names = append(names, "."+n.Sel.Name) // a variable may hide the import
			names = append(names, s.namesIn(n.X)...)
			return false
		}
		return true
	})
	return names
}

// reaching returns the goals, and the declarations that mention one, themselves or through others.
func reaching(goals []string, graphs ...uses) map[string]bool {
	users := map[string][]string{}
	for _, graph := range graphs {
		for user, names := range graph {
			for _, name := range names {
				users[name] = append(users[name], user)
			}
		}
	}
	found := map[string]bool{}
	for next := slices.Clone(goals); len(next) > 0; next = next[1:] {
		if name := next[0]; !found[name] {
			found[name] = true
			next = append(next, users[name]...)
		}
	}
	return found
}
