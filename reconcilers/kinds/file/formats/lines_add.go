package formats

import (
	"bytes"
	"slices"
	"strings"
)

// addOp returns the op that adds a row: next to other rows of the same key, at the end of its section, or in a new section.
func (d *lineFormat) addOp(s *sheet, t target, w Wish, found []int) (op, error) {
	t.naked = d.wantsBare(s, w)
	raw := ""
	var err error
	if !t.naked {
		if raw, err = d.spelled(s, w, ""); err != nil {
			return op{}, ofValue(err)
		}
	}
	blk := d.home(s, t, found)
	if blk < 0 {
		return d.addBlock(s, t, w, raw)
	}
	where, near := d.spot(s, blk)
	if len(found) > 0 {
		if where, near, err = d.beside(s, w, found); err != nil {
			return op{}, err
		}
	}
	if i := d.previousRow(s, blk, w, found); i >= 0 {
		where, near = s.offset(i), s.near(blk, i)
	}
	o, err := s.insert(where, "", false, d.line(s, near, t, raw), raw)
	o.Naked = t.naked
	return o, err
}

// line formats a new row. With t.naked, it omits the separator and the value.
func (d *lineFormat) line(s *sheet, near *row, t target, raw string) string {
	line := d.pair(s, near, t, raw)
	if t.naked {
		return line[:strings.Index(line, t.key)+len(t.key)]
	}
	return line
}

// previousRow returns the row at which a removed key (w.Spot) can be inserted again, or -1. The row must be in the given
// section. It must not be below an ssh Include, whose values would win, unless the text already has rows of the key.
func (d *lineFormat) previousRow(s *sheet, blk int, w Wish, found []int) int {
	i := s.rowAt(w)
	if i < 0 || w.Before != nil || w.After != nil {
		return -1
	}
	in := 0
	if i > 0 {
		in = s.rows[i-1].block
	}
	ahead := d.ahead(s, blk)
	isTooLate := len(found) == 0 && ahead >= 0 && i > ahead
	if in != blk || isTooLate {
		return -1
	}
	return i
}

// rowAt returns the index of the first row at or after w.Spot, or -1 if Spot is nil.
func (s *sheet) rowAt(w Wish) int {
	if w.Spot == nil {
		return -1
	}
	i, _ := slices.BinarySearchFunc(s.rows, *w.Spot, func(r row, at int) int { return r.start - at })
	return i
}

// home returns the index of the section for a new row of the target key, or -1 if that section does not exist.
func (d *lineFormat) home(s *sheet, t target, found []int) int {
	if len(found) > 0 {
		return s.rows[found[len(found)-1]].block
	}
	home := -1
	t.anySection = false // a new row goes into the section that the target names
	for i := range s.blocks {
		takesPrecedence := home < 0 || !d.first
		if !t.fresh && d.chosen(s, i, t) && takesPrecedence {
			home = i
		}
	}
	return home
}

// spot returns the offset for a new key in a section, and a row whose style to copy.
func (d *lineFormat) spot(s *sheet, blk int) (int, *row) {
	near := s.near(blk, -1)
	if i := d.ahead(s, blk); i >= 0 {
		return s.rows[i].start, &s.rows[i]
	}
	for _, r := range slices.Backward(s.rows) {
		if r.block == blk && (r.isPairOrHeader() || r.kind == otherRow) {
			return r.end, near
		}
	}
	return s.topSpot(), near
}

// beside returns the offset for another row of a repeated key, and a row whose style to copy. The offset is next to the
// member in w.Before or w.After, or else after the key's last row.
func (d *lineFormat) beside(s *sheet, w Wish, found []int) (int, *row, error) {
	r := &s.rows[found[len(found)-1]]
	anchor, side := w.anchor()
	if anchor != nil {
		i := d.member(s, found, anchor)
		if i < 0 {
			return 0, nil, at(s.text, r.keyStart, "there is no member to put it %s", side)
		}
		r = &s.rows[i]
	}
	style := r
	if r.bare { // a key without a value has no separator to copy
		style = s.near(r.block, -1)
	}
	if side == "before" {
		return r.start, style, nil
	}
	return r.end, style, nil
}

// topSpot returns the offset for the first key outside any section: before the first header and its comment, or at the
// end if there are no headers.
func (s *sheet) topSpot() int {
	if len(s.blocks) == 1 {
		return len(s.text)
	}
	head := s.blocks[1].head
	i := s.skipUp(head, commentRow)
	if i == 0 {
		i = head // a comment at the top describes the whole file
	}
	return s.rows[i].start
}

// skipUp steps up from row i over adjacent rows of the given kind. It returns the topmost such row, or i if there is none.
func (s *sheet) skipUp(i int, kind rowKind) int {
	for i > 0 && s.rows[i-1].kind == kind {
		i--
	}
	return i
}

