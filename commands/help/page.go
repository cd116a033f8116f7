package help

import (
	"strings"

	"golem/plan"
)

// LayOutPage formats Markdown for a terminal: it wraps paragraphs and lists, and turns tables into definition lists.
func LayOutPage(page string, width int) string {
	var out, block []string
	flush := func() {
		if len(block) > 0 {
			out, block = append(out, wrapBlock(strings.Join(block, " "), width)), nil
		}
	}
	fenced, hasDefaults := false, false
	lines := strings.Split(strings.TrimRight(page, "\n"), "\n")
	for i, line := range lines {
		switch {
		case strings.HasPrefix(line, "```"):
			flush()
			fenced = !fenced
			out = append(out, line)
		case fenced, line == "", strings.HasPrefix(line, "#"):
			flush()
			out = append(out, line)
		case strings.HasPrefix(line, "| "):
			flush()
			out = append(out, formatTableRow(line, width, hasDefaults)...)
		case strings.HasPrefix(line, "|-"):
			hasDefaults = i > 0 && strings.Contains(lines[i-1], "| default |")
		case strings.HasPrefix(line, "- "):
			flush()
			block = []string{line}
		default:
			if len(block) > 0 {
				line = strings.TrimLeft(line, " ")
			}
			block = append(block, line)
		}
	}
	flush()
	return strings.Join(out, "\n") + "\n"
}

// wrapBlock wraps a paragraph, or an item of a list.
func wrapBlock(text string, width int) string {
	if item, ok := strings.CutPrefix(text, "- "); ok {
		return "- " + hangingIndent(item, width, 2)
	}
	return hangingIndent(text, width, 0)
}

// hangingIndent wraps text, and indents every line but the first by the given number of columns.
func hangingIndent(text string, width, column int) string {
	return strings.Join(plan.Wrap(text, width-column), "\n"+strings.Repeat(" ", column))
}

// formatTableRow formats a Markdown table row as a heading made of the leading cells, with the last cell (the
// description) indented below. It returns nil for a header row: one with an empty last cell and no leading backtick.
func formatTableRow(line string, width int, hasDefaults bool) []string {
	cells := strings.Split(strings.TrimSuffix(strings.TrimPrefix(line, "| "), "|"), " | ")
	last := strings.TrimSpace(cells[len(cells)-1])
	if last == "" && !strings.HasPrefix(cells[0], "`") {
		return nil
	}
	head := ""
	for i, cell := range cells[:len(cells)-1] {
		switch cell = strings.TrimSpace(cell); {
		case i == 0:
			head = cell + ":"
		case i == 1:
			head += " " + cell
		case hasDefaults && strings.HasPrefix(cell, "`"):
			head += "; by default " + cell
		case cell != "":
			head += "; " + cell
		}
	}
	if last == "" {
		return []string{hangingIndent(head, width, 4)}
	}
	return []string{hangingIndent(head, width, 4), "    " + hangingIndent(last, width, 4)}
}
