package database

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// PostgreSQL applies SASLprep (RFC 4013) to a password before hashing, or hashes it unchanged if SASLprep rejects it. That
// depends on the tables of Unicode 3.2, which the available libraries build at every program start. So this file covers only
// the common characters, and reports the result as unknown for others.

// Each list holds pairs: the first and the last rune of a range.
var (
	mappedToSpace   = []rune{0xA0, 0xA0, 0x1680, 0x1680, 0x2000, 0x200B, 0x202F, 0x202F, 0x205F, 0x205F, 0x3000, 0x3000}
	mappedToNothing = []rune{0xAD, 0xAD, 0x34F, 0x34F, 0x1806, 0x1806, 0x180B, 0x180D, 0x200C, 0x200D, 0x2060, 0x2060, 0xFE00, 0xFE0F, 0xFEFF, 0xFEFF}
	// accepted has Latin, Greek, Cyrillic, punctuation, Japanese, Chinese and Korean, as far as Unicode 3.2 had them.
	accepted = []rune{
		0x20, 0x7E, 0xA1, 0x220, 0x300, 0x33F, 0x391, 0x3A1, 0x3A3, 0x3CE, 0x400, 0x486, 0x1E00, 0x1E9B, 0x1EA0, 0x1EF9, 0x2010, 0x2027,
		0x2030, 0x2052, 0x20A0, 0x20B1, 0x2100, 0x2134, 0x2153, 0x2183, 0x3001, 0x303F, 0x3041, 0x3096, 0x3099, 0x30FF, 0x4E00, 0x9FA5,
		0xAC00, 0xD7A3, 0xFB00, 0xFB06, 0xFF01, 0xFFBE,
	}
	emoji = []rune{0x1F300, 0x1FAFF} // which Unicode 3.2 did not have
)

func within(ranges []rune, r rune) bool {
	for i := 0; i < len(ranges); i += 2 {
		if ranges[i] <= r && r <= ranges[i+1] {
			return true
		}
	}
	return false
}

// saslprep normalizes a password as PostgreSQL does before hashing. It returns false if the password has characters for
// which golem cannot predict the result.
func saslprep(password string) (prepared string, known bool) {
	mapped := strings.Map(func(r rune) rune {
		switch {
		case within(mappedToSpace, r):
			return ' '
		case within(mappedToNothing, r):
			return -1
		}
		return r
	}, password)
	refused := mapped == "" || !utf8.ValidString(password) || strings.ContainsFunc(mapped, func(r rune) bool { return unicode.IsControl(r) || within(emoji, r) })
	if prepared = norm.NFKC.String(mapped); refused || prepared == password {
		return password, true
	}
	return prepared, !strings.ContainsFunc(mapped, func(r rune) bool { return !within(accepted, r) })
}
