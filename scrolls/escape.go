package scrolls

import (
	"strings"
	"unicode/utf8"
)

// IsControl reports whether r is a C0 or C1 control character, DEL, or a Unicode text direction control.
func IsControl(r rune) bool {
	isBidi := (r >= 0x202a && r <= 0x202e) || (r >= 0x2066 && r <= 0x2069) || r == 0x200e || r == 0x200f
	return r < ' ' || (r >= 0x7f && r < 0xa0) || isBidi
}

// Escape replaces invalid UTF-8 bytes, and each rune for which unsafe returns true, with the result of calling replace
// on their bytes.
func Escape(text string, unsafe func(rune) bool, replace func(raw string) string) string {
	if utf8.ValidString(text) && !strings.ContainsFunc(text, unsafe) {
		return text
	}
	var b strings.Builder
	for len(text) > 0 {
		r, size := utf8.DecodeRuneInString(text)
		if (r == utf8.RuneError && size == 1) || unsafe(r) {
			b.WriteString(replace(text[:size]))
		} else {
			b.WriteString(text[:size])
		}
		text = text[size:]
	}
	return b.String()
}
