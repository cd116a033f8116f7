package layout

import (
	"strings"

	"github.com/mattn/go-runewidth"
)

// A Width is the number of columns that a line may have; 0 for no limit, as in a pipe.
type Width int

// Columns returns the width to wrap text at, if it begins at a column; 0 for no limit.
func (w Width) Columns(from int) int {
	if w == 0 {
		return 0
	}
	return max(int(w)-from, 24)
}

// Fits reports whether a text that begins at a column ends before the line does.
func (w Width) Fits(from int, text string) bool {
	return w == 0 || from+runewidth.StringWidth(text) <= int(w)
}

// Wrap breaks text at spaces so that no line is wider than width; 0 is no limit. A word that is wider is cut.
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
		pieces := fold(word, width)
		lines = append(lines, pieces[:len(pieces)-1]...)
		line += pieces[len(pieces)-1]
	}
	return append(lines, line)
}

// Lines makes text that may have several lines printable, line by line, and wraps each. The last line's end
// is no line.
func Lines(text string, width int) []string {
	var lines []string
	for line := range strings.SplitSeq(strings.TrimRight(text, "\n"), "\n") {
		lines = append(lines, Wrap(Printable(line), width)...)
	}
	return lines
}

// fold cuts text into lines of at most width columns: after a blank or a slash, if one stands in the second half of a
// line. The lines put together are the text. 0 is no limit.
func fold(text string, width int) []string {
	var lines []string
	for width > 0 && runewidth.StringWidth(text) > width {
		head := runewidth.Truncate(text, width, "")
		if head == "" {
			break // a sign that is wider than the line
		}
		if at := strings.LastIndexAny(head, " /") + 1; at > len(head)/2 {
			head = head[:at]
		}
		lines = append(lines, head)
		text = text[len(head):]
	}
	return append(lines, text)
}

// Wrapped wraps a text that has the lines to itself.
func (w Width) Wrapped(text string) string {
	return strings.Join(Wrap(text, w.Columns(0)), "\n")
}

// WrappedAtStops is Wrapped for sums: a line ends after a comma or a full stop, so that a number stays with its words.
func (w Width) WrappedAtStops(text string) string {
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

// Hanging folds a text that begins at one column and goes on at another.
func (w Width) Hanging(text string, first, rest int) string {
	return strings.Join(fold(text, w.Columns(max(first, rest))), "\n"+strings.Repeat(" ", rest))
}

// Beneath returns a text as lines of its own, wrapped and indented; "" for no text.
func (w Width) Beneath(text string, indent int) string {
	if text == "" {
		return ""
	}
	lead := strings.Repeat(" ", indent)
	return lead + strings.Join(Wrap(text, w.Columns(indent)), "\n"+lead) + "\n"
}

// Beside writes a thing that begins at a column, and a text on it: beside it or, if that is too wide, beneath.
func (w Width) Beside(thing, text string, at int) string {
	if w.Fits(at+runewidth.StringWidth(thing)+2, text) {
		return thing + "  " + text
	}
	return w.Hanging(thing, at, at+2) + "\n" + strings.TrimSuffix(w.Beneath(text, at+2), "\n")
}

// Clip cuts a line that would wrap, and says so.
func (w Width) Clip(line string, indent int) string {
	if w.Fits(indent, line) {
		return line
	}
	return runewidth.Truncate(line, int(w)-indent, "…")
}
