package formats

import (
	"bytes"
	"errors"
	"hash/crc32"
	"io"
	"maps"
	"reflect"
	"slices"
	"sync"

	"go.yaml.in/yaml/v4"
)

// Each edit is verified by decoding the text again. To make that fast, a large block collection is split into pieces between
// its entries, at any depth. The library decodes each piece alone, and the values of unchanged pieces are reused.
//
// A boundary inside quotes or brackets leaves a piece that the library refuses. The caller then decodes the whole text.

// A yamlSplitter decodes a text piece by piece. Its methods return nil for a text that must be decoded as a whole.
type yamlSplitter struct {
	large int // the size in bytes from which a text or an entry is split
	// entriesPerPiece is an average. An entry's hash decides whether a piece ends there, so an edit moves no other boundary.
	entriesPerPiece uint32

	mu sync.Mutex
	// previous and current have the pieces of the last two texts, by their bytes.
	previous, current map[string]*yamlPiece
}

// A yamlPiece is a part of a text, and the result of decodePiece for that part.
type yamlPiece struct {
	text  string
	value any
}

// maxSplitColumn limits the depth of the collections that are split, since each level costs a pass over its text.
const maxSplitColumn = 64

var yamlPieces = yamlSplitter{large: 2 << 10, entriesPerPiece: 8}

