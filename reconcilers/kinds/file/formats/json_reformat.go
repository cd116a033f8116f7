package formats

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
)

// This file handles JSON that a program has reformatted since golem's edit. An undo then writes the restored text in
// the new style.

// looksOf returns the white space before the first and the last member of each object or list that encloses a key.
func looksOf(text []byte, path *jsonPath) []string {
	var looks []string
	for _, l := range path.levels {
		for _, m := range []*jsonMember{l.first, &l.last} {
			look := "-"
			if l.count > 0 {
				look = string(noCR(spaceBefore(text, m.name)))
			}
			looks = append(looks, look)
		}
	}
	return looks
}

// isReformatted reports whether the text was reformatted since golem's edit: every object or list that encloses the key
// is indented differently now.
func (r *jsonReceipt) isReformatted(text []byte, path *jsonPath) bool {
	is := looksOf(text, path)
	compared := false
	for i, was := range r.Looks {
		if i >= len(is) || was == "-" || is[i] == "-" {
			continue
		}
		compared = true
		if was == is[i] {
			return false
		}
	}
	return compared
}

// spread reports whether members were on separate lines when golem made the edit.
func (r *jsonReceipt) spread() bool {
	return slices.ContainsFunc(r.Looks, func(look string) bool { return strings.Contains(look, "\n") })
}

// respell reformats an old value or object member in the current style. spread is true if the old document had members
// on separate lines. Text with comments is only reindented.
func (st *jsonStyle) respell(old []byte, indent string, spread bool) []byte {
	name, value := []byte(nil), old
	if !json.Valid(old) {
		if !json.Valid(append(append([]byte("{"), old...), '}')) {
			return reindent(old, indent, st.newline)
		}
		name, value = splitMember(old)
	}
	var b bytes.Buffer
	if name != nil {
		b.Write(name)
		b.WriteString(st.colon)
	}
	st.copy(&b, value, indent, spread)
	return b.Bytes()
}

// copy writes a value with the style's white space, and keeps the raw text of its names, strings and numbers.
func (st *jsonStyle) copy(b *bytes.Buffer, raw []byte, indent string, spread bool) {
	if raw[0] != '[' && raw[0] != '{' {
		b.Write(raw)
		return
	}
	look, brackets := st.objects, "{}"
	if raw[0] == '[' {
		look, brackets = st.lists, "[]"
	}
	many := st.spread(look)
	if look == unseen && spread && bytes.IndexByte(raw, '\n') < 0 {
		many = false // it was on one line even in a multi-line document
	}
	members := splitJSON(raw[1 : len(raw)-1])
	st.wrap(b, brackets, len(members), many, indent, func(i int, inner string) {
		member := members[i]
		if raw[0] == '{' {
			name, value := splitMember(member)
			b.Write(name)
			b.WriteString(st.colon)
			member = value
		}
		st.copy(b, member, inner, spread)
	})
}

// splitJSON returns the members of a container, from the valid JSON within its brackets.
func splitJSON(inner []byte) [][]byte {
	var members [][]byte
	start, depth := 0, 0
	for i := 0; i < len(inner); i++ {
		switch inner[i] {
		case '"':
			i = endOfString(inner, i) - 1
		case '[', '{':
			depth++
		case ']', '}':
			depth--
		case ',':
			if depth == 0 {
				members, start = append(members, bytes.TrimSpace(inner[start:i])), i+1
			}
		}
	}
	if last := bytes.TrimSpace(inner[start:]); len(last) > 0 {
		members = append(members, last)
	}
	return members
}

// splitMember returns the name and the value of an object's member.
func splitMember(member []byte) (name, value []byte) {
	end := endOfString(member, 0)
	_, value, _ = bytes.Cut(member[end:], []byte(":"))
	return member[:end], bytes.TrimSpace(value)
}

// endOfString returns the offset after the JSON string that starts at the given offset.
func endOfString(text []byte, at int) int {
	for at++; text[at] != '"'; at++ {
		if text[at] == '\\' {
			at++
		}
	}
	return at + 1
}

// reindent changes the base indentation of all lines after the first. It takes the old base indentation from the last line.
func reindent(old []byte, indent, newline string) []byte {
	lines := strings.Split(string(noCR(old)), "\n")
	was := lines[len(lines)-1]
	was = was[:len(was)-len(strings.TrimLeft(was, " \t"))]
	for i, line := range lines[1:] {
		if rest, ok := strings.CutPrefix(line, was); ok {
			lines[i+1] = indent + rest
		}
	}
	return []byte(strings.Join(lines, newline))
}
