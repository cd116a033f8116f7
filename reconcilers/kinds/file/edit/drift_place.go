package edit

import "bytes"

// A place describes where golem left a line or a block, so that it can be found after somebody changed or deleted it.
type place struct {
	at           int    // the offset in the text that golem left
	above, below string // the hashes of the neighbouring lines
	hasNoEnding  bool   // the line was the last of a text without a final newline
}

// placeIn returns the place of a line or block in a text.
func placeIn(text []byte, r row) place {
	return place{at: r.start, above: rowAbove(text, r.start), below: rowBelow(text, r.end), hasNoEnding: r.stop == r.end}
}

// asLines returns the bytes that insert the given lines at an offset of content, with the line ending used there.
func (p place) asLines(content []byte, at int, lines ...[]byte) []byte {
	end := []byte(ending(content, at))
	text := bytes.Join(lines, end)
	switch {
	case !startsLine(content, at):
		return append(end, text...)
	case p.hasNoEnding && at == len(content):
		return text
	}
	return append(text, end...)
}

// The scores by which lines and gaps compete for a place. A changed line wins against a gap with one former neighbour,
// but a gap between both former neighbours shows that the line was deleted or moved.
const (
	neighbourScore = 4
	blankScore     = 2 // for a neighbour that is a blank line, or an end of the text
	lineScore      = 5
)

var blankHash = rowHash(nil)

// score rates a position by its neighbouring lines, which are given as hashes.
func (p place) score(above, below string) (score int) {
	for _, pair := range [][2]string{{p.above, above}, {p.below, below}} {
		switch {
		case pair[0] != pair[1]:
		case pair[0] == blankHash || pair[0] == "-":
			score += blankScore
		default:
			score += neighbourScore
		}
	}
	return score
}

// A position is a line, or an empty row for the gap between two lines, with its score for a place.
type position struct {
	row
	score int
}

func (a position) isGap() bool { return a.start == a.end }

// beats reports whether a has a higher score than b, or the same score and is nearer to the place.
func (a position) beats(b position, p place) bool {
	if a.score != b.score {
		return a.score > b.score
	}
	return abs(a.start-p.at) < abs(b.start-p.at)
}

// An outline lists the lines of a text with their hashes.
type outline struct {
	rows   []row
	hashes []string
	size   int
}

func newOutline(content []byte) *outline {
	o := &outline{size: len(content)}
	for _, r := range rows(content) {
		o.rows, o.hashes = append(o.rows, r), append(o.hashes, rowHash(content[r.start:r.stop]))
	}
	return o
}

// hash returns the hash of line n, or "-" if there is no such line.
func (o *outline) hash(n int) string {
	if n < 0 || n >= len(o.hashes) {
		return "-"
	}
	return o.hashes[n]
}

// bestGap returns the gap between the offsets from and to that fits a place best. Its score is 0 if no gap has one of the
// place's neighbours.
func (o *outline) bestGap(p place, from, to int) (best position) {
	for n := range len(o.rows) + 1 {
		at := o.size
		if n < len(o.rows) {
			at = o.rows[n].start
		}
		gap := position{row{at, at, at}, p.score(o.hash(n-1), o.hash(n))}
		if at >= from && at <= to && gap.beats(best, p) {
			best = gap
		}
	}
	return best
}
