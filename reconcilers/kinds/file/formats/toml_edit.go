package formats

import "slices"

// A tomlEdit holds the state for computing one edit of a TOML text.
type tomlEdit struct {
	sheet *sheet
	w     Wish
	doc   map[string]any
}

// full returns a row's full key: the path of its table, followed by its own dotted key.
func (s *sheet) full(r row) []part {
	path := s.blocks[r.block].path
	return append(path[:len(path):len(path)], r.parts...)
}

// pathsAgree reports whether one of the two keys is a prefix of the other.
func pathsAgree(path []part, steps []Step) bool {
	for i := 0; i < len(path) && i < len(steps); i++ {
		if path[i].place >= 0 {
			if n, ok := steps[i].index(); !ok || n != path[i].place {
				return false
			}
		} else if steps[i].text() != path[i].name {
			return false
		}
	}
	return true
}

// hasPathPrefix reports whether path is the given key, or is nested inside it.
func hasPathPrefix(path []part, steps []Step) bool {
	return len(path) >= len(steps) && pathsAgree(path, steps)
}

// plan returns the ops that make the text satisfy e.w.
func (e *tomlEdit) plan() (mark, error) {
	s, steps := e.sheet, e.w.Steps
	for i, r := range s.rows {
		if r.kind != pairRow {
			continue
		}
		if full := s.full(r); len(full) <= len(steps) && pathsAgree(full, steps) {
			return e.inRow(i, steps[len(full):])
		}
	}
	if e.w.Absent {
		return e.cutTable()
	}
	if v, there := tomlGet(e.doc, steps); there {
		if list, ok := v.([]any); ok && e.w.Member {
			return e.newMember(list)
		}
		what := "a table with a header or keys of its own; declare its keys one by one"
		if _, list := v.([]any); list {
			what = "a list of tables, each with a header of its own; declare their keys one by one"
		}
		return mark{}, at(s.text, e.firstOf(steps), "it is %s", what)
	}
	if m, ok, err := e.newElement(); ok {
		return m, err
	}
	return e.addRow()
}

// firstOf returns the offset of a table's first header or key.
func (e *tomlEdit) firstOf(steps []Step) int {
	for _, r := range e.sheet.rows {
		if r.isPairOrHeader() && hasPathPrefix(e.sheet.full(r), steps) {
			return r.keyStart
		}
	}
	return 0
}

func (e *tomlEdit) markOf(r row, ops ...op) mark {
	return mark{Block: e.sheet.blocks[r.block].name, Key: r.key, Ops: ops}
}

// inRow edits the value of a statement, or a member within it.
func (e *tomlEdit) inRow(i int, inner []Step) (mark, error) {
	s := e.sheet
	r := s.rows[i]
	if len(inner) == 0 && !e.w.Member {
		if e.w.Absent {
			return e.markOf(r, cutOp(s, []int{i}, i, i)), nil
		}
		o, err := tomlLines.setOp(s, target{key: r.key}, e.w, i)
		return e.markOf(r, o), err
	}
	v, err := tomlValue(s.text, r.val, 0)
	if err != nil {
		return mark{}, err
	}
	sp, in, err := innerEdit(s.text, v, inner, e.w)
	if err != nil {
		return mark{}, err
	}
	whole := apply(s.text[:r.valEnd], sp)[r.val:]
	return e.markOf(r, op{
		Do: doSet, At: sp.At, Row: i, Old: s.text[sp.At:sp.End], New: sp.With, Raw: whole,
		Prev: s.context(i - 1), Above: s.above(i), In: sp.At - r.val, Inner: in,
	}), nil
}

// cutTable removes a table that is defined by headers or dotted keys, with all its contents.
func (e *tomlEdit) cutTable() (mark, error) {
	s, steps := e.sheet, e.w.Steps
	last := map[int]int{} // for each removed section, its last row that is not blank or a comment
	for i, r := range s.rows {
		path := s.blocks[r.block].path
		if r.kind != blankRow && r.kind != commentRow && hasPathPrefix(path, steps) {
			last[r.block] = i
		}
	}
	var gone []int
	for i, r := range s.rows {
		end, whole := last[r.block]
		full := s.full(r)
		isKeyInTable := r.kind == pairRow && len(full) > len(steps) && pathsAgree(full, steps)
		if (whole && i <= end) || isKeyInTable {
			gone = append(gone, i)
		}
	}
	if len(gone) == 0 {
		return mark{}, refuse("the key cannot be taken away: it is a part of a value that cannot be told from the rest")
	}
	var m mark
	for k := len(gone) - 1; k >= 0; {
		j := k
		for k > 0 && gone[k-1] == gone[k]-1 {
			k--
		}
		o := cutOp(s, gone, gone[k], gone[j])
		if first := s.rows[gone[k]]; first.kind == headRow {
			o.Any = true
		} else {
			o.Block = s.blocks[first.block].name
		}
		for _, r := range s.rows[gone[k] : gone[j]+1] {
			o.Head = o.Head || r.kind == headRow
		}
		m.Ops = append(m.Ops, o)
		k--
	}
	if len(m.Ops) > maxCuts {
		return m, refuse("the table stands in %d places, more than can be taken away one by one", len(m.Ops))
	}
	return m, nil
}

