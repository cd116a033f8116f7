package funcs

import (
	"strconv"
	"testing"

	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"
)

func TestTheFastConversionGivesTheValueOfTheSlowOne(t *testing.T) {
	for name, element := range map[string]func(i int) cty.Value{
		"numbers": func(i int) cty.Value { return cty.NumberIntVal(int64(i % 90)) },
		"objects": func(i int) cty.Value { return cty.ObjectVal(map[string]cty.Value{"a": cty.NumberIntVal(int64(i))}) },
		"mixed":   func(i int) cty.Value { return []cty.Value{cty.True, cty.StringVal("a")}[i%2] },
		"secrets": func(i int) cty.Value { return []cty.Value{cty.StringVal("a").Mark(Sensitive), cty.StringVal("b")}[i%2] },
		"nulls":   func(i int) cty.Value { return []cty.Value{cty.NullVal(cty.DynamicPseudoType), cty.StringVal("a")}[i%2] },
	} {
		list, byKey := []cty.Value{}, map[string]cty.Value{}
		for i := range manyElements {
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
