package formats

import (
	"bytes"
	"encoding/json"
	"slices"
)

// Peel implements Format. It undoes the JSON edit that receipt describes.
func (f jsonFormat) Peel(text []byte, w Wish, receipt json.RawMessage) []byte {
	var r jsonReceipt
	if len(receipt) == 0 || json.Unmarshal(receipt, &r) != nil {
		return text
	}
	switch r.Did {
	case "set":
		return f.unset(text, w, &r)
	case "add":
		return f.unadd(text, w, &r)
	case "cut":
		return f.uncut(text, w, &r)
	case "made":
		if bare, ok := bytes.CutSuffix(text, []byte(r.Made)); ok {
			if path, err := scanJSON(bare, nil, nil); err == nil && path.blank {
				return bare
			}
		}
		return f.unadd(text, w, &r)
	}
	return text
}

// unset restores the original text of a replaced value.
func (f jsonFormat) unset(text []byte, w Wish, r *jsonReceipt) []byte {
	path, err := f.find(text, w)
	if err != nil {
		return text
	}
	m := path.member(len(w.Steps))
	if m == nil {
		return text
	}
	old := r.Old
	if r.isReformatted(text, path) {
		st := styleOf(text, path.levels)
		old = st.respell(old, lineIndent(text, m.name), r.spread())
	}
	return apply(text, splice{m.value, m.end, old})
}

// unadd removes an added member, and the containers that were created for it if they hold nothing else.
func (f jsonFormat) unadd(text []byte, w Wish, r *jsonReceipt) []byte {
	var pick jsonPick
	full := len(w.Steps)
	if w.Member {
		pick, full = f.pickOurs(text, w.Value, r.After), full+1
	}
	path, err := scanJSON(text, w.Steps, pick)
	if err != nil || path.blank {
		return text
	}
	d := len(path.levels) - 1
	if level := path.levels[d]; d < full-1 || level.hit == nil { // the key no longer exists, but its parents may
		if d <= r.Depth || level.count > 0 || !bare(text, level, nil) {
			return text
		}
		d--
	}
	for d > r.Depth && bare(text, path.levels[d], path.levels[d].hit) {
		d--
	}
	level := path.levels[d]
	if bare(text, level, level.hit) {
		if r.Did == "made" && d == 0 {
			return f.unmake(text, level, r)
		}
		if r.Inner != nil && d == r.Depth {
			return apply(text, splice{level.open + 1, level.close, []byte(*r.Inner)})
		}
	}
	if d != r.Depth {
		r = &jsonReceipt{}
	}
	return apply(text, takeOut(text, level, r)...)
}

// pickOurs selects the list element that golem added. Among the elements equal to v, it prefers the first whose
// predecessor has the given hash. Otherwise it selects the last.
func (jsonFormat) pickOurs(text []byte, v any, after string) jsonPick {
	sure := false
	return func(raw []byte, before *jsonMember) bool {
		if sure || !equalJSON(raw, v) {
			return false
		}
		sure = after != "" && afterOf(text, before) == after
		return true
	}
}

// bare reports whether a container holds only white space and the member m. m may be nil.
func bare(text []byte, l *jsonLevel, m *jsonMember) bool {
	if m == nil {
		return l.count == 0 && len(bytes.TrimSpace(text[l.open+1:l.close])) == 0
	}
	rest := bytes.TrimSpace(text[m.end:l.close])
	nothingFollows := len(rest) == 0 || string(rest) == ","
	return l.count == 1 && len(bytes.TrimSpace(text[l.open+1:m.name])) == 0 && nothingFollows
}

// unmake removes a document that golem created.
func (jsonFormat) unmake(text []byte, l *jsonLevel, r *jsonReceipt) []byte {
	start, end := l.open, l.close+1
	for _, newline := range []string{"\r\n", "\n"} {
		if bytes.HasPrefix(text[end:], []byte(newline)) {
			end += len(newline)
			break
		}
	}
	if r.Made != "" && isSpace(r.Made[0]) {
		start -= len(spaceBefore(text, start))
	}
	return apply(text, splice{start, end, nil})
}

