package formats

import "slices"

// blankName is the hash of a blank row.
var blankName = shortHash(nil)

// A side holds the hashes and keys of the rows that were above or below some removed rows, nearest first.
type side struct {
	names, keys []string
	// gone is true for each row that the text no longer contains.
	gone []bool
	// step is the direction: -1 for above, 1 for below.
	step int
}

func (s *sheet) sideOf(names, keys []string, step int) side {
	d := side{names: names, keys: make([]string, len(names)), gone: make([]bool, len(names)), step: step}
	copy(d.keys, keys)
	for k, name := range names {
		d.gone[k] = true
		for i := -1; i < len(s.rows) && d.gone[k]; i++ {
			sameKey := i >= 0 && d.keys[k] != "" && s.rows[i].key == d.keys[k]
			d.gone[k] = s.context(i) != name && !sameKey
		}
	}
	return d
}

// gapOf returns the offset at which to restore removed rows: where the surrounding rows most resemble their old
// neighbours. It returns -1 if no position has any resemblance.
func (d *lineFormat) gapOf(s *sheet, t target, o op, floor int) int {
	above, below := s.sideOf(o.Above, o.AboveKeys, -1), s.sideOf(o.Below, o.BelowKeys, 1)
	names, keys := slices.Concat(o.Above, o.Below), slices.Concat(o.AboveKeys, o.BelowKeys)
	isNew := func(i int) bool { return s.isNew(i, names, keys) }
	where, best, far := -1, 0, 0
	for i := 0; i <= len(s.rows); i++ {
		if !d.mayReturn(s, t, o, i, floor) {
			continue
		}
		blk := 0
		if i > 0 {
			blk = s.rows[i-1].block
		}
		score := max(s.likeRows(above, blk, i-1), s.likeEdited(above, blk, i-1, isNew)) + max(s.likeRows(below, blk, i), s.likeEdited(below, blk, i, isNew))
		away := max(i-o.Row, o.Row-i)
		winsTie := score > 0 && score == best && away < far
		if score > best || winsTie {
			best, far, where = score, away, s.offset(i)
		}
	}
	return where
}

// isNew reports whether row i seems to have been added since golem's edit: neither its hash nor its key is in the given
// lists. Blank lines and section headers never count as new.
func (s *sheet) isNew(i int, seen, keys []string) bool {
	if !s.hasRow(i) || s.rows[i].isBlankOrHeader() {
		return false
	}
	return !slices.Contains(seen, s.context(i)) && (s.rows[i].kind != pairRow || !slices.Contains(keys, s.rows[i].key))
}

// likeRow scores how much row i resembles the k-th old neighbour of a removed row. The score is highest for identical
// text, slightly lower for the same key, and otherwise 0.
func (s *sheet) likeRow(d side, k, blk, i int) int {
	sameKey := d.keys[k] != "" && s.hasRow(i) && s.rows[i].key == d.keys[k]
	switch {
	case s.context(i) == d.names[k]:
		return 2 * nearby
	case sameKey && s.keyOf(i, blk) != "":
		return 2*nearby - 1
	}
	return 0
}

// likeRows scores how much the rows from i on, in d's direction, resemble the old neighbours of a removed row. It compares
// them in pairs. After the first mismatch, only identical non-blank rows count, with one point each.
func (s *sheet) likeRows(d side, blk, i int) int {
	score, whole := 0, true
	for k, name := range d.names {
		like := s.likeRow(d, k, blk, i)
		switch whole = whole && like > 0; {
		case whole:
			score += like
		case s.context(i) == name && s.hasRow(i) && s.rows[i].kind != blankRow:
			score++
		}
		i += d.step
	}
	return score
}

// likeEdited scores how much the rows from i on resemble the old neighbours of a removed row. It skips rows that
// somebody has added or deleted since, and deducts a penalty if the nearest neighbour differs.
func (s *sheet) likeEdited(d side, blk, i int, isNew func(int) bool) int {
	const apart = 2
	score, added := 0, 0
	if len(d.names) > 0 && s.likeRow(d, 0, blk, i) == 0 {
		score = -apart
	}
	for k := 0; k < len(d.names); {
		switch like := s.likeRow(d, k, blk, i); {
		case like > 0:
			score, k, i = score+like, k+1, i+d.step
		case d.gone[k]:
			k++
		case added < 2*nearby && isNew(i):
			added, i = added+1, i+d.step
		case d.names[k] == blankName:
			k++ // assume that this blank line was deleted: all blank lines have the same hash, so d.gone cannot show it
		default:
			return score
		}
	}
	return score
}
