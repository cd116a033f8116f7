package scrolls

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"pgregory.net/rapid"

	"golem/scrolls/funcs"
)

// scalars returns values of a few types, with each state that a value can have.
func scalars() []cty.Value {
	return []cty.Value{
		cty.StringVal("a"), cty.StringVal("b"), cty.StringVal("a").Mark(sensitive), cty.StringVal("a").Mark(funcs.TraceMark{Module: "m"}),
		cty.UnknownVal(cty.String), cty.NullVal(cty.String), cty.NullVal(cty.String).Mark(sensitive),
		cty.NumberIntVal(1), cty.True, cty.DynamicVal, cty.NullVal(cty.DynamicPseudoType),
	}
}

// variantsOf returns a collection as it is, with marks, as an unknown value and as null. The marked ones share its elements.
func variantsOf(value cty.Value) []cty.Value {
	return []cty.Value{value, value, value.Mark(sensitive), value.Mark(funcs.TraceMark{Module: "m"}), cty.UnknownVal(value.Type()), cty.NullVal(value.Type())}
}

// drawCollection draws a tuple, list, object or map. One element comes from scalars, and wrap is applied to each element.
func drawCollection(t *rapid.T, length int, wrap func(cty.Value) cty.Value) cty.Value {
	items, byKey := make([]cty.Value, length), map[string]cty.Value{}
	for i := range items {
		if items[i] = wrap(cty.StringVal(fmt.Sprint(i))); i == 1 {
			items[i] = wrap(rapid.SampledFrom(scalars()).Draw(t, "element"))
		}
		byKey[fmt.Sprint(i)] = items[i]
	}
	all := []cty.Value{cty.TupleVal(items), cty.TupleVal(items), cty.ObjectVal(byKey)}
	if length > 1 && items[0].Type().Equals(items[1].Type()) {
		all = append(all, cty.ListVal(items), cty.MapVal(byKey))
	}
	return all[rapid.IntRange(0, len(all)-1).Draw(t, "type")]
}

// A comparedExpression is one text, parsed for plain HCL and for golem.
type comparedExpression struct{ plain, own hclsyntax.Expression }

func parseCompared(t *rapid.T, text string) comparedExpression {
	parse := func() hclsyntax.Expression {
		expr, diags := hclsyntax.ParseExpression([]byte(text), "", hcl.InitialPos)
		if diags.HasErrors() {
			t.Fatal(diags)
		}
		return expr
	}
	return comparedExpression{parse(), replaceOperators(parse())}
}

// wantSame compares the values, marks and errors.
func (c comparedExpression) wantSame(t *rapid.T, ctx *hcl.EvalContext) {
	describe := func(diags hcl.Diagnostics) (all []string) {
		for _, d := range diags {
			all = append(all, d.Error())
		}
		return all
	}
	want, wantDiags := c.plain.Value(ctx)
	got, diags := c.own.Value(ctx)
	if !got.RawEquals(want) || !slices.Equal(describe(diags), describe(wantDiags)) {
		t.Fatalf("%.400s, %.400v; want %.400s, %.400v", got.GoString(), diags, want.GoString(), wantDiags)
	}
}

func TestALoopGivesHCLsResultForEachSetOfValues(t *testing.T) {
	functions := funcs.Pure()
	site := func(name cty.Value) cty.Value {
		alias := cty.ObjectVal(map[string]cty.Value{"name": name})
		return cty.ObjectVal(map[string]cty.Value{"name": name, "aliases": cty.TupleVal([]cty.Value{alias})})
	}
	rapid.Check(t, func(t *rapid.T) {
		expr := parseCompared(t, rapid.SampledFrom([]string{
			`l.sites[*].name`, `l.sites.*.name[1]`, `l.sites[*][x]`, `l.sites[*].aliases[*].name`,
			`l.sites[*].aliases[*][length(l.sites) > 0 ? "name" : x]`, `l.sites[*].aliases.*.name[length(l.sites) * 0]`,
			`[for s in l.sites : [s.name, x]]`, `[for s in l.sites : upper(s.name) if s.name != x]`, `[for x in l.sites : x.name]`,
			`{ for k, s in l.sites : s.name => k }`, `{ for s in l.sites : x => s... }`, `[for s in l.sites : { (x) = s, x = 1 }]`,
			`[for s in l.sites : try(l.option, x)]`, `[for s in l.sites : can(upper(s.name))]`,
			`[for y in [x, "c"] : [for s in l.sites : y]]`, `"%{for s in l.sites}${s.name}${x}%{endfor}"`,
		}).Draw(t, "expression"))
		sites := slices.Concat(variantsOf(drawCollection(t, 40, site)), variantsOf(drawCollection(t, 40, site))[:1])
		xs := []cty.Value{cty.StringVal("name"), rapid.SampledFrom(scalars()).Draw(t, "x")}
		for range 12 {
			locals := map[string]cty.Value{"sites": sites[rapid.IntRange(0, len(sites)-1).Draw(t, "sites")]}
			if rapid.Bool().Draw(t, "has option") {
				locals["option"] = cty.True
			}
			ctx := &hcl.EvalContext{Variables: map[string]cty.Value{"l": cty.ObjectVal(locals), "x": rapid.SampledFrom(xs).Draw(t, "x")}}
			if rapid.IntRange(0, 3).Draw(t, "has functions") < 3 {
				ctx.Functions = functions
			}
			expr.wantSame(t, ctx.NewChild())
		}
	})
}

