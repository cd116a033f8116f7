package formats

import (
	"bytes"
	"slices"
	"strings"
)

// maxCuts limits the number of rows that one edit removes, because an undo searches for each row's position separately.
const maxCuts = 200

// change returns the undo data and the text edited to satisfy w. The edit may consist of several replacements. The offset
// of each assumes that the earlier replacements are already applied.
func (d *lineFormat) change(s *sheet, t target, w Wish) (mark, []byte, error) {
	found := d.matches(s, t)
	if t.fresh {
		found = nil
	}
	if w.Absent {
		found = d.unwanted(s, w, found)
	}
	m := mark{Block: t.block, Key: t.key, Dialect: s.dialect}
	if t.anySection && len(found) > 0 {
		m.Block = s.blocks[s.rows[found[len(found)-1]].block].name
		if w.Absent { // an op can name any section but the first
			m.Block = s.blocks[s.rows[found[0]].block].name
		}
	}
	switch {
	case w.Absent && len(found) > maxCuts:
		return m, nil, at(s.text, s.rows[found[0]].keyStart, "%s stands on %d lines, more than can be taken away one by one", quote(t.key), len(found))
	case w.Absent:
		for k := len(found) - 1; k >= 0; k-- {
			m.Ops = append(m.Ops, s.cutRow(t, found, found[k]))
		}
	case w.Member, len(found) == 0:
		o, err := d.addOp(s, t, w, found)
		if err != nil {
			return m, nil, err
		}
		m.Ops = append(m.Ops, o)
	default:
		kept, earlier := found[d.winner(t, found)], d.addedTo(s, t, w, found)
		if len(earlier) > 0 {
			kept = found[len(found)-1]
		}
		if w.isInverted {
			m.Key = s.rows[kept].key
		}
		o, err := d.setOp(s, t, w, kept)
		if err != nil {
			return m, nil, err
		}
		m.Ops = append(m.Ops, o)
		for _, i := range slices.Backward(earlier) {
			m.Ops = append(m.Ops, s.cutRow(t, earlier, i))
		}
	}
	m.Did = m.Ops[0].Do
	out := m.seal(s.text)
	return m, out, nil
}

// setOp replaces the value of a row.
func (d *lineFormat) setOp(s *sheet, t target, w Wish, i int) (op, error) {
	r := s.rows[i]
	if d.wantsBare(s, w) {
		return op{Do: doSet, At: r.keyEnd, Row: i, Old: s.text[r.keyEnd:r.valEnd], Naked: true, Prev: s.context(i - 1), Above: s.above(i)}, nil
	}
	raw, err := d.spelled(s, w, s.raw(r))
	if err != nil {
		return op{}, ofValue(placed(s.text, r.val, err))
	}
	return d.rawOp(s, t, i, raw), nil
}

// rawOp gives row i another raw value.
func (d *lineFormat) rawOp(s *sheet, t target, i int, raw string) op {
	r := s.rows[i]
	o := op{Do: doSet, At: r.val, Row: i, Old: s.text[r.val:r.valEnd], New: []byte(raw), Raw: []byte(raw), Prev: s.context(i - 1), Above: s.above(i)}
	if bytes.HasSuffix(s.text[:r.val], []byte(" =")) && raw != "" && !has("\r\n", raw[0]) {
		o.Lead, o.New = " ", append([]byte(" "), o.New...)
	}
	if r.bare {
		// Format a whole new line, only to copy its separator between key and value.
		line := d.pair(s, s.near(r.block, i), t, raw)
		line = strings.TrimLeft(line, " \t")
		o.At, o.Old, o.New, o.Bare = r.keyEnd, nil, []byte(strings.TrimPrefix(line, t.key)), true
	}
	return o
}

// audit parses the edited text again, because an edit can change the meaning of nearby lines. It fails unless the result
// holds, all other settings are unchanged, and the undo is exact.
func (d *lineFormat) audit(s *sheet, out []byte, t target, m mark, holds func(after *sheet) bool) error {
	where := m.Ops[len(m.Ops)-1].At
	after, err := d.read(out, t)
	if err != nil {
		return at(s.text, where, "it cannot be edited here: the result would not be readable")
	}
	if !holds(after) {
		return at(s.text, where, "it cannot be edited here: %s would not be read back as it was written", quote(t.key))
	}
	if !slices.Equal(d.others(s, t), d.others(after, t)) {
		return at(s.text, where, "it cannot be edited here without changing what lies beside it")
	}
	if !bytes.Equal(m.back(out), s.text) {
		return at(s.text, where, "it cannot be edited here: the way back would not be exact")
	}
	return nil
}

// others returns all settings and directives except the target key, each with its section, for comparison.
func (d *lineFormat) others(s *sheet, t target) []string {
	var said []string
	for _, r := range s.rows {
		name := s.blocks[r.block].name
		isSetting := r.kind == pairRow || r.kind == otherRow
		if !isSetting || (d.sameKey(s, r.key, t.key) && d.chosen(s, r.block, t)) {
			continue
		}
		said = append(said, name+"\x00"+strings.TrimRight(string(s.text[r.start:r.end]), "\r\n"))
	}
	return said
}
