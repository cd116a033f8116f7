package formats

import (
	"bytes"
	"strings"
)

// Grafana, Gitea and Forgejo read their files with the library go-ini. It ends a value at any "#" or ";", also inside
// ordinary quotes. Only three double quotes or a backtick protect a value.

const tripleQuote = `"""`

// goINIQuote returns the protecting quote with which a value begins, or "".
func goINIQuote(value string) string {
	for _, quote := range []string{tripleQuote, "`"} {
		if strings.HasPrefix(value, quote) {
			return quote
		}
	}
	return ""
}

// goINIEnd returns the offset at which a value ends, and false if its quote is left open.
func goINIEnd(value string) (end int, closed bool) {
	if quote := goINIQuote(value); quote != "" {
		if i := strings.LastIndex(value[len(quote):], quote); i >= 0 {
			return i + 2*len(quote), true
		}
		return len(value), false
	}
	if i := strings.IndexAny(value, "#;"); i >= 0 {
		return i, true
	}
	return len(value), true
}

// readGoINI decodes a raw value. It returns false if go-ini would read only a part of it, or the next line too.
func readGoINI(raw string) (string, bool) {
	if end, closed := goINIEnd(raw); end < len(raw) || !closed {
		return "", false
	}
	if quote := goINIQuote(raw); quote != "" {
		return raw[len(quote) : len(raw)-len(quote)], true
	}
	return withoutQuotes(raw), strings.TrimSpace(raw) == raw && !strings.HasSuffix(raw, `\`)
}

// isTripleQuoted reports whether a text is in the quotes that Grafana's manual prescribes.
func isTripleQuoted(text string) bool {
	return len(text) >= 2*len(tripleQuote) && strings.HasPrefix(text, tripleQuote) && strings.HasSuffix(text, tripleQuote)
}

// spellGoINI quotes a value as needed, and keeps the old value's quotes if they do. A text in triple quotes keeps them.
func spellGoINI(text, old string) (string, error) {
	if isTripleQuoted(text) {
		return onOneLine(text)
	}
	raw := text
	if quote := goINIQuote(old); quote != "" {
		raw = quote + text + quote
	} else if withoutQuotes(old) != old {
		raw = old[:1] + text + old[:1]
	}
	if got, ok := readGoINI(raw); !ok || got != text {
		raw = tripleQuote + text + tripleQuote
	}
	return onOneLine(raw)
}

// stretchGoINI extends a row over the lines of a quoted value, or those after a backslash.
func (s *sheet) stretchGoINI(r *row, content int) {
	sign := bytes.IndexAny(s.text[r.keyStart:content], "=:")
	value := strings.TrimSpace(string(s.text[r.keyStart+sign+1 : content]))
	quote := goINIQuote(value)
	_, closed := goINIEnd(value)
	isContinued := quote == "" && strings.HasSuffix(value, `\`)
	for goesOn := !closed || isContinued; goesOn && r.end < len(s.text); {
		from := r.end
		content, r.end = lineEnd(s.text, from)
		line := strings.TrimSpace(string(s.text[from:content]))
		if goesOn = !strings.Contains(line, quote); quote == "" {
			goesOn, r.doubt = strings.HasSuffix(line, `\`), "its value goes on in the next line"
		}
	}
}
