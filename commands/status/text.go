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

// PrintText prints the status of one host.
func (h *Host) PrintText(out *plan.Printer) error { return h.forText().printText(out) }

func (h *Host) printText(out *plan.Printer) error {
	err := out.Printf("%s · %s\n\n", out.Bold("golem status"), plan.Printable(h.Name))
	var rows []row
	if len(h.Scrolls) > 0 {
		rows = h.rows()
	}
	verdict := out.Good("OK") + ": no scroll has failed or drifted."
	if !h.OK {
		failing := slices.DeleteFunc(slices.Clone(h.Problems), func(p Problem) bool { return !p.Kind.isFailure() && !p.Kind.isOutdated() })
		verdict = out.Bad("Not OK") + ": " + plan.Count(len(failing), "problem", "problems") + "."
	}
	return errors.Join(err, showTable(out, rows), showCheckouts(out, []*Host{h}), showProblems(out, h.Problems), out.Printf("\n%s\n", verdict))
}

// A row is one scroll in a table, with the rank of its worst problem.
type row struct {
	rank  int
	cells []string
}

// rows returns a row for each scroll. A row without a name stands for a host without scrolls, and for a failed run of no
// applied scroll, like an upgrade or the first apply of a new one.
func (h *Host) rows() (all []row) {
	for _, s := range h.Scrolls {
		all = append(all, h.scrollRow(s))
	}
	if len(h.Scrolls) == 0 || h.hasFailedRun("") {
		all = append(all, h.scrollRow(Scroll{}))
	}
	return all
}

func (h *Host) hasFailedRun(scroll string) bool {
	return slices.ContainsFunc(h.Problems, func(p Problem) bool { return p.Kind == Failed && p.Scroll == scroll })
}

func (h *Host) scrollRow(s Scroll) row {
	kinds := slices.DeleteFunc(h.problemKinds(s.Name), func(k ProblemKind) bool { return k == Failed && !h.hasFailedRun(s.Name) })
	rank, state := len(kindsBySeverity), "ok"
	if len(kinds) > 0 {
		rank = kinds[0].rank()
	}
	kinds = slices.DeleteFunc(kinds, func(k ProblemKind) bool { return k.rank() > RolledBack.rank() })
	var labels []string
	for _, k := range kinds {
		labels = append(labels, k.label())
	}
	if len(labels) > 0 {
		state = strings.Join(labels, ", ")
	} else if s.isNotCompared {
		state = "not compared"
	}
	if s.Name == "" {
		return row{rank, []string{"-", state, "-", "-", "-", "-"}}
	}
	commit, isDirty := strings.CutSuffix(s.MatchesCommit, "-dirty")
	commit = runewidth.Truncate(plan.Printable(commit), 7, "")
	if isDirty {
		commit += "*"
	} else if commit == "" && s.Commit != "" {
		commit = "partial"
	}
	person, _, _ := strings.Cut(s.AppliedBy, "@")
	return row{rank, []string{
		fmt.Sprintf("%s@%d", plan.Printable(s.Name), s.Revision), state, h.formatAge(s.LastRun.At),
		cmp.Or(commit, "-"), h.formatAge(s.AppliedAt), cmp.Or(plan.Printable(person), "-"),
	}}
}

// formatAge formats a time relative to h.Time, like "5m ago".
func (h *Host) formatAge(at time.Time) string {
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

// showTable prints the rows, worst first. extraHeaders names any columns to the left of SCROLL.
func showTable(out *plan.Printer, rows []row, extraHeaders ...string) error {
	slices.SortStableFunc(rows, func(a, b row) int { return a.rank - b.rank })
	cells := make([][]string, len(rows))
	for i, r := range rows {
		cells[i] = r.cells
	}
	return out.Table(append(extraHeaders, "SCROLL", "STATE", "LAST RUN", "COMMIT", "APPLIED", "BY"), cells, "No scroll is applied here.")
}

// showCheckouts prints each distinct path and commit that git glyphs checked out, with the hosts that have it.
func showCheckouts(out *plan.Printer, hosts []*Host) error {
	hostsOf := map[ManagedCheckout][]int{}
	for i, h := range hosts {
		for _, s := range h.Scrolls {
			for _, c := range s.Checkouts {
				hostsOf[c] = append(hostsOf[c], i)
			}
		}
	}
	if len(hostsOf) == 0 {
		return nil
	}
	var rows [][]string
	for c, indexes := range hostsOf {
		rows = append(rows, []string{plan.Printable(c.Path), plan.Printable(plan.ShortCommit(c.Commit)), plan.Printable(abbreviateHostNames(hosts, indexes))})
	}
	slices.SortFunc(rows, slices.Compare)
	return errors.Join(out.Printf("\n"), out.Table([]string{"CHECKOUT", "COMMIT", "ON"}, rows, ""))
}

// maxProblemsPerKind limits the printed problems of each kind, so that the other kinds stay on the screen.
const maxProblemsPerKind = 5

// showProblems prints a sorted list of problems, each with its next step.
func showProblems(out *plan.Printer, problems []Problem) error {
	width := len(NoAnswer) + 2
	total, shown := map[ProblemKind]int{}, map[ProblemKind]int{}
	for _, p := range problems {
		width = max(width, len(p.Kind.label())+2)
		total[p.Kind]++
	}
	indent := strings.Repeat(" ", width)
	var b strings.Builder
	for _, p := range problems {
		shown[p.Kind]++
		if shown[p.Kind] > maxProblemsPerKind {
			continue
		}
		colorize := out.Warn
		if p.Kind.isFailure() {
			colorize = out.Bad
		}
		lines := plan.Wrap(plan.Printable(strings.TrimPrefix(p.Scroll+": "+p.Text, ": ")), out.Columns(width))
		fmt.Fprintf(&b, "%s%s\n", colorize(runewidth.FillRight(p.Kind.label(), width)), strings.Join(lines, "\n"+indent))
		if p.Next != "" {
			fmt.Fprintf(&b, "%s→ %s\n", indent, strings.Join(plan.Wrap(plan.Printable(p.Next), out.Columns(width+2)), "\n  "+indent))
		}
		if more := total[p.Kind] - maxProblemsPerKind; more > 0 && shown[p.Kind] == maxProblemsPerKind {
			fmt.Fprintf(&b, "%s… and %d more, which --json lists\n", indent, more)
		}
	}
	if b.Len() == 0 {
		return nil
	}
	return out.Printf("\n%s", b.String())
}
