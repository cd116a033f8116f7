package formats

import (
	"bytes"
	"encoding/json"
	"slices"
)

// Peel implements Format. It undoes the edit that receipt describes.
func (d *lineFormat) Peel(text []byte, w Wish, receipt json.RawMessage) []byte {
	return d.peel(d, text, w, receipt)
}

// peel undoes the edit that receipt describes. f is the format that made the edit: d itself, or TOML, which wraps d.
func (d *lineFormat) peel(f Format, text []byte, w Wish, receipt json.RawMessage) []byte {
	var m mark
	if len(receipt) == 0 || json.Unmarshal(receipt, &m) != nil || len(m.Ops) == 0 {
		return text
	}
	if sum(text) == m.Sum {
		return m.back(text)
	}
	return d.peelChanged(f, text, w, m)
}

// peelChanged undoes an edit in a text that others have changed since. golem owns the key, so a value that somebody
// wrote over golem's is removed too.
func (d *lineFormat) peelChanged(f Format, text []byte, w Wish, m mark) []byte {
	if _, err := d.read(text, d.targetOf(w, m)); err != nil {
		return text
	}
	if m.Ops[0].Do == doCut {
		if out, again, err := f.Put(text, w); err == nil && again != nil {
			if back := d.peelOps(out, w, m); !bytes.Equal(back, out) { // somebody had added the key again
				return back
			}
			return text
		}
	}
	return d.peelOps(text, w, m)
}

// targetOf returns the target of the edit that m describes.
func (d *lineFormat) targetOf(w Wish, m mark) target {
	t := target{block: m.Block, key: m.Key, dialect: &m.Dialect, peels: true}
	if d.aim != nil {
		if aim, err := d.aim(w); err == nil {
			t.which, t.synonyms = aim.which, aim.synonyms
		}
	}
	return t
}

// peelOps undoes each op of m where it finds the op's row.
func (d *lineFormat) peelOps(text []byte, w Wish, m mark) []byte {
	whole, t := text, d.targetOf(w, m)
	floor := 0
	for k := len(m.Ops) - 1; k >= 0; k-- {
		s, err := d.read(text, t)
		if err != nil {
			return whole
		}
		o := m.Ops[k]
		switch o.Do {
		case doSet:
			text = d.unset(s, t.in(o.Block), w, o)
		case doAdd:
			added := t
			if o.Key != "" {
				added.key = o.Key
				if t.which != nil { // this key identifies the new section, like a [Peer]'s PublicKey: remove it only if it still has golem's value
					added.which = &Step{Where: map[string]any{o.Key: t.which.Where[o.Key]}}
				}
			}
			text = d.unadd(s, added, w, o)
		case doCut:
			text, floor = d.uncut(s, t, w, o, floor)
		}
	}
	if _, err := d.read(text, t); err != nil {
		return whole // the restored text conflicts with somebody's changes
	}
	return text
}

// ours returns the index of the row that an op wrote, or -1. It prefers a row with golem's exact value. Except for list
// members, it also accepts the key with a changed value.
func (d *lineFormat) ours(s *sheet, t target, w Wish, o op) int {
	found, best := -1, 0
	for i, r := range s.rows {
		isCandidate := r.kind == pairRow && (!r.bare || o.Naked)
		if !isCandidate || !d.sameKey(s, r.key, t.key) || !d.alike(s, s.blocks[r.block].name, t.block) {
			continue
		}
		score := len(s.rows) + 1 - max(i-o.Row, o.Row-i)
		near := s.context(i-1) == o.Prev
		said := o.Inner == nil && bytes.Equal(noCR(s.text[r.val:r.valEnd]), noCR(o.Raw))
		if r.doubt != "" && (!said || len(bytes.TrimSpace(s.text[r.valEnd:r.end])) > 0) {
			continue // an ambiguous row must have exactly the text that golem wrote
		}
		there := d.chosen(s, r.block, t)
		isInPlace := there || (near && said)
		isOtherMember := o.Inner == nil && w.Member && !said
		if !isInPlace || isOtherMember {
			continue
		}
		if near {
			score += 2 * len(s.rows)
		}
		if said && d.loose == nil {
			score += 12 * len(s.rows) // the value identifies the row among repetitions of its key
		} else if said {
			score += 4 * len(s.rows) // a lower score for TOML, where several [[tables]] of one list may have the same value
		}
		if there && slices.Equal(s.above(i), o.Above) {
			score += 8 * len(s.rows)
		}
		if found < 0 || score > best {
			found, best = i, score
		}
	}
	return found
}

// alike reports whether two section names are equivalent. It ignores TOML list indexes, which other edits may shift.
func (d *lineFormat) alike(s *sheet, a, b string) bool {
	return d.sameBlock(s, a, b) || (d.loose != nil && d.loose(a) == d.loose(b))
}

