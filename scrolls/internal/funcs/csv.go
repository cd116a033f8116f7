package funcs

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

// commaSeparated returns a table with commas between its fields, without blanks around its names, and without empty rows.
func commaSeparated(text string) (string, error) {
	if !strings.Contains(text, "\n") {
		text = strings.ReplaceAll(text, "\r", "\n") // Excel's "CSV (Macintosh)"
	}
	in := csv.NewReader(strings.NewReader(text))
	in.Comma, in.FieldsPerRecord = separatorOf(text), -1
	in.TrimLeadingSpace = isSpacedOut(text, in.Comma)
	var names []string
	var out strings.Builder
	for {
		row, err := in.Read()
		if errors.Is(err, io.EOF) {
			return out.String(), nil
		}
		if err != nil {
			return "", err
		}
		switch blank := strings.TrimSpace(strings.Join(row, "")) == ""; {
		case blank && (len(row) > 1 || len(names) != 1): // in a table of one column, "" is a value
			continue
		case names == nil:
			names = trimmedNames(row)
			row = names
		case len(row) != len(names):
			line, _ := in.FieldPos(0)
			return "", fmt.Errorf("line %d has the wrong number of fields: %d, and the header has %d", line, len(row), len(names))
		}
		for i, field := range row { // csv.Writer would write a single empty field as an empty line
			row[i] = `"` + strings.ReplaceAll(field, `"`, `""`) + `"`
		}
		out.WriteString(strings.Join(row, ",") + "\n")
	}
}

// separatorOf returns the character between the fields of a table. Excel separates by tabs in its "Unicode text", and by
// semicolons where a comma is the decimal point. The header has no comma then.
func separatorOf(text string) rune {
	for line := range strings.Lines(text) {
		if strings.TrimSpace(line) == "" {
			continue
		}
		for _, separator := range ",\t;" {
			if strings.ContainsRune(line, separator) {
				return separator
			}
		}
		break
	}
	return ','
}

// isSpacedOut reports whether a table's header has a blank after each separator. Then such blanks are no part of the values.
func isSpacedOut(text string, separator rune) bool {
	header, _, _ := strings.Cut(strings.TrimSpace(text), "\n")
	names := strings.Split(header, string(separator))
	hasBlanks := len(names) > 1 && strings.Count(header, string(separator)+" ") == len(names)-1
	return hasBlanks && separator != '\t' && !slices.Equal(trimmedNames(names), names)
}

// trimmedNames removes the blanks around the names of a header, unless only blanks tell two names apart.
func trimmedNames(header []string) []string {
	names := make([]string, len(header))
	for i, name := range header {
		names[i] = strings.TrimSpace(name)
	}
	if len(slices.Compact(slices.Sorted(slices.Values(names)))) < len(names) {
		return header
	}
	return names
}
