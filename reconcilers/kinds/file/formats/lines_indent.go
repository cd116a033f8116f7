package formats

import "bytes"

// A program may reindent a file before golem undoes its edit. So an op records the surrounding indentation, and the
// undo converts the restored lines to the current indentation.

// leadAt returns the indentation of the line at an offset.
func leadAt(text []byte, at int) string {
	start := max(bytes.LastIndexByte(text[:at], '\n')+1, min(textStart(text), at))
	return string(text[start:skipBlank(text, start, len(text))])
}

// besideCut returns the indentation of the line at an offset, or else of the line before. ok is false if both are blank
// or section headers.
func besideCut(text []byte, at int) (lead string, ok bool) {
	for _, line := range []int{at, max(at-1, 0)} {
		start := line
		if line < at {
			start = bytes.LastIndexByte(text[:line], '\n') + 1
		}
		first := skipBlank(text, start, len(text))
		if first < len(text) && bytes.IndexByte([]byte("\r\n["), text[first]) < 0 {
			return string(text[start:first]), true
		}
	}
	return "", false
}

// recordIndent stores the indentation at the edited position in o. Its arguments are the texts before and after the edit.
func (o *op) recordIndent(text, after []byte) {
	switch o.Do {
	case doSet:
		if bytes.IndexByte(o.Old, '\n') >= 0 {
			o.Indent = leadAt(text, o.At)
		}
	case doCut:
		if lead, ok := besideCut(after, o.At); ok && lead == leadAt(text, o.At) {
			o.Indent = lead
		}
	}
}

// indentedAs reindents lines that an undo restores: it replaces each leading o.Indent with the given indentation.
func (o *op) indentedAs(lines []byte, now string) (out []byte) {
	if o.Indent == "" || now == "" || now == o.Indent {
		return lines
	}
	for line := range bytes.Lines(lines) {
		for bytes.HasPrefix(line, []byte(o.Indent)) {
			line = line[len(o.Indent):]
			out = append(out, now...)
		}
		out = append(out, line...)
	}
	return out
}
