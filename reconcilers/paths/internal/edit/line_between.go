package edit

import (
	"bytes"
	"fmt"
	"regexp"

	"golem/scrolls"
)

// isBetween reports whether a line has a place between two others: after one that `after` matches, and before the next
// that `before` matches. Only there it counts, and an equal line elsewhere does not.
func isBetween(a scrolls.Attrs) bool {
	_, before := a["before"]
	_, after := a["after"]
	return before && after
}

// spanOf returns the part of a text that a line's place is about: whole lines. It is the whole text for a line that is
// not between two others, or if no line matches `after`.
func spanOf(a scrolls.Attrs, content []byte) (from, to int) {
	if !isBetween(a) {
		return 0, len(content)
	}
	first := matchingAttr(a, "after", content)
	if len(first) == 0 {
		return 0, len(content)
	}
	from = first[0].end
	for _, r := range matchingAttr(a, "before", content) {
		if r.start >= from {
			return from, r.start
		}
	}
	return from, len(content)
}

// matchingAttr returns the lines that the regular expression in an attribute matches.
func matchingAttr(a scrolls.Attrs, attr string, content []byte) []numberedRow {
	text, _ := a[attr].(string)
	re, err := regexp.Compile(text)
	if err != nil {
		return nil // checked when loaded
	}
	return matching(content, re)
}

// endOfSpan returns where a new line of a span goes: after the last line in it that is not blank.
func endOfSpan(content []byte, from, to int) int {
	at := from
	for _, r := range rows(content[from:to]) {
		if len(bytes.TrimSpace(content[from+r.start:from+r.stop])) > 0 {
			at = from + r.end
		}
	}
	return at
}

// shifted returns lines of a part of a text as lines of the text.
func shifted(all []numberedRow, content []byte, from int) []numberedRow {
	if from == 0 {
		return all
	}
	above := rowNumber(content, from)
	for i := range all {
		r := &all[i]
		r.start, r.stop, r.end, r.n = r.start+from, r.stop+from, r.end+from, r.n+above
	}
	return all
}

// Misplaced returns a note if a line that is there already stands in front of all lines that `after` matches.
func Misplaced(a scrolls.Attrs, content []byte) string {
	if _, after := a["after"]; !after || isBetween(a) {
		return ""
	}
	text, _ := a["line"].(string)
	all, equal := matchingAttr(a, "after", content), equalRows(content, []byte(text))
	if len(all) == 0 || len(equal) == 0 || equal[len(equal)-1].start >= all[0].end {
		return ""
	}
	return fmt.Sprintf("note: it stands in line %d, not behind the line that after matches; with before, too, it has to be between the two", equal[0].n+1)
}
