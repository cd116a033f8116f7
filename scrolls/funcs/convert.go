package funcs

import (
	"maps"
	"slices"

	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"
	"github.com/zclconf/go-cty/cty/function"
	"github.com/zclconf/go-cty/cty/function/stdlib"
)

// minFastConvertLen is the minimum length of a tuple or object for the fast conversion. Shorter ones are left to cty,
// so that error messages show their original types.
const minFastConvertLen = 100

// Convert is like convert.Convert, but turns a large tuple or object into a collection in linear time where it can. cty
// takes quadratic time, because it compares the type of each element with that of every other.
func Convert(value cty.Value, to cty.Type) (cty.Value, error) {
	return convert.Convert(asCollection(value, to), to)
}

// asCollection returns a long tuple as a list, and a large object as a map, if the value is to become a collection and
// its elements convert to one type. It returns any other value unchanged.
func asCollection(value cty.Value, to cty.Type) cty.Value {
	plain, marks := value.Unmark()
	fromTuple := plain.Type().IsTupleType() && (to.IsListType() || to.IsSetType())
	fromObject := plain.Type().IsObjectType() && to.IsMapType()
	isConvertible := (fromTuple || fromObject) && !plain.IsNull() && plain.IsKnown()
	if !isConvertible || plain.LengthInt() < minFastConvertLen {
		return value
	}
	elements, ok := convertElements(plain.AsValueSlice(), to.ElementType())
	if !ok {
		return value
	}
	if fromTuple {
		return cty.ListVal(elements).WithMarks(marks)
	}
	byKey := make(map[string]cty.Value, len(elements))
	for i, key := range slices.Sorted(maps.Keys(plain.Type().AttributeTypes())) { // AsValueSlice sorts by key
		byKey[key] = elements[i]
	}
	return cty.MapVal(byKey).WithMarks(marks)
}

// convertElements converts all elements to the given type or, if that is dynamic, to the elements' unified type.
func convertElements(elements []cty.Value, to cty.Type) (converted []cty.Value, ok bool) {
	if to.HasDynamicTypes() {
		var types []cty.Type
		for _, element := range elements {
			if !slices.ContainsFunc(types, element.Type().Equals) {
				types = append(types, element.Type())
			}
			if len(types) > minFastConvertLen {
				return nil, false
			}
		}
		if to, _ = convert.UnifyUnsafe(types); to == cty.NilType || to.HasDynamicTypes() {
			return nil, false
		}
	}
	for _, element := range elements {
		element, err := convert.Convert(element, to)
		if err != nil {
			return nil, false // the slow conversion will report the bad element
		}
		converted = append(converted, element)
	}
	return converted, true
}

// WithFastConversion wraps each function that takes a collection, so that Convert replaces HCL's quadratic conversion
// of the arguments. The wrappers declare no parameter types, so editor support uses the unwrapped functions.
func WithFastConversion(all map[string]function.Function) map[string]function.Function {
	takesCollection := func(p function.Parameter) bool { return p.Type.IsCollectionType() }
	for name, fn := range all {
		params, rest := fn.Params(), fn.VarParam()
		if slices.ContainsFunc(params, takesCollection) || (rest != nil && takesCollection(*rest)) {
			all[name] = withConvertedArgs(fn, params, rest)
		}
	}
	return all
}

// withConvertedArgs wraps fn in a function that accepts any arguments, and converts them to fn's parameter types.
func withConvertedArgs(fn function.Function, params []function.Parameter, rest *function.Parameter) function.Function {
	open := func(p function.Parameter) function.Parameter {
		return function.Parameter{Name: p.Name, Type: cty.DynamicPseudoType, AllowNull: true, AllowUnknown: true, AllowDynamicType: true, AllowMarked: true}
	}
	spec := &function.Spec{Type: function.StaticReturnType(cty.DynamicPseudoType)}
	for _, p := range params {
		spec.Params = append(spec.Params, open(p))
	}
	if rest != nil {
		spec.VarParam = new(open(*rest))
	}
	spec.Impl = func(args []cty.Value, _ cty.Type) (cty.Value, error) {
		converted := make([]cty.Value, len(args))
		for i, arg := range args {
			param := rest
			if i < len(params) {
				param = &params[i]
			}
			var err error
			if converted[i], err = Convert(arg, param.Type); err != nil {
				return cty.NilVal, function.NewArgError(i, err)
			}
		}
		return fn.Call(converted)
	}
	return function.New(spec)
}

// toCollection makes tolist, toset or tomap.
func toCollection(to cty.Type) function.Function {
	fn := stdlib.MakeToFunc(to)
	return function.New(&function.Spec{
		Description: fn.Description(), Params: fn.Params(),
		Type: func(args []cty.Value) (cty.Type, error) {
			return fn.ReturnTypeForValues([]cty.Value{asCollection(args[0], to)})
		},
		Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
			return fn.Call([]cty.Value{asCollection(args[0], to)})
		},
	})
}
