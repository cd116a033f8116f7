package formats

import (
	"bytes"
	"slices"
)

// A yamlEdit holds the state for computing one edit of a YAML document.
type yamlEdit struct {
	*yamlDoc
	w  Wish
	st yamlStyle
}

// put returns the text edited to satisfy e.w, and the undo data.
func (e *yamlEdit) put() ([]byte, *yamlReceipt, error) {
	full := len(e.w.Steps)
	reached := len(e.levels) == full && (full == 0 || e.levels[full-1].hit != nil)
	n := e.last()
	switch {
	case e.root == nil || (e.root.kind == yamlNone && len(e.levels) == 0):
		return e.make()
	case e.w.Absent:
		return e.cut()
	case reached && e.w.Member && n.list(e.text):
		return e.addMember(n)
	case reached && e.w.Member && n.kind != yamlNone:
		return nil, nil, at(e.text, n.start, "it is not a list, and so has no members")
	case reached && !e.w.Member:
		return e.set(e.levels[full-1])
	case n != nil && n.kind == yamlNone:
		return e.fill(e.levels[len(e.levels)-1])
	}
	return e.add()
}

// wanted returns the desired value, nested under the key components from the given index on. For the key a.b.c and
// index 1, that is {b: {c: value}}.
func (e *yamlEdit) wanted(from int) (any, error) {
	v, ok := nest(e.w.newValue(), e.w.Steps[from:])
	if !ok {
		return nil, &PlaceError{Why: "the key leads to a list that is not there yet, and a list begins at 0"}
	}
	return v, nil
}

// make writes the content of a document that is empty or has only comments.
func (e *yamlEdit) make() ([]byte, *yamlReceipt, error) {
	if e.root != nil {
		return nil, nil, at(e.text, e.root.start, "an anchor or a tag on nothing cannot be edited")
	}
	v, err := e.wanted(0)
	if err != nil {
		return nil, nil, err
	}
	e.st.under = false
	made := e.st.block(v, -e.st.unit, false)
	made = string(bytes.TrimLeft([]byte(made), " \r\n")) + e.st.newline
	if e.limit > 0 && e.limit != len(bom) && e.text[e.limit-1] != '\n' {
		made = e.st.newline + made
	}
	return apply(e.text, splice{e.limit, e.limit, []byte(made)}), &yamlReceipt{Did: "made", Old: []byte(made)}, nil
}

// set replaces an existing value.
func (e *yamlEdit) set(l yamlLevel) ([]byte, *yamlReceipt, error) {
	if l.node.kind == yamlFlow && l.hit.value.kind == yamlNone {
		return nil, nil, at(e.text, l.hit.key, "a name without a value in brackets cannot be edited")
	}
	put := e.anchored(l, e.replacement(l, e.w.Value))
	r := &yamlReceipt{Did: "set", Old: e.text[l.hit.from:l.hit.value.end]}
	return apply(e.text, splice{l.hit.from, l.hit.value.end, []byte(put)}), r, nil
}

// replacement formats v as the text that follows an existing entry's colon or dash.
func (e *yamlEdit) replacement(l yamlLevel, v any) string {
	old, from := l.hit.value, l.hit.from
	gap := string(e.text[from:old.start])
	lacksSpace := gap == "" && l.node.kind != yamlFlow
	if old.kind == yamlNone || len(bytes.Trim([]byte(gap), " \t")) > 0 || lacksSpace {
		gap = " "
	}
	if c := e.text[min(old.start, len(e.text)-1)]; old.kind == yamlScalar && (c == '"' || c == '\'') {
		e.st.quote = c
	}
	if _, scalar := v.(string); !scalar {
		e.st.quote = 0 // only a string inherits the old value's quotes
	}
	if l.node.kind == yamlFlow || old.kind == yamlFlow {
		return gap + e.st.flow(v)
	}
	put := e.st.block(v, l.node.col, l.node.kind == yamlList)
	if put[0] == ' ' && !isContainer(v) {
		return gap + put[1:]
	}
	return put
}

func isContainer(v any) bool {
	switch v.(type) {
	case []any, map[string]any:
		return true
	}
	return false
}

