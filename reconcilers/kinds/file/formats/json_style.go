package formats

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// A jsonStyle is the formatting of a container's existing members, which new text copies.
type jsonStyle struct {
	many    bool   // each member is on its own line
	newline string // "\n" or "\r\n"
	indent  string // the members' indentation
	base    string // the indentation of the opening bracket's line
	unit    string // one step of indentation
	colon   string // with the space around it
	sep     string // the white space after a comma in a single-line container
	pad     string // the space within the brackets of a container on one line
	lists   layout // the layout of nested lists
	objects layout
}

// styleOf detects the style of the innermost container in levels.
func styleOf(text []byte, levels []*jsonLevel) jsonStyle {
	st := jsonStyle{many: true, newline: ending(text, 0), unit: "  ", colon: ": ", sep: " "}
	for _, l := range levels {
		st.enter(text, l)
	}
	return st
}

// enter updates the style from the next nested container.
func (st *jsonStyle) enter(text []byte, l *jsonLevel) {
	st.base = lineIndent(text, l.open)
	st.indent = st.base + st.unit
	st.lists, st.objects = cmp.Or(l.lists, st.lists), cmp.Or(l.objects, st.objects)
	if l.count == 0 {
		return
	}
	lead := spaceBefore(text, l.last.name)
	i := bytes.LastIndexByte(lead, '\n')
	if st.many = i >= 0; st.many {
		st.indent = string(lead[i+1:])
		st.newline = ending(lead, len(lead))
		if unit, deeper := strings.CutPrefix(st.indent, st.base); deeper && unit != "" {
			st.unit = unit
		}
	} else if l.count > 1 {
		st.sep = string(lead)
	}
	if !l.list {
		st.colon = colonOf(text, &l.last)
	}
	isInlineObject := !st.many && !l.list
	if l.count == 1 && isInlineObject && !strings.ContainsAny(st.colon, " \t") {
		st.sep = ""
	}
	if first := spaceBefore(text, l.first.name); isInlineObject && bytes.IndexByte(first, '\n') < 0 {
		st.pad = string(first)
	}
}

// colonOf returns a member's colon with its surrounding spaces, or ": " if a comment or line break is among them.
func colonOf(text []byte, m *jsonMember) string {
	gap := string(text[m.nameEnd:m.value])
	if strings.Trim(gap, " \t:") != "" {
		return ": "
	}
	return gap
}

// lineIndent returns the indentation of the line that contains offset.
func lineIndent(text []byte, offset int) string {
	start := max(bytes.LastIndexByte(text[:offset], '\n')+1, textStart(text))
	return string(text[start:skipBlank(text, start, offset)])
}

func isSpace(c byte) bool { return c == ' ' || c == '\t' || c == '\n' || c == '\r' }

// spaceBefore returns the white space that directly precedes offset.
func spaceBefore(text []byte, offset int) []byte {
	return text[len(bytes.TrimRight(text[:offset], " \t\n\r")):offset]
}

// lead returns the white space between a comma and a new member.
func (st *jsonStyle) lead() string {
	if st.many {
		return st.newline + st.indent
	}
	return st.sep
}

// spell formats a value that starts on a line with the given indentation.
func (st *jsonStyle) spell(v any, indent string) []byte {
	var b bytes.Buffer
	st.write(&b, v, indent)
	return b.Bytes()
}

func (st *jsonStyle) write(b *bytes.Buffer, v any, indent string) {
	switch v := v.(type) {
	case []any:
		st.wrap(b, "[]", len(v), st.spread(st.lists), indent, func(i int, inner string) { st.write(b, v[i], inner) })
	case map[string]any:
		names := slices.Sorted(maps.Keys(v))
		st.wrap(b, "{}", len(v), st.spread(st.objects), indent, func(i int, inner string) {
			b.Write(quoteJSON(names[i]))
			b.WriteString(st.colon)
			st.write(b, v[names[i]], inner)
		})
	case string:
		b.Write(quoteJSON(v))
	case json.Number:
		b.WriteString(string(v))
	case bool:
		b.WriteString(strconv.FormatBool(v))
	default:
		b.WriteString("null")
	}
}

// spread reports whether a nested container is written on several lines.
func (st *jsonStyle) spread(look layout) bool { return st.many && look != oneLine }

func (st *jsonStyle) wrap(b *bytes.Buffer, brackets string, n int, many bool, indent string, member func(i int, inner string)) {
	b.WriteByte(brackets[0])
	inner, lead, between, tail := indent+st.unit, "", st.sep, ""
	if many {
		lead = st.newline + inner
		between, tail = lead, st.newline+indent
	} else if brackets == "{}" {
		lead, tail = st.pad, st.pad
	}
	if n == 0 {
		lead, tail = "", ""
	}
	b.WriteString(lead)
	for i := range n {
		if i > 0 {
			b.WriteString("," + between)
		}
		member(i, inner)
	}
	b.WriteString(tail)
	b.WriteByte(brackets[1])
}

// quoteJSON encodes a string as JSON, without HTML escaping.
func quoteJSON(text string) []byte {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(text); err != nil {
		panic(err) // a bug: a string can always be encoded
	}
	return bytes.TrimSuffix(b.Bytes(), []byte("\n"))
}

// nest wraps v in a new object or list for each key component. It returns false if a new list would need an index other
// than 0.
func nest(v any, steps []Step) (any, bool) {
	for _, step := range slices.Backward(steps) {
		if !step.Place {
			v = map[string]any{step.Name: v}
			continue
		}
		if step.Index != 0 {
			return nil, false
		}
		v = []any{v}
	}
	return v, true
}
