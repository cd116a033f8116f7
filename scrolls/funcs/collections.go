package funcs

import (
	"time"

	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"
	"github.com/zclconf/go-cty/cty/function"
	"github.com/zclconf/go-cty/cty/function/stdlib"
)

// boolListFunc builds alltrue if want is true, and anytrue otherwise. A null element counts as false.
func boolListFunc(want bool) function.Function {
	return WithReturnType(cty.Bool, params{{Name: "list", Type: cty.List(cty.Bool)}}, func(args []cty.Value) (cty.Value, error) {
		for it := args[0].ElementIterator(); it.Next(); {
			_, value := it.Element()
			if !value.IsKnown() { // any error behind the unknown value is reported at its source
				return cty.UnknownVal(cty.Bool), nil
			}
			if (!value.IsNull() && value.True()) != want {
				return cty.BoolVal(!want), nil
			}
		}
		return cty.BoolVal(want), nil
	})
}

// distinctFunc is terraform's distinct. It uses a set to avoid quadratic time.
var distinctFunc = function.New(&function.Spec{
	Description: stdlib.DistinctFunc.Description(), Params: stdlib.DistinctFunc.Params(), Type: stdlib.DistinctFunc.ReturnTypeForValues,
	Impl: func(args []cty.Value, of cty.Type) (cty.Value, error) {
		if !args[0].IsWhollyKnown() || args[0].LengthInt() == 0 {
			return stdlib.DistinctFunc.Call(args)
		}
		var first []cty.Value
		seen := cty.NewValueSet(of.ElementType())
		for _, element := range args[0].AsValueSlice() {
			if !seen.Has(element) {
				seen.Add(element)
				first = append(first, element)
			}
		}
		return cty.ListVal(first), nil
	},
})

// indexFunc returns the index of the first list element that equals a value.
var indexFunc = WithReturnType(cty.Number, params{
	{Name: "list", Type: cty.DynamicPseudoType}, {Name: "value", Type: cty.DynamicPseudoType},
}, func(args []cty.Value) (cty.Value, error) {
	if t := args[0].Type(); !t.IsListType() && !t.IsTupleType() {
		return cty.NilVal, function.NewArgErrorf(0, "it is %s, not a list", t.FriendlyName())
	}
	for it := args[0].ElementIterator(); it.Next(); {
		at, value := it.Element()
		if equal := value.Equals(args[1]); equal.IsKnown() && equal.True() {
			return at, nil
		}
	}
	return cty.NilVal, errNotInList
})

var errNotInList = function.NewArgErrorf(1, "it is not in the list")

// matchKeysFunc returns each values[i] for which keys[i] is in wanted.
var matchKeysFunc = function.New(&function.Spec{
	Params: []function.Parameter{
		{Name: "values", Type: cty.List(cty.DynamicPseudoType)},
		{Name: "keys", Type: cty.List(cty.DynamicPseudoType)},
		{Name: "wanted", Type: cty.List(cty.DynamicPseudoType)},
	},
	Type: func(args []cty.Value) (cty.Type, error) { return args[0].Type(), nil },
	Impl: func(args []cty.Value, of cty.Type) (cty.Value, error) {
		if same, _ := convert.UnifyUnsafe([]cty.Type{args[1].Type(), args[2].Type()}); same != cty.NilType { // so that 1 matches "1"
			for i := 1; i < len(args); i++ {
				converted, err := convert.Convert(args[i], same)
				if err != nil {
					return cty.NilVal, function.NewArgError(i, err)
				}
				args[i] = converted
			}
		}
		values, keys, wanted := args[0].AsValueSlice(), args[1].AsValueSlice(), args[2].AsValueSlice()
		if len(values) != len(keys) {
			return cty.NilVal, function.NewArgErrorf(1, "it has another length than the values")
		}
		var picked []cty.Value
		index := newElementIndex(wanted)
		for i, key := range keys {
			if index.find(key) >= 0 {
				picked = append(picked, values[i])
			}
		}
		if len(picked) == 0 {
			return cty.ListValEmpty(of.ElementType()), nil
		}
		return cty.ListVal(picked), nil
	},
})

// transposeFunc inverts a map of string lists: it maps each string to the sorted keys whose lists contain it.
var transposeFunc = WithReturnType(cty.Map(cty.List(cty.String)), params{
	{Name: "map", Type: cty.Map(cty.List(cty.String))},
}, func(args []cty.Value) (cty.Value, error) {
	turned := map[string][]cty.Value{}
	for it := args[0].ElementIterator(); it.Next(); { // iterates in sorted key order
		key, words := it.Element()
		for inner := words.ElementIterator(); inner.Next(); {
			_, word := inner.Element()
			if word.IsNull() {
				return cty.NilVal, function.NewArgErrorf(0, "a list in it holds null")
			}
			turned[word.AsString()] = append(turned[word.AsString()], key)
		}
	}
	if len(turned) == 0 {
		return cty.MapValEmpty(cty.List(cty.String)), nil
	}
	out := map[string]cty.Value{}
	for word, keys := range turned {
		out[word] = cty.ListVal(keys)
	}
	return cty.MapVal(out), nil
})

// timeCompareFunc returns -1, 0 or 1 if the first time is before, equal to or after the second.
var timeCompareFunc = WithReturnType(cty.Number, StringParams("a", "b"), func(args []cty.Value) (cty.Value, error) {
	var times [2]time.Time
	for i := range times {
		t, err := time.Parse(time.RFC3339, args[i].AsString())
		if err != nil {
			return cty.NilVal, function.NewArgErrorf(i, `it is not a time like "2006-01-02T15:04:05Z"`)
		}
		times[i] = t
	}
	return cty.NumberIntVal(int64(times[0].Compare(times[1]))), nil
})
