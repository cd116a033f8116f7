package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// A goal is a figure, and what golem is meant to reach.
type goal struct {
	what        string
	is          float64 // 0: not measured
	most, least float64 // 0: any
	needs       string  // to be measured
}

// The numbers of glyphs between which time must grow evenly.
const few, many = 1000, 100_000

// goals are those that the table has the figures for.
func (t *table) goals() []goal {
	var all []goal
	for _, w := range workloads {
		for _, n := range slices.Sorted(maps.Keys(w.goals)) {
			what := fmt.Sprintf("%s, N = %d / limit", w.name, n)
			all = append(all, goal{what: what, is: t.ratio(cell{w.name, n, "golem"}, w.limitAt(n)), most: w.goals[n], needs: "that N"})
		}
	}
	for _, peer := range []string{"CFEngine", "chezmoi"} {
		for _, n := range []int{few, 10_000} {
			what := fmt.Sprintf("nothing to do, N = %d: %s / golem", n, peer)
			all = append(all, goal{what: what, is: t.ratio(cell{idlePlan, n, peer}, cell{idlePlan, n, "golem"}), least: 2.5, needs: peer + ", and that N"})
		}
	}
	lines := goal{what: "time a line at 10000 / at 1000, the worst", most: 1.2, needs: "that N"}
	files := goal{what: "time a file at 100000 / at 1000, the worst", most: 1.2, needs: "`BENCH=big`"}
	memory := goal{what: "KiB of memory a glyph at 100000, the worst", most: 8, needs: files.needs}
	for _, w := range workloads {
		worst := &files
		if w.lines {
			worst = &lines
		}
		if grew := slices.Sorted(slices.Values(t.grew[w.name])); len(grew) > 0 {
			worst.is = max(worst.is, grew[len(grew)/2])
		}
		if big := t.took[cell{w.name, many, "golem"}]; len(big) > 0 {
			memory.is = max(memory.is, big.memory()/many)
		}
	}
	return append(all, lines, files, memory)
}

func goalsText(all []goal) string {
	var b strings.Builder
	b.WriteString("| | measured | goal | reached |\n|---|---:|---:|---|\n")
	for _, g := range all {
		is, bound, reached := fmt.Sprintf("%.2f", g.is), "", ""
		switch {
		case g.most > 0:
			bound, reached = fmt.Sprint("≤ ", g.most), yesNo(g.is <= g.most)
		case g.least > 0:
			bound, reached = fmt.Sprint("≥ ", g.least), yesNo(g.is >= g.least)
		}
		if g.is == 0 {
			is, reached = "–", "not measured: needs "+g.needs
		}
		fmt.Fprintf(&b, "| %s | %s | %s | %s |\n", g.what, is, bound, reached)
	}
	return b.String()
}

func yesNo(yes bool) string {
	if yes {
		return "yes"
	}
	return "no"
}
