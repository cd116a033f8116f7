package edit

import (
	"bytes"
	"encoding/json"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// A LineAdder is a fast path for appending many lines to one text. Unlike putLine, it does not copy and search the text
// for each line, so the total time is linear. Its zero value is ready for use.
type LineAdder struct {
	text   []byte          // a private copy, to which lines are appended
	has    map[string]bool // the set of lines in text
	ends   int             // the number of newlines in text
	binary bool            // text contains a NUL byte
}

// Put appends the glyph's line unless the text has it. It returns false if the edit is not a simple append, and needs
// putLine.
func (a *LineAdder) Put(g *scrolls.Glyph, content []byte, hint int) (put port.PutResult, did bool) {
	line := plainLine(g)
	isAppend := line != "" && hint < 0
	if !isAppend || !bytes.HasSuffix(content, []byte("\n")) || isUTF16(content) {
		return put, false
	}
	if len(a.text) != len(content) || &a.text[0] != &content[0] {
		a.take(content)
	}
	if a.has[line] {
		return port.PutResult{Content: a.text, Inverse: host.Encode(lineInverse{})}, true
	}
	inv := append(make(json.RawMessage, 0, len(addedAfter)+hashedLine+2), addedAfter...)
	inv = append(append(inv, lineBefore(a.text, len(a.text))...), `"}`...)
	end := ending(a.text, len(a.text))
	a.text = append(append(a.text, line...), end...)
	a.has[line] = true
	a.ends++
	return port.PutResult{Content: a.text, Inverse: inv, Changed: true}, true
}

// hashedLine is the length of the hash of a line.
const hashedLine = 16

// addedAfter is the prefix of most lines' undo data, which is encoded and decoded without reflection for speed.
const addedAfter = `{"added":true,"prev":"`

// readLineInverse decodes the undo data of a line.
func readLineInverse(text json.RawMessage) (lineInverse, error) {
	if rest, ok := bytes.CutPrefix(text, []byte(addedAfter)); ok && string(bytes.TrimLeft(rest, "0123456789abcdef")) == `"}` {
		return lineInverse{Added: true, Prev: string(rest[:len(rest)-2])}, nil
	}
	var inv lineInverse
	err := json.Unmarshal(text, &inv)
	return inv, err
}

// take resets the adder to a copy of content.
func (a *LineAdder) take(content []byte) {
	a.ends, a.binary = bytes.Count(content, []byte("\n")), bytes.IndexByte(content, 0) >= 0
	a.text, a.has = append(make([]byte, 0, 2*len(content)), content...), make(map[string]bool, a.ends)
	text := string(content)
	for _, r := range rows(content) {
		a.has[text[r.start:r.stop]] = true
	}
}

// Diff returns the diff of the last Put. old is the text before that call.
func (a *LineAdder) Diff(context int, old []byte) string {
	if a.binary {
		return port.UnifiedWith(context, old, a.text)
	}
	return port.Splice{From: len(old), To: len(old), Line: a.ends - 1, With: a.text[len(old):]}.Unified(context, old)
}

// plainLine returns the text of a line glyph whose only arguments are path and line, and otherwise "".
func plainLine(g *scrolls.Glyph) string {
	line := port.Str(g.Attrs, "line")
	hasOnlyPathAndLine := g.Kind == LineKind.Name && g.Attrs["path"] != nil && len(g.Attrs) == 2
	if !hasOnlyPathAndLine || strings.ContainsAny(line, "\r\n\x00") || strings.HasPrefix(line, string(bom)) {
		return ""
	}
	return line
}
