package formats

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"
)

// A yamlStyle is the formatting of an existing YAML text, which new text copies.
type yamlStyle struct {
	newline string
	unit    int  // the indentation width
	under   bool // a list's dashes are in the same column as its key
	quote   byte // the quote character for strings; 0 to quote only if necessary
}

// yamlStyleOf detects the line ending and indentation of a text.
func yamlStyleOf(text []byte) yamlStyle {
	st := yamlStyle{newline: ending(text, 0), unit: 2}
	indent, opened, sure, lists := 0, false, false, false
	for line := range bytes.Lines(text) {
		body := bytes.TrimLeft(line, " ")
		here := len(line) - len(body)
		body = bytes.TrimRight(body, " \t\r\n")
		if len(body) == 0 || body[0] == '#' {
			continue
		}
		dash := bytes.HasPrefix(body, []byte("- "))
		startsList := opened && dash && here >= indent
		startsMapping := opened && !dash && here > indent
		switch {
		case startsList && !lists:
			st.under, lists = here == indent, true
		case startsMapping && !sure && here-indent <= 8:
			st.unit, sure = here-indent, true
		}
		indent, opened = here, !dash && bytes.HasSuffix(body, []byte(":"))
	}
	return st
}

// block formats v in block style, as the text that follows "key:", or "-" if dash is true. col is the column of that key
// or dash. The result starts with a space or a line break.
func (st *yamlStyle) block(v any, col int, dash bool) string {
	inner := col + st.unit
	if dash {
		inner = col + 2
	}
	var b strings.Builder
	switch v := v.(type) {
	case []any:
		if len(v) == 0 {
			return " []"
		}
		if st.under && !dash {
			inner = col
		}
		for i, m := range v {
			b.WriteString(st.lead(inner, dash && i == 0) + "-" + st.block(m, inner, true))
		}
	case map[string]any:
		if len(v) == 0 {
			return " {}"
		}
		for i, name := range slices.Sorted(maps.Keys(v)) {
			b.WriteString(st.lead(inner, dash && i == 0) + st.scalar(name) + ":" + st.block(v[name], inner, false))
		}
	default:
		return " " + st.inBlock(v)
	}
	return b.String()
}

// lead returns the white space before a new block entry: a line break and indentation. If compact is true, it returns
// one space, as in "- key: value".
func (st *yamlStyle) lead(col int, compact bool) string {
	if compact {
		return " "
	}
	return st.newline + strings.Repeat(" ", col)
}

// flow formats v in flow style, with brackets.
func (st *yamlStyle) flow(v any) string {
	var parts []string
	switch v := v.(type) {
	case []any:
		for _, m := range v {
			parts = append(parts, st.flow(m))
		}
		return "[" + strings.Join(parts, ", ") + "]"
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(v)) {
			parts = append(parts, st.scalar(name)+": "+st.flow(v[name]))
		}
		return "{" + strings.Join(parts, ", ") + "}"
	}
	return st.scalar(v)
}

// plainSafe matches strings that never need quotes, unless they are in yamlWords.
var plainSafe = lazyRegexp(`^[A-Za-z_/][A-Za-z0-9_./@+-]*( [A-Za-z0-9_./@+-]+)*$`)

// plainInBlock matches strings with a colon that need no quotes in block style. Some parsers reject them in flow style.
var plainInBlock = lazyRegexp(`^[A-Za-z_/][A-Za-z0-9_./@+-]*(:[A-Za-z0-9_./@+-]+)+$`)

// inBlock formats a scalar outside of flow collections.
func (st *yamlStyle) inBlock(v any) string {
	if text, ok := v.(string); ok && st.quote == 0 && plainInBlock().MatchString(text) {
		return text
	}
	return st.scalar(v)
}

// yamlWords are the words that some YAML parsers read as booleans, null or numbers.
var yamlWords = []string{"y", "n", "yes", "no", "on", "off", "true", "false", "null", "nan", "inf"}

func (st *yamlStyle) scalar(v any) string {
	switch v := v.(type) {
	case string:
		return st.str(v)
	case json.Number:
		return yamlNumber(string(v))
	case bool:
		return fmt.Sprint(v)
	case yamlOther:
		return v.spell(st)
	}
	return "null"
}

// spell formats the value as its original tag and quoted text.
func (o yamlOther) spell(st *yamlStyle) string {
	tag := o.tag
	if !strings.HasPrefix(tag, "!") {
		tag = "!<" + tag + ">"
	}
	in := yamlStyle{quote: '"', newline: st.newline}
	return tag + " " + in.str(o.text)
}

// yamlNumber formats a number for both YAML 1.1 and 1.2: with an exponent, it needs a decimal point and a signed exponent.
func yamlNumber(text string) string {
	i := strings.IndexAny(text, "eE")
	if i < 0 {
		return text
	}
	mantissa, exponent := text[:i], text[i+1:]
	if !strings.Contains(mantissa, ".") {
		mantissa += ".0"
	}
	if exponent[0] != '-' && exponent[0] != '+' {
		exponent = "+" + exponent
	}
	return mantissa + "e" + exponent
}

// str formats a string, with quotes if any parser might read it as another type.
func (st *yamlStyle) str(text string) string {
	n := yaml.Node{Kind: yaml.ScalarNode, Value: text}
	mayBePlain := st.quote == 0 && plainSafe().MatchString(text) && !slices.Contains(yamlWords, strings.ToLower(text))
	if mayBePlain && n.ShortTag() == "!!str" {
		return text
	}
	if st.quote == '\'' && !strings.ContainsFunc(text, func(r rune) bool { return !yamlPrintable(r) }) {
		return "'" + strings.ReplaceAll(text, "'", "''") + "'"
	}
	var b strings.Builder
	b.WriteByte('"')
	for _, r := range text {
		switch {
		case r == '"' || r == '\\':
			b.WriteString(`\` + string(r))
		case r == '\n':
			b.WriteString(`\n`)
		case r == '\t':
			b.WriteString(`\t`)
		case yamlPrintable(r):
			b.WriteRune(r)
		case r <= 0xff:
			fmt.Fprintf(&b, `\x%02x`, r)
		case r <= 0xffff:
			fmt.Fprintf(&b, `\u%04x`, r)
		default:
			fmt.Fprintf(&b, `\U%08x`, r)
		}
	}
	b.WriteByte('"')
	return b.String()
}

// yamlPrintable reports whether r needs no escape in a single-line quoted scalar.
func yamlPrintable(r rune) bool {
	switch r {
	case utf8.RuneError, 0xfeff, 0x2028, 0x2029:
		return false
	}
	return (r >= ' ' && r < 0x7f) || (r >= 0xa0 && r < 0xe000) || (r >= 0xf900 && r < 0xfffe) || (r >= 0x10000 && r <= 0x10ffff)
}
