package funcs

import (
	"strconv"

	"github.com/zclconf/go-cty/cty"
)

// An elementIndex finds a value among many unmarked ones, without a comparison with each.
type elementIndex struct {
	elements  []cty.Value
	positions map[string][]int // by the key of appendRoughKey
}

func newElementIndex(elements []cty.Value) elementIndex {
	index := elementIndex{elements, make(map[string][]int, len(elements))}
	for at, element := range elements {
		key := string(appendRoughKey(nil, element))
		index.positions[key] = append(index.positions[key], at)
	}
	return index
}

// find returns the position of the first element that is known to equal wanted, or -1.
func (x elementIndex) find(wanted cty.Value) int {
	for _, at := range x.positions[string(appendRoughKey(nil, wanted))] {
		if equal := x.elements[at].Equals(wanted); equal.IsKnown() && equal.True() {
			return at
		}
	}
	return -1
}

// appendRoughKey appends a text that is the same for equal values, and differs for most others. cty's own hash tells 0
// from -0, which are equal.
func appendRoughKey(key []byte, value cty.Value) []byte {
	switch {
	case !value.IsKnown() || value.IsNull():
	case value.Type() == cty.String:
		key = append(key, value.AsString()...)
	case value.Type() == cty.Number:
		whole, _ := value.AsBigFloat().Int64()
		key = strconv.AppendInt(key, whole, 10)
	case value.CanIterateElements():
		for _, element := range value.Elements() {
			key = append(appendRoughKey(key, element), 0)
		}
	}
	return key
}
