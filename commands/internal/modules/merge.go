package modules

import (
	"fmt"
	"slices"
	"strings"

	"github.com/aymanbagabas/go-udiff"
)

// A Conflict is a place that both the user and golem have changed.
type Conflict struct {
	File string `json:"file"` // relative to the copy
	Line int    `json:"line"` // in the user's file; 0 for the whole file
	// Reason says what is in the way.
	Reason string `json:"reason"`
	// Yours and Golems are the two changes of the original text, each line after a "-" or a "+".
	Yours  string `json:"yours"`
	Golems string `json:"golems"`
}

// merge makes the user's and golem's changes of a text, line by line. As in git, changes of neighbouring lines conflict.
func merge(name, base, yours, golems string) (string, []Conflict, error) {
	yourEdits, golemsEdits := lineEdits(base, yours), lineEdits(base, golems)
	var conflicts []Conflict
	var head string // lines that the user put above the text stay above golem's
	shift := 0      // from an offset in base to the same place in yours
	for _, own := range yourEdits {
		touched := slices.DeleteFunc(slices.Clone(golemsEdits), func(other udiff.Edit) bool { return !collide(own, other, len(base)) })
		if len(touched) > 0 {
			conflicts = append(conflicts, Conflict{
				File: name, Line: 1 + strings.Count(yours[:own.Start+shift], "\n"), Reason: "you and golem changed the same place",
				Yours: showEdits(base, own), Golems: showEdits(base, touched...),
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

// collide reports whether an edit of the user's and one of golem's touch each other, in a text of this size. Lines that the user
// added above or below the whole text have a clear place, unless they repeat golem's.
func collide(own, other udiff.Edit, size int) bool {
	if own == other || own.End < other.Start || other.End < own.Start {
		return false
	}
	isOutside := own.End == 0 || own.Start == size
	return !isOutside || (other.Start == other.End && strings.Contains(own.New, other.New))
}

// lineEdits returns the edits from one text to another. udiff gives up after a hundred changed lines, and replaces the rest as a
// whole; so each edit is compared once more.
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

func showEdits(base string, edits ...udiff.Edit) string {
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
