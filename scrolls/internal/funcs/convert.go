package funcs

import (
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"
	"github.com/zclconf/go-cty/cty/function"
	"github.com/zclconf/go-cty/cty/function/stdlib"
)

// manyElements is the length from which a tuple or an object takes the fast way. Messages about shorter ones keep their types.
const manyElements = 100

// Convert is convert.Convert in linear time. To turn a tuple or an object into a collection, cty compares the type of each
// element with that of every other.
func Convert(value cty.Value, to cty.Type) (cty.Value, error) {
	return convert.Convert(asCollection(value, to), to)
}

// asCollection returns a long tuple as a list, and a large object as a map, if all elements have one type and the value is to
// become a collection. It returns any other value unchanged.
func asCollection(value cty.Value, to cty.Type) cty.Value {
	plain, marks := value.Unmark()
	fromTuple := plain.Type().IsTupleType() && (to.IsListType() || to.IsSetType())
	fromObject := plain.Type().IsObjectType() && to.IsMapType()
	if !fromTuple && !fromObject || plain.IsNull() || !plain.IsKnown() || plain.LengthInt() < manyElements {
		return value
	}
	elements := plain.AsValueSlice()
	for _, element := range elements {
		if t := element.Type(); t.HasDynamicTypes() || !t.Equals(elements[0].Type()) {
			return value
		}
	}
	if fromObject {
		return cty.MapVal(plain.AsValueMap()).WithMarks(marks)
	}
	return cty.ListVal(elements).WithMarks(marks)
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
