package status

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mattn/go-runewidth"

	"golem/plan"
)

// Text prints the status of one host.
func (h *Host) Text(out *plan.Printer) error {
	err := out.Printf("%s · %s\n\n", out.Bold("golem status"), plan.Printable(h.Name))
	var rows []row
	for _, s := range h.Scrolls {
		rows = append(rows, h.row(s))
	}
	verdict := out.Good("OK") + ": no scroll has failed or drifted."
	if !h.OK {
		failing := slices.DeleteFunc(slices.Clone(h.Problems), func(p Problem) bool { return !p.Kind.fails() })
		verdict = out.Bad("Not OK") + ": " + plan.Count(len(failing), "problem", "problems") + "."
	}
	return errors.Join(err, showTable(out, rows), showProblems(out, h.Problems), out.Printf("\n%s\n", verdict))
}

// A row is one scroll in a table, with the rank of its worst problem.
type row struct {
	rank  int
	cells []string
}

// row returns the row of a scroll. The zero Scroll stands for a host without one.
func (h *Host) row(s Scroll) row {
	kinds := h.kindsOf(s.Name)
	rank, state := len(worstFirst), "ok"
	if len(kinds) > 0 {
		rank = kinds[0].rank()
	}
	kinds = slices.DeleteFunc(kinds, func(k Kind) bool { return k.rank() > Paused.rank() })
	switch len(kinds) {
	case 0:
	case 1:
		state = kinds[0].word()
	case 2:
		state = kinds[0].word() + ", " + kinds[1].word()
	default:
		state = fmt.Sprintf("%s, %d more", kinds[0].word(), len(kinds)-1)
	}
	if s.Name == "" {
		return row{rank, []string{"-", state, "-", "-", "-", "-"}}
	}
	commit, isDirty := strings.CutSuffix(s.Commit, "-dirty")
	commit = runewidth.Truncate(plan.Printable(commit), 7, "")
	if isDirty {
		commit += "*"
	}
	person, _, _ := strings.Cut(s.AppliedBy, "@")
	return row{rank, []string{
		fmt.Sprintf("%s@%d", plan.Printable(s.Name), s.Revision), state, h.ago(s.LastRun.At),
		cmp.Or(commit, "-"), h.ago(s.AppliedAt), cmp.Or(plan.Printable(person), "-"),
	}}
}

// ago says how long before the status a moment was.
func (h *Host) ago(at time.Time) string {
	const day = 24 * time.Hour
	switch age := h.Time.Sub(at); {
	case at.IsZero():
		return "-"
	case age < -time.Minute:
		return "future"
	case age < time.Minute:
		return "now"
	case age < time.Hour:
		return fmt.Sprintf("%dm ago", age/time.Minute)
	case age < 2*day:
		return fmt.Sprintf("%dh ago", age/time.Hour)
	default:
		return fmt.Sprintf("%dd ago", age/day)
	}
}

// showTable prints rows, the worst first. before has the titles of the columns before a scroll's own.
func showTable(out *plan.Printer, rows []row, before ...string) error {
	slices.SortStableFunc(rows, func(a, b row) int { return a.rank - b.rank })
	cells := make([][]string, len(rows))
	for i, r := range rows {
		cells[i] = r.cells
	}
	return out.Table(append(before, "SCROLL", "STATE", "LAST RUN", "COMMIT", "APPLIED", "BY"), cells, "No scroll is applied here.")
}

// mostOfAKind is how many problems of one kind are printed, so that the others stay on the screen.
const mostOfAKind = 5

// showProblems prints problems that are in order, each with its next step.
func showProblems(out *plan.Printer, problems []Problem) error {
	const width = len(NoAnswer) + 2
	indent := strings.Repeat(" ", width)
	total, shown := map[Kind]int{}, map[Kind]int{}
	for _, p := range problems {
		total[p.Kind]++
	}
	var b strings.Builder
	for _, p := range problems {
		shown[p.Kind]++
		if shown[p.Kind] > mostOfAKind {
			continue
		}
		dress := out.Warn
		if p.Kind.fails() {
			dress = out.Bad
		}
		lines := plan.Wrap(plan.Printable(strings.TrimPrefix(p.Scroll+": "+p.Text, ": ")), out.Columns(width))
		fmt.Fprintf(&b, "%s%s\n", dress(runewidth.FillRight(p.Kind.word(), width)), strings.Join(lines, "\n"+indent))
		if p.Next != "" {
			fmt.Fprintf(&b, "%s→ %s\n", indent, strings.Join(plan.Wrap(plan.Printable(p.Next), out.Columns(width+2)), "\n  "+indent))
		}
		if more := total[p.Kind] - mostOfAKind; more > 0 && shown[p.Kind] == mostOfAKind {
			fmt.Fprintf(&b, "%s… and %d more, which --json lists\n", indent, more)
		}
	}
	if b.Len() == 0 {
		return nil
	}
	return out.Printf("\n%s", b.String())
}