func noCR(b []byte) []byte { return bytes.ReplaceAll(b, []byte("\r\n"), []byte("\n")) }

// unset restores a row's original value.
func (d *lineFormat) unset(s *sheet, t target, w Wish, o op) []byte {
	i := d.ours(s, t, w, o)
	if i < 0 {
		return s.text
	}
	r := s.rows[i]
	if o.Inner != nil {
		if raw := s.raw(r); raw == string(o.Raw) {
			from := r.val + o.In
			return apply(s.text, splice{At: from, End: from + len(o.New), With: o.Old})
		}
		return peelInner(s.text, r, w, o)
	}
	if o.Naked {
		return apply(s.text, splice{At: r.keyEnd, End: r.valEnd, With: withEnding(o.Old, s.text)})
	}
	if o.Bare {
		return apply(s.text, splice{At: r.keyEnd, End: r.valEnd})
	}
	if o.Lead != "" && bytes.HasSuffix(s.text[:r.val], []byte(o.Lead)) {
		r.val -= len(o.Lead)
	}
	old := o.indentedAs(withEnding(o.Old, s.text), leadAt(s.text, r.start))
	out := apply(s.text, splice{At: r.val, End: r.valEnd, With: old})
	if full := s.full(r); s.dialect == tomlText && len(full) == len(w.Steps) && pathsAgree(full, w.Steps) {
		if doc, err := readTOML(s.text); err == nil {
			foreseeTOML(out, doc, w, old)
		}
	}
	return out
}

// withEnding converts the line endings of piece to those of around, if around uses one kind throughout.
func withEnding(piece, around []byte) []byte {
	crlf := bytes.Count(around, []byte("\r\n"))
	bare := bytes.Count(around, []byte("\n")) - crlf
	switch pieceCRLF := bytes.Contains(piece, []byte("\r\n")); {
	case pieceCRLF && crlf == 0 && bare > 0:
		return noCR(piece)
	case !pieceCRLF && bare == 0 && crlf > 0:
		return bytes.ReplaceAll(piece, []byte("\n"), []byte("\r\n"))
	}
	return piece
}

// unadd removes an added row, and the section that was created for it if that holds nothing else.
func (d *lineFormat) unadd(s *sheet, t target, w Wish, o op) []byte {
	i := d.ours(s, t, w, o)
	if i < 0 {
		return s.text
	}
	r := s.rows[i]
	splices := []splice{{At: r.start, End: r.end}}
	blankFollows := i+1 < len(s.rows) && s.rows[i+1].kind == blankRow
	if o.Under && blankFollows && s.alone(i, o.Below) {
		splices[0].End = s.rows[i+1].end
	}
	first := i
	if h := s.blocks[r.block].head; o.Head && h >= 0 && s.alone(i, o.Below) {
		first = h
		splices = append([]splice{{At: s.rows[h].start, End: s.rows[h].end}}, splices...)
		if o.Gap && h > 0 && s.rows[h-1].kind == blankRow {
			first = h - 1
			splices = append([]splice{{At: s.rows[h-1].start, End: s.rows[h-1].end}}, splices...)
		}
	}
	start, last := s.rows[first].start, i == len(s.rows)-1
	if o.Sep != "" && last && s.followsAsBefore(first, o) {
		// Remove the line ending that golem added to the preceding line.
		content := bytes.TrimSuffix(bytes.TrimSuffix(s.text[:start], []byte("\n")), []byte("\r"))
		splices = append([]splice{{At: len(content), End: start}}, splices...)
	}
	return apply(s.text, splices...)
}

// followsAsBefore reports whether row i still follows the row after which the op inserted it, even if somebody has
// edited that row.
func (s *sheet) followsAsBefore(i int, o op) bool {
	if s.context(i-1) == o.Prev {
		return true
	}
	if key := s.soleKey(i - 1); key != "" && slices.Contains(o.AboveKeys, key) {
		return true
	}
	if len(o.Above) < 2 || i == 0 || s.context(i-2) != o.Above[1] {
		return false
	}
	return o.Above[1] != o.Prev || i < 2 || s.context(i-3) != o.Prev // if the two old rows above were identical and are now rows i-3 and i-2, somebody added row i-1
}

// soleKey returns the key of row i if it is unique in the text, and otherwise "".
func (s *sheet) soleKey(i int) string {
	if i < 0 || s.rows[i].kind != pairRow {
		return ""
	}
	if slices.ContainsFunc(s.rows, func(r row) bool { return r.kind == pairRow && r.key == s.rows[i].key && r.start != s.rows[i].start }) {
		return ""
	}
	return s.rows[i].key
}

