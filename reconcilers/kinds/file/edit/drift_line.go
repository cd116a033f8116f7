package edit

import (
	"bytes"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
)

// restoreLine restores the lines of a line glyph.
func (e *driftedEdit) restoreLine(content []byte) restored {
	args := lineArgumentsOf(e.glyph.Attrs)
	inv, err := readLineInverse(e.inverse)
	if err != nil || lineHolds(e.glyph, content) {
		return restored{content: content}
	}
	if args.absent {
		return overwritten(content, e.putAgain(content))
	}
	if _, _, err := findTargets(args, content); err != nil {
		return restored{content: content} // several lines match, and the repair reports that
	}
	if args.onMany == "" && args.match == args.line {
		args.onMany = "last" // as in findTargets
	}
	return e.newLineSearch(args, inv, content).restore()
}

// restoreFstab restores the line of an fstab glyph. If golem wrote the line, even other spacing counts as a change,
// because the undo looks for the exact text.
func (e *driftedEdit) restoreFstab(content []byte) restored {
	var inv fstabInverse
	if json.Unmarshal(e.inverse, &inv) != nil {
		return restored{content: content}
	}
	fstab := FstabArgumentsOf(e.glyph.Attrs)
	now := FstabRow(content, fstab.Target, fstab.IsSwap())
	args := lineArgumentsOf(asLine(fstab, now, inv.Tail).Attrs)
	args.onMany = ""
	if now == args.line || (inv.isEmpty() && fstabHolds(e.glyph, content)) {
		return restored{content: content}
	}
	if inv.isEmpty() && e.wasFound() {
		args.line = FstabRow(e.expected(), fstab.Target, fstab.IsSwap())
	}
	s := e.newLineSearch(args, inv.lineInverse, content)
	s.mayHaveOtherValue = false // the first field is the source, and does not identify the line
	return s.restore()
}

// A lineSearch finds out what became of golem's copies of a declared line: each is still there, was rewritten, or was deleted.
type lineSearch struct {
	*driftedEdit
	args     lineArguments
	inv      lineInverse
	content  []byte
	text     []byte // the declared line
	from, to int    // the part of content in which the line must be
	// match is nil if the glyph has none.
	match *regexp.Regexp
	// mayHaveOtherValue is true if the glyph's match cannot recognize the line after a change of its value.
	mayHaveOtherValue bool
	// surplus is the set of lines that others have written. It is computed on first use.
	surplus map[string]bool
}

func (e *driftedEdit) newLineSearch(args lineArguments, inv lineInverse, content []byte) *lineSearch {
	s := &lineSearch{driftedEdit: e, args: args, inv: inv, content: content, text: []byte(args.line)}
	s.from, s.to = spanOf(args.placement, content)
	if re, err := regexp.Compile(args.match); err == nil && args.match != "" { // checked when loaded
		s.match, s.mayHaveOtherValue = re, !re.Match(s.text)
	}
	return s
}

// restore returns the content with golem's lines as it left them.
func (s *lineSearch) restore() restored {
	candidates := s.candidates()
	if s.inv.Added {
		return s.restoreAdded(candidates)
	}
	places := s.places()
	o := newOutline(s.content)
	if len(places)*len(o.rows) > maxAlign {
		return s.restoreInOrder(candidates, len(places))
	}
	for _, c := range candidates {
		o.hashes[c.n] = rowHash(s.text) // a changed line still counts as the neighbour of golem's next line
	}
	var changes []lineChange
	floor, rest := s.from, candidates
	for i, p := range places {
		rest = slices.DeleteFunc(slices.Clone(rest), func(c numberedRow) bool { return c.start < floor })
		best := s.bestPosition(o, p, floor, rest, len(places)-i)
		change := lineChange{best.start, best.stop, s.text}
		if best.isGap() {
			change = lineChange{best.start, best.start, p.asLines(s.content, best.start, s.text)}
		}
		changes, floor = append(changes, change), best.end
	}
	return s.apply(changes, candidates)
}

