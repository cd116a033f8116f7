package edit

import (
	"bytes"
	"fmt"
	"regexp"

	"golem/scrolls"
)

// isBetween reports whether both the "after" and "before" patterns are set. The line must then lie between the first match
// of "after" and the next match of "before". Identical lines elsewhere are ignored.
func (p placement) isBetween() bool { return p.hasBefore && p.hasAfter }

// RangeStart returns a line's "after" pattern, and reports whether the line is confined to a range that begins there.
func RangeStart(a scrolls.Attrs) (pattern string, isConfined bool) {
	p := placementOf(a)
	return p.after, p.isBetween()
}

// soleAnchor returns the name and value of the "before" or "after" argument if exactly one is set, and else empty strings.
func (p placement) soleAnchor() (attr, pattern string) {
	switch {
	case p.hasBefore == p.hasAfter:
		return "", ""
	case p.hasBefore:
		return "before", p.before
	}
	return "after", p.after
}

// spanOf returns the byte range between the lines that the "after" and "before" patterns match. It returns the whole text
// if either pattern is unset, or if "after" matches no line.
func spanOf(p placement, content []byte) (from, to int) {
	if !p.isBetween() {
		return 0, len(content)
	}
	first := matchingPattern(p.after, content)
	if len(first) == 0 {
		return 0, len(content)
	}
	from = first[0].end
	for _, r := range matchingPattern(p.before, content) {
		if r.start >= from {
			return from, r.start
		}
	}
	return from, len(content)
}

// matchingPattern compiles a regular expression, and returns the lines that it matches.
func matchingPattern(pattern string, content []byte) []numberedRow {
	re, err := regexp.Compile(pattern)
	if err != nil {
		return nil // checked when loaded
	}
	return matching(content, re)
}

// endOfSpan returns the offset after the last non-blank line in content[from:to], where a new line is inserted.
func endOfSpan(content []byte, from, to int) int {
	at := from
	for _, r := range rows(content[from:to]) {
		if len(bytes.TrimSpace(content[from+r.start:from+r.stop])) > 0 {
			at = from + r.end
		}
	}
	return at
}

// shifted converts offsets and line numbers in content[from:] to offsets and line numbers in content.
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

// Misplaced returns a remark for the plan if the declared line exists, but precedes all lines that `after` matches.
func Misplaced(a scrolls.Attrs, content []byte) string {
	args := lineArgumentsOf(a)
	if !args.hasAfter || args.isBetween() {
		return ""
	}
	all, equal := matchingPattern(args.after, content), equalRows(content, []byte(args.line))
	if len(all) == 0 || len(equal) == 0 || equal[len(equal)-1].start >= all[0].end {
		return ""
	}
	return fmt.Sprintf("note: it stands in line %d, not behind the line that after matches; with before, too, it has to be between the two", equal[0].n+1)
}
