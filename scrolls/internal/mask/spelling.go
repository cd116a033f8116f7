package mask

import (
	"encoding/base64"
	"encoding/hex"
	"html"
	"net/url"
	"strconv"
	"strings"
)

// spellings returns a value as it is, and as common quotings and encodings write it.
func spellings(value string) []string {
	inner := func(quoted string) string { return quoted[1 : len(quoted)-1] }
	all := []string{
		value, URLs(value), inner(strconv.Quote(value)), inner(strconv.QuoteToASCII(value)), strings.ReplaceAll(value, "'", `'\''`),
		url.QueryEscape(value), url.PathEscape(value), url.User(value).String(), html.EscapeString(value),
	}
	if len(value) >= longSecret {
		encoded := base64.StdEncoding.EncodeToString([]byte(value))
		all = append(all, encoded, encoded[:len(value)*4/3], hex.EncodeToString([]byte(value)))
	}
	return all
}

// skeleton returns the ASCII letters and digits of a text in lower case, and where each came from. Quoting, escaping and
// wrapping change everything else. With decode, an escape counts as the character that it stands for.
func skeleton(text string, decode bool) (letters string, origins []Span) {
	var b []byte
	for at := 0; at < len(text); {
		c, size := text[at], 1
		if decode {
			c, size = unescape(text[at:])
		}
		if alphanumeric(c) {
			b, origins = append(b, c), append(origins, Span{at, at + size})
		}
		at += size
	}
	return strings.ToLower(string(b)), origins
}

// unescape returns the first byte of the character that a text begins with, and how long its spelling is.
func unescape(text string) (c byte, size int) {
	switch text[0] {
	case '%':
		if b, err := hex.DecodeString(text[1:min(len(text), 3)]); err == nil && len(b) == 1 {
			return b[0], 3
		}
	case '\\':
		if r, _, rest, err := strconv.UnquoteChar(text, '"'); err == nil {
			return string(r)[0], len(text) - len(rest)
		}
	}
	return text[0], 1
}
