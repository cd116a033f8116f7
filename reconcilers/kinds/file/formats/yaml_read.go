package formats

import "bytes"

// The kinds of a yamlNode.
const (
	yamlNone   = byte(0)   // an empty value, which means null
	yamlScalar = byte('x') // on one line or on several
	yamlAlias  = byte('*')
	yamlMap    = byte('m') // in block style
	yamlList   = byte('s')
	yamlFlow   = byte('f') // a list or a mapping in brackets
)

// A yamlNode is the type and position of a YAML value.
type yamlNode struct {
	kind       byte
	start, end int // including anchor and tag; equal for an empty value
	col        int // the column of a block collection's entries
	entries    []*yamlEntry
	open       int // the offset of a flow collection's opening bracket
	odd        int // the offset of a comment, or a key without a value, that prevents editing inside brackets; 0 for none
}

func (n *yamlNode) list(text []byte) bool {
	return n.kind == yamlList || (n.kind == yamlFlow && text[n.open] == '[')
}

func (n *yamlNode) container() bool {
	return n.kind == yamlMap || n.kind == yamlList || n.kind == yamlFlow
}

// A yamlEntry is a member of a mapping or a list.
type yamlEntry struct {
	key, keyEnd int    // in a list, the position of the dash or the value
	name        string // the decoded key
	named       bool
	from        int // past the colon or the dash; the value's text begins there
	value       *yamlNode
	comma       int // the following comma in a flow collection; -1 for none
}

// A yamlReader finds the positions of the values in one document. It parses block collections by indentation and flow
// collections by brackets, and refuses syntax that it does not support.
type yamlReader struct {
	text  []byte
	limit int // where the document ends
	depth int
}

// next skips white space, line breaks and comments, and returns the offset of the next token.
func (y *yamlReader) next(pos, limit int) int {
	for pos < limit {
		switch c := y.text[pos]; {
		case isSpace(c):
			pos++
		case c == '#' && (pos == 0 || isSpace(y.text[pos-1]) || y.lineStart(pos) == pos):
			pos = y.lineEnd(pos)
		default:
			return pos
		}
	}
	return limit
}

// ends reports whether the rest of the line is blank or a comment.
func (y *yamlReader) ends(pos, limit int) bool {
	p := skipBlank(y.text, pos, limit)
	atLineEnd := p >= limit || y.text[p] == '\n' || y.text[p] == '\r'
	return atLineEnd || (y.text[p] == '#' && p > pos)
}

func (y *yamlReader) lineStart(pos int) int {
	return max(bytes.LastIndexByte(y.text[:pos], '\n')+1, textStart(y.text))
}

// lineEnd returns the offset of the next line ending, or the end of the text.
func (y *yamlReader) lineEnd(pos int) int {
	i := bytes.IndexByte(y.text[pos:], '\n')
	if i < 0 {
		return len(y.text)
	}
	if i > 0 && y.text[pos+i-1] == '\r' {
		i--
	}
	return pos + i
}

// nextLine returns the start of the line after pos.
func (y *yamlReader) nextLine(pos int) int {
	_, end := lineEnd(y.text, pos)
	return end
}

// indicator reports whether the given character is at pos, followed by white space or the end of the input.
func (y *yamlReader) indicator(pos, limit int, sign byte) bool {
	return pos < limit && y.text[pos] == sign && (pos+1 >= limit || isSpace(y.text[pos+1]))
}

// node parses the value between pos and limit. parent is the column of the enclosing block collection. With inline, no
// block collection may start on the first line.
func (y *yamlReader) node(pos, limit, parent int, inline bool) (*yamlNode, error) {
	if y.depth++; y.depth > 1000 {
		return nil, at(y.text, pos, "values lie deeper in each other than golem reads")
	}
	defer func() { y.depth-- }()
	n := &yamlNode{start: pos, end: pos}
	for pos < limit && (y.text[pos] == '&' || y.text[pos] == '!') {
		for pos < limit && !isSpace(y.text[pos]) {
			pos++
		}
		n.end = pos
		line := y.lineEnd(pos)
		if pos = y.next(pos, limit); pos > line {
			inline = false
		}
	}
	if pos >= limit {
		return n, nil
	}
	if !inline {
		hasPropertiesAbove := y.lineStart(pos) > n.start && n.end > n.start
		if hasPropertiesAbove && pos-y.lineStart(pos) <= parent && !y.indicator(pos, limit, '-') {
			return n, nil // an empty value with an anchor or a tag
		}
		if kind := y.blockKind(pos, limit); kind != 0 {
			if n.end > n.start && y.lineStart(pos) <= n.start {
				return nil, at(y.text, n.start, "an anchor or a tag of a name cannot be told from one of the whole mapping")
			}
			return n, y.block(n, kind, pos, limit)
		}
	}
	return n, y.leaf(n, pos, limit, parent)
}