func TestAConditionalWithALongMemberGivesHCLsResult(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		shape := rapid.SampledFrom([]string{`{ all = A, more = X }`, `[A, X]`, `{ in = { all = A }, more = X }`, `[{ all = A, more = X }]`}).Draw(t, "shape")
		variables := map[string]cty.Value{}
		for _, name := range []string{"a", "b"} {
			length := rapid.SampledFrom([]int{100, 0, 101, 2}).Draw(t, "length")
			variables[name] = variantsOf(drawCollection(t, length, func(v cty.Value) cty.Value { return v }))[rapid.IntRange(0, 5).Draw(t, "variant")]
			variables["x"+name] = rapid.SampledFrom(scalars()).Draw(t, "sibling")
		}
		result := func(name string) string {
			text := strings.NewReplacer("A", name, "X", "x"+name).Replace(shape)
			return fmt.Sprintf(rapid.SampledFrom([]string{"%s", "sensitive(%s)"}).Draw(t, "mark"), text)
		}
		expr, functions := parseCompared(t, "on ? "+result("a")+" : "+result("b")), funcs.Pure()
		for _, on := range []cty.Value{cty.True, cty.False, cty.True.Mark(sensitive), cty.UnknownVal(cty.Bool), cty.NullVal(cty.Bool)} {
			ctx := &hcl.EvalContext{Variables: maps.Clone(variables), Functions: functions}
			ctx.Variables["on"] = on
			expr.wantSame(t, ctx)
		}
	})
}

// The masker and the hints know only golem's loops, so a parsed file must have no others.
func TestEachLoopIsReplaced(t *testing.T) {
	const text = `a = L
b = [L, (L), f(L), x[L], (L)[0], L[x], L.a, L[*].a, -L, !L, L + L, L == L, L ? L : L, "${L}", "-${L}", { L = L }, "%{for x in L}-%{endfor}"]
c = { for x in L : L => L if L }
`
	for _, loop := range []string{"[for x in y : x]", "x[*].a[*].b", "x.*.a"} {
		file, diags := parseFile([]byte(strings.ReplaceAll(text, "L", loop)), "a.hcl")
		if diags.HasErrors() {
			t.Fatal(diags)
		}
		_ = hclsyntax.VisitAll(file.Body.(*hclsyntax.Body), func(node hclsyntax.Node) hcl.Diagnostics {
			switch node.(type) {
			case *hclsyntax.ForExpr, *hclsyntax.SplatExpr:
				t.Errorf("%s: HCL's loop is left at %s", loop, node.Range())
			}
			return nil
		})
	}
}

func TestALoopThatReadsAFileIsNotRemembered(t *testing.T) {
	expr, diags, err := new(ParseCache).template(`${[for i in all : file("name")][0]}`, "")
	if err != nil || diags.HasErrors() {
		t.Fatal(err, diags)
	}
	all := cty.TupleVal(slices.Repeat([]cty.Value{cty.True}, 200))
	for _, want := range []string{"old", "new"} {
		functions := funcs.Pure()
		functions["file"] = funcs.OfString("path", func(string) (string, error) { return want, nil })
		if got, diags := expr.Value(&hcl.EvalContext{Variables: map[string]cty.Value{"all": all}, Functions: functions}); !got.RawEquals(cty.StringVal(want)) {
			t.Errorf("%#v, %v; want %q", got, diags, want)
		}
	}
}
