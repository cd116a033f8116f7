package formats

import (
	"bytes"
	"encoding/json"
	"errors"
)

// jsonFormat edits JSON. It accepts and preserves the comments and trailing commas of JSONC.
type jsonFormat struct{}

// A jsonReceipt is the undo data of a JSON edit.
type jsonReceipt struct {
	// Did is the operation: "set" replaced the value Old, "add" added a member, "cut" removed a member, and "made"
	// created the document.
	Did string `json:"did"`
	Old []byte `json:"old,omitempty"` // the replaced value or the removed member

	// For "add": Depth is the number of key components that already existed. Lead and Trail are the white space that
	// was inserted before the member and after its comma. Inner is the white space that the empty brackets contained.
	Depth int     `json:"depth,omitempty"`
	Lead  string  `json:"lead,omitempty"`
	Trail string  `json:"trail,omitempty"`
	Inner *string `json:"inner,omitempty"`
	// After is a hash of the list member that precedes the added member.
	After string `json:"after,omitempty"`

	// For "cut": the names of the neighbouring members, and the text between them before and after the removal.
	Prev *jsonName `json:"prev,omitempty"`
	Next *jsonName `json:"next,omitempty"`
	Was  []byte    `json:"was,omitempty"`
	Left []byte    `json:"left,omitempty"`

	// Looks is the indentation of the enclosing objects and lists when a value was replaced or removed. The undo uses
	// it to detect that the file was reformatted.
	Looks []string `json:"looks,omitempty"`

	// Made is the document that golem appended to a text without one.
	Made string `json:"made,omitempty"`
}

// A jsonName identifies a member of an object by its raw name, and the number of earlier members with the same name.
type jsonName struct {
	Raw []byte `json:"raw"`
	Nth int    `json:"nth,omitempty"`
}

// pickEqual chooses the members of a list that are equal to a value.
func pickEqual(v any) jsonPick {
	return func(raw []byte, _ *jsonMember) bool { return equalJSON(raw, v) }
}

// equalJSON reports whether the JSON in raw decodes to v.
func equalJSON(raw []byte, v any) bool {
	quick := raw[0] == '"' || raw[0] == '{' || raw[0] == '['
	switch v.(type) {
	case string:
		quick = raw[0] == '"'
	case map[string]any:
		quick = raw[0] == '{'
	case []any:
		quick = raw[0] == '['
	default:
		quick = !quick
	}
	if !quick {
		return false
	}
	have, ok := readJSON(raw)
	return ok && sameValue(have, v)
}

// Holds implements Format.
func (f jsonFormat) Holds(text []byte, w Wish) bool {
	path, err := f.find(text, w)
	if w.Absent && errors.Is(err, errThrough) {
		return true
	}
	return err == nil && f.shows(text, w, path)
}

// find parses text, and returns the nested objects and lists that lead to w's key.
func (jsonFormat) find(text []byte, w Wish) (*jsonPath, error) {
	if w.Document != 0 {
		return nil, &PlaceError{Why: "JSON has one document only, number 0"}
	}
	if len(w.Steps) == 0 && !w.Member {
		return nil, &PlaceError{Why: "the key has no steps"}
	}
	scan := &jsonScan{text: text, steps: w.Steps, spot: w.Spot}
	if w.Member {
		scan.pick = pickEqual(w.Value)
	}
	return scan.run()
}

// shows reports whether the parsed text already satisfies w.
func (jsonFormat) shows(text []byte, w Wish, path *jsonPath) bool {
	if w.Member {
		return path.member(len(w.Steps)+1) != nil
	}
	m := path.member(len(w.Steps))
	if w.Absent {
		return m == nil
	}
	return m != nil && equalJSON(text[m.value:m.end], w.Value)
}

// Put implements Format.
func (f jsonFormat) Put(text []byte, w Wish) ([]byte, json.RawMessage, error) {
	path, err := f.find(text, w)
	if w.Absent && errors.Is(err, errThrough) {
		return text, nil, nil
	}
	if err != nil {
		return nil, nil, err
	}
	if f.shows(text, w, path) {
		return text, nil, nil
	}
	var out []byte
	var r *jsonReceipt
	switch {
	case path.blank:
		out, r, err = f.make(text, w)
	case w.Absent:
		out, r, err = f.cut(text, w, path)
	case !w.Member && path.member(len(w.Steps)) != nil:
		out, r = f.set(text, w, path)
	default:
		out, r, err = f.add(text, w, path)
	}
	if err != nil {
		return nil, nil, err
	}
	return out, encode(r), nil
}

// make appends a new document to a text that has only white space and comments.
func (jsonFormat) make(text []byte, w Wish) ([]byte, *jsonReceipt, error) {
	v, ok := nest(w.newValue(), w.Steps)
	if !ok {
		return nil, nil, &PlaceError{Why: "there is no document yet, and a list begins at 0"}
	}
	st := styleOf(text, nil)
	made := string(st.spell(v, "")) + st.newline
	if rest := text[textStart(text):]; len(rest) > 0 && rest[len(rest)-1] != '\n' {
		made = st.newline + made
	}
	return append(bytes.Clone(text), made...), &jsonReceipt{Did: "made", Made: made}, nil
}

