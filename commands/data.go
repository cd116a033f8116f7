package commands

import (
	"context"
	"fmt"

	"golem/apply"
	"golem/scrolls"
)

// dataMoved tells which data of a scroll are no longer what it was made of.
func (s *session) dataMoved(ctx context.Context, scroll *scrolls.Scroll) []string {
	if scroll == nil {
		return nil
	}
	var moved []string
	read := s.dataReader(ctx)
	for _, d := range scroll.Data {
		values, err := read(d.Glyph)
		if (err != nil) != (d.Why != "") || (err == nil && hasOtherValue(d, values)) {
			moved = append(moved, d.Name+" is no longer what the plan was made of")
		}
	}
	return moved
}

// hasOtherValue reports whether a new answer differs from a datum's values. A missing value counts as empty, as in a scroll.
func hasOtherValue(d *scrolls.Datum, answer map[string]string) bool {
	for name, value := range answer {
		if d.Values[name] != value {
			return true
		}
	}
	return false
}

// noteNewAnswers adds a note to a report for each data block that fell to its default, and has an answer after the run.
func (s *session) noteNewAnswers(ctx context.Context, scroll *scrolls.Scroll, report *apply.Report) {
	if scroll == nil || !report.Ran() {
		return
	}
	read := s.dataReader(ctx)
	for _, d := range scroll.Data {
		if !d.FellToDefault() {
			continue
		}
		if values, err := read(d.Glyph); err == nil && hasOtherValue(d, values) {
			report.Notes = append(report.Notes, fmt.Sprintf("This run used the default of %s, which has an answer now: apply again.", d.Name))
		}
	}
}
