package changeset

import (
	"slices"
	"strings"

	"github.com/aymanbagabas/go-udiff/lcs"
)

// Text files repeat lines, like braces, certificate markers, or a setting in every section, so an equal line may belong
// to somebody else. A merge therefore removes a program's block either whole or not at all, and uses the neighbouring
// lines to identify it.

// isSelfContained reports whether a line's meaning is independent of its position: it is a whole block, a comment, or an
// unindented setting that neither opens nor closes a block.
func isSelfContained(line string) bool {
	line = strings.TrimRight(line, " \t\r")
	if line == "" || isMultiline(line) || strings.ContainsAny(line[:1], "#;") {
		return true
	}
	isInBlock := strings.ContainsAny(line[:1], " \t{}[]<()") || strings.HasPrefix(line, "-")
	opensBlock := strings.ContainsAny(line[len(line)-1:], `{(\:,`)
	return !isInBlock && !opensBlock
}

// isBlock reports whether any of the lines depends on its neighbours, like a closing brace or an indented setting.
func isBlock(lines []string) bool {
	return slices.ContainsFunc(lines, func(line string) bool { return !isSelfContained(line) })
}

// placesOf returns the index of each occurrence of block in text.
func placesOf(block, text []string) (places []int) {
	for i := 0; i+len(block) <= len(text); i++ {
		if slices.Equal(text[i:i+len(block)], block) {
			places = append(places, i)
		}
	}
	return places
}

// neighbours scores how likely the block at m.now[place] is the one that the program wrote, m.after[start:end]. It
// gives one point if the preceding lines are equal, and one if the following lines are.
func (m *lineMerge) neighbours(start, end, place int) (n int) {
	lineAt := func(text []string, i int) string {
		if i < 0 || i >= len(text) {
			return "\n" // matches no real line
		}
		return text[i]
	}
	if lineAt(m.after, start-1) == lineAt(m.now, place-1) {
		n++
	}
	if lineAt(m.after, end) == lineAt(m.now, place+end-start) {
		n++
	}
	return n
}

// findBlock returns the index in the current text of a block that the program wrote, m.after[start:end]. It returns -1
// if the block is missing, or if the match may be somebody else's identical lines.
func (m *lineMerge) findBlock(start, end int) int {
	block := m.after[start:end]
	places, copies := placesOf(block, m.now), len(placesOf(block, m.after))
	best, most := -1, -1
	for _, place := range places {
		isTaken := m.drop[place] || m.drop[place+len(block)-1]
		if n := m.neighbours(start, end, place); n > most && !isTaken {
			best, most = place, n
		}
	}
	needed := 0
	switch {
	case len(places) < copies: // somebody deleted one of several identical blocks, perhaps the program's
		needed = 2
	case len(block) == 1 || len(places) > 1:
		needed = 1
	}
	if most < needed {
		return -1
	}
	return best
}

// locateBlock records the position of a hunk's block in m.now, and reports whether the whole block is there. If equal
// lines surround an inserted block, its boundaries are ambiguous, so locateBlock tries each possibility.
func (m *lineMerge) locateBlock(d lcs.Diff) bool {
	size, inserted := d.End-d.Start, d.ReplStart == d.ReplEnd
	starts := []int{d.Start}
	for i := d.Start; inserted && i > 0 && m.after[i-1] == m.after[i-1+size]; i-- {
		starts = append(starts, i-1)
	}
	for i := d.Start; inserted && i+size < len(m.after) && m.after[i] == m.after[i+size]; i++ {
		starts = append(starts, i+1)
	}
	for _, start := range starts {
		if place := m.findBlock(start, start+size); place >= 0 {
			for k := range size {
				m.at[d.Start+k], m.near[d.Start+k] = place+k, place+k
			}
			return true
		}
	}
	return false
}

// leaveBlock handles a block that the program wrote and others have edited, so that it cannot be removed. It reports
// the block's lines as conflicts, except those that the file had before the program ran.
func (m *lineMerge) leaveBlock(d lcs.Diff) {
	old := m.before[d.ReplStart:d.ReplEnd]
	for i := d.Start; i < d.End; i++ {
		if m.at[i] < 0 {
			m.addClash(i, old)
		} else if !slices.Contains(m.before, m.after[i]) {
			m.clashes = append(m.clashes, m.at[i]+1)
		}
	}
}
