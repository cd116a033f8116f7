package formats

import (
	"bytes"
	"encoding/json"
)

// Misread checks whether the file's program reads a value other than w's, because of a faulty edit by an older golem.
// Older versions did not know all dialects, or that ssh uses the first matching block. It returns an explanation, or "".
func Misread(format string, text []byte, w Wish, receipt json.RawMessage) string {
	d, _ := Formats[format].(*lineFormat)
	var m mark
	setsLineValue := d != nil && !w.Absent && w.Word == ""
	if !setsLineValue || json.Unmarshal(receipt, &m) != nil || len(m.Ops) != 1 {
		return ""
	}
	o := m.Ops[0]
	if d == keyword {
		if o.Head && Overridden(format, text, w) != "" {
			return "an earlier block counts first; the entry moves above it"
		}
		return ""
	}
	dialect, known := dialectNamed(w.Dialect)
	usedOtherDialect := known && m.Dialect != dialect
	if !usedOtherDialect || o.Naked || o.Inner != nil {
		return ""
	}
	t, err := d.aim(w)
	if err != nil {
		return ""
	}
	s := &sheet{dialect: dialect, aim: t, blocks: []block{{head: -1}}}
	if dialect == opensslINI && bytes.IndexByte(o.Raw, '$') >= 0 { // the value may refer to a variable that the file defines
		if s, err = d.read(text, t); err != nil {
			return ""
		}
	}
	if d.means(s, string(o.Raw), w.Value) {
		return ""
	}
	return dialect.grammar().reader() + " reads another value than declared; an older golem wrote it"
}
