package funcs

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"
)

// decodeCSV returns one object for each row. It trims the header's names, and skips empty rows.
func decodeCSV(text string) (cty.Value, error) {
	if !strings.Contains(text, "\n") {
		text = strings.ReplaceAll(text, "\r", "\n") // Excel's "CSV (Macintosh)" ends lines with CR
	}
	in := csv.NewReader(strings.NewReader(text))
	in.Comma, in.FieldsPerRecord = separatorOf(text), -1
	in.TrimLeadingSpace = hasSpaceAfterSeparators(text, in.Comma)
	var names []string
	var rows []cty.Value
	for {
		row, err := in.Read()
		if errors.Is(err, io.EOF) {
			return tableOf(names, rows)
		}
		if err != nil {
			return cty.NilVal, err
		}
		switch blank := strings.TrimSpace(strings.Join(row, "")) == ""; {
		case blank && (len(row) > 1 || len(names) != 1): // in a table of one column, "" is a value
		case names == nil:
			names = trimmedNames(row)
		case len(row) != len(names):
			line, _ := in.FieldPos(0)
			return cty.NilVal, fmt.Errorf("line %d has the wrong number of fields: %d, and the header has %d", line, len(row), len(names))
		default:
			attrs := make(map[string]cty.Value, len(row))
			for i, field := range row {
				attrs[names[i]] = cty.StringVal(field)
			}
			rows = append(rows, cty.ObjectVal(attrs))
		}
	}
}

// tableOf checks a table's header, and returns the list of its rows.
func tableOf(names []string, rows []cty.Value) (cty.Value, error) {
	columns := map[string]cty.Type{}
	for _, name := range names {
		if _, isRepeated := columns[name]; isRepeated {
			return cty.NilVal, fmt.Errorf("duplicate column name %q", name)
		}
		columns[name] = cty.String
	}
	switch {
	case names == nil:
		return cty.NilVal, errors.New("missing header line")
	case rows == nil:
		return cty.ListValEmpty(cty.Object(columns)), nil
	}
	return cty.ListVal(rows), nil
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