// leaf parses a scalar, an alias or a flow collection.
func (y *yamlReader) leaf(n *yamlNode, pos, limit, parent int) (err error) {
	switch c := y.text[pos]; c {
	case '*':
		n.kind, n.end = yamlAlias, pos
		for n.end < limit && !isSpace(y.text[n.end]) {
			n.end++
		}
	case '|', '>':
		n.kind = yamlScalar
		n.end = y.blockScalar(pos, limit, parent)
	case '"', '\'':
		n.kind = yamlScalar
		n.end, err = y.quoted(pos, limit)
	case '[', '{':
		n.kind, n.open = yamlFlow, pos
		n.end, err = y.flow(n, pos, limit)
	case '%', '@', '`':
		return at(y.text, pos, "a value cannot begin with %q", c)
	default:
		n.kind = yamlScalar
		n.end = y.plain(pos, limit)
	}
	mustEndLine := n.kind != yamlScalar || y.text[pos] == '"' || y.text[pos] == '\''
	if err == nil && mustEndLine && !y.ends(n.end, limit) {
		return at(y.text, n.end, "something follows the value")
	}
	return err
}

// blockScalar returns the end of a "|" or ">" scalar. Trailing blank lines are only included with the "+" indicator.
func (y *yamlReader) blockScalar(pos, limit, parent int) int {
	end := y.lineEnd(pos)
	keep := bytes.IndexByte(y.text[pos:end], '+') >= 0
	for line := y.nextLine(pos); line < limit; line = y.nextLine(line) {
		p := line
		for p < limit && y.text[p] == ' ' {
			p++
		}
		if p >= limit || y.text[p] == '\n' || y.text[p] == '\r' {
			if keep && p < limit {
				end = y.lineEnd(line)
			}
			continue
		}
		if p-line <= parent {
			break
		}
		end = min(y.lineEnd(line), limit)
	}
	return end
}

// quoted returns the end of the quoted scalar at pos.
func (y *yamlReader) quoted(pos, limit int) (int, error) {
	quote := y.text[pos]
	for i := pos + 1; i < limit; i++ {
		switch {
		case quote == '"' && y.text[i] == '\\':
			i++
		case quote == '\'' && bytes.HasPrefix(y.text[i:limit], []byte("''")):
			i++
		case y.text[i] == quote:
			return i + 1, nil
		}
	}
	return 0, at(y.text, pos, "this quote is not closed")
}

// plain returns the end of an unquoted scalar, which may span lines up to limit or a comment.
func (y *yamlReader) plain(pos, limit int) int {
	end := pos
	for i := pos; i < limit; i++ {
		switch c := y.text[i]; {
		case c == '#' && i > pos && isSpace(y.text[i-1]):
			return end
		case !isSpace(c):
			end = i + 1
		}
	}
	return end
}

// blockKind returns yamlList or yamlMap if a block collection starts at pos, and otherwise 0.
func (y *yamlReader) blockKind(pos, limit int) byte {
	if y.indicator(pos, limit, '-') {
		return yamlList
	}
	if _, _, ok := y.mapKey(pos, limit); ok || y.indicator(pos, limit, '?') {
		return yamlMap
	}
	return 0
}

