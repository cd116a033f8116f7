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
		text = strings.ReplaceAll(text, "\r", "\n") // Excel's "CSV (Macintosh)" ends lines with CR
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
		for i, field := range row { // quote by hand: csv.Writer would write a single empty field as an empty line
			row[i] = `"` + strings.ReplaceAll(field, `"`, `""`) + `"`
		}
		out.WriteString(strings.Join(row, ",") + "\n")
	}
}

// separatorOf guesses the field separator from the header line: a comma if it has one, else a tab (Excel's "Unicode
// text"), else a semicolon (Excel in locales with a decimal comma).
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

// hasSpaceAfterSeparators reports whether the header is padded like "a, b", so that leading spaces are not data.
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
