package scrolls

import (
	"bytes"
	"fmt"
	"unicode/utf8"

	"github.com/hashicorp/hcl/v2"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"golem/internal/pattern"
)

// Decoded converts a file's contents to UTF-8 without a byte-order mark. It accepts UTF-8, and UTF-16 with a mark, as
// Excel and PowerShell write it. The error has the position from which the file would be misread.
func Decoded(data []byte) ([]byte, error) {
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), data)
	if err != nil {
		return nil, err
	}
	if at := misreadFrom(data, text); at >= 0 {
		pos := positionAt(text, at)
		return nil, fmt.Errorf("it is not UTF-8 text at line %d, column %d; save it as UTF-8", pos.Line, pos.Column)
	}
	return text, nil
}

var (
	// wideText matches the NULs of UTF-16 or UTF-32 that has no mark before it. They are valid UTF-8.
	wideText = pattern.Of(`\x00[^\x00]?\x00`)
	// appendedLine matches a line that a program has appended to UTF-16 as bytes. It would decode to other characters.
	appendedLine = pattern.Of(`[\t\r\n -~]{8,}$`)
)

// misreadFrom returns the offset in text at which data was not decoded as its author meant, or -1.
func misreadFrom(data, text []byte) int {
	if isUTF16 := !bytes.HasSuffix(data, text); isUTF16 {
		whole := len(data) &^ 1
		if found := appendedLine().FindIndex(data); found != nil && bytes.Contains(data[found[0]:], []byte("\n")) {
			whole = found[0] &^ 1
		}
		if whole < len(data) {
			above, _ := Decoded(data[:whole]) // after an error, the position is the file's start
			return len(above)
		}
	}
	if bytes.IndexByte(text, 0) >= 0 {
		if found := wideText().FindIndex(text); found != nil {
			return max(found[0]-1, 0)
		}
	}
	if utf8.Valid(text) {
		return -1
	}
	for at := 0; ; {
		r, size := utf8.DecodeRune(text[at:])
		if r == utf8.RuneError && size == 1 {
			return at
		}
		at += size
	}
}

func positionAt(text []byte, at int) hcl.Pos {
	before := text[:min(at, len(text))]
	line := before[bytes.LastIndexByte(before, '\n')+1:]
	return hcl.Pos{Line: bytes.Count(before, []byte("\n")) + 1, Column: utf8.RuneCount(line) + 1, Byte: at}
}

// toUnixNewlines converts CRLF to LF, so that a heredoc has the same value however the file was saved.
func toUnixNewlines(src []byte) []byte {
	if bytes.IndexByte(src, '\r') < 0 {
		return src
	}
	return bytes.ReplaceAll(src, []byte("\r\n"), []byte("\n"))
}
