package vartext

import (
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"golem/internal/pattern"
)

const (
	oursMark   = "<<<<<<< ours\n"
	middleMark = "=======\n"
	theirsMark = ">>>>>>> theirs\n"
)

var markedConflict = pattern.Of(`(?ms)^` + oursMark + `.*?^` + theirsMark)

// ParseBase is like Parse, but leaves out the variables that have a conflict. If two branches have several common
// ancestors, git merges those first, and passes the result as the base.
func ParseBase(name string, src []byte) (*Text, error) {
	if t, err := Parse(name, src); err == nil {
		return t, nil
	}
	src = markedConflict().ReplaceAll(src, nil)
	if members, ok := strings.CutSuffix(string(src), ",\n}\n"); ok { // JSON has lost its last member
		src = []byte(members + "\n}\n")
	}
	return Parse(name, src)
}

// Merge returns ours with the changes from base to theirs, and the names of the variables that both have changed differently.
// ours and theirs must be in the same language. Comments never conflict: if both sides have changed one, both versions stay.
func Merge(base, ours, theirs *Text) (merged *Text, conflicts []string) {
	merged = &Text{IsJSON: ours.IsJSON}
	var orphans string // the comments that one side has changed above a variable that is gone
	for _, name := range mergeOrder(ours, theirs) {
		b, o, t := base.find(name), ours.find(name), theirs.find(name)
		v := mergeVariable(b, o, t)
		if v.rival != nil {
			conflicts = append(conflicts, name)
		} else if v.literal == "" {
			orphans += endLine(v.above) + endLine(strings.TrimSpace(v.beside))
			continue
		}
		if base.end != "" && ours.index(name) < 0 && merged.hasAbove(base.end) { // both sides have added a variable after that comment
			v.above = strings.TrimPrefix(v.above, base.end)
		}
		v.above, orphans = orphans+v.above, ""
		merged.variables = append(merged.variables, v)
	}
	merged.end = orphans + mergeComment(base.end, ours.end, theirs.end)
	return merged, conflicts
}

func (t *Text) hasAbove(comment string) bool {
	return slices.ContainsFunc(t.variables, func(v variable) bool { return strings.HasPrefix(v.above, comment) })
}

// mergeOrder returns the names of both sides in our order. A variable that only they have goes before its successor in their file.
func mergeOrder(ours, theirs *Text) (names []string) {
	for _, v := range ours.variables {
		names = append(names, v.name)
	}
	next := len(names)
	for _, v := range slices.Backward(theirs.variables) {
		if at := slices.Index(names, v.name); at >= 0 {
			next = at
		} else {
			names = slices.Insert(names, next, v.name)
		}
	}
	return names
}

// mergeVariable merges one variable. Each of its versions may be absent, and so may the result.
func mergeVariable(base, ours, theirs variable) variable {
	v := ours
	v.above = mergeComment(base.above, ours.above, theirs.above)
	hasSameValue := ours.value != cty.NilVal && ours.value.RawEquals(theirs.value)
	switch {
	case ours.literal == base.literal:
		v.head, v.literal = theirs.head, theirs.literal
	case theirs.literal != base.literal && theirs.literal != ours.literal && !hasSameValue:
		v.rival = &theirs
		return v
	}
	v.beside = mergeComment(base.beside, ours.beside, theirs.beside)
	return v
}

func mergeComment(base, ours, theirs string) string {
	switch {
	case ours == base:
		return theirs
	case theirs == base, theirs == ours:
		return ours
	case strings.HasPrefix(ours, base) && strings.HasPrefix(theirs, base) && strings.HasSuffix(base, "\n"): // both have added lines
		return ours + theirs[len(base):]
	}
	return ours + theirs
}
