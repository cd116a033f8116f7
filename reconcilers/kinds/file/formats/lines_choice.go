package formats

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
)

// wantsBare reports whether w asks for a key without a value, and the format allows that.
func (d *lineFormat) wantsBare(s *sheet, w Wish) bool {
	wantsNull := w.Value == nil && !w.Member && !w.Absent
	return wantsNull && d.bare != nil && d.bare(s)
}

// spelled encodes w's value. It reuses the text of an earlier edit if that still decodes to the value.
func (d *lineFormat) spelled(s *sheet, w Wish, old string) (string, error) {
	if w.raw != "" {
		return w.raw, nil
	}
	if w.Spelled != "" && d.means(s, w.Spelled, w.Value) {
		return w.Spelled, nil
	}
	return d.spell(s, w.Value, old)
}

// means reports whether raw is a complete single-line encoding of value.
func (d *lineFormat) means(s *sheet, raw string, value any) bool {
	if d.reads == nil || strings.Contains(raw, "\n") {
		return false
	}
	return (d.isComplete == nil || d.isComplete(s, raw)) && d.reads(s, raw, value)
}

// behindHead reports whether a row shares its line with a section header.
func (s *sheet) behindHead(r row) bool {
	return r.start > textStart(s.text) && s.text[r.start-1] != '\n'
}

// chosen reports whether section b is the section to edit: it has t's name, and any position or values that t.which requires.
func (d *lineFormat) chosen(s *sheet, b int, t target) bool {
	if t.anySection {
		return s.isGlobal(b)
	}
	if !d.sameBlock(s, s.blocks[b].name, t.block) {
		return false
	}
	switch {
	case t.which == nil:
		return true
	case t.which.Place:
		before := 0
		for i := 1; i < b; i++ {
			if d.sameBlock(s, s.blocks[i].name, t.block) {
				before++
			}
		}
		return before == t.which.Index
	}
	for key, value := range t.which.Where {
		if !slices.ContainsFunc(s.rows, func(r row) bool {
			isValueInBlock := r.block == b && r.kind == pairRow && !r.bare
			return isValueInBlock && d.sameKey(s, r.key, key) && d.reads(s, s.raw(r), value)
		}) {
			return false
		}
	}
	return true
}

// lacks reports whether t selects a section by its values, like a [Peer] with a certain PublicKey, and that section
// must first be created.
func (d *lineFormat) lacks(s *sheet, t target, w Wish) bool {
	if w.Absent || t.which == nil || t.which.Where == nil {
		return false
	}
	for b := range s.blocks {
		if d.chosen(s, b, t) {
			return false
		}
	}
	return true
}

// putBlock creates a section with the values that identify it, like a [Peer] with its PublicKey, and then applies w to it.
func (d *lineFormat) putBlock(text []byte, t target, w Wish) ([]byte, json.RawMessage, error) {
	var all mark
	made := map[string]any{}
	step := func(t target, w Wish, key string) error {
		s, err := d.read(text, t)
		if err != nil {
			return err
		}
		out, receipt, err := d.put(s, t, w)
		if err != nil {
			return err
		}
		var m mark
		if err := json.Unmarshal(receipt, &m); err != nil {
			return err
		}
		for i := range m.Ops {
			m.Ops[i].Key = key
		}
		m.Ops = append(all.Ops, m.Ops...)
		text, all = out, m
		return nil
	}
	for _, key := range slices.Sorted(maps.Keys(t.which.Where)) {
		own := target{block: t.block, key: key, dialect: t.dialect, fresh: len(made) == 0}
		if !own.fresh {
			own.which = &Step{Where: maps.Clone(made)}
		}
		if err := step(own, Wish{Value: t.which.Where[key], Dialect: w.Dialect}, key); err != nil {
			return nil, nil, err
		}
		made[key] = t.which.Where[key]
	}
	if err := step(t, w, ""); err != nil {
		return nil, nil, err
	}
	all.Did = doAdd
	return text, encode(all), nil
}
