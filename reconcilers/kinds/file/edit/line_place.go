package edit

import (
	"bytes"
	"fmt"
	"hash/fnv"
	"iter"
	"regexp"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"golem/reconcilers/kinds/file/formats"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// A row is the position of one line: its content is text[start:stop], and its line ending text[stop:end]. The first row
// excludes a byte order mark.
type row struct{ start, stop, end int }

// rows returns the lines of a text, numbered from 0.
func rows(content []byte) iter.Seq2[int, row] {
	return func(yield func(int, row) bool) {
		from := 0
		if bytes.HasPrefix(content, bom) {
			from = len(bom)
		}
		for n := 0; from < len(content); n++ {
			r := rowAround(content, from, from)
			if !yield(n, r) {
				return
			}
			from = r.end
		}
	}
}

// rowAround returns the line that contains content[at]. It looks for the line's start no further back than content[from].
func rowAround(content []byte, from, at int) row {
	r := row{start: from + bytes.LastIndexByte(content[from:at], '\n') + 1, stop: len(content), end: len(content)}
	if r.start == 0 && bytes.HasPrefix(content, bom) {
		r.start = len(bom)
	}
	if i := bytes.IndexByte(content[at:], '\n'); i >= 0 {
		r.stop, r.end = at+i, at+i+1
	}
	if r.stop > r.start && content[r.stop-1] == '\r' {
		r.stop--
	}
	return r
}

// rowsWith returns the lines that contain either of the two words, in order. For speed, it searches for the words instead
// of splitting all lines.
func rowsWith(content, word, other []byte) iter.Seq[row] {
	next := func(word []byte, from int) int {
		if i := bytes.Index(content[from:], word); i >= 0 {
			return from + i
		}
		return len(content)
	}
	return func(yield func(row) bool) {
		from, a, b := 0, next(word, 0), next(other, 0)
		for at := min(a, b); at < len(content); at = min(a, b) {
			r := rowAround(content, from, at)
			if !yield(r) {
				return
			}
			if from = r.end; a < from {
				a = next(word, from)
			}
			if b < from {
				b = next(other, from)
			}
		}
	}
}

// rowNumber returns the number, from 0, of the line that begins at an offset.
func rowNumber(content []byte, at int) int { return bytes.Count(content[:at], []byte("\n")) }

// countRows counts the lines of a text.
func countRows(content []byte) int {
	content = bytes.TrimPrefix(content, bom)
	n := bytes.Count(content, []byte("\n"))
	if len(content) > 0 && content[len(content)-1] != '\n' {
		n++
	}
	return n
}

// A numberedRow is a row with its zero-based line number.
type numberedRow struct {
	row
	n int
}

// rowHash returns a hash of a line's content.
func rowHash(text []byte) string {
	h := fnv.New64a()
	_, _ = h.Write(text) // never fails (hash.Hash)
	return fmt.Sprintf("%016x", h.Sum64())
}

// headHashes returns the hash of content[:n] for each offset n, or "" if n is out of range. The offsets must be sorted.
// tailHashes does the same for content[n:].
func headHashes(content []byte, at []int) []string {
	h, last := fnv.New64a(), 0
	names := make([]string, len(at))
	for i, end := range at {
		if end < 0 || end > len(content) {
			continue
		}
		_, _ = h.Write(content[last:end])
		last, names[i] = end, fmt.Sprintf("%016x", h.Sum64())
	}
	return names
}

func tailHashes(content []byte, at []int) []string {
	sum, last := uint64(14695981039346656037), len(content) // FNV-1a, from the end
	names := make([]string, len(at))
	for i, start := range slices.Backward(at) {
		if start < 0 || start > len(content) {
			continue
		}
		for ; last > start; last-- {
			sum = (sum ^ uint64(content[last-1])) * 1099511628211
		}
		names[i] = fmt.Sprintf("%016x", sum)
	}
	return names
}

// rowAbove returns a hash of the line above the given offset, which must be the start of a line. rowBelow hashes the line
// that starts there. Both return "-" if there is no such line.
func rowAbove(content []byte, at int) string {
	if startsText(content, at) {
		return "-"
	}
	line := bytes.TrimSuffix(content[:at], []byte("\n"))
	line = bytes.TrimPrefix(line[bytes.LastIndexByte(line, '\n')+1:], bom)
	return rowHash(bytes.TrimSuffix(line, []byte("\r")))
}

func rowBelow(content []byte, at int) string {
	if at >= len(content) {
		return "-"
	}
	line, _, _ := bytes.Cut(content[at:], []byte("\n"))
	return rowHash(bytes.TrimSuffix(line, []byte("\r")))
}

// insertionPoint returns the offset for new lines. The hint is their previous position in bytes from the end, or -1.
// It is used if the "before" and "after" patterns allow it. Otherwise the lines are placed below the last match of
// "after", above the first match of "before", or at the end.
func insertionPoint(p placement, content []byte, hint int) (int, error) {
	previous := -1
	if hint >= 0 && hint <= len(content) {
		previous = len(content) - hint
		if rest := content[previous:]; previous > 0 && bytes.HasPrefix(bytes.TrimPrefix(rest, []byte("\r")), []byte("\n")) && !startsLine(content, previous) {
			previous += bytes.IndexByte(rest, '\n') + 1
		}
		if previous < len(content) && !startsLine(content, previous) {
			previous = -1
		}
	}
	if p.isBetween() && len(matchingPattern(p.after, content)) > 0 {
		from, to := spanOf(p, content)
		if previous >= from && previous <= to {
			return previous, nil
		}
		return endOfSpan(content, from, to), nil
	}
	if attr, pattern := p.soleAnchor(); attr != "" {
		re, err := regexp.Compile(pattern)
		if err != nil {
			return 0, fmt.Errorf("%s: %w", attr, err) // checked when loaded
		}
		all := matching(content, re)
		switch {
		case len(all) == 0:
		case attr == "before" && previous >= 0 && previous <= all[0].start, attr == "after" && previous >= all[len(all)-1].end:
			return previous, nil
		case attr == "before":
			return all[0].start, nil
		default:
			return all[len(all)-1].end, nil
		}
	}
	if previous >= 0 {
		return previous, nil
	}
	return len(content), nil
}

// Unplaced returns a remark for the plan if no line matches `before` or `after`.
func Unplaced(a scrolls.Attrs, content []byte) string {
	for _, attr := range []string{"before", "after"} {
		text, ok := a[attr].(string)
		if !ok {
			continue
		}
		if re, err := regexp.Compile(text); err == nil && len(matching(content, re)) == 0 {
			return "note: no line matches " + attr + ", so it goes to the end"
		}
	}
	return ""
}

// insert inserts whole lines at an offset. They get the same line ending, LF or CRLF, as the lines around them.
func insert(content []byte, at int, lines ...[]byte) ([]byte, lineInverse) {
	end := ending(content, at)
	inv := lineInverse{Added: true}
	var out bytes.Buffer
	size := 2 * len(end)
	for _, line := range lines {
		size += len(line) + len(end)
	}
	out.Grow(len(content) + size)
	out.Write(content[:at])
	if !startsLine(content, at) {
		inv.Sep, inv.CR = end, bytes.HasSuffix(content[:at], []byte("\r"))
		out.WriteString(end)
	}
	inv.Prev = lineBefore(out.Bytes(), out.Len())
	if inv.Sep != "" {
		inv.Up = lineBefore(content, lastLine(content))
	}
	for _, line := range lines {
		out.Write(line)
		out.WriteString(end)
	}
	out.Write(content[at:])
	return out.Bytes(), inv
}

// cut undoes insert: it removes content[start:end], and any line ending that insert added to the last line.
func (inv lineInverse) cut(content []byte, start, end int) []byte {
	before := content[:start]
	if end == len(content) && inv.Sep != "" && inv.followsSameLine(content, start) {
		before = trimSep(before, inv)
	}
	if end == len(content) {
		return slices.Clip(before)
	}
	return slices.Concat(before, content[end:])
}

// followsSameLine reports whether the line above the given offset is still the one below which golem inserted its text,
// even if that line was edited.
func (inv lineInverse) followsSameLine(content []byte, start int) bool {
	return lineBefore(content, start) == inv.Prev || (inv.Up != "" && lineBefore(content, lastLine(content[:start])) == inv.Up)
}

// lastLine returns where the last line of a text begins.
func lastLine(text []byte) int {
	return bytes.LastIndexByte(bytes.TrimSuffix(text, []byte("\n")), '\n') + 1
}

// withEnding converts all line endings of a text to the given one, like "\r\n". An unterminated last line stays so.
func withEnding(text []byte, end string) []byte {
	var out []byte
	for _, line := range bytes.SplitAfter(text, []byte("\n")) {
		says, ended := bytes.CutSuffix(line, []byte("\n"))
		if !ended {
			out = append(out, line...)
			continue
		}
		out = append(append(out, bytes.TrimSuffix(says, []byte("\r"))...), end...)
	}
	return out
}

// rowError makes an error about line n of the text, counted from 0, and an attribute of the glyph.
func rowError(attr, summary string, n int, format string, args ...any) error {
	return &port.AttrError{Attr: attr, Summary: summary, Err: &formats.PlaceError{Line: n + 1, Column: 1, Why: fmt.Sprintf(format, args...)}}
}

// checkRegexps checks that attributes are regular expressions.
func checkRegexps(a scrolls.Attrs, attrs ...string) []scrolls.Problem {
	var problems port.Problems
	for _, attr := range attrs {
		text, ok := a[attr].(string)
		if !ok {
			continue
		}
		if _, err := regexp.Compile(text); err != nil {
			problems.Add(attr, "Not a regular expression", port.Sentence(err)+" In a string of HCL a backslash is written twice: \"\\\\s\".")
		} else if text == "" {
			problems.Add(attr, "Regular expression is empty", "An empty one matches every line. Leave it out, or write what the line looks like.")
		}
	}
	return problems
}

var (
	beforeAttr = scrolls.Attr{
		Name: "before", Type: cty.String,
		Doc: "A regular expression. A new block is added before the first line that matches, or at the end if none does.",
	}
	afterAttr = scrolls.Attr{
		Name: "after", Type: cty.String,
		Doc: "A regular expression. A new block is added after the last line that matches, or at the end if none does.",
	}
)
