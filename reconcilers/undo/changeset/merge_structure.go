package changeset

import (
	"slices"
	"strings"
)

// A merge compares pieces of a text: a single line, or a whole block like a certificate, a section or a pair of braces.
// So no diff can match the first half of one block with the second half of another.

const certificateBegins, certificateEnds = "-----BEGIN", "-----END"

// splitPieces splits a text into the units that a merge compares: single lines, and blocks like an INI section, each
// joined into one string. Lines in the given set never start a block.
func splitPieces(lines []string, single map[string]bool) (pieces []string) {
	for len(lines) > 0 {
		n := 1
		if !single[lines[0]] {
			n = blockLength(lines)
		}
		pieces, lines = append(pieces, strings.Join(lines[:n], "\n")), lines[n:]
	}
	return pieces
}

// blockLength returns the number of lines in the block that starts at lines[0], or 1 if none starts there.
func blockLength(lines []string) int {
	first := strings.TrimSpace(lines[0])
	until := func(ends func(line string) bool) int {
		if i := slices.IndexFunc(lines[1:], ends); i >= 0 {
			return i + 1
		}
		return len(lines)
	}
	switch {
	case isFiller(first):
		return 1
	case strings.HasPrefix(first, certificateBegins):
		return min(len(lines), 1+until(func(line string) bool { return strings.Contains(line, certificateEnds) }))
	case strings.HasSuffix(first, `\`):
		return min(len(lines), 1+until(func(line string) bool { return !strings.HasSuffix(strings.TrimSpace(line), `\`) }))
	case strings.HasSuffix(first, "{"):
		return bracesLength(lines)
	case len(lines) > 1 && strings.TrimRight(lines[1], " \r") == "{":
		return 1 + bracesLength(lines[1:])
	case isSection(lines[0]):
		return withoutFiller(lines[:until(isSection)])
	case hasPrefix(lines[0], "Types:", "Package:"): // apt's sources and preferences
		return until(func(line string) bool { return strings.TrimSpace(line) == "" })
	}
	n := until(func(line string) bool { return !isFiller(line) && indentOf(line) <= indentOf(lines[0]) })
	if n < len(lines) && indentOf(lines[n]) == indentOf(lines[0]) && withoutFiller(lines[:n]) > 1 {
		last := strings.TrimSpace(lines[n])
		if hasPrefix(last, "}", ")", "]", "</") || slices.Contains([]string{"fi", "done", "esac", "end", "endscript"}, last) {
			return n + 1
		}
	}
	return withoutFiller(lines[:n])
}

// bracesLength returns the number of lines from the opening brace in lines[0] through its closing brace.
func bracesLength(lines []string) int {
	n := 1
	for depth := 1; depth > 0 && n < len(lines); n++ {
		if !isFiller(lines[n]) {
			depth += strings.Count(lines[n], "{") - strings.Count(lines[n], "}")
		}
	}
	return n
}

func hasPrefix(text string, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(text, prefix) })
}

// isFiller reports whether a line is blank or a comment.
func isFiller(line string) bool {
	line = strings.TrimSpace(line)
	return line == "" || hasPrefix(line, "#", ";", "//")
}

// withoutFiller returns the length of a block without the blank lines and comments at its end.
func withoutFiller(lines []string) int {
	n := len(lines)
	for n > 1 && isFiller(lines[n-1]) {
		n--
	}
	return n
}

// isSection reports whether a line is an INI heading like "[main]", and not a shell condition like "[ -f x ]".
func isSection(line string) bool {
	return strings.HasPrefix(line, "[") && !hasPrefix(line, "[ ", "[[ ") && strings.HasSuffix(strings.TrimSpace(line), "]")
}

func indentOf(line string) int { return len(line) - len(strings.TrimLeft(line, " \t")) }

func isMultiline(piece string) bool { return strings.Contains(piece, "\n") }

func linesOf(pieces ...string) (lines []string) {
	for _, piece := range pieces {
		lines = append(lines, strings.Split(piece, "\n")...)
	}
	return lines
}

// byHeading maps the first line of each piece to the piece's position, counted from 1, or to -1 if that line is not unique.
func byHeading(pieces []string) map[string]int {
	places := map[string]int{}
	for i, piece := range pieces {
		heading, _, _ := strings.Cut(piece, "\n")
		if places[heading] == 0 {
			places[heading] = i + 1
		} else {
			places[heading] = -1
		}
	}
	return places
}

// mergeLines reverts a program's change in a text that somebody has edited since. A line or block that both changed is
// left as it is. The second result has the line numbers of these conflicts in the current text, counted from 1.
func mergeLines(before, after, now []byte) (text []byte, clashes []int) {
	lines, clashes := mergePieces(splitLines(before), splitLines(after), splitLines(now))
	slices.Sort(clashes)
	return joinLines(lines, before, after, now), slices.Compact(clashes)
}

// mergePieces reverts a program's change in a whole text, or inside one block like an INI section. It returns the
// current lines unchanged if the result would split a block or join two blocks.
func mergePieces(before, after, now []string) (lines []string, clashes []int) {
	if slices.Equal(after, now) {
		return before, nil
	}
	m := &lineMerge{before: splitPieces(before, nil), after: splitPieces(after, nil), drop: map[int]bool{}, insert: map[int][]string{}}
	m.now = splitPieces(now, m.addedLines())
	numbers := []int{1} // the line number at which each piece starts
	for i, piece := range m.now {
		numbers = append(numbers, numbers[i]+strings.Count(piece, "\n")+1)
	}
	clashes = m.mergeInsides(numbers)
	pieces := m.merge()
	for _, place := range m.clashes {
		clashes = append(clashes, numbers[place-1])
	}
	lines = linesOf(pieces...)
	if areWhole(pieces, lines) {
		return lines, clashes
	}
	same := 0
	for same < min(len(now)-1, len(lines)) && now[same] == lines[same] {
		same++
	}
	return now, append(clashes, same+1)
}

// addedLines returns the lines added by the program that make sense alone, like an ssh key or a cron job. They must be
// removed even if somebody has put an indented line below, which makes them look like the start of a block.
func (m *lineMerge) addedLines() map[string]bool {
	added, old := map[string]bool{}, byHeading(m.before)
	for _, piece := range m.after {
		added[piece] = old[piece] == 0 && isSelfContained(piece)
	}
	return added
}

// mergeInsides recursively merges each block that has a unique first line in all three versions. It stores the result
// in all three, so that the outer merge sees no change there.
func (m *lineMerge) mergeInsides(numbers []int) (clashes []int) {
	was, left := byHeading(m.before), byHeading(m.after)
	for heading, place := range byHeading(m.now) {
		if min(was[heading], left[heading], place) < 1 || strings.Contains(heading, certificateBegins) {
			continue
		}
		before, after, now := &m.before[was[heading]-1], &m.after[left[heading]-1], &m.now[place-1]
		if *before != *after {
			inside, inner := mergePieces(linesOf(*before)[1:], linesOf(*after)[1:], linesOf(*now)[1:])
			if len(inner) > 0 { // others may have replaced the block with their own, so keep all of it
				for line := numbers[place-1]; line < numbers[place]; line++ {
					clashes = append(clashes, line)
				}
			} else {
				*now = strings.Join(append([]string{heading}, inside...), "\n")
			}
		}
		*before, *after = *now, *now
	}
	return clashes
}

// areWhole reports whether the merged lines still parse into the blocks that they were built from. It is false if,
// say, two paragraphs have run together.
func areWhole(pieces, lines []string) bool {
	for _, piece := range pieces {
		own := linesOf(piece)
		if len(own) > 1 && blockLength(lines) != blockLength(own) {
			return false
		}
		lines = lines[len(own):]
	}
	return true
}
