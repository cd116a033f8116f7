package plan

import (
	"fmt"
	"strings"

	"golem/state"
)

func shortID(commit string) string { return commit[:min(len(commit), 8)] }

// commitCounts returns a suffix like ", 2 commits" for the ids of a range, or "". r may be nil.
func commitCounts(r *state.CommitRange) (text string) {
	if r == nil {
		return ""
	}
	if r.Added.Count > 0 {
		text += ", " + Count(r.Added.Count, "commit", "commits")
	}
	if r.Removed.Count > 0 {
		text += ", undoes " + Count(r.Removed.Count, "commit", "commits")
	}
	return text
}

// rangeText returns a text like "/srv/shop 65def0ad → e705e84c, 2 commits".
func rangeText(r *state.CommitRange) string {
	if r.From == "" {
		return r.Path + " " + shortID(r.To)
	}
	return r.Path + " " + shortID(r.From) + " → " + shortID(r.To) + commitCounts(r)
}

// commitLines returns an unescaped line for each of the newest commits of r, which may be nil.
func commitLines(r *state.CommitRange) (lines []string) {
	if r == nil {
		return nil
	}
	add := func(prefix string, list state.CommitList) {
		for _, c := range list.Newest {
			lines = append(lines, prefix+shortID(c.ID)+" "+c.Subject)
		}
		if older := list.Count - len(list.Newest); older > 0 {
			lines = append(lines, fmt.Sprintf("… and %d older", older))
		}
	}
	add("", r.Added)
	add("- ", r.Removed)
	return lines
}

func (out *Printer) writeCommits(b *strings.Builder, r *state.CommitRange) {
	const indent = 6
	for _, line := range commitLines(r) {
		fmt.Fprintf(b, "%*s%s\n", indent, "", out.width.Clip(Printable(line), indent))
	}
	if r != nil && r.Error != "" && out.style.Verbose {
		b.WriteString(out.width.IndentBlock(Printable("the commits are not listed: "+r.Error), indent))
	}
}

// writeMovedCheckouts writes the commits that the leaves of a revision checked out.
func (out *Printer) writeMovedCheckouts(b *strings.Builder, leaves []state.LeafOutcome) {
	title := "\nCommits\n"
	for _, leaf := range leaves {
		for _, moved := range leaf.Commits {
			fmt.Fprintf(b, "%s  %s\n", title, out.width.HangingIndent(Printable(rangeText(&moved)), 2, 4))
			out.writeCommits(b, &moved)
			title = ""
		}
	}
}
