package formats

import (
	"bytes"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"
)

// flow reads a list or a mapping in brackets.
func (y *yamlReader) flow(n *yamlNode, pos, limit int) (int, error) {
	if y.depth++; y.depth > 1000 {
		return 0, at(y.text, pos, "values lie deeper in each other than golem reads")
	}
	defer func() { y.depth-- }()
	list := y.text[pos] == '['
	closing := byte('}')
	if list {
		closing = ']'
	}
	open := pos
	for pos++; ; {
		gap := pos
		if pos = y.next(pos, limit); pos >= limit {
			return 0, at(y.text, open, "this bracket is not closed")
		}
		if bytes.IndexByte(y.text[gap:pos], '#') >= 0 {
			n.odd = gap
		}
		if y.text[pos] == closing {
			return pos + 1, nil
		}
		e := &yamlEntry{key: pos, keyEnd: pos, from: pos, comma: -1}
		end, err := y.flowMember(n, e, list, limit)
		if err != nil {
			return 0, err
		}
		n.entries = append(n.entries, e)
		after := y.next(end, limit)
		if bytes.IndexByte(y.text[end:after], '#') >= 0 {
			n.odd = end
		}
		if pos = after; pos < limit && y.text[pos] == ',' {
			e.comma = pos
			pos++
		} else if pos < limit && y.text[pos] != closing {
			return 0, at(y.text, pos, "a comma or a closing bracket is to come here")
		}
	}
}

// flowMember reads one member up to its comma, and returns its end.
func (y *yamlReader) flowMember(n *yamlNode, e *yamlEntry, list bool, limit int) (int, error) {
	if y.indicator(e.key, limit, '?') {
		return 0, at(y.text, e.key, "a name that is marked with ? cannot be edited around")
	}
	first, err := y.flowNode(e.key, limit)
	if err != nil {
		return 0, err
	}
	e.value = first
	colon := y.next(first.end, limit)
	quoted := has(`"'{[`, y.text[first.start])
	hasColon := colon < limit && y.text[colon] == ':'
	if !hasColon || (!quoted && !y.colonAt(colon, limit)) {
		if !list {
			n.odd = e.key // a name without a value
			e.value = &yamlNode{start: first.end, end: first.end}
			e.keyEnd, e.from = first.end, first.end
		}
		return first.end, nil
	}
	value := &yamlNode{start: colon + 1, end: colon + 1}
	if p := y.next(colon+1, limit); p < limit && !has(",]}", y.text[p]) {
		if value, err = y.flowNode(p, limit); err != nil {
			return 0, err
		}
	}
	if list { // a mapping of one pair, without brackets of its own
		e.value = &yamlNode{kind: yamlScalar, start: e.key, end: max(value.end, colon+1)}
		return e.value.end, nil
	}
	e.keyEnd, e.from, e.value = first.end, colon+1, value
	e.name, e.named = yamlName(y.text[e.key:first.end])
	return max(value.end, colon+1), nil
}

// colonAt reports whether the colon at pos ends a key in a flow collection.
func (y *yamlReader) colonAt(pos, limit int) bool {
	return pos+1 >= limit || has(",[]{}", y.text[pos+1]) || isSpace(y.text[pos+1])
}

// flowNode parses a value inside a flow collection.
func (y *yamlReader) flowNode(pos, limit int) (n *yamlNode, err error) {
	n = &yamlNode{start: pos, end: pos, kind: yamlScalar}
	for pos < limit && (y.text[pos] == '&' || y.text[pos] == '!') {
		n.end = nameEndYAML(y.text[:limit], pos)
		pos = y.next(n.end, limit)
	}
	if pos >= limit {
		return n, at(y.text, n.start, "the text ends in a bracket")
	}
	switch c := y.text[pos]; c {
	case '"', '\'':
		n.end, err = y.quoted(pos, limit)
	case '[', '{':
		n.kind, n.open = yamlFlow, pos
		n.end, err = y.flow(n, pos, limit)
	case ',', ']', '}':
		if n.start == pos {
			return nil, at(y.text, pos, "a value is to come here")
		}
	default:
		if c == '*' {
			n.kind = yamlAlias
		}
		n.end = y.flowPlain(pos, limit)
	}
	return n, err
}

// flowPlain returns the end of an unquoted scalar inside a flow collection.
func (y *yamlReader) flowPlain(pos, limit int) int {
	end := pos
	for i := pos; i < limit; i++ {
		switch c := y.text[i]; {
		case has(",[]{}", c), c == ':' && y.colonAt(i, limit):
			return end
		case c == '#' && i > pos && isSpace(y.text[i-1]):
			return end
		case !isSpace(c):
			end = i + 1
		}
	}
	return end
}

// yamlName decodes a mapping's key. It returns false for a key that is not a self-contained scalar, like the alias *name.
func yamlName(raw []byte) (string, bool) {
	if len(raw) == 0 || bytes.IndexByte([]byte("*?[{|>"), raw[0]) >= 0 || !utf8.Valid(raw) {
		return "", false
	}
	if bytes.IndexByte([]byte("\"'&!"), raw[0]) < 0 && bytes.IndexByte(raw, '\n') < 0 {
		return string(raw), true
	}
	if name := withoutQuotes(string(raw)); len(name) < len(raw) && !strings.ContainsFunc(name, mayNeedDecoding) {
		return name, true
	}
	var n yaml.Node
	if yaml.Unmarshal(raw, &n) != nil || len(n.Content) != 1 || n.Content[0].Kind != yaml.ScalarNode {
		return "", false
	}
	return n.Content[0].Value, true
}

// mayNeedDecoding reports whether the library may change or refuse a character between quotes.
func mayNeedDecoding(c rune) bool { return c < ' ' || c > '~' || c == '\\' }
