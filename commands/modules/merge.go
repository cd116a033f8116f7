package modules

import (
	"fmt"
	"slices"
	"strings"

	"github.com/aymanbagabas/go-udiff"
)

// A Conflict is a place in a module's copy that both the user and golem's new version of the module have changed.
type Conflict struct {
	File string `json:"file"` // relative to the copy
	Line int    `json:"line"` // line number in the user's file; 0 if the whole file conflicts
	// Reason describes the conflict.
	Reason string `json:"reason"`
	// Yours and Golems are the user's and golem's changes to the original text, as diff lines.
	Yours  string `json:"yours"`
	Golems string `json:"golems"`
}

// merge does a three-way merge of the user's and golem's changes. Adjacent edits usually conflict; see editsConflict.
func merge(name, base, yours, golems string) (string, []Conflict, error) {
	yourEdits, golemsEdits := lineEdits(base, yours), lineEdits(base, golems)
	var conflicts []Conflict
	var head string // lines that the user added at the top stay first
	shift := 0      // added to an offset in the base text, gives the offset in the user's text
	for _, own := range yourEdits {
		touched := slices.DeleteFunc(slices.Clone(golemsEdits), func(other udiff.Edit) bool { return !editsConflict(own, other, len(base)) })
		if len(touched) > 0 {
			conflicts = append(conflicts, Conflict{
				File: name, Line: 1 + strings.Count(yours[:own.Start+shift], "\n"), Reason: "you and golem changed the same place",
				Yours: formatEdits(base, own), Golems: formatEdits(base, touched...),
			})
		}
		shift += len(own.New) - (own.End - own.Start)
	}
	if len(conflicts) > 0 {
		return "", conflicts, nil
	}
	if len(yourEdits) > 0 && yourEdits[0].End == 0 && !slices.Contains(golemsEdits, yourEdits[0]) {
		head, yourEdits = yourEdits[0].New, yourEdits[1:]
	}
	edits, ok := udiff.Merge(golemsEdits, yourEdits)
	if !ok {
		return "", nil, fmt.Errorf("merge %s: the changes overlap", name)
	}
	text, err := udiff.Apply(base, edits)
	if err != nil {
		return "", nil, fmt.Errorf("merge %s: %w", name, err)
	}
	return head + text, nil, nil
}

// editsConflict reports whether the user's edit overlaps or touches golem's, in a text of the given size. Lines that
// the user added at the very start or end conflict only if they duplicate lines that golem adds there.
func editsConflict(own, other udiff.Edit, size int) bool {
	if own == other || own.End < other.Start || other.End < own.Start {
		return false
	}
	isOutside := own.End == 0 || own.Start == size
	return !isOutside || (other.Start == other.End && strings.Contains(own.New, other.New))
}

// lineEdits returns the line-based edits from the first text to the second. After 100 changed lines, udiff puts all
// remaining differences into one large edit, so each edit is diffed again recursively.
func lineEdits(before, after string) []udiff.Edit {
	var all []udiff.Edit
	for _, e := range udiff.Lines(before, after) {
		if e.End-e.Start == len(before) && e.New == after {
			return []udiff.Edit{e}
		}
		for _, inner := range lineEdits(before[e.Start:e.End], e.New) {
			all = append(all, udiff.Edit{Start: e.Start + inner.Start, End: e.Start + inner.End, New: inner.New})
		}
	}
	return all
}

func formatEdits(base string, edits ...udiff.Edit) string {
	var b strings.Builder
	write := func(mark, text string) {
		for line := range strings.Lines(text) {
			b.WriteString(mark + strings.TrimSuffix(line, "\n") + "\n")
		}
	}
	for _, e := range edits {
		write("-", base[e.Start:e.End])
		write("+", e.New)
	}
	return b.String()
}