// fill gives a value to an existing key that has none.
func (e *yamlEdit) fill(l yamlLevel) ([]byte, *yamlReceipt, error) {
	if l.node.kind == yamlFlow {
		return nil, nil, at(e.text, l.hit.key, "a name without a value in brackets cannot be edited")
	}
	v, err := e.wanted(len(e.levels))
	if err != nil {
		return nil, nil, err
	}
	put := e.st.block(v, l.node.col, l.node.kind == yamlList)
	r := &yamlReceipt{Did: "fill", Depth: len(e.levels), Old: e.text[l.hit.from:l.hit.value.end]}
	return apply(e.text, splice{l.hit.from, l.hit.value.end, []byte(put)}), r, nil
}

// add adds a member to the innermost mapping or list that already exists on the path to the key.
func (e *yamlEdit) add() ([]byte, *yamlReceipt, error) {
	depth := len(e.levels) - 1
	n := e.levels[depth].node
	step := e.w.Steps[depth]
	v, err := e.wanted(depth + 1)
	if err != nil {
		return nil, nil, err
	}
	list := n.list(e.text)
	if place, _ := step.index(); list && place != len(n.entries) {
		return nil, nil, at(e.text, n.start, "the next member of this list is number %d, not %d", len(n.entries), place)
	}
	name := &step.Name
	if list {
		name = nil
	}
	return e.append(n, name, v, &yamlReceipt{Did: "add", Depth: depth})
}

// append adds a member at the end of a mapping or list, or at w.Spot if it was removed from there. name is nil for a list.
func (e *yamlEdit) append(n *yamlNode, name *string, v any, r *yamlReceipt) ([]byte, *yamlReceipt, error) {
	if n.kind == yamlFlow {
		return e.appendFlow(n, name, v, r)
	}
	if end := e.behind(n); end < len(e.text) { // a text may mix LF and CRLF
		e.st.newline = string(e.text[end:e.nextLine(end)])
	}
	put := spaces(n.col)
	if name == nil {
		put += "-" + e.st.block(v, n.col, true)
	} else {
		put += e.st.scalar(*name) + ":" + e.st.block(v, n.col, false)
	}
	if i := e.previousIndex(n); i >= 0 {
		if i > 0 && name == nil {
			r.After = n.afterOf(e.text, i)
		}
		return apply(e.text, splice{*e.w.Spot, *e.w.Spot, []byte(put + e.st.newline)}), r, nil
	}
	if i := e.openEnd(n); i >= 0 {
		line := e.lineStart(n.entries[i].key)
		return apply(e.text, splice{line, line, []byte(put + e.st.newline)}), r, nil
	}
	if r.Gap = isContainer(v) && e.apart(n); r.Gap {
		put = e.st.newline + put
	}
	end := min(e.behind(n), e.limit)
	return apply(e.text, splice{end, end, []byte(e.st.newline + put)}), r, nil
}

// previousIndex converts w.Spot, the offset from which the key was removed, to an index among n's entries. It returns -1
// unless the offset starts a line directly before, between or after the entries, ignoring comments and blank lines.
func (e *yamlEdit) previousIndex(n *yamlNode) int {
	hasDeclaredPosition := e.w.Before != nil || e.w.After != nil
	if e.w.Spot == nil || hasDeclaredPosition || len(n.entries) == 0 {
		return -1
	}
	spot := *e.w.Spot
	if spot < e.from || spot > e.limit || e.lineStart(spot) != spot {
		return -1
	}
	i := len(n.entries)
	for i > 0 && n.entries[i-1].key >= spot {
		i--
	}
	if i == 0 {
		first := n.entries[0].key
		if e.next(spot, e.limit) != first || first-e.lineStart(first) != n.col {
			return -1
		}
		return 0
	}
	before := n.entries[i-1]
	if e.next(max(before.value.end, before.from), spot) < spot || e.lineEnd(before.value.end) > spot {
		return -1
	}
	return i
}

