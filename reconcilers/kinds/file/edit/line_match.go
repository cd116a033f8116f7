package edit

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// An exchange records one line that golem replaced, or adjacent lines that it removed: the old text, and hints for
// finding its position after the file has changed.
type exchange struct {
	At  int        `json:"at"` // the offset in the text that golem left
	Old host.Bytes `json:"old"`
	// Prev and Next are hashes of the neighbouring lines. N is the position counted from the top, and Rest from the bottom.
	// For removed lines, both count all lines of the file. For a replaced line, they count only copies of the declared line.
	Prev string `json:"prev"`
	Next string `json:"next"`
	N    int    `json:"n"`
	Rest int    `json:"rest"`
	// End is the line ending, "\n" or "\r\n", that the file used where the lines were removed.
	End string `json:"end,omitempty"`
	// Head and Tail are hashes of all text before and after the position. If either still matches, the position is certain.
	Head string `json:"head"`
	Tail string `json:"tail"`
	// Stray is true if somebody added the replaced line after golem had applied the glyph; see line_stray.go.
	Stray bool `json:"stray,omitempty"`
}

// seal records hashes by which an undo finds its positions: of the whole edited text, and of the text on either side of
// each replaced or removed line.
func (inv *lineInverse) seal(left []byte) {
	at := make([]int, len(inv.Swaps))
	for i, s := range inv.Swaps {
		at[i] = s.At
	}
	heads, tails := headHashes(left, at), tailHashes(left, at)
	for i := range inv.Swaps {
		inv.Swaps[i].Head, inv.Swaps[i].Tail = heads[i], tails[i]
	}
	inv.Sum, inv.Len = sumText(left), len(left)
}

// certainPlaces returns the current offset for each replaced or removed line if all text before it or all text after it
// is unchanged, and otherwise -1.
func (inv *lineInverse) certainPlaces(content []byte) []int {
	places, fromEnd := make([]int, len(inv.Swaps)), make([]int, len(inv.Swaps))
	for i, s := range inv.Swaps {
		places[i], fromEnd[i] = s.At, len(content)-(inv.Len-s.At)
	}
	heads, tails := headHashes(content, places), tailHashes(content, fromEnd)
	for i, s := range inv.Swaps {
		switch {
		case heads[i] == s.Head:
		case tails[i] == s.Tail:
			places[i] = fromEnd[i]
		default:
			places[i] = -1
		}
	}
	return places
}

// findTargets finds the lines that the declared line has to replace. It also reports whether the declared line already exists.
func findTargets(args lineArguments, content []byte) (targets []numberedRow, there bool, err error) {
	text, match, many := []byte(args.line), args.match, args.onMany
	from, to := spanOf(args.placement, content)
	at, _ := findLine(content[from:to], text, "")
	there = at >= 0
	if match == "" {
		return nil, there, nil
	}
	re, err := regexp.Compile(match)
	if err != nil {
		return nil, false, fmt.Errorf("match: %w", err) // checked when loaded
	}
	if there && many != "all" && !re.Match(text) {
		return nil, true, nil // the declared line exists, so assume that it has already replaced the matching line
	}
	if many == "" && match == string(text) { // any other matches are commented-out copies of the line
		many = "last"
		if there {
			return nil, true, nil
		}
	}
	all := shifted(matching(content[from:to], re), content, from)
	switch {
	case len(all) < 2 || many == "all":
	case many == "first":
		all = all[:1]
	case many == "last":
		all = all[len(all)-1:]
	default:
		return nil, there, rowError("match", "Several lines match", all[1].n,
			"it matches %q, and so does line %d; write on_many to say which is meant", match, all[0].n+1)
	}
	isRight := func(r numberedRow) bool { return bytes.Equal(content[r.start:r.stop], text) }
	return slices.DeleteFunc(all, isRight), there, nil
}

// replaceRows replaces lines by a text. Their endings stay.
func replaceRows(content []byte, targets []numberedRow, text []byte) port.PutResult {
	var out bytes.Buffer
	out.Grow(len(content) + len(targets)*len(text))
	inv := lineInverse{}
	last := 0
	for _, r := range targets {
		out.Write(content[last:r.start])
		inv.Swaps = append(inv.Swaps, exchange{At: out.Len(), Old: host.Bytes(content[r.start:r.stop])})
		out.Write(text)
		last = r.stop
	}
	out.Write(content[last:])
	left := out.Bytes()
	next := 0
	for n, r := range equalRows(left, text) {
		inv.Of++
		if next < len(inv.Swaps) && inv.Swaps[next].At == r.start {
			s := &inv.Swaps[next]
			s.Prev, s.Next, s.N = rowAbove(left, r.start), rowBelow(left, r.end), n
			next++
		}
	}
	for i := range inv.Swaps {
		inv.Swaps[i].Rest = inv.Of - inv.Swaps[i].N
	}
	inv.seal(left)
	return port.PutResult{Content: left, Inverse: host.Encode(inv), Changed: true}
}

// sumText returns a hash of a whole text.
func sumText(text []byte) string { return host.FileNode(text).Hash[:32] }

