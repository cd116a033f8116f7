package main

import (
	"fmt"
	"slices"
	"strings"
)

// A goal is a figure, with the bound that golem is meant to stay under, if it has one.
type goal struct {
	what  string
	is    float64 // 0: not measured
	most  float64 // 0: any
	needs string  // to be measured
}

// The numbers of glyphs between which growth is measured.
const few, many = 1000, 100_000

// goals returns the worst growth and memory in the table. They have no bounds.
func (t *table) goals() []goal {
	lines := goal{what: "time a line at 10000 / at 1000, the worst", needs: "that N"}
	files := goal{what: "time a file at 100000 / at 1000, the worst", needs: "`BENCH=big`"}
	memory := goal{what: "KiB of memory a glyph at 100000, the worst", needs: files.needs}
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
	return []goal{lines, files, memory}
}

func goalsText(all []goal) string {
	var b strings.Builder
	b.WriteString("| | measured | goal | reached |\n|---|---:|---:|---|\n")
	for _, g := range all {
		is, bound, reached := fmt.Sprintf("%.2f", g.is), "", ""
		if g.most > 0 {
			bound, reached = fmt.Sprint("≤ ", g.most), yesNo(g.is <= g.most)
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