// set replaces an existing value.
func (jsonFormat) set(text []byte, w Wish, path *jsonPath) ([]byte, *jsonReceipt) {
	st := styleOf(text, path.levels)
	m := path.member(len(w.Steps))
	old := text[m.value:m.end]
	if old[0] == '{' || old[0] == '[' {
		if bytes.IndexByte(old, '\n') >= 0 {
			st.many, st.lists, st.objects = true, manyLines, manyLines
		} else if len(old) > 2 {
			st.many = false
		}
	}
	put := st.spell(w.Value, lineIndent(text, m.name))
	return apply(text, splice{m.value, m.end, put}), &jsonReceipt{Did: "set", Old: old, Looks: looksOf(text, path)}
}

// add inserts a member, and creates its missing parent containers.
func (f jsonFormat) add(text []byte, w Wish, path *jsonPath) ([]byte, *jsonReceipt, error) {
	depth := len(path.levels) - 1
	level := path.levels[depth]
	st := styleOf(text, path.levels)
	r := &jsonReceipt{Did: "add", Depth: depth}
	v := w.Value
	var member []byte
	if depth == len(w.Steps) {
		if w.Before != nil || w.After != nil {
			return f.beside(text, w, &st, r)
		}
		r.After = afterOf(text, level.before())
	} else {
		var ok bool
		if v, ok = nest(w.newValue(), w.Steps[depth+1:]); !ok {
			return nil, nil, at(text, level.open, "the key leads to a list that is not there yet, and a list begins at 0")
		}
		step := w.Steps[depth]
		if place, _ := step.index(); level.list && place != level.count {
			return nil, nil, at(text, level.open, "the next member of this list is number %d, not %d", level.count, place)
		}
		if !level.list {
			member = append(quoteJSON(step.Name), st.colon...)
		}
	}
	member = append(member, st.spell(v, st.indent)...)
	if level.onward != nil {
		return putBefore(text, level.upon, level.onward, &st, member, r), r, nil
	}
	return apply(text, addLast(text, level, &st, member, r)...), r, nil
}

// afterOf returns a hash of the list element that precedes an added element, or "-" for nil. If the list later has
// duplicates, the undo uses the hash to find the element that golem added.
func afterOf(text []byte, before *jsonMember) string {
	if before == nil {
		return "-"
	}
	return shortHash(text[before.value:before.end])
}

// beside inserts a list member next to the member that w.Before or w.After names.
func (jsonFormat) beside(text []byte, w Wish, st *jsonStyle, r *jsonReceipt) ([]byte, *jsonReceipt, error) {
	anchor, word := w.anchor()
	path, err := scanJSON(text, w.Steps, pickEqual(anchor))
	if err != nil {
		return nil, nil, err
	}
	level := path.levels[len(w.Steps)]
	if level.hit == nil {
		return nil, nil, at(text, level.open, "this list has no member equal to the one that the new one is to stand %s", word)
	}
	next, prev := level.hit, level.prev
	if word == "after" {
		next, prev = level.next, level.hit
	}
	member := st.spell(w.Value, st.indent)
	if next == nil {
		r.After = afterOf(text, prev)
		return apply(text, addLast(text, level, st, member, r)...), r, nil
	}
	return putBefore(text, prev, next, st, member, r), r, nil
}

// putBefore puts a member between two others; prev is nil where it becomes the first.
func putBefore(text []byte, prev, next *jsonMember, st *jsonStyle, member []byte, r *jsonReceipt) []byte {
	r.After = afterOf(text, prev)
	r.Trail = string(spaceBefore(text, next.name))
	if prev == nil && r.Trail == "" {
		r.Trail = st.sep
	}
	put := append(append(member, ','), r.Trail...)
	return apply(text, splice{next.name, next.name, put})
}

// addLast returns the splices that append a member to a container.
func addLast(text []byte, l *jsonLevel, st *jsonStyle, member []byte, r *jsonReceipt) []splice {
	inner := text[l.open+1 : l.close]
	if l.count == 0 && len(bytes.TrimSpace(inner)) == 0 {
		r.Lead = st.pad
		tail := st.pad
		if l.list {
			r.Lead, tail = "", ""
		}
		if st.many {
			r.Lead, tail = st.newline+st.indent, st.newline+st.base
		}
		r.Inner = new(string(inner))
		return []splice{{l.open + 1, l.close, []byte(r.Lead + string(member) + tail)}}
	}
	point := l.close - len(spaceBefore(text, l.close))
	wasBeforeComment := l.spot != nil && *l.spot > l.last.end && *l.spot < point
	if st.many && wasBeforeComment {
		point = max(l.last.end, l.last.comma+1, *l.spot-len(spaceBefore(text, *l.spot)))
	}
	broken := false // a line break precedes the closing bracket, so that line may end in a comment
	if i := bytes.IndexByte(text[point:l.close], '\n'); i >= 0 {
		broken = true
		if point += i; point > 0 && text[point-1] == '\r' {
			point--
		}
	}
	r.Lead = st.lead()
	mayFollowComment := broken && (l.count == 0 || point > max(l.last.end, l.last.comma+1))
	if mayFollowComment && !st.many {
		r.Lead = st.newline + st.base + st.unit
	} else if l.count == 0 && !st.many {
		r.Lead = " "
	}
	put := r.Lead + string(member)
	if l.count == 0 {
		return []splice{{point, point, []byte(put)}}
	}
	if l.last.comma >= 0 {
		return []splice{{point, point, []byte(put + ",")}}
	}
	return []splice{{l.last.end, l.last.end, []byte(",")}, {point, point, []byte(put)}}
}
