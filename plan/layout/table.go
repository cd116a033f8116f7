package layout

import (
	"math"
	"slices"
	"strings"

	"github.com/mattn/go-runewidth"
)

// Pad appends spaces to s until it is at least width columns wide.
func Pad(s string, width int) string {
	return s + strings.Repeat(" ", max(width-runewidth.StringWidth(s), 0))
}

// ColumnWidth returns the width of the widest cell. The result is capped, so that one long cell does not push the other
// columns off the screen.
func ColumnWidth[T any, S ~string](rows []T, text func(T) S) int {
	width := 0
	for _, row := range rows {
		width = max(width, runewidth.StringWidth(Printable(string(text(row)))))
	}
	return min(width, 40)
}

// A Row has the widths of a row's first cell, and of the text after that cell.
type Row struct{ Cell, Rest int }

// Widen returns the width, from least to room, at which the first column needs the fewest lines. A cell that is wider than
// its column gets a line of its own, and so does a rest that would end beyond room.
func Widen(rows []Row, least, room int) int {
	best, fewest, widest := least, math.MaxInt, least
	for _, row := range rows {
		widest = max(widest, row.Cell)
	}
	for width := least; width <= min(room, widest); width++ {
		lines, isUsed := 0, width == least
		for _, row := range rows {
			isUsed = isUsed || row.Cell == width
			if row.Cell > width {
				lines++
			}
			if width+row.Rest > room {
				lines++
			}
		}
		if isUsed && lines <= fewest {
			best, fewest = width, lines
		}
	}
	return best
}

func sum(widths []int) int {
	all := 0
	for _, width := range widths {
		all += width
	}
	return all
}

// Table formats rows under a header, with aligned columns. The header is styled with the faint function.
func (w Width) Table(header []string, rows [][]string, faint func(...string) string) string {
	return strings.Join(w.tableRows(header, rows, faint), "")
}

// TableWithNotes is like Table, but the column at index notes holds long notes. Each note gets its own
// lines below its row.
func (w Width) TableWithNotes(header []string, rows [][]string, notes int, faint func(...string) string) string {
	withoutNote := func(row []string) []string { return slices.Concat(row[:notes], row[notes+1:]) }
	var cells [][]string
	for _, row := range rows {
		cells = append(cells, withoutNote(row))
	}
	lines := w.tableRows(withoutNote(header), cells, faint)
	for i, row := range rows {
		if row[notes] != "" {
			lines[i+1] += w.IndentBlock(row[notes], 4)
		}
	}
	return strings.Join(lines, "")
}

// tableRows returns the formatted header, followed by each formatted row.
func (w Width) tableRows(header []string, rows [][]string, faint func(...string) string) []string {
	width := make([]int, len(header))
	for _, row := range append([][]string{header}, rows...) {
		for i, cell := range row {
			width[i] = max(width[i], runewidth.StringWidth(cell))
		}
	}
	// A long first cell, like a key, gets its own line so that the other cells stay visible.
	if all := w.Columns(0); all > 0 {
		width[0] = min(width[0], max(all-2*len(width)-sum(width[1:]), all/3))
	}
	line := func(row []string) string {
		cells, alone := make([]string, len(row)), ""
		for i, cell := range row {
			cells[i] = Pad(cell, width[i])
		}
		if runewidth.StringWidth(row[0]) > width[0] {
			alone, cells[0] = w.HangingIndent(row[0], 0, 2)+"\n", Pad("", width[0])
		}
		return alone + w.Clip(strings.TrimRight(strings.Join(cells, "  "), " "), 0) + "\n"
	}
	lines := []string{faint(strings.TrimSuffix(line(header), "\n")) + "\n"}
	for _, row := range rows {
		lines = append(lines, line(row))
	}
	return lines
}
