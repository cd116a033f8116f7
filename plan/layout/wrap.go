package layout

import (
	"strings"

	"github.com/mattn/go-runewidth"
)

// A Width is the number of columns that a line may have; 0 for no limit, as in a pipe.
type Width int

// Columns returns the width left for text that starts at the given column: at least 24, or 0 if there is no limit.
func (w Width) Columns(from int) int {
	if w == 0 {
		return 0
	}
	return max(int(w)-from, 24)
}

// Fits reports whether text fits on the line if it starts at the given column.
func (w Width) Fits(from int, text string) bool {
	return w == 0 || from+runewidth.StringWidth(text) <= int(w)
}

// Wrap breaks text at spaces into lines of at most width columns, splitting longer words. A width of 0 means no limit.
func Wrap(text string, width int) []string {
	if width == 0 || runewidth.StringWidth(text) <= width {
		return []string{text}
	}
	var lines []string
	line := ""
	for _, word := range strings.Fields(text) {
		if line != "" && runewidth.StringWidth(line)+1+runewidth.StringWidth(word) > width {
			lines = append(lines, line)
			line = ""
		}
		if line != "" {
			line += " "
		}
		pieces := hardWrap(word, width)
		lines = append(lines, pieces[:len(pieces)-1]...)
		line += pieces[len(pieces)-1]
	}
	return append(lines, line)
}

// WrapLines splits text into escaped and wrapped lines, ignoring trailing newlines.
func WrapLines(text string, width int) []string {
	var lines []string
	for line := range strings.SplitSeq(strings.TrimRight(text, "\n"), "\n") {
		lines = append(lines, Wrap(Printable(line), width)...)
	}
	return lines
}

// hardWrap cuts text into lines of at most width columns without dropping any character. A width of 0 means no limit.
func hardWrap(text string, width int) []string {
	var lines []string
	for width > 0 && runewidth.StringWidth(text) > width {
		head := runewidth.Truncate(text, width, "")
		if head == "" {
			break // a single character is wider than the line
		}
		at := breakPoint(text, head, width)
		lines, text = append(lines, text[:at]), text[at:]
	}
	return append(lines, text)
}

// breakPoint returns the offset at which to break text. head is the prefix that fits in width. The break follows a space;
// inside a word that is wider than a whole line, it follows a slash, or else a colon.
func breakPoint(text, head string, width int) int {
	for _, separators := range []string{" ", " /", " /:"} {
		at := strings.LastIndexAny(head, separators) + 1
		next := text[at : at+strings.IndexAny(text[at:]+" ", separators)]
		if strings.Trim(head[:at], separators) != "" && runewidth.StringWidth(next) <= width {
			return at
		}
	}
	return len(head)
}

// WrapParagraph wraps text to the full width.
func (w Width) WrapParagraph(text string) string {
	return strings.Join(Wrap(text, w.Columns(0)), "\n")
}

// WrapAtPunctuation wraps text after commas and full stops, so that a count stays on the same line as its noun.
func (w Width) WrapAtPunctuation(text string) string {
	columns := w.Columns(0)
	var lines []string
	for part := range strings.SplitSeq(strings.NewReplacer(", ", ",\n", ". ", ".\n").Replace(text), "\n") {
		n := len(lines)
		if fits := n > 0 && (columns == 0 || runewidth.StringWidth(lines[n-1]+" "+part) <= columns); fits {
			lines[n-1] += " " + part
		} else {
			lines = append(lines, Wrap(part, columns)...)
		}
	}
	return strings.Join(lines, "\n")
}

// HangingIndent wraps text and indents its continuation lines by rest spaces. The argument first is the column at which
// the caller prints the first line.
func (w Width) HangingIndent(text string, first, rest int) string {
	return strings.Join(hardWrap(text, w.Columns(max(first, rest))), "\n"+strings.Repeat(" ", rest))
}

// IndentBlock returns text as wrapped and indented lines, or "" if text is empty.
func (w Width) IndentBlock(text string, indent int) string {
	if text == "" {
		return ""
	}
	lead := strings.Repeat(" ", indent)
	return lead + strings.Join(Wrap(text, w.Columns(indent)), "\n"+lead) + "\n"
}

// LabeledText puts text beside label if both fit on the line, and below label otherwise. The last argument is the
// column at which the caller prints the label.
func (w Width) LabeledText(label, text string, at int) string {
	if w.Fits(at+runewidth.StringWidth(label)+2, text) {
		return label + "  " + text
	}
	return w.HangingIndent(label, at, at+2) + "\n" + strings.TrimSuffix(w.IndentBlock(text, at+2), "\n")
}

// Clip truncates a line that would wrap, and ends it with an ellipsis.
func (w Width) Clip(line string, indent int) string {
	if w.Fits(indent, line) {
		return line
	}
	return runewidth.Truncate(line, int(w)-indent, "…")
}
