package help

import (
	"strings"

	"golem/plan"
)

// LayOutPage lays out a kind's page for a terminal: paragraphs and lists are wrapped between words, and each row of a
// table is an entry of its own.
func LayOutPage(page string, width int) string {
	var out, block []string
	flush := func() {
		if len(block) > 0 {
			out, block = append(out, laidOut(strings.Join(block, " "), width)), nil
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
			out = append(out, row(line, width, hasDefaults)...)
		case strings.HasPrefix(line, "|-"):
			hasDefaults = i > 0 && strings.Contains(lines[i-1], "| default |")
		case strings.HasPrefix(line, "- "):
			flush()
			block = []string{line}
		default:
			block = append(block, line)
		}
	}
	flush()
	return strings.Join(out, "\n") + "\n"
}

// laidOut wraps a paragraph, or an item of a list.
func laidOut(text string, width int) string {
	if item, ok := strings.CutPrefix(text, "- "); ok {
		return "- " + hanging(item, width, 2)
	}
	return hanging(text, width, 0)
}

// hanging wraps a text that begins at a column, and goes on there.
func hanging(text string, width, column int) string {
	return strings.Join(plan.Wrap(text, width-column), "\n"+strings.Repeat(" ", column))
}

// row lays out a row of a table, like an argument: its name with the short cells, and beneath them the last one, which
// says what it is. The table's head names nothing in code, and has no last cell: it is left out.
func row(line string, width int, hasDefaults bool) []string {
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
		return []string{hanging(head, width, 4)}
	}
	return []string{hanging(head, width, 4), "    " + hanging(last, width, 4)}
}
