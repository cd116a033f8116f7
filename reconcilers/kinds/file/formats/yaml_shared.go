package formats

import (
	"bytes"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// nameEndYAML returns the end of an anchor's or alias's name.
func nameEndYAML(text []byte, from int) int {
	for from < len(text) && !isSpace(text[from]) && !has(",[]{}", text[from]) {
		from++
	}
	return from
}

// anchorOf returns a hint with the position of an alias's anchor, for an error message.
func (d *yamlDoc) anchorOf(alias *yamlNode) string {
	name := d.text[alias.start+1 : nameEndYAML(d.text, alias.start+1)]
	for at := alias.start - 1; at >= 0; at-- {
		if at = bytes.LastIndexByte(d.text[:at+1], '&'); at < 0 {
			break
		}
		if bytes.Equal(d.text[at+1:nameEndYAML(d.text, at+1)], name) {
			place := placeOf(d.text, at, "")
			return "what it stands for is at its anchor in line " + strconv.Itoa(place.Line) + ", column " + strconv.Itoa(place.Column) + ": edit it there"
		}
	}
	return "what it stands for is used elsewhere too"
}

// anchored adds the old value's anchor to the new value, if an alias refers to it.
func (e *yamlEdit) anchored(l yamlLevel, put string) string {
	old := l.hit.value
	if old.start >= len(e.text) || e.text[old.start] != '&' {
		return put
	}
	name := string(e.text[old.start+1 : nameEndYAML(e.text, old.start+1)])
	used := false
	for at := old.end; at < len(e.text); at++ {
		i := bytes.Index(e.text[at:], []byte("*"+name))
		if i < 0 {
			break
		}
		at += i
		used = used || nameEndYAML(e.text, at) == at+1+len(name)
	}
	switch value := strings.TrimLeft(put, " "); {
	case !used:
		return put
	case strings.HasPrefix(value, "\n") || strings.HasPrefix(value, "\r"):
		return " &" + name + value
	default:
		return put[:len(put)-len(value)] + "&" + name + " " + value
	}
}

// othersYAML returns the keys whose values differ between two decoded documents.
func othersYAML(want, got any, way []string) (ways []string) {
	if sameValue(want, got) {
		return nil
	}
	switch want := want.(type) {
	case map[string]any:
		if got, ok := got.(map[string]any); ok && len(got) == len(want) {
			for _, name := range slices.Sorted(maps.Keys(want)) {
				ways = append(ways, othersYAML(want[name], got[name], append(slices.Clip(way), name))...)
			}
			return ways
		}
	case []any:
		if got, ok := got.([]any); ok && len(got) == len(want) {
			for i := range want {
				ways = append(ways, othersYAML(want[i], got[i], append(slices.Clip(way), strconv.Itoa(i)))...)
			}
			return ways
		}
	}
	return []string{strings.Join(way, ".")}
}

// memberOut matches a commented-out member of a block mapping or list.
var memberOut = lazyRegexp(`^# ?(["'\w.-]+:(\s|$)|- )`)

// behind returns the end of the line after which a new member is appended to a block collection: its last line, or the
// last line of the commented-out members directly below.
func (d *yamlDoc) behind(n *yamlNode) int {
	end := d.lineEnd(n.end)
	for line := d.nextLine(end); line < d.limit; line = d.nextLine(line) {
		p := line
		for p < d.limit && d.text[p] == ' ' {
			p++
		}
		isIndentedComment := p < d.limit && d.text[p] == '#' && p-line >= n.col
		if !isIndentedComment || n.col == 0 {
			break
		}
		if isFirst := end == d.lineEnd(n.end); isFirst && !memberOut().Match(d.text[p:d.lineEnd(p)]) {
			break
		}
		end = d.lineEnd(line)
	}
	return end
}

// openEnd detects a mapping whose last value is a "|" or ">" scalar that ends the file without a newline. Appending a
// member would add a newline to that value. It returns the index of the last member in this case, and otherwise -1.
func (d *yamlDoc) openEnd(n *yamlNode) int {
	if n.end < len(d.text) || len(n.entries) == 0 {
		return -1
	}
	last, leaf := len(n.entries)-1, n
	for len(leaf.entries) > 0 {
		leaf = leaf.entries[len(leaf.entries)-1].value
	}
	head, _, several := bytes.Cut(d.text[leaf.start:leaf.end], []byte("\n"))
	own := d.beginsLine(n.entries[last].key)
	isBlockScalar := leaf.kind == yamlScalar && several && has("|>", head[0])
	keepsNewline := isBlockScalar && bytes.IndexByte(head, '-') < 0
	if !keepsNewline || !own || n.list(d.text) {
		return -1
	}
	return last
}

// markedKey parses an explicit key, "? key". Its value follows a colon in the same column on a later line.
func (y *yamlReader) markedKey(e *yamlEntry, pos, limit int) {
	col := pos - y.lineStart(pos)
	start := skipBlank(y.text, pos+1, limit)
	e.keyEnd = min(y.plain(start, min(y.lineEnd(start), limit)), limit)
	e.from = e.keyEnd
	e.name, e.named = yamlName(y.text[start:e.keyEnd])
	for line := y.nextLine(pos); line < limit; line = y.nextLine(line) {
		p := skipBlank(y.text, line, limit)
		if p-line == col && y.indicator(p, limit, ':') {
			e.named = e.named && line == y.nextLine(pos)
			e.from = p + 1
			return
		}
		hasContent := p < limit && !y.ends(p, limit) && y.text[p] != '#'
		if hasContent && p-line <= col {
			return
		}
	}
}

// quotedLines skips a quoted value that begins on the line of the entry at pos, because its further lines may start in any
// column. It returns the offset of the closing quote, or pos if there is no such value.
func (y *yamlReader) quotedLines(n *yamlNode, pos, limit int) int {
	from := pos + 1
	if n.kind == yamlMap {
		_, colon, ok := y.mapKey(pos, limit)
		if !ok {
			return pos
		}
		from = colon + 1
	}
	p := y.skipProperties(skipBlank(y.text, from, limit), limit)
	if p >= limit || !has(`"'`, y.text[p]) {
		return pos
	}
	if end, err := y.quoted(p, limit); err == nil {
		return end - 1
	}
	return pos
}