// takeOut returns the splices that remove the member l.hit, with its comma and surplus white space.
func takeOut(text []byte, l *jsonLevel, r *jsonReceipt) []splice {
	m := l.hit
	after := m.end
	if m.comma >= 0 {
		after = m.comma + 1
	}
	lead := len(spaceBefore(text, m.name))
	blank := skipBlank(text, after, l.close) // past the spaces on the line
	from, to := m.name, after
	ends := text[blank] == '\n' || text[blank] == '\r'
	hasAddedTrail := l.next != nil && r.Trail != "" && string(text[after:max(after, l.next.name)]) == r.Trail
	hasAddedLead := l.next == nil && r.Lead != "" && bytes.HasSuffix(text[:m.name], []byte(r.Lead))
	switch follows := text[blank]; {
	case hasAddedTrail:
		to = l.next.name
	case follows == '/':
		to = blank
	case hasAddedLead && (ends || !l.commented(text)):
		from -= len(r.Lead)
		if r.Lead[0] == '\n' && from > 0 && text[from-1] == '\r' { // the text has been converted to CRLF since
			from--
		}
	case ends:
		from -= lead
	case bytes.IndexByte(text[m.name-lead:m.name], '\n') >= 0 || l.prev == nil:
		to = blank
	default:
		from -= lead
	}
	var cuts []splice
	if m.comma < 0 && l.prev != nil && l.prev.comma >= 0 {
		cuts = append(cuts, splice{l.prev.comma, l.prev.comma + 1, nil})
		from = max(from, l.prev.comma+1)
	}
	if m.comma >= 0 && len(bytes.TrimSpace(text[m.end:m.comma])) > 0 { // keep a comment before the comma
		return append(cuts, splice{from, m.end, nil}, splice{m.comma, to, nil})
	}
	return append(cuts, splice{from, to, nil})
}

// commented reports whether a line comment may precede l.hit, in which case the line break before the member must be kept.
func (l *jsonLevel) commented(text []byte) bool {
	s := jsonScan{text: text[:l.hit.name], at: l.open + 1}
	if l.prev != nil {
		s.at = max(l.prev.end, l.prev.comma+1)
	}
	return s.space() != nil || s.inLine
}

// cut removes a member from an object.
func (f jsonFormat) cut(text []byte, w Wish, path *jsonPath) ([]byte, *jsonReceipt, error) {
	steps, l := w.Steps[:len(w.Steps)-1], path.levels[len(path.levels)-1]
	m := l.hit
	if l.list {
		return nil, nil, at(text, m.name, "a place in a list cannot be absent: the members behind it would move up")
	}
	r := &jsonReceipt{Did: "cut", Old: text[m.name:m.end]}
	from, to := l.open+1, l.close
	if l.prev != nil {
		r.Prev, from = f.nameOf(text, steps, l.prev), l.prev.end
	}
	if l.next != nil {
		r.Next, to = f.nameOf(text, steps, l.next), l.next.name
	}
	cuts := takeOut(text, l, r)
	out := apply(text, cuts...)
	r.Was, r.Left = text[from:to], out[from:to-(len(text)-len(out))]
	if left, err := f.find(out, w); err == nil {
		r.Looks = looksOf(out, left)
	}
	return out, r, nil
}

// uncut restores a removed member: between its old neighbours if possible, or else next to one of them, or else at one
// end of the object.
func (f jsonFormat) uncut(text []byte, w Wish, r *jsonReceipt) []byte {
	path, err := f.find(text, w)
	if err != nil || path.blank || len(path.levels) < len(w.Steps) {
		return text
	}
	last := len(w.Steps) - 1
	level := path.levels[last]
	if m := level.hit; m != nil { // somebody has added the key again
		return apply(text, splice{m.name, m.end, r.Old})
	}
	from, to, next := level.open+1, level.close, level.first
	after := f.neighbour(text, w.Steps[:last], r.Prev)
	if after != nil {
		from, next = after.hit.end, after.next
	}
	if next != nil {
		to = next.name
	}
	old, reformatted := r.Old, r.isReformatted(text, path)
	if reformatted {
		st := styleOf(text, path.levels)
		old = st.respell(old, st.indent, r.spread())
	} else if (after != nil) == (r.Prev != nil) && (next != nil) == (r.Next != nil) && bytes.Equal(text[from:to], r.Left) {
		return apply(text, splice{from, to, r.Was})
	}
	if !reformatted {
		if after != nil || r.Prev == nil {
			if out, ok := f.between(text, w, from, to, r); ok {
				return out
			}
		}
		if out, ok := f.amongLines(text, w, level, after, r); ok {
			return out
		}
	}
	st := styleOf(text, path.levels)
	next = nil
	if after != nil {
		next = after.next
	} else if r.Next == nil {
		next = level.first
	} else if before := f.neighbour(text, w.Steps[:last], r.Next); before != nil {
		next = before.hit
	}
	if next == nil {
		return apply(text, addLast(text, level, &st, old, &jsonReceipt{})...)
	}
	return apply(text, splice{next.name, next.name, slices.Concat(old, []byte(","), []byte(st.lead()))})
}