// addBlock returns the op that adds a section with one row, at its previous position or at the end.
func (d *lineFormat) addBlock(s *sheet, t target, w Wish, raw string) (op, error) {
	if d.head == nil {
		return op{}, refuse("this format has no blocks")
	}
	near := s.near(-1, -1)
	i := s.blockSpot(w)
	if d.closing != nil {
		if last := d.closing(s, t, i, w.Spot != nil); last >= 0 && i > last {
			i = last
		}
	}
	gap := d.gap(s) && i > 0 && s.rows[i-1].kind != blankRow
	o, err := s.insert(s.offset(i), d.head(s, t.block), gap, d.line(s, near, t, raw), raw)
	o.Naked = t.naked
	touchesFirstRow := i == 0 && len(s.rows) > 0 && s.rows[0].kind != blankRow
	if err == nil && touchesFirstRow && d.closing != nil {
		o.Under, o.New = true, append(o.New, ending(s.text, 0)...)
	}
	return o, err
}

// blockSpot returns the row index for a new section: its previous position if another section starts there, or else the end.
func (s *sheet) blockSpot(w Wish) int {
	if i := s.rowAt(w); i >= 0 {
		k := i
		for k < len(s.rows) && (s.rows[k].kind == blankRow || s.rows[k].kind == commentRow) {
			k++
		}
		if k < len(s.rows) && s.rows[k].kind == headRow {
			return i
		}
	}
	return len(s.rows)
}

// insert returns the op that inserts a line, optionally with a header, at the start of a line or the end of the text.
func (s *sheet) insert(where int, head string, gap bool, line, raw string) (op, error) {
	if i := s.runsInto(where); i >= 0 {
		return op{}, at(s.text, s.rows[i].start, "the line ends in a backslash, and would run on into a new one")
	}
	eol := ending(s.text, where)
	o := op{Do: doAdd, At: where, Raw: []byte(raw), Head: head != "", Gap: gap, Prev: "-"}
	var new bytes.Buffer
	for i, r := range s.rows {
		if r.end == where {
			o.Prev, o.Row, o.Above = s.context(i), i+1, s.above(i+1)
		}
		isLaterComment := r.start >= where && r.kind == commentRow
		isAdjacentBlank := r.start == where && r.kind == blankRow
		if head != "" && (isLaterComment || isAdjacentBlank) {
			o.Below = append(o.Below, s.context(i))
		}
		if r.start >= where && r.kind == headRow {
			break
		}
	}
	if where > textStart(s.text) && s.text[where-1] != '\n' {
		o.Sep, o.AboveKeys = eol, []string{s.soleKey(o.Row - 1)}
		new.WriteString(eol)
	}
	if gap {
		new.WriteString(eol)
	}
	if head != "" {
		new.WriteString(head + eol)
	}
	new.WriteString(line + eol)
	o.New = new.Bytes()
	return o, nil
}

// runsInto returns the row whose trailing backslash would join it to a line inserted at the given offset, or -1.
func (s *sheet) runsInto(where int) int {
	i := len(s.rows) - 1
	for i >= 0 && (s.rows[i].end > where || s.rows[i].kind == commentRow) {
		i--
	}
	mayJoinLines := slices.Contains([]dialect{plainINI, goINI, pamEnv}, s.dialect) || s.dialect.grammar().joins
	if i < 0 || !mayJoinLines || s.rows[i].isBlankOrHeader() {
		return -1
	}
	line := bytes.TrimRight(s.text[s.rows[i].start:s.rows[i].end], " \t\r\n")
	if s.rows[i].open || s.dialect.grammar().runsOn(line) {
		return i
	}
	return -1
}

// cutOp returns the op that removes rows i to j. The sorted slice lists all rows that the whole edit removes. An undo
// restores them from the top down, so the op's recorded neighbours include removed rows above it, but none below it.
func cutOp(s *sheet, gone []int, i, j int) op {
	o := op{Do: doCut, At: s.rows[i].start, Row: i, Old: s.text[s.rows[i].start:s.rows[j].end]}
	o.Above = s.above(i)
	for k := range o.Above {
		o.AboveKeys = append(o.AboveKeys, s.keyOf(i-1-k, s.rows[i].block))
	}
	for k := j + 1; k <= len(s.rows) && len(o.Below) < nearby; k++ {
		if _, goes := slices.BinarySearch(gone, k); !goes {
			o.Below = append(o.Below, s.context(k))
			o.BelowKeys = append(o.BelowKeys, s.keyOf(k, s.rows[i].block))
		}
	}
	return o
}

// cutRow returns the op that removes row i of the target key. The sorted slice is as for cutOp.
func (s *sheet) cutRow(t target, gone []int, i int) op {
	o := cutOp(s, gone, i, i)
	if t.anySection {
		o.Block = s.blocks[s.rows[i].block].name
	}
	return o
}

// above returns the hashes of the rows above row i, nearest first.
func (s *sheet) above(i int) []string {
	var names []string
	for k := i - 1; k >= -1 && len(names) < nearby; k-- {
		names = append(names, s.context(k))
	}
	return names
}
