package funcs

import (
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/gocty"
)

// A shortcut computes a function's result from a part of a collection. ok is false if the function itself must answer.
// The arguments are known, and have the types of the function's parameters.
type shortcut func(args []cty.Value) (result cty.Value, ok bool, err error)

// newShortcuts returns the shortcuts by their functions' names. Other functions need none, since their result is as
// large as their arguments, or is the same in each round of a loop.
func newShortcuts() map[string]shortcut {
	s := &searcher{}
	return map[string]shortcut{
		"lookup": always(lookup), "length": lengthShortcut, "element": elementShortcut, "slice": sliceShortcut,
		"contains": s.contains, "index": s.index,
	}
}

func always(body Body) shortcut {
	return func(args []cty.Value) (cty.Value, bool, error) {
		result, err := body(args)
		return result, true, err
	}
}

func isSequence(t cty.Type) bool { return t.IsListType() || t.IsTupleType() }

// lengthShortcut leaves sets to the function: their length depends on whether all elements are known.
func lengthShortcut(args []cty.Value) (cty.Value, bool, error) {
	collection, marks := args[0].Unmark()
	if !collection.CanIterateElements() || collection.Type().IsSetType() {
		return cty.NilVal, false, nil
	}
	return cty.NumberIntVal(int64(collection.LengthInt())).WithMarks(marks), true, nil
}

func elementShortcut(args []cty.Value) (cty.Value, bool, error) {
	list, marks := args[0].Unmark()
	var at int
	if !isSequence(list.Type()) || list.LengthInt() == 0 || gocty.FromCtyValue(args[1], &at) != nil {
		return cty.NilVal, false, nil
	}
	n := list.LengthInt()
	return elementAt(list, (at%n+n)%n).WithMarks(marks), true, nil
}

func elementAt(list cty.Value, at int) cty.Value { return list.Index(cty.NumberIntVal(int64(at))) }

func sliceShortcut(args []cty.Value) (cty.Value, bool, error) {
	list, marks := args[0].Unmark()
	var from, to int
	if !isSequence(list.Type()) || gocty.FromCtyValue(args[1], &from) != nil || gocty.FromCtyValue(args[2], &to) != nil {
		return cty.NilVal, false, nil
	}
	isShortPart := 0 <= from && from < to && to <= list.LengthInt() && to-from < minLargeSize
	if !isShortPart {
		return cty.NilVal, false, nil
	}
	var part []cty.Value
	for at := from; at < to; at++ {
		part = append(part, elementAt(list, at))
	}
	if list.Type().IsTupleType() {
		return cty.TupleVal(part).WithMarks(marks), true, nil
	}
	return cty.ListVal(part).WithMarks(marks), true, nil
}

// A searcher finds values in large lists, through an index for each list.
type searcher struct{ recent RecentCalls[*indexedList] }

// An indexedList has a wholly known list's index, and the marks of the list and all its elements.
type indexedList struct {
	elementIndex
	marks cty.ValueMarks
}

func (s *searcher) contains(args []cty.Value) (cty.Value, bool, error) {
	at, marks, ok := s.search(args[0], args[1])
	return cty.BoolVal(at >= 0).WithMarks(marks...), ok, nil
}

func (s *searcher) index(args []cty.Value) (cty.Value, bool, error) {
	if !isSequence(args[0].Type()) {
		return cty.NilVal, false, nil
	}
	at, marks, ok := s.search(args[0], args[1])
	if at < 0 {
		return cty.NilVal, ok, errNotInList
	}
	return cty.NumberIntVal(int64(at)).WithMarks(marks...), ok, nil
}

// search returns the first position of wanted in list, or -1, and all marks in both. ok is false unless list is a large
// list, tuple or set, and both are wholly known.
func (s *searcher) search(list, wanted cty.Value) (at int, marks []cty.ValueMarks, ok bool) {
	isSearchable := isSequence(list.Type()) || list.Type().IsSetType()
	if !isSearchable || !IsLarge(list) {
		return -1, nil, false
	}
	wanted, ownMarks := wanted.UnmarkDeep()
	indexed := s.recent.result([]cty.Value{list}, func() *indexedList { return indexList(list) })
	if indexed == nil || wanted.IsNull() || !wanted.IsWhollyKnown() {
		return -1, nil, false
	}
	return indexed.find(wanted), []cty.ValueMarks{indexed.marks, ownMarks}, true
}

// indexList returns nil if the list has unknown parts.
func indexList(list cty.Value) *indexedList {
	list, marks := list.UnmarkDeep()
	if !list.IsWhollyKnown() {
		return nil
	}
	return &indexedList{newElementIndex(list.AsValueSlice()), marks}
}