// addRow adds a new key: under its table's header, next to the dotted keys that define its table, or under a new header.
func (e *tomlEdit) addRow() (mark, error) {
	s, steps := e.sheet, e.w.Steps
	raw, err := tomlSpell(e.w.newValue(), "")
	if err != nil {
		return mark{}, err
	}
	for k := len(steps) - 1; k >= 0; k-- {
		if list, ok := e.listAt(steps[:k]); ok {
			return mark{}, at(s.text, e.firstOf(steps[:k]),
				"it is a list of %s; the key has to say which, by its number from 0, or %d for a new one", counted(len(list), "table"), len(list))
		}
		if blk := e.blockOf(steps[:k]); blk >= 0 && k == len(steps)-1 {
			where, near := tomlLines.spot(s, blk)
			if i := tomlLines.previousRow(s, blk, e.w, nil); i >= 0 {
				where, near = s.offset(i), s.near(blk, i)
			}
			return e.addPair(blk, where, near, steps[k:], raw)
		}
		if i := e.dotted(steps[:k]); i >= 0 {
			r := s.rows[i]
			where := r.end
			if i := tomlLines.previousRow(s, r.block, e.w, nil); i >= 0 {
				where = s.offset(i)
			}
			return e.addPair(r.block, where, &s.rows[i], steps[len(s.blocks[r.block].path):], raw)
		}
		if k == 0 || e.above(steps[:k]) >= 0 {
			return e.addHeader(k, raw)
		}
	}
	return mark{}, refuse("there is no place for the key")
}

// listAt returns the value at a key, if it is a list.
func (e *tomlEdit) listAt(steps []Step) ([]any, bool) {
	v, _ := tomlGet(e.doc, steps)
	list, ok := v.([]any)
	return list, ok
}

// blockOf returns the index of a table's section, or -1 if the table has no header.
func (e *tomlEdit) blockOf(steps []Step) int {
	return slices.IndexFunc(e.sheet.blocks, func(b block) bool { return len(b.path) == len(steps) && pathsAgree(b.path, steps) })
}

// dotted returns the last row that defines the given table through a dotted key, or -1.
func (e *tomlEdit) dotted(steps []Step) int {
	found := -1
	for i, r := range e.sheet.rows {
		if r.kind == pairRow && len(e.sheet.blocks[r.block].path) < len(steps) {
			if full := e.sheet.full(r); len(full) > len(steps) && pathsAgree(full, steps) {
				found = i
			}
		}
	}
	return found
}

// above returns the last section of the given table or its subtables, or -1.
func (e *tomlEdit) above(steps []Step) int {
	for i := len(e.sheet.blocks) - 1; i > 0; i-- {
		if hasPathPrefix(e.sheet.blocks[i].path, steps) {
			return i
		}
	}
	return -1
}

// names converts key components to names. It fails for a list index.
func names(steps []Step) ([]string, []part, error) {
	var list []string
	for _, step := range steps {
		if step.Place {
			return nil, nil, refuse("there is no list to have a number %d; a name that is a number is written in quotes", step.Index)
		}
		list = append(list, step.Name)
	}
	return list, partsOf(list), nil
}

// addPair inserts a key and its value into a section, at the given offset.
func (e *tomlEdit) addPair(blk, where int, near *row, steps []Step, raw string) (mark, error) {
	s := e.sheet
	list, path, err := names(steps)
	if err != nil {
		return mark{}, err
	}
	t := target{block: s.blocks[blk].name, key: dottedTOML(list)}
	o, err := s.insert(where, "", false, pairTOML(s, near, t, raw), raw)
	return mark{Block: t.block, Key: tomlPath(path), Ops: []op{o}}, err
}

// addHeader adds a table with one key: at the end of the text, or after the list element that it belongs to. The first
// k components of the key already exist.
func (e *tomlEdit) addHeader(k int, raw string) (mark, error) {
	s, steps := e.sheet, e.w.Steps
	where := len(s.text)
	var path []part
	if k > 0 {
		path = append(path, s.blocks[e.above(steps[:k])].path[:k]...)
	}
	var list []string
	for i, p := range path {
		if p.place < 0 {
			list = append(list, p.name)
		} else {
			where = s.behind(steps[:i+1])
		}
	}
	if where == len(s.text) {
		where = s.offset(s.blockSpot(e.w))
	}
	more, parts, err := names(steps[k:])
	if err != nil {
		return mark{}, err
	}
	last := len(more) - 1
	list, path = append(list, more[:last]...), append(path, parts[:last]...)
	t := target{block: tomlPath(path), key: dottedTOML(more[last:])}
	o, err := s.insert(where, "["+dottedTOML(list)+"]", s.gapBefore(where), pairTOML(s, s.near(-1, -1), t, raw), raw)
	return mark{Block: t.block, Key: tomlPath(parts[last:]), Ops: []op{o}}, err
}

// gapBefore reports whether a new header at an offset needs a blank line above it.
func (s *sheet) gapBefore(where int) bool {
	hasOne := slices.ContainsFunc(s.rows, func(r row) bool { return r.end == where && r.kind == blankRow })
	return gapINI(s) && where > textStart(s.text) && !hasOne
}
