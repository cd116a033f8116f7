package formats

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// oneEncoding refuses to edit a text that mixes UTF-8 with a legacy encoding, or would do so with the new value: no
// program reads both correctly. A legacy line can be valid UTF-8 by chance, so a text only counts as mixed if at least
// half of its non-ASCII lines are UTF-8.
func oneEncoding(text []byte, value any) error {
	if utf8.Valid(text) {
		return nil
	}
	first, older, newer := -1, 0, 0 // older counts the lines in a legacy encoding, newer the non-ASCII lines in UTF-8
	for from := textStart(text); from < len(text); {
		_, end := lineEnd(text, from)
		line := string(text[from:end])
		switch {
		case !utf8.ValidString(line):
			older++
			if first < 0 {
				first = from + len(line) - len(afterUTF8(line))
			}
		case beyondASCII(line):
			newer++
		}
		from = end
	}
	if newer > 0 && newer >= older {
		return at(text, first, "it is in two encodings: this is no UTF-8, and other lines are")
	}
	if value, _ := value.(string); beyondASCII(value) {
		return at(text, first, "it is no UTF-8, and the new value would be: save the file as UTF-8 first")
	}
	return nil
}

// afterUTF8 returns the rest of line from its first invalid UTF-8 byte.
func afterUTF8(line string) string {
	for line != "" {
		r, size := utf8.DecodeRuneInString(line)
		if r == utf8.RuneError && size == 1 {
			break
		}
		line = line[size:]
	}
	return line
}

func beyondASCII(text string) bool {
	return strings.ContainsFunc(text, func(r rune) bool { return r > unicode.MaxASCII })
}