// alone reports whether row i is the only content of a section that golem created. It ignores blank lines, and these
// comments below row i:
//   - comments that predate the section (the slice has the hashes of such old rows);
//   - comments that follow an old row;
//   - comments between a blank line and the next header.
func (s *sheet) alone(i int, there []string) bool {
	blank, behindOld := false, false
	for k, r := range s.rows {
		switch {
		case r.block != s.rows[i].block || k == i || r.kind == headRow:
		case r.kind == blankRow:
			blank = blank || k > i
			behindOld = behindOld || (k > i && slices.Contains(there, s.context(k)))
		case r.kind != commentRow || k < i:
			return false
		case behindOld || slices.Contains(there, s.context(k)):
			behindOld = true
		case !blank || r.block == len(s.blocks)-1:
			return false
		}
	}
	return true
}

// uncut restores removed rows between their old neighbours, or at the end of their section. It skips them if the
// section no longer exists. A TOML table may be spread over several places in a file. To keep its parts in order, floor
// is the offset at which the last restored part ends; the second result is the floor for the next call.
func (d *lineFormat) uncut(s *sheet, t target, w Wish, o op, floor int) ([]byte, int) {
	t = t.in(o.Block)
	where := d.certain(s, t, o, floor)
	if where < 0 {
		where = d.gapOf(s, t, o, floor)
	}
	if where < 0 && o.Head {
		where = max(floor, s.behind(w.Steps[:max(0, len(w.Steps)-1)]))
	}
	if where < 0 {
		blk := d.home(s, t, nil)
		if blk < 0 {
			return s.text, floor
		}
		where, _ = d.spot(s, blk)
	}
	eol := ending(s.text, where)
	rows := withEnding(o.Old, s.text)
	if lead, ok := besideCut(s.text, where); ok {
		rows = o.indentedAs(rows, lead)
	}
	if where > textStart(s.text) && s.text[where-1] != '\n' {
		rows = append([]byte(eol), bytes.TrimRight(rows, "\r\n")...)
	}
	if where < len(s.text) && !bytes.HasSuffix(rows, []byte("\n")) {
		rows = append(bytes.Clone(rows), eol...)
	}
	return apply(s.text, splice{At: where, End: where, With: rows}), where + len(rows)
}

// certain returns the offset of removed rows if all text before them or all text after them is unchanged, and otherwise -1.
func (d *lineFormat) certain(s *sheet, t target, o op, floor int) int {
	for i := range len(s.rows) + 1 {
		at := s.offset(i)
		head := at == o.At && at > 0 && shortHash(s.text[:at]) == o.HeadSum
		tail := len(s.text)-at == o.Tail && o.Tail > 0 && shortHash(s.text[at:]) == o.TailSum
		if (head || tail) && d.mayReturn(s, t, o, i, floor) {
			return at
		}
	}
	return -1
}

// mayReturn reports whether removed rows can be restored before row i.
func (d *lineFormat) mayReturn(s *sheet, t target, o op, i, floor int) bool {
	isOutOfOrder := (o.Head || o.Any) && s.offset(i) < floor
	if isOutOfOrder || (o.Head && !s.blockEnds(i)) {
		return false // the following rows would become part of the restored table
	}
	if o.Any {
		return true
	}
	if i == 0 {
		return t.block == ""
	}
	blk := s.rows[i-1].block
	if d.loose != nil && !o.Any && slices.ContainsFunc(s.rows, func(r row) bool { return r.block == blk && r.kind == pairRow && r.key == t.key }) {
		return false // this [[table]] already has the key, so the row was removed from another table of the list
	}
	return d.alike(s, s.blocks[blk].name, t.block) && (t.which == nil || d.chosen(s, blk, t))
}

// keyOf returns the key of row i if the row is in section blk and its key is unique there, and otherwise "".
func (s *sheet) keyOf(i, blk int) string {
	if !s.hasRow(i) || s.rows[i].kind != pairRow || s.rows[i].block != blk {
		return ""
	}
	for k, r := range s.rows {
		isSibling := k != i && r.kind == pairRow && r.block == blk
		if isSibling && r.key == s.rows[i].key {
			return ""
		}
	}
	return s.rows[i].key
}

// behind returns the offset at which the given TOML table and all its subtables end, or len(s.text) if there are none.
func (s *sheet) behind(steps []Step) int {
	where := len(s.text)
	if len(steps) == 0 {
		return where
	}
	for _, r := range s.rows {
		path := s.blocks[r.block].path
		if r.isPairOrHeader() && hasPathPrefix(path, steps) {
			where = r.end
		}
	}
	return where
}

// blockEnds reports whether only blank lines and comments are between row i and the next header or the end of the text.
func (s *sheet) blockEnds(i int) bool {
	for ; i < len(s.rows) && s.rows[i].kind != headRow; i++ {
		if s.rows[i].kind != blankRow && s.rows[i].kind != commentRow {
			return false
		}
	}
	return true
}

// offset returns the start of row i, or the end of the text if i is past the last row.
func (s *sheet) offset(i int) int {
	if i < len(s.rows) {
		return s.rows[i].start
	}
	return len(s.text)
}
