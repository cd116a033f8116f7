package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mattn/go-runewidth"

	"golem/plan/layout"
	"golem/reconcilers/port"
	"golem/state"
)

// RevisionTable shows a list of revisions. If a terminal is too narrow for all columns, the scrolls' paths follow the table.
func RevisionTable(out *Printer, rows []RevisionRow) error {
	if len(rows) == 0 {
		return out.Printf("There is no revision yet.\n")
	}
	var cells [][]string
	for _, r := range rows {
		cells = append(cells, append(r.firstCells(r.At), port.JoinReasons(r.leavesText(), r.checkoutsText()), r.sourceText()))
	}
	header, cells := withoutEmptyColumns([]string{"ID", "TIME", "COMMAND", "OUTCOME", "CHANGES", "BY", "LEAVES", "FROM"}, cells, "LEAVES")
	table := layout.Width(0).Table(header, cells, out.Faint)
	isTooWide := func(line string) bool { return out.width != 0 && runewidth.StringWidth(line) > int(out.width) }
	if slices.ContainsFunc(strings.Split(table, "\n")[1:], isTooWide) {
		table = out.narrowRevisionTable(rows) + out.newestSources(rows)
	}
	return out.Printf("%s", table)
}

func (r RevisionRow) firstCells(at string) []string {
	does, ended := r.Command, r.outcomeText()
	if r.Target != 0 {
		does += fmt.Sprintf(" to %d", r.Target)
	}
	if r.Unconfirmed {
		ended += ", unconfirmed"
	}
	return []string{r.ID, at, does, ended, countsText(r.Counts), r.author()}
}

// narrowRevisionTable gives each revision one line. Only a moved git checkout gets another.
func (out *Printer) narrowRevisionTable(rows []RevisionRow) string {
	const toTheMinute = len("2006-01-02T15:04")
	var cells [][]string
	for _, r := range rows {
		at := strings.Replace(r.At[:min(len(r.At), toTheMinute)], "T", " ", 1)
		cells = append(cells, append(r.firstCells(at), Printable(ShortCommit(r.commit())), r.leavesText(), r.checkoutsText()))
	}
	header := []string{"ID", "TIME (UTC)", "COMMAND", "OUTCOME", "CHANGES", "BY", "COMMIT", "LEAVES", ""}
	header, cells = withoutEmptyColumns(header, cells, "COMMIT", "LEAVES")
	return out.width.TableWithNotes(header, cells, len(header)-1, out.Faint)
}

// newestSources names the path from which each scroll was last applied.
func (out *Printer) newestSources(rows []RevisionRow) string {
	var lines []string
	isNamed := map[string]bool{}
	for _, r := range slices.Backward(rows) {
		if hasPath := r.Source != "" && r.Target == 0; hasPath && !isNamed[r.Lineage] {
			lines, isNamed[r.Lineage] = append(lines, out.row(r.ID, r.Source)), true
		}
	}
	slices.Sort(lines)
	var b strings.Builder
	layout.Section(&b, out.Faint("FROM"), lines)
	return b.String()
}

// withoutEmptyColumns removes each of the named columns that has no text.
func withoutEmptyColumns(header []string, rows [][]string, names ...string) ([]string, [][]string) {
	for _, name := range names {
		at := slices.Index(header, name)
		if slices.ContainsFunc(rows, func(row []string) bool { return row[at] != "" }) {
			continue
		}
		header = slices.Delete(header, at, at+1)
		for i := range rows {
			rows[i] = slices.Delete(rows[i], at, at+1)
		}
	}
	return header, rows
}

// leavesText names the changed leaves. It omits a leaf that is the whole scroll, since the revision's id has that name.
func (r RevisionRow) leavesText() string {
	names := slices.DeleteFunc(slices.Clone(r.ChangedLeaves), func(leaf string) bool { return leaf == r.Lineage && len(r.Leaves) == 1 })
	return Printable(strings.Join(truncateList(names), ", "))
}

// checkoutsText names each moved git checkout with its newest commit.
func (r RevisionRow) checkoutsText() (text string) {
	const subjectWidth layout.Width = 72
	for _, leaf := range r.Leaves {
		for _, moved := range leaf.Commits {
			text = port.JoinReasons(text, rangeText(&moved))
			if newest := slices.Concat(moved.Added.Newest, moved.Removed.Newest); len(newest) > 0 {
				text += ": " + subjectWidth.Clip(newest[0].Subject, 0)
			}
		}
	}
	return Printable(text)
}

// commit returns the scroll's git commit, or "".
func (r RevisionRow) commit() string {
	return cmp.Or(r.Commit, cmp.Or(r.Origin, &state.Origin{}).Commit)
}