// candidates returns the lines that equal the declared line, and the matching lines that others have written.
func (s *lineSearch) candidates() []numberedRow {
	part := s.content[s.from:s.to]
	all := shifted(equalRows(part, s.text), s.content, s.from)
	if s.match == nil {
		return all
	}
	for _, r := range shifted(matching(part, s.match), s.content, s.from) {
		if line := s.lineAt(r.row); !bytes.Equal(line, s.text) && !s.isExpected(line) {
			all = append(all, r)
		}
	}
	slices.SortFunc(all, func(a, b numberedRow) int { return a.start - b.start })
	return all
}

func (s *lineSearch) lineAt(r row) []byte { return s.content[r.start:r.stop] }

// isExpected reports whether a line is from the original file: the file has no more such lines than it would have if
// only golem had ever changed it.
func (s *lineSearch) isExpected(line []byte) bool {
	if s.surplus == nil {
		s.surplus = map[string]bool{}
		expected := s.expected()
		from, to := spanOf(s.args.placement, expected)
		for line := range bytes.Lines(linesOnlyIn(s.content[s.from:s.to], expected[from:to])) {
			s.surplus[string(bytes.TrimPrefix(bytes.TrimRight(line, "\r\n"), bom))] = true
		}
	}
	return !s.surplus[string(line)]
}

// places returns where golem left its copies of the declared line. The undo data lacks copies that were there before.
func (s *lineSearch) places() []place {
	var recorded, expected []place
	for _, swap := range s.inv.Swaps {
		recorded = append(recorded, place{at: swap.At, above: swap.Prev, below: swap.Next, hasNoEnding: swap.At+len(s.text) == s.inv.Len})
	}
	if len(recorded) > 0 && (s.inv.Of == len(recorded) || s.args.onMany != "all") {
		return recorded
	}
	text := s.expected()
	from, to := spanOf(s.args.placement, text)
	for _, r := range shifted(equalRows(text[from:to], s.text), text, from) {
		expected = append(expected, placeIn(text, r.row))
	}
	switch {
	case len(recorded) > 0 && len(expected) != s.inv.Of:
		return recorded
	case len(expected) == 0:
		return []place{{}} // a place without neighbours
	}
	return expected
}

// bestPosition returns the line or gap after the offset floor that fits a place best. The last argument is the number of
// places that still need a position, this one included.
func (s *lineSearch) bestPosition(o *outline, p place, floor int, candidates []numberedRow, wanted int) position {
	best := o.bestGap(p, floor, s.to)
	if best.score == 0 {
		at, err := insertionPoint(s.args.placement, s.content, -1)
		if err != nil || at < floor {
			at = floor
		}
		best.row = row{at, at, at}
	}
	hasBothNeighbours := func(n int) bool { return o.hash(n-1) == p.above && o.hash(n+1) == p.below }
	consider := func(n int) {
		if line := (position{o.rows[n], lineScore + p.score(o.hash(n-1), o.hash(n+1))}); line.beats(best, p) {
			best = line
		}
	}
	areEnough := len(candidates) >= wanted
	for _, c := range candidates {
		if areEnough || hasBothNeighbours(c.n) {
			consider(c.n)
		}
	}
	for n, r := range o.rows {
		isInRange := r.start >= floor && r.end <= s.to
		hasNeighbour := o.hash(n-1) == p.above || o.hash(n+1) == p.below
		isCandidate := !areEnough && isInRange && hasNeighbour
		if isCandidate && s.resembles(s.lineAt(r), hasBothNeighbours(n)) {
			consider(n)
		}
	}
	return best
}

// restoreInOrder restores the given number of lines in a text that is too large to compare all positions.
func (s *lineSearch) restoreInOrder(candidates []numberedRow, wanted int) restored {
	if len(candidates) != wanted {
		return restored{content: s.content}
	}
	var changes []lineChange
	for _, c := range candidates {
		changes = append(changes, lineChange{c.start, c.stop, s.text})
	}
	return s.apply(changes, nil)
}

