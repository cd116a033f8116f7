package funcs

import (
	"fmt"
	"testing"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"
	"github.com/zclconf/go-cty/cty/function"
)

// largeValues returns large collections of each type, with marks, unknown values and nulls at each level.
func largeValues() map[string]cty.Value {
	all := map[string]cty.Value{}
	for name, seventh := range map[string]cty.Value{
		"plain": cty.StringVal("7"), "with a secret": cty.StringVal("7").Mark(Sensitive), "with a number": cty.NumberIntVal(7),
		"with an unknown": cty.UnknownVal(cty.String), "with a null": cty.NullVal(cty.DynamicPseudoType), "with an object": cty.EmptyObjectVal,
	} {
		items, byKey := []cty.Value{}, map[string]cty.Value{}
		for i := range minLargeSize {
			items = append(items, cty.StringVal(fmt.Sprint(i%90)))
			byKey[fmt.Sprint(i)] = items[i]
		}
		items[7], byKey["7"] = seventh, seventh
		all["tuple "+name], all["object "+name] = cty.TupleVal(items), cty.ObjectVal(byKey)
		if seventh.Type() == cty.String {
			all["list "+name], all["map "+name] = cty.ListVal(items), cty.MapVal(byKey)
		}
	}
	var numbers []cty.Value
	for i := range minLargeSize {
		numbers = append(numbers, cty.NumberIntVal(int64(i)))
	}
	all["numbers"], all["set"] = cty.TupleVal(numbers), cty.SetVal(numbers)
	for _, name := range []string{"tuple plain", "object plain", "map plain", "set"} {
		all["secret "+name] = all[name].Mark(Sensitive) // shares its elements with the unmarked value
	}
	all["unknown"], all["null"] = cty.UnknownVal(all["tuple plain"].Type()), cty.NullVal(all["object plain"].Type())
	return all
}

func smallValues() map[string]cty.Value {
	return map[string]cty.Value{
		"text": cty.StringVal("7"), "other text": cty.StringVal("8"), "missing": cty.StringVal("x"), "secret": cty.StringVal("8").Mark(Sensitive),
		"number": cty.NumberIntVal(7), "negative": cty.NumberIntVal(-203), "minus zero": cty.Zero.Negate(), "fraction": cty.NumberFloatVal(7.5),
		"unknown": cty.UnknownVal(cty.String), "dynamic": cty.DynamicVal, "null": cty.NullVal(cty.DynamicPseudoType),
		"no items": cty.EmptyTupleVal, "no keys": cty.EmptyObjectVal, "secret items": cty.TupleVal([]cty.Value{cty.True}).Mark(Sensitive),
		"list": cty.ListVal([]cty.Value{cty.StringVal("7")}), "numbers": cty.ListVal([]cty.Value{cty.Zero}),
		"map": cty.MapVal(map[string]cty.Value{"a": cty.StringVal("7")}),
	}
}

func TestTheFastFunctionsGiveTheSameValuesMarksAndErrors(t *testing.T) {
	pure, fast, large := Pure(), Fast(), largeValues()
	compare := func(text, what string, variables map[string]cty.Value) {
		expr, diags := hclsyntax.ParseExpression([]byte(text), "", hcl.InitialPos)
		if diags.HasErrors() {
			t.Fatal(diags)
		}
		evaluate := func(functions map[string]function.Function) (cty.Value, hcl.Diagnostics) {
			return expr.Value(&hcl.EvalContext{Variables: variables, Functions: functions})
		}
		want, wantDiags := evaluate(pure)
		for range 2 { // the second result is a remembered one
			got, diags := evaluate(fast)
			if !got.RawEquals(want) || diags.HasErrors() != wantDiags.HasErrors() || diags.HasErrors() && diags[0].Summary != wantDiags[0].Summary {
				t.Fatalf("%s of %s: %.300s, %.300v; want %.300s, %.300v", text, what, got.GoString(), diags, want.GoString(), wantDiags)
			}
		}
	}
	for name, a := range large {
		for fn := range pure {
			compare(fn+"(a)", name, map[string]cty.Value{"a": a})
		}
		for other, b := range smallValues() {
			for _, text := range []string{
				"lookup(a, b)", `lookup(a, "x", b)`, "lookup(a, b, null)", "element(a, b)", "slice(a, b, 9)", "slice(a, 5, b)", "contains(a, b)",
				"index(a, b)", "coalesce(a, b)", "coalesce(b, a)", "setproduct(a, b)", "try(a[b], a)", "can(a[b])", "merge(a, b)",
			} {
				compare(text, name+" and "+other, map[string]cty.Value{"a": a, "b": b})
			}
		}
	}
}

func TestPreparedResultsGiveTheSameConditional(t *testing.T) {
	choose := func(condition, a, b cty.Value) (cty.Value, hcl.Diagnostics) {
		literal := func(v cty.Value) hclsyntax.Expression { return &hclsyntax.LiteralValueExpr{Val: v} }
		return (&hclsyntax.ConditionalExpr{Condition: literal(condition), TrueResult: literal(a), FalseResult: literal(b)}).Value(nil)
	}
	var unifier Unifier
	large, others := largeValues(), smallValues()
	others["long tuple"], others["large object"] = large["numbers"], large["object with a secret"]
	for name, a := range large {
		for other, b := range others {
			preparedA, preparedB := unifier.Prepare(a, b)
			for _, condition := range []cty.Value{cty.True, cty.False, cty.True.Mark(Sensitive)} {
				want, wantDiags := choose(condition, a, b)
				if got, diags := choose(condition, preparedA, preparedB); !got.RawEquals(want) || diags.HasErrors() != wantDiags.HasErrors() {
					t.Errorf("%#v ? %s : %s: %.200s, %v; want %.200s, %v", condition, name, other, got.GoString(), diags, want.GoString(), wantDiags)
				}
			}
		}
	}
}

func TestTheIndexFindsWhatEqualsFinds(t *testing.T) {
	var elements []cty.Value
	for _, value := range smallValues() {
		value, _ = value.UnmarkDeep()
		elements = append(elements, value)
	}
	text, _ := convert.Convert(cty.StringVal("7.50"), cty.Number)
	index := newElementIndex(elements)
	for _, wanted := range append([]cty.Value{cty.Zero, text, cty.False}, elements...) {
		want := -1
		for at := len(elements) - 1; at >= 0; at-- {
			if elements[at].Equals(wanted).RawEquals(cty.True) {
				want = at
			}
		}
		if got := index.find(wanted); got != want {
			t.Errorf("%#v is at %d, want %d", wanted, got, want)
		}
	}
}

func TestTheIndexTellsCollectionsApart(t *testing.T) {
	var elements []cty.Value
	for i := range 50 {
		n := cty.NumberIntVal(int64(i))
		elements = append(elements, cty.ObjectVal(map[string]cty.Value{"port": n}), cty.TupleVal([]cty.Value{cty.StringVal("a"), n}))
	}
	if got := len(newElementIndex(elements).positions); got != len(elements) {
		t.Errorf("%d keys for %d elements, so a search compares with many", got, len(elements))
	}
}
