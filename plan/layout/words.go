package layout

import (
	"fmt"
	"unicode/utf8"

	"golem/scrolls"
)

// Count formats n with the singular or plural noun, like "2 files".
func Count(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, many)
}

// Printable escapes control characters and invalid UTF-8, so that s cannot move the cursor or fake a line of output.
func Printable(s string) string {
	return scrolls.Escape(s, scrolls.IsControl, func(raw string) string {
		if r, size := utf8.DecodeRuneInString(raw); r != utf8.RuneError || size > 1 {
			return fmt.Sprintf(`\u%04x`, r)
		}
		return fmt.Sprintf(`\x%02x`, raw[0])
	})
}
