package changeset

import (
	"bytes"
	"slices"
	"strings"

	"github.com/aymanbagabas/go-udiff/lcs"
)

// splitLines cuts a text into lines without their newlines.
func splitLines(text []byte) []string {
	if len(text) == 0 {
		return nil
	}
	return strings.Split(strings.TrimSuffix(string(text), "\n"), "\n")
}

// joinLines joins merged lines into a text. It omits the final newline if the last line had none in the file before
// the program ran, or if somebody removed that newline later.
func joinLines(lines []string, before, after, now []byte) []byte {
	if len(lines) == 0 {
		return []byte{}
	}
	text := strings.Join(lines, "\n")
	open := func(t []byte) bool { return len(t) > 0 && t[len(t)-1] != '\n' }
	endsAlike := func(t []byte) bool { return bytes.HasSuffix(t, []byte(lines[len(lines)-1])) }
	othersOmitNewline := open(now) && endsAlike(now) && !open(after)
	originalOmitsNewline := open(before) && endsAlike(before)
	if othersOmitNewline || originalOmitsNewline {
		return []byte(text)
	}
	return []byte(text + "\n")
}

func isBinary(texts ...[]byte) bool {
	return slices.ContainsFunc(texts, func(text []byte) bool { return bytes.IndexByte(text, 0) >= 0 })
}

// A lineMerge reverts a program's edit of a text while keeping later edits. It compares three versions: m.before and
// m.after the program ran, and the current m.now. A block, like a certificate, counts as one line.
type lineMerge struct {
	before, after, now []string
	// at maps each line index of m.after to that line's index in m.now, or to -1 if somebody removed or changed the line.
	at []int
	// near maps each line index of m.after to a position in m.now. A deleted line maps to where it would be. One extra
	// element is for the end of the text.
	near []int
	// theirs marks, by index, the lines of the current text that were added or changed after the program ran.
	theirs []bool

	drop    map[int]bool
	insert  map[int][]string // lines to restore, by the index in m.now that they precede
	clashes []int            // line numbers of conflicts in the current text, counted from 1
}

// merge returns the lines of m.now with the program's change reverted.
func (m *lineMerge) merge() (lines []string) {
	m.align()
	for _, d := range lcs.DiffLines(m.after, m.before) {
		m.undo(d)
	}
	for i, line := range m.now {
		lines = append(lines, m.insert[i]...)
		if !m.drop[i] {
			lines = append(lines, line)
		}
	}
	return append(lines, m.insert[len(m.now)]...)
}

// align finds each line of m.after in m.now. A line that somebody only moved counts as unchanged.
func (m *lineMerge) align() {
	m.at, m.near, m.theirs = make([]int, len(m.after)), make([]int, len(m.after)+1), make([]bool, len(m.now))
	free := map[string][]int{}
	i, j := 0, 0
	keep := func(until int) {
		for ; i < until; i, j = i+1, j+1 {
			m.at[i], m.near[i] = j, j
		}
	}
	for _, d := range lcs.DiffLines(m.after, m.now) {
		for keep(d.Start); i < d.End; i++ {
			m.at[i], m.near[i] = -1, d.ReplStart
		}
		for ; j < d.ReplEnd; j++ {
			m.theirs[j], free[m.now[j]] = true, append(free[m.now[j]], j)
		}
	}
	keep(len(m.after))
	m.near[len(m.after)] = len(m.now)
	if last := len(m.after) - 1; last >= 0 && m.at[last] >= 0 {
		m.near[len(m.after)] = m.at[last] + 1 // before the lines that others appended
	}
	for i, line := range m.after {
		if places := free[line]; m.at[i] < 0 && len(places) > 0 && strings.TrimSpace(line) != "" {
			m.at[i], m.theirs[places[0]], free[line] = places[0], false, places[1:]
		}
	}
}

