package funcs

import (
	"slices"
	"strconv"
	"testing"

	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"
	"github.com/zclconf/go-cty/cty/function/stdlib"
)

func TestTheFastConversionGivesTheValueOfTheSlowOne(t *testing.T) {
	for name, element := range map[string]func(i int) cty.Value{
		"numbers": func(i int) cty.Value { return cty.NumberIntVal(int64(i % 90)) },
		"objects": func(i int) cty.Value { return cty.ObjectVal(map[string]cty.Value{"a": cty.NumberIntVal(int64(i))}) },
		"mixed":   func(i int) cty.Value { return []cty.Value{cty.True, cty.StringVal("a")}[i%2] },
		"ports": func(i int) cty.Value {
			return []cty.Value{cty.NumberIntVal(int64(i)), cty.StringVal("a"), cty.True}[i%3]
		},
		"clashes": func(i int) cty.Value { return []cty.Value{cty.NumberIntVal(int64(i)), cty.True}[i%2] },
		"tuples":  func(i int) cty.Value { return cty.TupleVal(slices.Repeat([]cty.Value{cty.True}, i%3)) },
		"secrets": func(i int) cty.Value { return []cty.Value{cty.StringVal("a").Mark(Sensitive), cty.StringVal("b")}[i%2] },
		"nulls":   func(i int) cty.Value { return []cty.Value{cty.NullVal(cty.DynamicPseudoType), cty.StringVal("a")}[i%2] },
	} {
		list, byKey := []cty.Value{}, map[string]cty.Value{}
		for i := range minFastConvertLen {
			list, byKey[strconv.Itoa(i)] = append(list, element(i)), element(i)
		}
		for _, from := range []cty.Value{cty.TupleVal(list), cty.ObjectVal(byKey), cty.TupleVal(list).Mark(Sensitive)} {
			for _, of := range []cty.Type{cty.DynamicPseudoType, cty.String} {
				for _, to := range []cty.Type{cty.List(of), cty.Set(of), cty.Map(of)} {
					want, wantErr := convert.Convert(from, to)
					if got, err := Convert(from, to); (err == nil) != (wantErr == nil) || err == nil && !got.RawEquals(want) {
						t.Errorf("%s to %s: %.200v, %v; want %.200v, %v", name, to.FriendlyName(), got.GoString(), err, want.GoString(), wantErr)
					}
				}
			}
		}
	}
}

func TestDistinctGivesTheValueOfTerraforms(t *testing.T) {
	a, b := cty.StringVal("a"), cty.StringVal("b")
	for _, list := range [][]cty.Value{
		{b, a, b, cty.NullVal(cty.String), a, cty.NullVal(cty.String)},
		{a, b.Mark(Sensitive), b},
		{a, cty.UnknownVal(cty.String)},
		{cty.NumberIntVal(1), cty.NumberFloatVal(1), cty.NumberFloatVal(1.00000000000001)},
		{cty.ListVal([]cty.Value{a, b}), cty.ListVal([]cty.Value{b, a}), cty.ListVal([]cty.Value{a, b})},
	} {
		args := []cty.Value{cty.ListVal(list)}
		want, wantErr := stdlib.DistinctFunc.Call(args)
		if got, err := distinctFunc.Call(args); err != nil || wantErr != nil || !got.RawEquals(want) {
			t.Errorf("%#v: %#v, %v; want %#v, %v", list, got, err, want, wantErr)
		}
	}
}
