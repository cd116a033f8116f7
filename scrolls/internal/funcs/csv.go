package funcs

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

// normalizeCSV rewrites CSV text with commas as separators, trimmed header names, and no empty rows.
func normalizeCSV(text string) (string, error) {
	if !strings.Contains(text, "\n") {
		text = strings.ReplaceAll(text, "\r", "\n") // Excel's "CSV (Macintosh)"
	}
	in := csv.NewReader(strings.NewReader(text))
	in.Comma, in.FieldsPerRecord = separatorOf(text), -1
	in.TrimLeadingSpace = hasSpaceAfterSeparators(text, in.Comma)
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

// separatorOf returns the character between the fields of a table. Excel separates by tabs in its "Unicode text", and
// by semicolons where a comma is the decimal point. The header has no comma then.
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

// hasSpaceAfterSeparators reports whether the header has a space after each separator. Such spaces are then not part of
// the values.
func hasSpaceAfterSeparators(text string, separator rune) bool {
	header, _, _ := strings.Cut(strings.TrimSpace(text), "\n")
	names := strings.Split(header, string(separator))
	hasBlanks := len(names) > 1 && strings.Count(header, string(separator)+" ") == len(names)-1
	return hasBlanks && separator != '\t' && !slices.Equal(trimmedNames(names), names)
}

// trimmedNames trims the spaces around header names, unless that would make two names equal.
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
