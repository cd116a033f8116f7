package mask

import (
	"encoding/base64"
	"html"
	"iter"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// decoders each undo one layer of an encoding, and leave the rest of a text as it is.
var decoders = []func(string) string{decodeBackslashes, decodeBase64, decodePercents, decodeQuery, html.UnescapeString}

// decodings yields a text, and then the results of decoding it, those with the fewest layers first. It stops when the
// results have reached a multiple of the text's size, so that the work stays linear.
func decodings(text string) iter.Seq[string] {
	return func(yield func(string) bool) {
		const maxLayers = 5
		budget := 8*len(text) + 1<<20
		seen := map[string]bool{"": true, text: true}
		layer := []string{text}
		if !yield(text) || !yield(reversed(text)) {
			return
		}
		for range maxLayers {
			var next []string
			for _, encoded := range layer {
				for _, decode := range decoders {
					decoded := decode(encoded)
					if seen[decoded] {
						continue
					}
					budget -= len(decoded)
					if budget < 0 || !yield(decoded) {
						return
					}
					seen[decoded], next = true, append(next, decoded)
				}
			}
			layer = next
		}
	}
}

// reversed undoes the function strrev.
func reversed(text string) string {
	runes := []rune(text)
	slices.Reverse(runes)
	return string(runes)
}

// otherEscape returns the character that a backslash and c stand for in YAML, or else c itself. isRune is false for c.
func otherEscape(c byte) (r rune, isRune bool) {
	if at := strings.IndexByte("eN_LP", c); at >= 0 {
		return []rune("\x1b\u0085\u00a0\u2028\u2029")[at], true
	}
	return rune(c), false
}

// decodeBackslashes decodes the escapes of JSON, YAML, Go and C, like \n and \u0026.
func decodeBackslashes(text string) string {
	var b strings.Builder
	for {
		at := strings.IndexByte(text, '\\')
		if at < 0 || at == len(text)-1 {
			return b.String() + text
		}
		b.WriteString(text[:at])
		r, isRune, rest, err := strconv.UnquoteChar(text[at:], '"')
		if err != nil {
			r, isRune = otherEscape(text[at+1])
			rest = text[at+2:]
		}
		text = rest
		if isRune {
			b.WriteRune(r)
		} else {
			b.WriteByte(byte(r))
		}
	}
}

// decodePercents decodes escapes like %2F.
func decodePercents(text string) string {
	if !strings.Contains(text, "%") {
		return text
	}
	decoded := make([]byte, 0, len(text))
	for at := 0; at < len(text); {
		c, size := text[at], 1
		if c == '%' {
			c, size = unescape(text[at:])
		}
		decoded, at = append(decoded, c), at+size
	}
	return string(decoded)
}

// decodeQuery undoes the function urlencode, which also writes a space as a plus sign.
func decodeQuery(text string) string { return decodePercents(strings.ReplaceAll(text, "+", " ")) }

// decodeBase64 returns the readable parts of all base64 in a text, which may be wrapped or use the alphabet for URLs.
// Where base64 begins is unknown, so it decodes all of the text's letters from each of the four possible offsets.
func decodeBase64(text string) string {
	letters := make([]byte, 0, len(text))
	for at := range len(text) {
		switch c := text[at]; {
		case isAlphanumeric(c), c == '+', c == '/':
			letters = append(letters, c)
		case c == '-':
			letters = append(letters, '+')
		case c == '_':
			letters = append(letters, '/')
		}
	}
	var b strings.Builder
	for offset := range min(4, len(letters)) {
		// The only possible error is a single letter left over at the end, and all before it is decoded.
		data, _ := base64.RawStdEncoding.AppendDecode(nil, letters[offset:])
		data = slices.DeleteFunc(data, func(c byte) bool { return c == 0 }) // UTF-16, from textencodebase64
		for part := range strings.FieldsFuncSeq(string(data), isUnreadable) {
			if len(part) >= minEncodedLen {
				b.WriteString(part + "\x00")
			}
		}
	}
	return b.String()
}

func isUnreadable(r rune) bool {
	return r == utf8.RuneError || (unicode.IsControl(r) && !unicode.IsSpace(r))
}
