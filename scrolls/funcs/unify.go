package funcs

import (
	"maps"
	"slices"

	"github.com/zclconf/go-cty/cty"
)

// A Unifier prepares the two results of one conditional, and remembers its last large ones. Goroutines may share it.
type Unifier struct{ recent RecentCalls[[2]cty.Value] }

// Prepare returns a and b in a form that cty unifies quickly, to the same result.
func (u *Unifier) Prepare(a, b cty.Value) (cty.Value, cty.Value) {
	if max(memberCount(a.Type()), memberCount(b.Type())) < minFastConvertLen {
		return a, b
	}
	both := u.recent.result([]cty.Value{a, b}, func() (both [2]cty.Value) {
		both[0], both[1] = asCommonCollections(a, b)
		return both
	})
	return both[0], both[1]
}

// withUnifiedArgs returns the body of the named function, with a preparation of the arguments that cty would unify slowly.
func withUnifiedArgs(name string, body Body) Body {
	return func(args []cty.Value) (cty.Value, error) {
		switch {
		case name == "coalesce" && len(args) == 2:
			args[0], args[1] = asCommonCollections(args[0], args[1])
		case name == "setproduct":
			for i, arg := range args {
				args[i] = asCollection(arg, cty.List(cty.DynamicPseudoType))
			}
		}
		return body(args)
	}
}

// asCommonCollections converts two values to the list or map type to which cty would unify them, in linear time. It
// returns them unchanged if both are short, if they keep their shape, or if they have no such type.
func asCommonCollections(a, b cty.Value) (cty.Value, cty.Value) {
	to, ok := commonCollectionType(a.Type(), b.Type())
	if !ok {
		return a, b
	}
	convertedA, errA := Convert(a, to)
	convertedB, errB := Convert(b, to)
	if errA != nil || errB != nil { // cty reports the error, with the original types
		return a, b
	}
	return convertedA, convertedB
}

func commonCollectionType(a, b cty.Type) (cty.Type, bool) {
	if memberCount(a) < memberCount(b) {
		a, b = b, a
	}
	if memberCount(a) < minFastConvertLen || haveOneShape(a, b) {
		return cty.NilType, false
	}
	collectionOf, isSameKind := cty.Map, b.IsObjectType() || b.IsMapType()
	if a.IsTupleType() {
		collectionOf, isSameKind = cty.List, b.IsTupleType() || b.IsListType()
	}
	if !isSameKind {
		return cty.NilType, false
	}
	element, ok := commonType(slices.Concat(memberTypes(a), memberTypes(b)))
	if ok && b.IsCollectionType() { // cty first unifies the members of a alone, and must succeed in that
		own, hasOwn := commonType(memberTypes(a))
		ok = hasOwn && own.Equals(element)
	}
	if !ok {
		return cty.NilType, false
	}
	return collectionOf(element), true
}

// haveOneShape reports whether a and b are tuples of one length, or objects with the same names. cty unifies those member
// by member.
func haveOneShape(a, b cty.Type) bool {
	if a.IsObjectType() && b.IsObjectType() {
		return maps.EqualFunc(a.AttributeTypes(), b.AttributeTypes(), func(_, _ cty.Type) bool { return true })
	}
	return a.IsTupleType() && b.IsTupleType() && a.Length() == b.Length()
}

// memberCount returns the length of a tuple or object type, and 0 for other types.
func memberCount(t cty.Type) int {
	switch {
	case t.IsTupleType():
		return t.Length()
	case t.IsObjectType():
		return len(t.AttributeTypes())
	}
	return 0
}

// memberTypes returns the types in a tuple, object or collection type.
func memberTypes(t cty.Type) []cty.Type {
	switch {
	case t.IsTupleType():
		return t.TupleElementTypes()
	case t.IsObjectType():
		return slices.Collect(maps.Values(t.AttributeTypes()))
	}
	return []cty.Type{t.ElementType()}
}