// between restores a removed member after somebody has edited text[from:to], the text between its old neighbours.
// It returns false unless that text is unchanged either before or after the member's old position.
func (f jsonFormat) between(text []byte, w Wish, from, to int, r *jsonReceipt) ([]byte, bool) {
	gone := len(r.Was) - len(r.Left)
	head, _ := common(r.Was, r.Left)
	if gone <= 0 || !bytes.Equal(r.Was[head+gone:], r.Left[head:]) {
		return nil, false
	}
	put, now := r.Was[head:head+gone], text[from:to]
	before, behind := common(now, r.Left)
	at := head
	switch {
	case before > head: // the text is unchanged up to and beyond the old position
	case behind > len(r.Left)-head, before < head && behind == len(r.Left)-head:
		at = len(now) - (len(r.Left) - head)
	case before < head:
		return nil, false
	}
	out := apply(text, splice{from + at, from + at, put})
	path, err := f.find(out, w)
	return out, err == nil && path.member(len(w.Steps)) != nil && bytes.Contains(out, r.Old)
}

// amongLines restores a removed member that occupied whole lines, when the lines above and below it have both changed.
// after.hit is the member that preceded it; the argument is nil if there is no such member.
func (f jsonFormat) amongLines(text []byte, w Wish, level, after *jsonLevel, r *jsonReceipt) ([]byte, bool) {
	head, _ := common(r.Was, r.Left)
	head = bytes.LastIndexByte(r.Was[:head], '\n') + 1
	end := head + len(r.Was) - len(r.Left)
	hadOwnLines := head > 0 && end > head && r.Was[end-1] == '\n'
	if !hadOwnLines || !bytes.Equal(r.Was[end:], r.Left[head:]) {
		return nil, false
	}
	from, to := level.open+1, level.close
	if after != nil {
		from = after.hit.end
	}
	if before := f.neighbour(text, w.Steps[:len(w.Steps)-1], r.Next); before != nil && before.hit.name > from {
		to = before.hit.name
	} else if after == nil && r.Prev != nil {
		return nil, false
	}
	const tries = 8 // a candidate may be inside a comment or another member
	places := gap{r.Left[:head], r.Left[head:], after != nil || r.Prev == nil}.placesIn(text[from:to])
	for _, at := range places[:min(tries, len(places))] {
		if at == 0 {
			continue // offset 0 is on the line of the preceding member or bracket
		}
		out := apply(text, splice{from + at, from + at, r.Was[head:end]})
		if path, err := f.find(out, w); err == nil && path.member(len(w.Steps)) != nil && path.levels[len(w.Steps)-1].next != nil {
			return out, true
		}
	}
	return nil, false
}

// common returns the lengths of the common prefix and the common suffix of a and b.
func common(a, b []byte) (before, behind int) {
	least := min(len(a), len(b))
	for before < least && a[before] == b[before] {
		before++
	}
	for behind < least && a[len(a)-1-behind] == b[len(b)-1-behind] {
		behind++
	}
	return before, behind
}

// nameOf returns the jsonName by which an undo finds the member m.
func (f jsonFormat) nameOf(text []byte, steps []Step, m *jsonMember) *jsonName {
	name := &jsonName{Raw: text[m.name:m.nameEnd]}
	for {
		if l := f.neighbour(text, steps, name); l == nil || l.hit.name == m.name {
			return name
		}
		name.Nth++
	}
}

// neighbour looks for the named member in the object to which the key components lead. It returns that object with its
// field "hit" set to the member, or nil if the member is missing.
func (jsonFormat) neighbour(text []byte, steps []Step, name *jsonName) *jsonLevel {
	if name == nil {
		return nil
	}
	path, err := (&jsonScan{text: text, steps: append(slices.Clone(steps), Step{}), raw: name}).run()
	if err != nil || path.member(len(steps)+1) == nil {
		return nil
	}
	return path.levels[len(steps)]
}