// decode returns the document of a large text that is one block collection without aliases. It returns nil for any other
// text, and for a syntax error, whose position only a full parse can report.
func (s *yamlSplitter) decode(text []byte) any {
	if len(text) < s.large || bytes.HasPrefix(text, []byte(bom+bom)) {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.previous, s.current = s.current, make(map[string]*yamlPiece, len(s.current))
	text = text[textStart(text):]
	y := &yamlReader{text: text}
	first := y.next(0, len(text))
	if marker(text[first:], "---") {
		first = y.next(first+len("---"), len(text))
	}
	head, body, stub := splitHead(text, first)
	if stub == nil || !reflect.DeepEqual(s.piece(head), stub) {
		return nil
	}
	return s.collection(body)
}

// splitHead splits a text before the block collection at pos. In head, a collection with the value stub takes its place, so that
// the library can confirm what the text before pos means. body is the collection with its indentation. stub is nil if no
// block collection begins at pos.
func splitHead(text []byte, pos int) (head, body []byte, stub any) {
	y := &yamlReader{text: text}
	if pos >= len(text) || !beginsEntry(text[pos:], y.indicator(pos, len(text), '-')) {
		return nil, nil, nil
	}
	line := y.lineStart(pos)
	if pos-line > maxSplitColumn {
		return nil, nil, nil
	}
	if body = text[line:]; skipBlank(text, line, pos) < pos { // the collection follows a dash
		body = append([]byte(spaces(pos-line)), text[pos:]...)
	}
	switch y.blockKind(pos, len(text)) {
	case yamlList:
		return slices.Concat(text[:pos], []byte("- x\n")), body, []any{"x"}
	case yamlMap:
		return slices.Concat(text[:pos], []byte("x: x\n")), body, map[string]any{"x": "x"}
	}
	return nil, nil, nil
}

// beginsEntry takes a text from the column of a collection's entries on. It reports whether an entry begins there that means
// the same without the entries above. An anchor, a tag or a bracket at the top of a piece could belong to the whole piece.
func beginsEntry(text []byte, inList bool) bool {
	if inList {
		return text[0] == '-' && (len(text) == 1 || isSpace(text[1]))
	}
	return !has("-?:,[]{}&*!|>%\t", text[0])
}

// collection decodes a block collection that begins in the first line of text.
func (s *yamlSplitter) collection(text []byte) any {
	column := len(text) - len(bytes.TrimLeft(text, " "))
	isList := text[column] == '-'
	var parts []any
	from := 0 // of the entries that are not in a piece yet
	for at := 0; at < len(text); {
		end := entryEnd(text, at, column, isList)
		switch {
		case end < 0:
			return nil
		case end-at >= s.large:
			if from < at {
				parts = append(parts, s.piece(text[from:at]))
			}
			parts, from = append(parts, s.largeEntry(text[at:end], column)), end
		case end == len(text) || crc32.ChecksumIEEE(text[at:end])%s.entriesPerPiece == 0:
			parts, from = append(parts, s.piece(text[from:end])), end
		}
		if len(parts) > 0 && parts[len(parts)-1] == nil {
			return nil
		}
		at = end
	}
	if isList {
		return joinLists(parts)
	}
	return joinMappings(parts)
}

// entryEnd takes the offset of an entry's first line, and returns that of the next entry, or the end of the text. It returns
// -1 at a line that leaves the collection or the document.
func entryEnd(text []byte, from, column int, inList bool) int {
	for _, line := lineEnd(text, from); line < len(text); _, line = lineEnd(text, line) {
		first := line
		for first < len(text) && text[first] == ' ' {
			first++
		}
		switch indent := first - line; {
		case indent > column || first == len(text) || has("#\r\n", text[first]):
		case indent < column, marker(text[line:], "---"), marker(text[line:], "..."):
			return -1
		case beginsEntry(text[first:], inList):
			return line
		}
	}
	return len(text)
}

// largeEntry decodes one entry, to a collection with only that entry. It splits the entry's value if that is a block collection.
func (s *yamlSplitter) largeEntry(text []byte, column int) any {
	y := &yamlReader{text: text}
	sign := column // the dash or the colon
	if _, colon, ok := y.mapKey(column, len(text)); ok && text[column] != '-' {
		sign = colon
	}
	first := y.next(sign+1, len(text))
	head, body, stub := splitHead(text, first)
	if stub == nil {
		return s.piece(text)
	}
	switch outer := s.piece(head).(type) {
	case []any:
		if !reflect.DeepEqual(outer, []any{stub}) {
			break
		}
		if value := s.collection(body); value != nil {
			return []any{value}
		}
	case map[string]any:
		names := slices.Collect(maps.Keys(outer))
		if len(names) != 1 || !reflect.DeepEqual(outer[names[0]], stub) {
			break
		}
		if value := s.collection(body); value != nil {
			return map[string]any{names[0]: value}
		}
	}
	return nil
}

// joinLists concatenates lists. It returns nil if a part is no list.
func joinLists(parts []any) any {
	var all []any
	for _, part := range parts {
		list, ok := part.([]any)
		if !ok {
			return nil
		}
		all = append(all, list...)
	}
	return all
}

// joinMappings merges mappings. The last value of a name counts, as in plainYAML. It returns nil if a part is no mapping.
func joinMappings(parts []any) any {
	size := 0
	for _, part := range parts {
		mapping, ok := part.(map[string]any)
		if !ok {
			return nil
		}
		size += len(mapping)
	}
	all := make(map[string]any, size)
	for _, part := range parts {
		maps.Copy(all, part.(map[string]any))
	}
	return all
}

// piece is decodePiece with a cache.
func (s *yamlSplitter) piece(text []byte) any {
	p := s.previous[string(text)]
	if p == nil {
		p = &yamlPiece{string(text), decodePiece(text)}
	}
	s.current[p.text] = p
	return p.value
}

// decodePiece decodes a text with the library. It returns nil unless the text is one document whose value does not depend on
// the text around it.
func decodePiece(text []byte) any {
	if hasRareBreaks(text) || bytes.Contains(text, []byte("%YAML")) { // parseYAML rewrites that directive
		return nil
	}
	var doc, more yaml.Node
	d := yaml.NewDecoder(bytes.NewReader(text))
	isOneDocument := safely(func() error { return d.Decode(&doc) }) == nil && errors.Is(safely(func() error { return d.Decode(&more) }), io.EOF)
	if !isOneDocument || !standsAlone(&doc) {
		return nil
	}
	value, err := plainYAML(&doc, new(maxNodes), nil)
	if err != nil {
		return nil // the full parse reports the error
	}
	return value
}

// hasRareBreaks reports whether the library may find the start of a line or a text where entryEnd does not: after a
// carriage return alone, a Unicode line break or a byte order mark.
func hasRareBreaks(text []byte) bool {
	hasBareReturn := bytes.Count(text, []byte("\r")) != bytes.Count(text, []byte("\r\n"))
	contains := func(char string) bool { return bytes.Contains(text, []byte(char)) }
	return hasBareReturn || isWide(text) || slices.ContainsFunc([]string{"\u0085", "\u2028", "\u2029", bom}, contains)
}

// standsAlone reports whether a node has no alias, and no key that nameYAML names by its position.
func standsAlone(n *yaml.Node) bool {
	for i, child := range n.Content {
		isComplexKey := n.Kind == yaml.MappingNode && i%2 == 0 && child.Kind != yaml.ScalarNode
		if isComplexKey || !standsAlone(child) {
			return false
		}
	}
	return n.Kind != yaml.AliasNode
}
