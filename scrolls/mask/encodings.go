package mask

import (
	"encoding/base64"
	"encoding/hex"
	"html"
	"net/url"
	"strconv"
	"strings"
	"unicode/utf8"
)

// encodedForms returns a value and its common quoted and encoded forms.
func encodedForms(value string) []string {
	inner := func(quoted string) string { return quoted[1 : len(quoted)-1] }
	all := []string{
		value, URLs(value), inner(strconv.Quote(value)), inner(strconv.QuoteToASCII(value)), strings.ReplaceAll(value, "'", `'\''`),
		url.QueryEscape(value), url.PathEscape(value), url.User(value).String(), html.EscapeString(value),
	}
	if len(value) >= longSecretLen {
		encoded := base64.StdEncoding.EncodeToString([]byte(value))
		all = append(all, encoded, encoded[:len(value)*4/3], hex.EncodeToString([]byte(value)))
	}
	return all
}

// embeddedBase64 returns the letters that stand for a value in the base64 of a longer text, like "user:password". They
// depend on the value's offset, so there are three forms. Letters that also encode a neighbouring byte are left out.
func embeddedBase64(value string) (forms []string) {
	for offset := range 3 {
		padded := append(make([]byte, offset), value...)
		from, to := (offset*4+2)/3, len(padded)*4/3
		forms = append(forms, base64.RawStdEncoding.EncodeToString(padded)[from:to])
	}
	return forms
}

// normalize returns the ASCII letters and digits of text in lower case, and the position of each in text. It drops
// other characters, because quoting, escaping or wrapping may alter them. If decode is set, it decodes escapes first.
func normalize(text string, decode bool) (letters string, origins []Span) {
	var b []byte
	for at := 0; at < len(text); {
		c, size := text[at], 1
		if decode {
			c, size = unescape(text[at:])
		}
		if isAlphanumeric(c) {
			b, origins = append(b, c), append(origins, Span{at, at + size})
		}
		at += size
	}
	return strings.ToLower(string(b)), origins
}

// unescape decodes the first character of text, which may be escaped. It returns the character's first byte, and the
// number of bytes consumed.
func unescape(text string) (c byte, size int) {
	switch text[0] {
	case '%':
		if b, err := hex.DecodeString(text[1:min(len(text), 3)]); err == nil && len(b) == 1 {
			return b[0], 3
		}
	case '\\':
		backslashes := len(text) - len(strings.TrimLeft(text, `\`)) // each layer of quoting doubles them
		if r, _, rest, err := strconv.UnquoteChar(text[backslashes-1:], '"'); err == nil {
			return string(r)[0], len(text) - len(rest)
		}
		return '\\', backslashes
	case '&':
		const maxEntityLen = len("&#x10FFFF;")
		entity := text[:strings.IndexByte(text[:min(len(text), maxEntityLen)], ';')+1]
		if decoded := html.UnescapeString(entity); utf8.RuneCountInString(decoded) == 1 {
			return decoded[0], len(entity)
		}
	}
	return text[0], 1
}
