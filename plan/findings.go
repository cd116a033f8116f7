package plan

import (
	"golem/state"
)

// A FindingRow is one finding of the journal's integrity check.
type FindingRow struct {
	Level  state.Level `json:"level"`
	What   string      `json:"what"`
	Detail string      `json:"detail"`
}

// Findings converts the findings of an integrity check to rows.
func Findings(all []state.Finding) []FindingRow {
	rows := make([]FindingRow, 0, len(all))
	for _, f := range all {
		rows = append(rows, FindingRow(f))
	}
	return rows
}

// FindingTable prints the result of an integrity check.
func FindingTable(out *Printer, journal string, rows []FindingRow) error {
	if len(rows) == 0 {
		return out.Printf("%s is whole.\n", Printable(journal))
	}
	for _, r := range rows {
		colorize := out.Warn
		if r.Level == state.Damage {
			colorize = out.Bad
		}
		if err := out.Printf("%s  %s: %s\n", colorize(string(r.Level)), Printable(r.What), Printable(r.Detail)); err != nil {
			return err
		}
	}
	return nil
}