// restoreAdded restores a line that golem had added.
func (s *lineSearch) restoreAdded(candidates []numberedRow) restored {
	if own, found := s.findAdded(candidates); found {
		return s.apply([]lineChange{{own.start, own.stop, s.text}}, candidates)
	}
	if s.inv.Sep != "" { // the undo also removes the line ending that golem added before its line
		return restored{content: s.putAgain(s.content)}
	}
	return restored{content: s.content}
}

// findAdded finds the line that golem had added: an equal line, or else a changed one, preferably below the same line.
func (s *lineSearch) findAdded(candidates []numberedRow) (own row, found bool) {
	isInPlace := func(c numberedRow) bool { return lineBefore(s.content, c.start) == s.inv.Prev }
	isEqual := func(c numberedRow) bool { return bytes.Equal(s.lineAt(c.row), s.text) }
	for _, fits := range []func(numberedRow) bool{isEqual, isInPlace} {
		if i := slices.IndexFunc(candidates, fits); i >= 0 {
			return candidates[i].row, true
		}
	}
	if len(candidates) > 0 {
		return candidates[len(candidates)-1].row, true
	}
	key, _, _ := strings.Cut(plainWords(s.text), " ")
	if key == "" {
		return row{}, false
	}
	for c := range numberedWith(s.content, []byte(key)) {
		isInRange := c.start >= s.from && c.end <= s.to
		if isInRange && s.resembles(s.lineAt(c.row), true) && isInPlace(c) {
			return c.row, true
		}
	}
	return row{}, false
}

// resembles reports whether a line that does not match is golem's line nevertheless: commented out, or with other spaces
// or quotes. If the line is exactly in the place of golem's, and s.match is of no help, the same first word is enough.
func (s *lineSearch) resembles(line []byte, isInPlace bool) bool {
	has, want := plainWords(line), plainWords(s.text)
	if isInPlace && s.mayHaveOtherValue {
		has, _, _ = strings.Cut(has, " ")
		want, _, _ = strings.Cut(want, " ")
	}
	return has == want && has != "" && !s.isExpected(line)
}

// plainWords returns the words of a line with single spaces between them, without quotes, equals signs, or a leading
// comment sign.
func plainWords(line []byte) string {
	uncommented := strings.TrimLeft(string(line), " \t#;")
	return strings.Join(strings.FieldsFunc(uncommented, func(r rune) bool { return strings.ContainsRune(" \t\"'=", r) }), " ")
}

// A lineChange replaces the bytes between two offsets.
type lineChange struct {
	from, to int
	with     []byte
}

// apply makes the changes that restore golem's lines. It also removes the candidates that the glyph would
// replace instead of golem's line.
func (s *lineSearch) apply(changes []lineChange, candidates []numberedRow) restored {
	if s.args.onMany != "all" {
		changes = append(changes, s.rivals(changes, candidates)...)
		slices.SortStableFunc(changes, func(a, b lineChange) int { return a.from - b.from })
	}
	var r restored
	last := 0
	for _, c := range changes {
		if old := s.content[c.from:c.to]; len(old) > 0 && !bytes.Equal(old, c.with) {
			r.displaced = append(append(r.displaced, bytes.TrimSuffix(old, []byte("\n"))...), '\n')
		}
		r.content = append(append(r.content, s.content[last:c.from]...), c.with...)
		last = c.to
	}
	r.content = append(r.content, s.content[last:]...)
	return r
}

// rivals returns the removal of each matching line that somebody added, and that on_many would select instead of golem's.
func (s *lineSearch) rivals(own []lineChange, candidates []numberedRow) (removals []lineChange) {
	first, last := own[0].from, own[len(own)-1].from
	for _, c := range candidates {
		isOwn := slices.ContainsFunc(own, func(o lineChange) bool { return o.from == c.start && o.to == c.stop })
		isIgnored := (s.args.onMany == "first" && c.start >= first) || (s.args.onMany == "last" && c.start < last)
		if !isOwn && !isIgnored && !bytes.Equal(s.lineAt(c.row), s.text) {
			removals = append(removals, lineChange{from: c.start, to: c.end})
		}
	}
	return removals
}
