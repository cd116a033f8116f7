package scrolls

import (
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// The tests in this file run each phase of a load alone, without a loader.

// evaluatorIn returns an evaluator whose current module is text.
func evaluatorIn(t *testing.T, text string, o Options) (*evaluator, *hclsyntax.Body) {
	t.Helper()
	e := newEvaluator(&o, indexKinds(testKinds()))
	root := e.files.parseText(text, "web.hcl")
	if root == nil {
		t.Fatal(e.log.diags)
	}
	e.enterRoot(t.TempDir(), root)
	return e, root
}

func wantErrors(t *testing.T, log *problemLog, summaries ...string) {
	t.Helper()
	var got []string
	for _, d := range log.diags {
		got = append(got, d.Summary)
	}
	if diff := cmp.Diff(summaries, got); diff != "" {
		t.Errorf("%s\n%v", diff, log.diags)
	}
}

func TestNoPhaseHoldsTheLoader(t *testing.T) {
	whole, seen := reflect.TypeFor[loader](), map[reflect.Type]bool{}
	var visit func(typ reflect.Type, path string)
	visit = func(typ reflect.Type, path string) {
		if typ == whole {
			t.Errorf("%s is the loader", path)
		}
		if seen[typ] || typ == whole {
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
	for field := range whole.Fields() {
		visit(field.Type, field.Name)
	}
	for _, part := range []any{Console{}, inventoryReader{}, masker{}, definitionEvaluator{}, keyChecker{}, needsResolver{}} {
		visit(reflect.TypeOf(part), reflect.TypeOf(part).Name())
	}
}

func TestTheLogDropsErrorsAboutOfflineValuesAndSortsWarnings(t *testing.T) {
	at := func(offset int) hcl.Range { return hcl.Range{Filename: "web.hcl", Start: hcl.Pos{Byte: offset}} }
	unknown := newUnknownValues(true)
	unknown.excusedExprs[at(1)] = true
	log := newProblemLog(unknown)
	log.fail("Offline", "", at(1))
	log.fail("Known", "", at(2))
	wantErrors(t, log, "Known")
	if diff := cmp.Diff([]string{offlineReason}, unknown.reasons); diff != "" {
		t.Error(diff)
	}
	log.warn("Second", "", at(9))
	log.warn("First", "", at(3))
	log.warn("Second", "", at(9))
	if all := log.sortedWarnings(); len(all) != 2 || all[0].Summary != "First" {
		t.Errorf("warnings: %v", all)
	}
}

func TestTheBudgetReportsTooManyDeclarationsOnce(t *testing.T) {
	log := newProblemLog(newUnknownValues(false))
	b := newBudget(&Options{limits: loadLimits{declared: 3}}, log)
	for i, want := range []bool{true, false, false} {
		if got := b.countDeclared(2, hcl.Range{}); got != want {
			t.Errorf("call %d: %v", i, got)
		}
	}
	if len(log.diags) != 1 {
		t.Error(log.diags)
	}
}

func TestSourceFilesMergeTheScrollAndOnlyListItsVariableFiles(t *testing.T) {
	dir := write(t, map[string]string{"b.hcl": `file "/b" {}`, "a.hcl": `file "/a" {}`, "x.auto.vars.hcl": "not parsed {"})
	o, log := &Options{}, newProblemLog(newUnknownValues(false))
	files := newSourceFiles(o, log, newBudget(o, log))
	root, varFiles, err := files.parseScroll(dir)
	if err != nil || root == nil {
		t.Fatal(err, log.diags)
	}
	if len(root.Blocks) != 2 || root.Blocks[0].Labels[0] != "/a" || len(files.byName) != 2 {
		t.Errorf("blocks %v, files %v", root.Blocks, files.byName)
	}
	if diff := cmp.Diff([]string{filepath.Join(dir, "x.auto.vars.hcl")}, varFiles); diff != "" {
		t.Error(diff)
	}
}

func TestTheEvaluatorHidesASensitiveValueInAnError(t *testing.T) {
	e, root := evaluatorIn(t, `x = tonumber(sensitive("hunter2"))`, Options{})
	if _, ok := e.eval(root.Attributes["x"].Expr, e.ctx); ok || e.log.diags[0].Detail != redactedMessage {
		t.Error(e.log.diags)
	}
}

func TestTheVariableReaderConvertsInputsAndFallsBackToDefaults(t *testing.T) {
	e, root := evaluatorIn(t, `
variable "port" { type = number }
variable "user" { default = "www" }`, Options{Vars: []string{"port=80"}})
	if err := newVariableReader(e).resolveVariables(root, nil); err != nil {
		t.Fatal(err)
	}
	wantErrors(t, e.log)
	want := cty.ObjectVal(map[string]cty.Value{"port": cty.NumberIntVal(80), "user": cty.StringVal("www")})
	if got := e.ctx.Variables["var"]; !got.RawEquals(want) {
		t.Errorf("%#v", got)
	}
}

func TestTheModuleLoaderComputesOutputsAndDataButNoGlyphs(t *testing.T) {
	o := Options{
		Data: []DataKind{{Kind: Kind{Name: "fact", Identity: func(Attrs) []string { return []string{"x"} }}, Gives: []string{"text"}}},
		Read: func(*Glyph) (map[string]string, error) { return map[string]string{"text": "read"}, nil },
	}
	e, root := evaluatorIn(t, `
output "o" { value = local.a }
locals { a = upper(data.fact.f.text) }
data "fact" "f" {}
file "not absolute" { content = local.missing }`, o)
	data := newDataReader(e, newGlyphReader(e))
	if err := newModuleLoader(e, newVariableReader(e), data).loadRoot(root, nil); err != nil {
		t.Fatal(err)
	}
	wantErrors(t, e.log)
	if got := e.module.outputs.GetAttr("o"); !got.RawEquals(cty.StringVal("READ")) || len(data.all) != 1 {
		t.Errorf("output %#v, data %v", got, data.all)
	}
}

func TestTheGlyphReaderMakesOneGlyphForEachEnabledInstance(t *testing.T) {
	e, root := evaluatorIn(t, `
directory "d" {
  for_each = toset(["/a", "/b"])
  when     = each.key != "/b"
  path     = each.key
}`, Options{})
	r := newGlyphReader(e)
	all := r.evalGlyphBlock(root.Blocks[0])
	wantErrors(t, e.log)
	if len(all) != 1 || all[0].Key != "directory:/a" {
		t.Errorf("glyphs %v", all)
	}
	if diff := cmp.Diff([]Skipped{{Kind: "directory", Name: "/b"}}, r.skipped); diff != "" {
		t.Error(diff)
	}
}

func TestTheTreeReaderListsLeavesWithTheirNeedsAndPolicies(t *testing.T) {
	e, root := evaluatorIn(t, `
policy { on_exhaust = "keep" }
scroll "a" {
  directory "/a" {}
}
scroll "b" {
  needs = ["a"]
  directory "/b" {}
}`, Options{})
	glyphs, policies := newGlyphReader(e), newPolicyReader(e)
	tree := newTreeReader(e, glyphs, newDataReader(e, glyphs), policies)
	if err := tree.readRoot(root); err != nil {
		t.Fatal(err)
	}
	wantErrors(t, e.log)
	if tree.name != "web" || len(tree.leaves) != 2 || strings.Join(tree.leaves[1].Needs, " ") != "a" {
		t.Errorf("name %q, leaves %v", tree.name, tree.leaves)
	}
	if got := policies.byPath["b"].OnExhaust; got != "keep" {
		t.Errorf("b inherits on_exhaust = %q", got)
	}
}

func TestTheKeyCheckerMergesEqualGlyphsAndRejectsTwoForOnePath(t *testing.T) {
	glyph := func(kind, path string) *Glyph {
		return &Glyph{Kind: kind, Key: MakeKey(kind, path), Attrs: Attrs{"path": path}, Leaf: "web"}
	}
	leaf := &Leaf{Path: "web", Glyphs: []*Glyph{glyph("directory", "/a"), glyph("directory", "/a"), glyph("file", "/a")}}
	c := &keyChecker{kinds: indexKinds(testKinds()), log: newProblemLog(newUnknownValues(false)), leaves: []*Leaf{leaf}}
	c.checkKeys()
	if len(leaf.Glyphs) != 2 || len(c.log.diags) != 1 || !strings.Contains(c.log.diags[0].Detail, "A directory and a file") {
		t.Errorf("glyphs %v: %v", leaf.Glyphs, c.log.diags)
	}
}
