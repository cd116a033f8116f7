package formats

import (
	"bytes"
	"slices"
)

// keepsLines matches the header of a block scalar that keeps its trailing blank lines, like "|+".
var keepsLines = lazyRegexp(`[|>][1-9]?\+`)

// A yamlIndent records a text's indentation at the time of an edit, since a program may reformat the text before the undo.
type yamlIndent struct {
	Column int `json:"column"` // the column of the edited entry and its siblings
	Unit   int `json:"unit"`   // the indentation width before the edit
	After  int `json:"after"`  // the indentation width detected after the edit; it may differ if the edit removed all nested lines
}

// isReindented reports whether the text's indentation width has changed since golem's edit.
func (p *yamlPeel) isReindented() bool {
	return p.r.Indent != nil && yamlStyleOf(p.text).unit != p.r.Indent.After
}

// indented adapts a restored value to the text's current indentation. column is the column of its key.
func (p *yamlPeel) indented(old []byte, column int) []byte {
	if p.r.Indent == nil || (column == p.r.Indent.Column && !p.isReindented()) {
		return old
	}
	first := bytes.IndexByte(old, '\n') + 1 // the rest of the key's line needs no change
	return append(bytes.Clone(old[:first]), p.shifted(old[first:], p.r.Indent.Column, column)...)
}

// shifted moves lines from one column to another, and converts deeper levels to the text's current indentation width.
func (p *yamlPeel) shifted(lines []byte, from, to int) (out []byte) {
	was, is := 1, 1
	if p.isReindented() {
		was, is = p.r.Indent.Unit, yamlStyleOf(p.text).unit
	}
	for line := range bytes.Lines(lines) {
		if deeper := len(line) - len(bytes.TrimLeft(line, " ")) - from; deeper >= 0 && len(bytes.TrimSpace(line)) > 0 {
			line = append([]byte(spaces(to+deeper/was*is+deeper%was)), line[from+deeper:]...)
		}
		out = append(out, line...)
	}
	return out
}

// indentAs shifts the lines to be restored to the current column of n's entries, in case a program has reformatted the text.
func (p *yamlPeel) indentAs(n *yamlNode) {
	column := -1
	for _, e := range n.entries {
		if p.beginsLine(e.key) {
			column = e.key - p.lineStart(e.key)
		}
	}
	was := -1
	for line := range bytes.Lines(p.r.Old) {
		if body := bytes.TrimLeft(line, " "); len(bytes.TrimSpace(body)) > 0 && (was < 0 || len(line)-len(body) < was) {
			was = len(line) - len(body)
		}
	}
	columnsKnown := column >= 0 && was >= 0
	if !columnsKnown || (was == column && !p.isReindented()) {
		return
	}
	shift := func(lines []byte) []byte { return p.shifted(lines, was, column) }
	r := *p.r
	r.Old, r.Above, r.Below, p.r = shift(r.Old), shift(r.Above), shift(r.Below), &r
}

// apart reports whether a new member needs a blank line above it, because all members of n are containers that are
// separated by blank lines. It returns false after a "|+" scalar, whose value the blank line would change.
func (d *yamlDoc) apart(n *yamlNode) bool {
	if i := len(n.entries) - 1; i > 0 && keepsLines().Match(d.text[n.entries[i].key:n.entries[i].value.end]) {
		return false
	}
	if slices.ContainsFunc(n.entries, func(m *yamlEntry) bool { return !m.value.container() }) {
		return false
	}
	for _, m := range n.entries[min(1, len(n.entries)):] {
		line := d.lineStart(m.key)
		above := []byte("#")
		for line > 0 && bytes.HasPrefix(above, []byte("#")) {
			start := d.lineStart(line - 1)
			above, line = bytes.TrimSpace(d.text[start:line]), start
		}
		if len(above) > 0 {
			return false
		}
	}
	return len(n.entries) > 1
}