// mapKey returns the end of the mapping key at pos and the offset of its colon, or false if no key starts there.
func (y *yamlReader) mapKey(pos, limit int) (end, colon int, ok bool) {
	stop := min(y.lineEnd(pos), limit)
	start := y.skipProperties(pos, stop) // the key may have an anchor or a tag
	if start >= stop {
		return 0, 0, false
	}
	switch y.text[start] {
	case '"', '\'':
		end, err := y.quoted(start, stop)
		if err != nil {
			return 0, 0, false
		}
		colon := skipBlank(y.text, end, stop)
		return end, colon, y.indicator(colon, limit, ':')
	case '[', '{', '|', '>', '#', '%', '@', '`':
		return 0, 0, false
	}
	end = start
	for i := start; i < stop; i++ {
		switch c := y.text[i]; {
		case y.indicator(i, limit, ':'):
			return end, i, true
		case c == '#' && i > start && isSpace(y.text[i-1]):
			return 0, 0, false
		case c != ' ' && c != '\t':
			end = i + 1
		}
	}
	return 0, 0, false
}

// block reads a mapping or a list in block style.
func (y *yamlReader) block(n *yamlNode, kind byte, pos, limit int) error {
	n.kind, n.col = kind, pos-y.lineStart(pos)
	for {
		e := &yamlEntry{key: pos, keyEnd: pos + 1, from: pos + 1, comma: -1}
		if kind == yamlMap {
			if err := y.key(e, pos, limit); err != nil {
				return err
			}
		}
		end, next, err := y.extent(n, pos, limit)
		if err != nil {
			return err
		}
		if err := y.entryValue(n, e, end); err != nil {
			return err
		}
		n.entries = append(n.entries, e)
		n.end = e.value.end
		if next < 0 {
			return nil
		}
		pos = next
	}
}

// key parses the key of an entry in a block mapping.
func (y *yamlReader) key(e *yamlEntry, pos, limit int) error {
	if y.indicator(pos, limit, '?') {
		y.markedKey(e, pos, limit)
		return nil
	}
	end, colon, ok := y.mapKey(pos, limit)
	if !ok {
		return at(y.text, pos, "a name and a colon are to come here")
	}
	e.keyEnd, e.from = end, colon+1
	e.name, e.named = yamlName(y.text[pos:end])
	return nil
}

// entryValue parses the value of a block entry that extends to end.
func (y *yamlReader) entryValue(n *yamlNode, e *yamlEntry, end int) (err error) {
	first := y.next(e.from, end)
	if first >= end {
		e.value = &yamlNode{start: e.from, end: e.from}
		return nil
	}
	inline := n.kind == yamlMap && first < y.lineEnd(e.from)
	if !inline && first >= y.lineEnd(e.from) {
		if lead := y.text[y.lineStart(first):first]; bytes.IndexByte(lead, '\t') >= 0 {
			return at(y.text, y.lineStart(first), "a tab indents this line; YAML takes spaces only")
		}
	}
	e.value, err = y.node(first, end, n.col, inline)
	return err
}

// extent returns the end of the block entry at pos, and the start of its next sibling or -1.
func (y *yamlReader) extent(n *yamlNode, pos, limit int) (end, next int, err error) {
	for line := y.nextLine(y.quotedLines(n, pos, limit)); line < limit; line = y.nextLine(line) {
		p := line
		for p < limit && y.text[p] == ' ' {
			p++
		}
		isBlankLine := p >= limit || y.text[p] == '\n' || y.text[p] == '\r'
		if isBlankLine || y.text[p] == '#' || p-line > n.col {
			continue
		}
		if p-line == n.col && y.indicator(p, limit, ':') && y.indicator(pos, limit, '?') {
			continue // the value of an explicit "?" key
		}
		if y.text[p] == ']' || y.text[p] == '}' {
			continue // parsers accept a closing bracket in any column
		}
		if y.text[p] == '\t' {
			if y.ends(p, limit) {
				continue
			}
			return 0, 0, at(y.text, p, "a tab indents this line; YAML takes spaces only")
		}
		dash := y.indicator(p, limit, '-')
		switch {
		case p-line < n.col:
			return line, -1, nil
		case n.kind == yamlMap && dash:
			continue // a list may be in the same column as its key
		case n.kind == yamlList && !dash:
			return line, -1, nil
		}
		return line, p, nil
	}
	return limit, -1, nil
}

// skipProperties steps over the anchor and the tag of a node.
func (y *yamlReader) skipProperties(pos, limit int) int {
	for pos < limit && (y.text[pos] == '&' || y.text[pos] == '!') {
		for pos < limit && !isSpace(y.text[pos]) {
			pos++
		}
		pos = skipBlank(y.text, pos, limit)
	}
	return pos
}