// appendFlow adds a member to a collection in brackets, like [a, b] or {a: 1}. name is nil for a list.
func (e *yamlEdit) appendFlow(n *yamlNode, name *string, v any, r *yamlReceipt) ([]byte, *yamlReceipt, error) {
	if n.odd > 0 {
		return nil, nil, at(e.text, n.odd, "a comment or a lone name between these brackets cannot be edited around")
	}
	level := n.level(e.text, nil, e.w.Spot)
	st := styleOf(e.text, []*jsonLevel{level})
	if level.count == 0 {
		st.many = false
	}
	var member []byte
	if name != nil {
		if st.colon == ":" || (level.count > 0 && e.text[level.last.name] == '"') {
			e.st.quote = '"'
		}
		member = append(member, e.st.scalar(*name)+st.colon...)
		if st.colon != ":" {
			e.st.quote = 0
		}
	}
	member = append(member, e.st.flow(v)...)
	r.Flow = &jsonReceipt{}
	if level.onward != nil && e.w.Before == nil && e.w.After == nil {
		r.After = afterOf(e.text, level.upon)
		return putBefore(e.text, level.upon, level.onward, &st, member, r.Flow), r, nil
	}
	return apply(e.text, addLast(e.text, level, &st, member, r.Flow)...), r, nil
}

// level converts a flow collection to a jsonLevel, so that the JSON editor's functions can edit it.
func (n *yamlNode) level(text []byte, hit *yamlEntry, spot *int) *jsonLevel {
	l := &jsonLevel{open: n.open, close: n.end - 1, list: text[n.open] == '[', spot: spot}
	for _, entry := range n.entries {
		m := jsonMember{name: entry.key, nameEnd: entry.keyEnd, value: entry.value.start, end: max(entry.value.end, entry.from), comma: entry.comma}
		l.add(text, m, entry == hit)
	}
	return l
}

// addMember adds a member to an existing list.
func (e *yamlEdit) addMember(n *yamlNode) ([]byte, *yamlReceipt, error) {
	r := &yamlReceipt{Did: "add", Depth: len(e.w.Steps)}
	i := len(n.entries)
	if anchor, word := e.w.anchor(); anchor != nil {
		i = slices.IndexFunc(n.entries, func(m *yamlEntry) bool { return e.equal(m, anchor) })
		if i < 0 {
			return nil, nil, at(e.text, n.start, "this list has no member equal to the one that the new one is to stand %s", word)
		}
		if word == "after" {
			i++
		}
	}
	r.After = n.afterOf(e.text, i)
	if i == len(n.entries) {
		return e.append(n, nil, e.w.Value, r)
	}
	next := n.entries[i]
	if n.kind == yamlFlow {
		if n.odd > 0 {
			return nil, nil, at(e.text, n.odd, "a comment between these brackets cannot be edited around")
		}
		r.Flow = &jsonReceipt{Trail: string(spaceBefore(e.text, next.key))}
		if i == 0 && r.Flow.Trail == "" {
			r.Flow.Trail = " "
		}
		return apply(e.text, splice{next.key, next.key, []byte(e.st.flow(e.w.Value) + "," + r.Flow.Trail)}), r, nil
	}
	line := e.lineStart(next.key)
	if !e.beginsLine(next.key) {
		return nil, nil, at(e.text, next.key, "this member begins in the line of another; none can be put before it")
	}
	put := spaces(n.col) + "-" + e.st.block(e.w.Value, n.col, true) + e.st.newline
	return apply(e.text, splice{line, line, []byte(put)}), r, nil
}

// afterOf returns a hash of the list element before index i. If the list later has duplicates, the undo uses the hash
// to find the element that golem added at i.
func (n *yamlNode) afterOf(text []byte, i int) string {
	if i == 0 {
		return "-"
	}
	return shortHash(text[n.entries[i-1].value.start:n.entries[i-1].value.end])
}

// equal reports whether the member m decodes to v.
func (d *yamlDoc) equal(m *yamlEntry, v any) bool {
	raw := bytes.Clone(d.text[m.value.start:m.value.end])
	if m.value.kind == yamlAlias {
		return false
	}
	indent := m.value.start - d.lineStart(m.value.start)
	docs, err := readYAML(append([]byte(spaces(indent)), raw...))
	if err != nil {
		return false
	}
	if len(docs) == 0 {
		docs = []any{nil}
	}
	return len(docs) == 1 && sameValue(docs[0], v)
}

