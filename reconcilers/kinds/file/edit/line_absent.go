package edit

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// linesToRemove finds the lines that a glyph declares absent.
func linesToRemove(args lineArguments, content []byte) ([]numberedRow, error) {
	from, to := spanOf(args.placement, content)
	if args.match == "" {
		return shifted(equalRows(content[from:to], []byte(args.line)), content, from), nil
	}
	re, err := regexp.Compile(args.match)
	if err != nil {
		return nil, fmt.Errorf("match: %w", err) // checked when loaded
	}
	return shifted(matching(content[from:to], re), content, from), nil
}

// removeLines removes the lines that a glyph declares absent, and records their positions for the undo.
func removeLines(args lineArguments, content []byte) (port.PutResult, error) {
	targets, err := linesToRemove(args, content)
	if err != nil || len(targets) == 0 {
		return port.PutResult{Content: content, Inverse: host.Encode(lineInverse{})}, err
	}
	var out bytes.Buffer
	inv := lineInverse{}
	last := 0
	for i, r := range targets {
		out.Write(content[last:r.start])
		last = r.end
		if i > 0 && targets[i-1].end == r.start {
			s := &inv.Swaps[len(inv.Swaps)-1]
			s.Old += host.Bytes(content[r.start:r.end])
			continue
		}
		inv.Swaps = append(inv.Swaps, exchange{At: out.Len(), Old: host.Bytes(content[r.start:r.end]), N: r.n - i})
	}
	out.Write(content[last:])
	left := out.Bytes()
	total := countRows(left)
	for i := range inv.Swaps {
		s := &inv.Swaps[i]
		s.Rest = total - s.N
		s.Prev, s.Next, s.End = rowAbove(left, s.At), rowBelow(left, s.At), ending(left, s.At)
	}
	inv.seal(left)
	return port.PutResult{Content: left, Inverse: host.Encode(inv), Changed: true}, nil
}

// restoreRemoved reinserts the lines that golem removed.
func (inv lineInverse) restoreRemoved(content []byte) port.PeelResult {
	exact := sumText(content) == inv.Sum
	var places []int
	if !exact {
		places = inv.findGaps(content)
	}
	res := port.PeelResult{Tail: -1}
	last := 0
	for i, s := range inv.Swaps {
		at, old := s.At, []byte(s.Old)
		if !exact {
			at = places[i]
			old = s.fit(content, at)
		}
		res.Content = append(append(res.Content, content[last:at]...), old...)
		last, res.Tail = at, len(content)-at
	}
	res.Content = append(res.Content, content[last:]...)
	return res
}

// fit prepares removed lines for reinsertion into a text that has changed: as whole lines, with the current line
// ending. It returns nil if somebody has already restored the lines.
func (s exchange) fit(content []byte, at int) []byte {
	old := []byte(s.Old)
	end := ending(content, at)
	if end != s.End {
		old = withEnding(old, end)
	}
	if at < len(content) && !bytes.HasSuffix(old, []byte("\n")) {
		old = append(bytes.TrimSuffix(old, []byte("\r")), end...)
	}
	if !startsLine(content, at) {
		old = append([]byte(end), old...)
	}
	isAbove := startsLine(content, at) && bytes.HasSuffix(content[:at], old) && startsLine(content, at-len(old))
	if isAbove || bytes.HasPrefix(content[at:], old) {
		return nil
	}
	return old
}

// findGaps returns the offsets, in order, at which to reinsert removed lines into a text that has changed. It looks for
// the lines' former neighbours, and prefers the position nearest to the old line number.
func (inv lineInverse) findGaps(content []byte) []int {
	places := inv.certainPlaces(content)
	if last := len(places) - 1; last >= 0 && inv.Swaps[last].At == inv.Len && places[last] == len(content) {
		places[last] = -1 // an empty suffix matches any text, and proves nothing
	}
	if slices.Contains(places, -1) {
		inv.searchGaps(content, places)
	}
	for i := 1; i < len(places); i++ {
		places[i] = max(places[i], places[i-1])
	}
	return places
}

// searchGaps fills in the offsets at which to reinsert removed lines, where they are still unknown (-1). It chooses the
// offset that best matches the former neighbouring lines and line number.
func (inv lineInverse) searchGaps(content []byte, places []int) {
	byPrev, byNext, byN := map[string][]int{}, map[string][]int{}, map[int][]int{}
	type gap struct{ at, score, far int }
	best := make([]gap, len(inv.Swaps))
	for i, s := range inv.Swaps {
		best[i] = gap{at: len(content), score: -1}
		byPrev[s.Prev] = append(byPrev[s.Prev], i)
		byNext[s.Next] = append(byNext[s.Next], i)
		byN[s.N] = append(byN[s.N], i)
	}
	total := countRows(content)
	beneath := map[string][]int{} // for the hash of each recorded preceding line, the offsets after its occurrences
	look := func(n, at int, above, below string) {
		if byPrev[above] != nil {
			beneath[above] = append(beneath[above], at)
		}
		for _, i := range slices.Concat(byPrev[above], byNext[below], byN[n]) {
			s := inv.Swaps[i]
			g := gap{at: at, far: min(abs(n-s.N), abs(total-n-s.Rest))}
			if above == s.Prev {
				g.score++
			}
			if below == s.Next {
				g.score++
			}
			if g.score > best[i].score || (g.score == best[i].score && g.far < best[i].far) {
				best[i] = g
			}
		}
	}
	n, above := 0, "-"
	for i, r := range rows(content) {
		here := rowHash(content[r.start:r.stop])
		look(i, r.start, above, here)
		above, n = here, i+1
	}
	look(n, len(content), above, "-")
	for _, i := range byNext["-"] { // lines that were last in the file: others may have appended since, so prefer a unique preceding line
		if at := beneath[inv.Swaps[i].Prev]; len(at) == 1 {
			best[i].at = at[0]
		}
	}
	next := len(content)
	for i, at := range slices.Backward(places) {
		if at < 0 {
			places[i] = min(best[i].at, next)
		}
		next = places[i]
	}
}

func abs(n int) int { return max(n, -n) }
