package scrolls

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"unicode/utf8"

	"github.com/hashicorp/hcl/v2"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
)

const (
	bomUTF8    = "\xef\xbb\xbf"
	bomUTF16LE = "\xff\xfe"
	bomUTF16BE = "\xfe\xff"
)

// Decoded converts a file's contents to UTF-8 without a byte-order mark. It accepts UTF-8, and UTF-16 with a mark, as
// Excel and PowerShell write it. For other encodings, the error names the encoding and the position.
func Decoded(data []byte) ([]byte, error) {
	if bytes.HasPrefix(data, []byte(bomUTF16LE+"\x00\x00")) || bytes.HasPrefix(data, []byte("\x00\x00"+bomUTF16BE)) {
		return nil, errors.New("it is UTF-32 text; save it as UTF-8")
	}
	if isBinaryKey(data) {
		return nil, errors.New("it is a binary OpenPGP key; make a text of it: gpg --no-default-keyring --keyring ./FILE --export --armor >key.asc")
	}
	if bytes.HasPrefix(data, []byte(bomUTF16LE)) || bytes.HasPrefix(data, []byte(bomUTF16BE)) {
		return decodeUTF16(data)
	}
	data = bytes.TrimPrefix(data, []byte(bomUTF8))
	if at := findUTF16Start(data); at == 0 {
		return nil, errors.New("it is UTF-16 text without a byte-order mark; save it as UTF-8")
	} else if at > 0 {
		return nil, fmt.Errorf("it is in two encodings: %s it is UTF-16 text; save it as UTF-8", describeStart(data, at))
	}
	if at, ok := findInvalidUTF8(data, ""); ok {
		return nil, newInvalidUTF8Error(data, at.Start)
	}
	return data, nil
}

// decodeUTF16 decodes UTF-16 text that begins with a byte-order mark.
func decodeUTF16(data []byte) ([]byte, error) {
	text, err := unicode.UTF16(unicode.LittleEndian, unicode.ExpectBOM).NewDecoder().Bytes(data)
	if err != nil {
		return nil, fmt.Errorf("it is no whole UTF-16 text: %w", err)
	}
	// Detect ASCII that a program appended to the file: it would silently decode to wrong characters.
	tail := len(data)
	for tail > len(bomUTF16LE) && ((data[tail-1] >= ' ' && data[tail-1] < 0x7f) || bytes.IndexByte([]byte("\t\r\n"), data[tail-1]) >= 0) {
		tail--
	}
	if plain := data[tail:]; len(data)%2 != 0 || (len(plain) >= 8 && bytes.IndexByte(plain, '\n') >= 0) {
		head := data[:tail&^1]
		if above, err := unicode.UTF16(unicode.LittleEndian, unicode.ExpectBOM).NewDecoder().Bytes(head); err == nil {
			text = above
		}
		return nil, fmt.Errorf("it is in two encodings: UTF-16 text, and %s it is not; save it as UTF-8", describeStart(text, len(text)))
	}
	return text, nil
}

// findUTF16Start returns the offset from which every second byte is NUL, as in UTF-16 text without a byte-order mark,
// or -1.
func findUTF16Start(data []byte) int {
	first := bytes.IndexByte(data, 0)
	if first < 0 {
		return -1
	}
	n := 0
	for i := first; i < len(data) && data[i] == 0 && (i+1 == len(data) || data[i+1] != 0); i += 2 {
		n++
	}
	if n < 3 {
		return -1
	}
	if first <= 1 {
		return 0
	}
	return first - 1
}

func positionAt(text []byte, at int) hcl.Pos {
	before := text[:min(at, len(text))]
	line := before[bytes.LastIndexByte(before, '\n')+1:]
	return hcl.Pos{Line: bytes.Count(before, []byte("\n")) + 1, Column: utf8.RuneCount(line) + 1, Byte: at}
}

// isBinaryKey reports whether data is a binary OpenPGP public key of version 4 (RFC 9580).
func isBinaryKey(data []byte) bool {
	if len(data) < 4 || utf8.Valid(data) {
		return false
	}
	version := map[byte]int{0x98: 2, 0x99: 3, 0xc6: 2}[data[0]]
	if data[0] == 0xc6 && data[1] >= 192 {
		version++ // the packet length takes two bytes
	}
	return version > 0 && data[version] == 4
}

func describeStart(text []byte, at int) string {
	pos := positionAt(text, at)
	return fmt.Sprintf("from line %d, column %d on", pos.Line, pos.Column)
}

// An invalidUTF8Error describes a byte that is not valid UTF-8, and the character that it probably encodes.
type invalidUTF8Error struct{ why string }

func (e *invalidUTF8Error) Error() string { return e.why }

func newInvalidUTF8Error(text []byte, at hcl.Pos) error {
	place := fmt.Sprintf("line %d, column %d has the byte 0x%X", at.Line, at.Column, text[at.Byte])
	for rest := text; len(rest) > 0; {
		r, size := utf8.DecodeRune(rest)
		if rest = rest[size:]; r != utf8.RuneError && size > 1 {
			return &invalidUTF8Error{fmt.Sprintf("it is in two encodings: UTF-8 text, and %s, which is not; save it as UTF-8", place)}
		}
	}
	likely := ""
	if r := charmap.Windows1252.DecodeByte(text[at.Byte]); r != utf8.RuneError {
		likely = fmt.Sprintf(", %s in Latin-1", strconv.Quote(string(r)))
	}
	return &invalidUTF8Error{fmt.Sprintf("it is not UTF-8: %s%s; save it as UTF-8, read it with textdecodebase64(filebase64(…), \"windows-1252\"), or use a file's source argument, which takes any bytes", place, likely)}
}

// toUnixNewlines converts CRLF to LF, so that a heredoc has the same value however the file was saved.
func toUnixNewlines(src []byte) []byte {
	if bytes.IndexByte(src, '\r') < 0 {
		return src
	}
	return bytes.ReplaceAll(src, []byte("\r\n"), []byte("\n"))
}
