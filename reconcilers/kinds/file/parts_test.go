package file

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// ownFields has the parts of a turn and their results, each with the fields that its methods may assign.
var ownFields = map[reflect.Type][]string{
	reflect.TypeFor[request]():   nil,
	reflect.TypeFor[stack]():     nil,
	reflect.TypeFor[observed]():  nil,
	reflect.TypeFor[desired]():   nil,
	reflect.TypeFor[observer]():  append(fieldsOf[observed]("request", "stack"), "recorded"),
	reflect.TypeFor[peeler]():    fieldsOf[peeler]("request", "recorded", "current"),
	reflect.TypeFor[builder]():   {"want", "edits", "part"},
	reflect.TypeFor[describer](): {"out", "parted", "steady", "shadows"},
	reflect.TypeFor[redactor]():  {"filter", "secrets"},
	reflect.TypeFor[turn]():      append(fieldsOf[port.Turn](), "Previous", "LastWave"),
}

func fieldsOf[T any](except ...string) (names []string) {
	for field := range reflect.TypeFor[T]().Fields() {
		if !slices.Contains(except, field.Name) {
			names = append(names, field.Name)
		}
	}
	return names
}

func TestNoPartHoldsTheTurnOrAnEarlierWorker(t *testing.T) {
	workers := []reflect.Type{reflect.TypeFor[turn](), reflect.TypeFor[observer](), reflect.TypeFor[builder](), reflect.TypeFor[describer]()}
	seen := map[reflect.Type]bool{}
	var visit func(typ reflect.Type, path string)
	visit = func(typ reflect.Type, path string) {
		if slices.Contains(workers, typ) {
			t.Errorf("%s is the %s", path, typ.Name())
		}
		if seen[typ] {
			return
		}
		seen[typ] = true
		switch typ.Kind() {
		case reflect.Pointer, reflect.Slice, reflect.Map:
			visit(typ.Elem(), path)
		case reflect.Struct:
			for field := range typ.Fields() {
				visit(field.Type, path+"."+field.Name)
			}
		}
	}
	for part := range ownFields {
		for field := range part.Fields() {
			if part != reflect.TypeFor[turn]() && field.Type == reflect.TypeFor[*port.Turn]() {
				t.Errorf("%s.%s is the port.Turn", part.Name(), field.Name)
			}
			visit(field.Type, part.Name()+"."+field.Name)
		}
	}
}

func TestAPartAssignsOnlyItsOwnFields(t *testing.T) {
	allowed := map[string][]string{}
	for part, fields := range ownFields {
		allowed["*"+part.Name()] = fields
	}
	names, _ := filepath.Glob("*.go") // the pattern is valid
	positions, assignments := token.NewFileSet(), 0
	for _, name := range names {
		file, err := parser.ParseFile(positions, name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, decl := range file.Decls {
			method, ok := decl.(*ast.FuncDecl)
			if !ok || method.Recv == nil {
				continue
			}
			receiver := method.Recv.List[0]
			fields, isPart := allowed[types.ExprString(receiver.Type)]
			if !isPart {
				continue
			}
			for _, target := range assignedIn(method) {
				steps := strings.FieldsFunc(types.ExprString(target), func(r rune) bool { return strings.ContainsRune(".[*", r) })
				if len(steps) < 2 || steps[0] != receiver.Names[0].Name {
					continue
				}
				assignments++
				if !slices.Contains(fields, steps[1]) {
					t.Errorf("%s: %s assigns %s, which it may only read", positions.Position(target.Pos()), method.Name, types.ExprString(target))
				}
			}
		}
	}
	if assignments < 50 {
		t.Errorf("the test sees only %d assignments", assignments)
	}
}

func assignedIn(node ast.Node) (targets []ast.Expr) {
	for n := range ast.Preorder(node) {
		if assignment, ok := n.(*ast.AssignStmt); ok {
			targets = append(targets, assignment.Lhs...)
		}
	}
	return targets
}

// A partsRig has one file, /f, for the tests of a turn's parts.
type partsRig struct {
	*testing.T
	host   *host.Host
	record *state.Record
}

func newPartsRig(t *testing.T, content string) *partsRig {
	h, err := host.OpenHost(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { h.Close() })
	r := &partsRig{T: t, host: h}
	r.write(content)
	return r
}

func (r *partsRig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *partsRig) write(content string) {
	file := r.host.Root + "/f"
	r.must(os.WriteFile(file, []byte(content), 0o644))
	r.must(os.Chmod(file, 0o644))
}

func glyphOnFile(kind *port.Kind, attrs scrolls.Attrs) *scrolls.Glyph {
	attrs["path"] = "/f"
	return &scrolls.Glyph{Kind: kind.Name, Version: 1, Attrs: attrs, Key: kind.KeyOf(attrs)}
}

func (r *partsRig) request(set, drop []*scrolls.Glyph) request {
	w := port.NewWorld(r.host, nil)
	r.Cleanup(func() { w.Close() })
	asked := &port.Request{Lineage: "l", Leaf: "l", Sort: port.PathSort, Resource: "/f", Record: r.record, Set: set, Drop: map[scrolls.Key]*scrolls.Glyph{}}
	for _, g := range drop {
		asked.Drop[g.Key] = g
	}
	return request{Request: asked, ctx: r.Context(), w: w}
}

// apply gives the file the content that some glyphs declare, and keeps their record.
func (r *partsRig) apply(set ...*scrolls.Glyph) {
	asked := r.request(set, nil)
	planned, err := Reconciler{}.Turn(asked.ctx, asked.w, *asked.Request)
	r.must(err)
	r.record = planned.Step.After
	r.write(string(planned.Replacement.To.Data))
}

// observe runs only the observer.
func (r *partsRig) observe(set, drop []*scrolls.Glyph) *observed {
	recorded, err := readSurface("/f", r.record)
	r.must(err)
	o := newObserver(r.request(set, drop), recorded)
	o.memo = &memo{}
	r.must(o.read(false))
	r.must(o.findOriginal())
	r.must(o.followPackage())
	return &o.observed
}

func (r *partsRig) build(seen *observed) *desired {
	want, err := build(seen)
	r.must(err)
	return &want
}

func (r *partsRig) wantContent(name string, n host.Node, want string) {
	r.Helper()
	if string(n.Data) != want {
		r.Errorf("%s is %q, want %q", name, n.Data, want)
	}
}