// restoreReplaced restores the lines that golem replaced. If golem's line no longer exists, the old line is returned in
// Lost. The removal of the glyph deletes the lines that replaced strays.
func (inv lineInverse) restoreReplaced(content, text []byte, purpose Purpose) port.PeelResult {
	var places []int // the offset of each line that golem wrote; -1 if it no longer exists
	if sumText(content) == inv.Sum {
		for _, s := range inv.Swaps {
			places = append(places, s.At)
		}
	} else {
		places = inv.findSwaps(content, equalRows(content, text))
	}
	res := port.PeelResult{Tail: -1}
	last := 0
	for i, s := range inv.Swaps {
		if places[i] < 0 {
			res.Lose(s.Old)
			continue
		}
		res.Content = append(res.Content, content[last:places[i]]...)
		if s.Stray && purpose == ForRemoval {
			last = rowAround(content, places[i], places[i]).end
		} else {
			res.Content, last = append(res.Content, s.Old...), places[i]+len(text)
		}
		res.Tail = len(content) - last
	}
	res.Content = append(res.Content, content[last:]...)
	return res
}

// maxAlign limits the size of the table that align builds for a file with many identical lines.
const maxAlign = 1 << 22

// findSwaps returns the current offset of each line that golem wrote as a replacement. The candidates are all copies of
// the declared line. If the number of copies is unchanged, it picks them by order, and otherwise by their neighbours.
func (inv lineInverse) findSwaps(content []byte, equal []numberedRow) []int {
	places := make([]int, len(inv.Swaps))
	if len(equal) == inv.Of {
		for i, s := range inv.Swaps {
			places[i] = equal[s.N].start
		}
		return places
	}
	starts := map[int]bool{}
	for _, r := range equal {
		starts[r.start] = true
	}
	whole := true
	for i, at := range inv.certainPlaces(content) {
		places[i] = at
		if !starts[at] || (i > 0 && at <= places[i-1]) {
			places[i], whole = -1, false
		}
	}
	if whole {
		return places
	}
	places = slices.Repeat([]int{-1}, len(places))
	if len(equal)*len(inv.Swaps) > maxAlign {
		for i := range min(len(equal), len(places)) {
			places[i] = equal[i].start
		}
		return places
	}
	inv.align(content, equal, func(i, c int) { places[i] = equal[c].start })
	return places
}

// align matches the recorded replacements to candidate lines, preserving order and maximizing the number of unchanged
// neighbours.
func (inv lineInverse) align(content []byte, equal []numberedRow, pair func(i, c int)) {
	type around struct{ above, below string }
	near := make([]around, len(equal))
	for c, r := range equal {
		near[c] = around{rowAbove(content, r.start), rowBelow(content, r.end)}
	}
	sure := inv.certainPlaces(content)
	worth := func(i, c int) int {
		s, n := inv.Swaps[i], 1
		if equal[c].start == sure[i] {
			n += 10
		}
		if near[c].above == s.Prev {
			n += 4
		}
		if near[c].below == s.Next {
			n += 4
		}
		if c == s.N || len(equal)-c == s.Rest {
			n++
		}
		return n
	}
	// best[i][c] is the highest score for matching Swaps[i:] to equal[c:].
	best := make([][]int, len(inv.Swaps)+1)
	for i := range best {
		best[i] = make([]int, len(equal)+1)
	}
	for i := len(inv.Swaps) - 1; i >= 0; i-- {
		for c := len(equal) - 1; c >= 0; c-- {
			best[i][c] = max(best[i+1][c], best[i][c+1], best[i+1][c+1]+worth(i, c))
		}
	}
	for i, c := 0, 0; i < len(inv.Swaps) && c < len(equal); {
		switch best[i][c] {
		case best[i][c+1]:
			c++
		case best[i+1][c]:
			i++
		default:
			pair(i, c)
			i, c = i+1, c+1
		}
	}
}

// summarizeLine describes an applied line edit and its undo for the plan, like "replaces 2 lines".
func summarizeLine(g *scrolls.Glyph, inverse json.RawMessage) Summary {
	var inv lineInverse
	if json.Unmarshal(inverse, &inv) != nil {
		return added("line")
	}
	n := 0
	for _, s := range inv.Swaps {
		if !s.Stray {
			n += max(1, bytes.Count([]byte(s.Old), []byte("\n")))
		}
	}
	if n == 0 {
		return added("line")
	}
	lines, comes := "1 line", "comes"
	if n > 1 {
		lines, comes = fmt.Sprintf("%d lines", n), "come"
	}
	if port.Absent(g.Attrs) {
		return Summary{Did: "removes " + lines, Back: lines + " that golem removed " + comes + " back"}
	}
	return Summary{Did: "replaces " + lines, Back: lines + " that golem replaced " + comes + " back"}
}

// matchWarning returns a warning if the line seems to contain a backreference, or if the match argument does not match the
// line itself.
func matchWarning(g *scrolls.Glyph) string {
	args := lineArgumentsOf(g.Attrs)
	line := args.line
	re, err := regexp.Compile(args.match)
	if args.match == "" || args.absent || err != nil {
		return ""
	}
	for group := 1; group <= re.NumSubexp(); group++ {
		if strings.Contains(line, fmt.Sprintf(`\%d`, group)) || strings.Contains(line, fmt.Sprintf(`\g<%d>`, group)) {
			return fmt.Sprintf("warning: line is written literally, and does not get group %d of match; write the whole line", group)
		}
	}
	if re.MatchString(line) {
		return ""
	}
	return "note: match does not match the line itself, so from now on only an equal line counts"
}
