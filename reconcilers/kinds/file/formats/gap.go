package formats

import (
	"bytes"
	"cmp"
	"slices"
)

// A gap describes the position of a removed key by the comments and blank lines that were above and below it.
type gap struct {
	above, below []byte
	// fromTop is true if the key above the removed key still exists. Among equally good positions, the undo then keeps
	// the old distance in lines from that key. Otherwise it keeps the distance from the end of the gap.
	fromTop bool
}

// placesIn returns the offsets at which a removed key could be restored in a changed text, best first. At the best
// offset, most lines that were above the key are above it again, and most lines that were below are below.
func (g gap) placesIn(text []byte) []int {
	lines, above, below := wholeLines(text), wholeLines(g.above), wholeLines(g.below)
	kept := commonLines(lines, above)
	keptBelow := commonLines(reversed(lines), reversed(below))
	old := len(lines) - len(below)
	if g.fromTop {
		old = len(above)
	}
	type place struct{ at, score, away int }
	var places []place
	for i, at := 0, 0; i <= len(lines); i++ {
		p := place{at, 3 * (kept[i] + keptBelow[len(lines)-i]), max(i-old, old-i)}
		staysAtTop := len(above) == 0 && i == 0 && g.fromTop
		followsSameLine := len(above) > 0 && i > 0 && sameLine(lines[i-1], above[len(above)-1])
		if staysAtTop || followsSameLine {
			p.score++
		}
		if len(below) > 0 && i < len(lines) && sameLine(lines[i], below[0]) {
			p.score++
		}
		places = append(places, p)
		if i < len(lines) {
			at += len(lines[i])
		}
	}
	slices.SortStableFunc(places, func(a, b place) int { return cmp.Or(b.score-a.score, a.away-b.away) })
	offsets := make([]int, len(places))
	for i, p := range places {
		offsets[i] = p.at
	}
	return offsets
}

// commonLines returns, for each i, the length of the longest common subsequence of lines[:i] and old.
func commonLines(lines, old [][]byte) []int {
	counts, row := make([]int, len(lines)+1), make([]int, len(old)+1)
	for i, line := range lines {
		diagonal := 0
		for k := range old {
			best := max(row[k], row[k+1])
			if sameLine(line, old[k]) {
				best = diagonal + 1
			}
			diagonal, row[k+1] = row[k+1], best
		}
		counts[i+1] = row[len(old)]
	}
	return counts
}

// wholeLines returns the lines of a text that have an ending.
func wholeLines(text []byte) [][]byte {
	return slices.Collect(bytes.Lines(text[:bytes.LastIndexByte(text, '\n')+1]))
}

func sameLine(a, b []byte) bool { return bytes.Equal(bytes.TrimSpace(a), bytes.TrimSpace(b)) }

func reversed(lines [][]byte) [][]byte {
	lines = slices.Clone(lines)
	slices.Reverse(lines)
	return lines
}
