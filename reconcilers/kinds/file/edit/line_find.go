package edit

import (
	"bytes"
	"regexp"
	"regexp/syntax"
	"slices"
)

// matching returns the lines that re matches, each without its line ending. For speed, it skips lines that lack a
// literal which every match must contain.
func matching(content []byte, re *regexp.Regexp) []numberedRow {
	var all []numberedRow
	if word := wordIn(re); word != "" {
		for r := range numberedWith(content, []byte(word)) {
			if re.Match(content[r.start:r.stop]) {
				all = append(all, r)
			}
		}
		return all
	}
	for n, r := range rows(content) {
		if re.Match(content[r.start:r.stop]) {
			all = append(all, numberedRow{r, n})
		}
	}
	return all
}

// equalRows returns the lines that equal a text, which is not empty.
func equalRows(content, text []byte) []numberedRow {
	differs := func(r numberedRow) bool { return !bytes.Equal(content[r.start:r.stop], text) }
	return slices.DeleteFunc(slices.Collect(numberedWith(content, text)), differs)
}

// numberedWith returns the lines that hold a word, with their numbers.
func numberedWith(content, word []byte) func(yield func(numberedRow) bool) {
	return func(yield func(numberedRow) bool) {
		n, from := 0, 0
		for from < len(content) {
			at := bytes.Index(content[from:], word)
			if at < 0 {
				return
			}
			r := rowAround(content, from, from+at)
			n += bytes.Count(content[from:r.start], []byte("\n"))
			if !yield(numberedRow{r, n}) {
				return
			}
			from, n = r.end, n+1
		}
	}
}

// wordIn returns the longest literal that every match of re must contain, or "" if it finds none.
func wordIn(re *regexp.Regexp) string {
	parsed, err := syntax.Parse(re.String(), syntax.Perl)
	if err != nil {
		return ""
	}
	return neededWord(parsed)
}

func neededWord(re *syntax.Regexp) string {
	switch re.Op {
	case syntax.OpLiteral:
		if re.Flags&syntax.FoldCase == 0 {
			return string(re.Rune)
		}
	case syntax.OpCapture, syntax.OpPlus:
		return neededWord(re.Sub[0])
	case syntax.OpRepeat:
		if re.Min > 0 {
			return neededWord(re.Sub[0])
		}
	case syntax.OpConcat:
		longest := ""
		for _, part := range re.Sub {
			if word := neededWord(part); len(word) > len(longest) {
				longest = word
			}
		}
		return longest
	}
	return ""
}
