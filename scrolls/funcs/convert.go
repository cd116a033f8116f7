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
	return cty.MapVal(byName(plain.Type(), elements)).WithMarks(marks)
}

// byName gives values the names of an object type's attributes. The values are in the order of AsValueSlice, which sorts by name.
func byName(object cty.Type, values []cty.Value) map[string]cty.Value {
	named := make(map[string]cty.Value, len(values))
	for i, name := range slices.Sorted(maps.Keys(object.AttributeTypes())) {
		named[name] = values[i]
	}
	return named
}

// convertElements converts all elements to the given type or, if that is dynamic, to the elements' unified type.
func convertElements(elements []cty.Value, to cty.Type) (converted []cty.Value, ok bool) {
	if to.HasDynamicTypes() {
		if to, ok = commonType(typesOf(elements)); !ok {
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

func typesOf(values []cty.Value) []cty.Type {
	types := make([]cty.Type, len(values))
	for i, value := range values {
		types[i] = value.Type()
	}
	return types
}

// commonType unifies types of which only a few differ. ok is false if they have no definite common type.
func commonType(all []cty.Type) (common cty.Type, ok bool) {
	var distinct []cty.Type
	for _, t := range all {
		if !slices.ContainsFunc(distinct, t.Equals) {
			distinct = append(distinct, t)
		}
		if len(distinct) > minFastConvertLen {
			return cty.NilType, false
		}
	}
	common, _ = convert.UnifyUnsafe(distinct)
	return common, common != cty.NilType && !common.HasDynamicTypes()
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