// undo reverts one hunk of the program's change: it drops the added lines and reinserts the removed ones.
func (m *lineMerge) undo(d lcs.Diff) {
	if isBlock(m.after[d.Start:d.End]) && !m.locateBlock(d) {
		m.leaveBlock(d)
		return
	}
	old := m.before[d.ReplStart:d.ReplEnd]
	successor := pairLines(old, m.after[d.Start:d.End])
	place := m.near[d.Start]
	// Removed lines may belong together, so reinsert them all unless somebody has already restored every one.
	allRestored := !slices.ContainsFunc(old, func(line string) bool { return strings.TrimSpace(line) != "" && !m.restoredByOthers(line) })
	for k, line := range old {
		if isMultiline(line) && slices.Contains(m.after, line) { // the diff treats the block as moved
			if !slices.Contains(m.now, line) {
				continue
			}
		} else if successor[k] >= 0 {
			place = m.near[d.Start+successor[k]]
			if m.at[d.Start+successor[k]] < 0 {
				continue // somebody changed or removed the program's version of this line
			}
			place = m.at[d.Start+successor[k]]
		}
		isReplacedSetting := successor[k] >= 0 && isSelfContained(line)
		countsAlone := allRestored || isMultiline(line) || isReplacedSetting
		if !countsAlone || !m.restoredByOthers(line) {
			m.insert[place] = append(m.insert[place], line)
		}
	}
	for i := d.Start; i < d.End; i++ {
		if m.at[i] >= 0 {
			m.drop[m.at[i]] = true
		} else {
			m.addClash(i, old)
		}
	}
}

// restoredByOthers reports whether somebody wrote a line again that the program had removed.
func (m *lineMerge) restoredByOthers(line string) bool {
	for j := range m.now {
		if m.theirs[j] && m.now[j] == line && strings.TrimSpace(line) != "" {
			return true
		}
	}
	return false
}

// addClash records a conflict if somebody replaced the program's line m.after[i] with anything but the original line.
func (m *lineMerge) addClash(i int, old []string) {
	var written []int
	for j := m.near[i]; j < len(m.now) && m.theirs[j]; j++ {
		written = append(written, j)
	}
	if len(written) == 0 {
		return
	}
	j := written[max(0, slices.IndexFunc(written, func(j int) bool { return settingOf(m.now[j]) == settingOf(m.after[i]) }))]
	if !slices.Contains(old, m.now[j]) {
		m.clashes = append(m.clashes, j+1)
	}
}

// pairLines returns for each old line the index of the new line that replaced it, or -1. It pairs lines by setting
// name, and the remaining lines by position if both sides have equally many.
func pairLines(old, next []string) []int {
	successor, taken := make([]int, len(old)), make([]bool, len(next))
	free := map[string][]int{}
	for i, line := range next {
		free[settingOf(line)] = append(free[settingOf(line)], i)
	}
	var unpaired, rest []int
	for k, line := range old {
		successor[k] = -1
		if name := settingOf(line); len(free[name]) > 0 {
			successor[k], free[name] = free[name][0], free[name][1:]
			taken[successor[k]] = true
		} else {
			unpaired = append(unpaired, k)
		}
	}
	for i := range next {
		if !taken[i] {
			rest = append(rest, i)
		}
	}
	if len(rest) == len(unpaired) {
		for n, k := range unpaired {
			successor[k] = rest[n]
		}
	}
	return successor
}

// settingOf returns the first word of a line, ignoring leading comment markers.
func settingOf(line string) string {
	line = strings.TrimLeft(line, " \t#;")
	if end := strings.IndexAny(line, " \t\n=:"); end >= 0 {
		return line[:end]
	}
	return line
}

// holdsLines reports whether a text has every line of another, in any order.
func holdsLines(text, lines []byte) bool {
	count := map[string]int{}
	for _, line := range splitLines(text) {
		count[line]++
	}
	for _, line := range splitLines(lines) {
		if count[line]--; count[line] < 0 {
			return false
		}
	}
	return true
}
