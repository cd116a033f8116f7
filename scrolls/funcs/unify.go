package funcs

import (
	"maps"
	"slices"

	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"
)

// A Unifier prepares the two results of one conditional, and remembers its last large ones. Goroutines may share it.
type Unifier struct{ recent RecentCalls[[2]cty.Value] }

// Prepare returns a and b in a form that cty unifies quickly, to the same result.
func (u *Unifier) Prepare(a, b cty.Value) (cty.Value, cty.Value) {
	switch {
	case !needsPreparation(a.Type(), b.Type()):
		return a, b
	case haveOneShape(a.Type(), b.Type()):
		return u.prepareMembers(a, b)
	}
	both := u.recent.result([]cty.Value{a, b}, func() (both [2]cty.Value) {
		both[0], both[1] = asCommonCollections(a, b)
		return both
	})
	return both[0], both[1]
}

// needsPreparation reports whether cty would unify a long tuple or object with a type of another shape, at any depth.
func needsPreparation(a, b cty.Type) bool {
	switch {
	case !haveOneShape(a, b):
		return max(memberCount(a), memberCount(b)) >= minFastConvertLen
	case a.IsTupleType():
		return !slices.EqualFunc(a.TupleElementTypes(), b.TupleElementTypes(), needNoPreparation)
	}
	return !maps.EqualFunc(a.AttributeTypes(), b.AttributeTypes(), needNoPreparation)
}

func needNoPreparation(a, b cty.Type) bool { return !needsPreparation(a, b) }

// prepareMembers prepares each pair of members of two values that have one shape.
func (u *Unifier) prepareMembers(a, b cty.Value) (cty.Value, cty.Value) {
	membersA, okA := membersOf(a)
	membersB, okB := membersOf(b)
	if !okA || !okB {
		return a, b
	}
	for i := range membersA {
		membersA[i], membersB[i] = u.Prepare(membersA[i], membersB[i])
	}
	preparedA, preparedB := withMembers(a, membersA), withMembers(b, membersB)
	common, _ := convert.UnifyUnsafe([]cty.Type{preparedA.Type(), preparedB.Type()})
	if !haveOneShape(common, a.Type()) { // HCL reports the error, with the original types
		return a, b
	}
	return preparedA, preparedB
}

// membersOf returns the members of a tuple, or those of an object by name. ok is false for a null or unknown value. It is also
// false if a member is a marked null: cty drops that mark when it converts the object, which it may not do to a prepared one.
func membersOf(value cty.Value) (members []cty.Value, ok bool) {
	if value, _ = value.Unmark(); value.IsNull() || !value.IsKnown() {
		return nil, false
	}
	members = value.AsValueSlice()
	return members, !slices.ContainsFunc(members, func(member cty.Value) bool { return member.IsMarked() && member.IsNull() })
}

// withMembers returns a tuple or object like model, with other members in the order of membersOf.
func withMembers(model cty.Value, members []cty.Value) cty.Value {
	if model.Type().IsTupleType() {
		return cty.TupleVal(members).WithSameMarks(model)
	}
	return cty.ObjectVal(byName(model.Type(), members)).WithSameMarks(model)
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