// cut removes a member from a mapping.
func (e *yamlEdit) cut() ([]byte, *yamlReceipt, error) {
	depth := len(e.levels) - 1
	l := e.levels[depth]
	n := l.node
	if n.list(e.text) {
		return nil, nil, at(e.text, l.hit.key, "a place in a list cannot be absent: the members behind it would move up")
	}
	if n.kind == yamlFlow && n.odd > 0 {
		return nil, nil, at(e.text, n.odd, "a comment or a lone name between these brackets cannot be edited around")
	}
	if n.kind == yamlMap && len(n.entries) == 1 {
		return e.void(depth)
	}
	r := &yamlReceipt{Did: "cut"}
	if l.i > 0 {
		r.Prev = e.nameOf(n, l.i-1)
	}
	if l.i+1 < len(n.entries) {
		r.Next = e.nameOf(n, l.i+1)
	}
	if n.kind == yamlFlow {
		from, to := n.open+1, n.end-1
		if l.i > 0 {
			from = max(n.entries[l.i-1].value.end, n.entries[l.i-1].from)
		}
		if r.Next != nil {
			to = n.entries[l.i+1].key
		}
		out := apply(e.text, takeOut(e.text, n.level(e.text, l.hit, nil), &jsonReceipt{})...)
		r.Flow = &jsonReceipt{Was: e.text[from:to], Left: out[from : to-(len(e.text)-len(out))]}
		r.Old = e.text[l.hit.key:l.hit.value.end]
		return out, r, nil
	}
	from, to := e.lines(n, l)
	r.Old = e.text[from:to]
	if r.Prev != nil {
		r.Above = e.text[min(from, e.nextLine(n.entries[l.i-1].value.end)):from]
	} else if e.lineStart(from) == from {
		r.Above, r.Top = e.text[e.commentsAbove(from):from], true
	}
	if r.Next != nil {
		r.Below = e.text[to:max(to, e.lineStart(n.entries[l.i+1].key))]
	}
	return apply(e.text, splice{from, to, nil}), r, nil
}

// void removes the only member of a block mapping, and leaves "{}".
func (e *yamlEdit) void(depth int) ([]byte, *yamlReceipt, error) {
	r := &yamlReceipt{Did: "void", Depth: depth}
	if depth == 0 {
		r.Old = e.text[e.root.start:e.root.end]
		return apply(e.text, splice{e.root.start, e.root.end, []byte("{}")}), r, nil
	}
	hit := e.levels[depth-1].hit
	r.Old = e.text[hit.from:hit.value.end]
	return apply(e.text, splice{hit.from, hit.value.end, []byte(" {}")}), r, nil
}

// nameOf returns the jsonName by which an undo finds entry i.
func (d *yamlDoc) nameOf(n *yamlNode, i int) *jsonName {
	name := &jsonName{Raw: d.text[n.entries[i].key:n.entries[i].keyEnd]}
	for _, e := range n.entries[:i] {
		if bytes.Equal(d.text[e.key:e.keyEnd], name.Raw) {
			name.Nth++
		}
	}
	return name
}

// lines returns the range of whole lines that a block entry occupies. If the entry shares its first line with a
// parent's dash, the range is from its key to the next entry.
func (d *yamlDoc) lines(n *yamlNode, l yamlLevel) (from, to int) {
	from, to = d.lineStart(l.hit.key), d.nextLine(max(l.hit.value.end, l.hit.from))
	if len(bytes.Trim(d.text[from:l.hit.key], " ")) > 0 && l.i+1 < len(n.entries) {
		next := n.entries[l.i+1].key
		if i := bytes.IndexByte(d.text[min(to, next):next], '#'); i >= 0 {
			return l.hit.key, to + i // the comment belongs to the next entry
		}
		return l.hit.key, next
	}
	return from, min(to, max(d.limit, from))
}
