package lists

import (
	"slices"
	"testing"
)

func TestOnlyUnionSortsAndNoOperationChangesItsArguments(t *testing.T) {
	names, others := []string{"c", "a", "b"}, []string{"d", "a", "d"}
	for name, c := range map[string]struct{ got, want []string }{
		"Union":         {Union(names, others), []string{"a", "b", "c", "d"}},
		"Without":       {Without(names, others), []string{"c", "b"}},
		"AppendMissing": {AppendMissing(names, others), []string{"c", "a", "b", "d"}},
		"the arguments": {slices.Concat(names, others), []string{"c", "a", "b", "d", "a", "d"}},
	} {
		if !slices.Equal(c.got, c.want) {
			t.Errorf("%s: got %q, want %q", name, c.got, c.want)
		}
	}
}

// The journal's JSON would otherwise change from null to [].
func TestTheUnionOfEmptyListsIsNil(t *testing.T) {
	if got := Union(nil, []string{}); got != nil {
		t.Errorf("got %#v", got)
	}
}
