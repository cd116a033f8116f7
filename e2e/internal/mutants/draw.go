package main

import (
	"context"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// A mutant is one small change: a condition gets another operator, or a statement is left out.
type mutant struct {
	number     int // from 1
	file, pkg  string
	line       int
	start, end int    // the offsets of the original in the file
	original   string // the text between them
	changed    string // "" if the statement is left out
}

// swaps has the operator that a mutant writes for each operator of a condition.
var swaps = map[token.Token]token.Token{
	token.LAND: token.LOR, token.LOR: token.LAND, token.EQL: token.NEQ, token.NEQ: token.EQL,
	token.LSS: token.LEQ, token.LEQ: token.LSS, token.GTR: token.GEQ, token.GEQ: token.GTR,
}

// switched returns source text that behaves like the original, unless the mutant is switched on.
func (m mutant) switched() string {
	on := fmt.Sprintf("%s(%d)", switchName, m.number)
	if m.changed == "" {
		return fmt.Sprintf("if !%s { %s }", on, m.original)
	}
	return fmt.Sprintf("(%s && (%s) || !%[1]s && (%[3]s))", on, m.changed, m.original)
}

func (m mutant) overlaps(other mutant) bool {
	return m.file == other.file && m.start < other.end && other.start < m.end
}

func (m mutant) isAmong(numbers []string) bool {
	return slices.Contains(numbers, strconv.Itoa(m.number))
}

// describe returns the mutant's number, its place below dir, and its change.
func (m mutant) describe(dir string) string {
	oneLine := func(text string) string { return strings.Join(strings.Fields(text), " ") }
	place := fmt.Sprintf("%4d  %s:%d", m.number, strings.TrimPrefix(m.file, dir+string(filepath.Separator)), m.line)
	if m.changed == "" {
		return fmt.Sprintf("%s\n      without: %s", place, oneLine(m.original))
	}
	return fmt.Sprintf("%s\n      was: %s\n      now: %s", place, oneLine(m.original), oneLine(m.changed))
}

// draw returns the job's sample of mutants, of which no two overlap.
func (j job) draw(ctx context.Context) (drawn []mutant, _ error) {
	files, err := j.mutatedFiles(ctx)
	if err != nil {
		return nil, err
	}
	var all []mutant
	for _, file := range files {
		found, err := mutantsOf(file)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	for _, i := range rand.New(rand.NewPCG(j.seed, 0)).Perm(len(all)) {
		if m := all[i]; len(drawn) < j.count && !slices.ContainsFunc(drawn, m.overlaps) {
			m.number = len(drawn) + 1
			drawn = append(drawn, m)
		}
	}
	return drawn, nil
}

// mutatedFiles returns the paths of the files that -in names, by themselves or by their packages.
func (j job) mutatedFiles(ctx context.Context) (all []string, _ error) {
	for _, pattern := range j.mutated { // one call of go list takes only the files of one directory
		files, err := j.goList(ctx, `{{range .GoFiles}}{{$.Dir}}/{{.}}{{"\n"}}{{end}}`, []string{pattern})
		if err != nil {
			return nil, err
		}
		all = append(all, files...)
	}
	return all, nil
}

// A finder collects the possible mutants of one file.
type finder struct {
	source []byte
	file   *token.File
	pkg    string
	found  []mutant
}

func mutantsOf(file string) ([]mutant, error) {
	source, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	set := token.NewFileSet()
	parsed, err := parser.ParseFile(set, file, source, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	f := &finder{source: source, file: set.File(parsed.Pos()), pkg: parsed.Name.Name}
	for _, decl := range parsed.Decls {
		if function, ok := decl.(*ast.FuncDecl); ok && function.Body != nil {
			ast.Inspect(function.Body, f.visit)
		}
	}
	return f.found, nil
}

func (f *finder) visit(node ast.Node) bool {
	switch n := node.(type) {
	case *ast.GenDecl:
		return n.Tok != token.CONST
	case *ast.BinaryExpr:
		if other, ok := swaps[n.Op]; ok && !comparesWithNil(n) {
			f.add(n, fmt.Sprintf("(%s) %s (%s)", f.text(n.X), other, f.text(n.Y)))
		}
	case *ast.BlockStmt:
		f.addStatements(n.List)
	case *ast.CaseClause:
		f.addStatements(n.Body)
	}
	return true
}

// comparesWithNil reports whether a condition is like "err != nil". Any test notices its opposite, which would flatter the rate.
func comparesWithNil(e *ast.BinaryExpr) bool {
	name, ok := e.Y.(*ast.Ident)
	return ok && name.Name == "nil"
}

// addStatements adds the calls and assignments, except those without which the function would not compile.
func (f *finder) addStatements(list []ast.Stmt) {
	for _, statement := range list {
		switch s := statement.(type) {
		case *ast.ExprStmt:
			if !strings.HasPrefix(f.text(s), "panic(") {
				f.add(s, "")
			}
		case *ast.AssignStmt:
			if s.Tok != token.DEFINE {
				f.add(s, "")
			}
		}
	}
}

func (f *finder) add(node ast.Node, changed string) {
	f.found = append(f.found, mutant{
		file: f.file.Name(), pkg: f.pkg, line: f.file.Line(node.Pos()),
		start: f.file.Offset(node.Pos()), end: f.file.Offset(node.End()), original: f.text(node), changed: changed,
	})
}

func (f *finder) text(node ast.Node) string {
	return string(f.source[f.file.Offset(node.Pos()):f.file.Offset(node.End())])
}
