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
	mark8    = "\xef\xbb\xbf"
	mark16LE = "\xff\xfe"
	mark16BE = "\xfe\xff"
)

// Decoded returns the UTF-8 text of a file that editors, Excel or PowerShell saved: without a
// byte-order mark, and read from UTF-16 where a mark says that it is that. An error names any
// other encoding, with its place.
func Decoded(data []byte) ([]byte, error) {
	if bytes.HasPrefix(data, []byte(mark16LE+"\x00\x00")) || bytes.HasPrefix(data, []byte("\x00\x00"+mark16BE)) {
		return nil, errors.New("it is UTF-32 text; save it as UTF-8")
	}
	if isBinaryKey(data) {
		return nil, errors.New("it is a binary OpenPGP key; make a text of it: gpg --no-default-keyring --keyring ./FILE --export --armor >key.asc")
	}
	if bytes.HasPrefix(data, []byte(mark16LE)) || bytes.HasPrefix(data, []byte(mark16BE)) {
		return decodedWide(data)
	}
	data = bytes.TrimPrefix(data, []byte(mark8))
	if at := wideFrom(data); at == 0 {
		return nil, errors.New("it is UTF-16 text without a byte-order mark; save it as UTF-8")
	} else if at > 0 {
		return nil, fmt.Errorf("it is in two encodings: %s it is UTF-16 text; save it as UTF-8", fromPlace(data, at))
	}
	if at, ok := notUTF8(data, ""); ok {
		return nil, foreignByte(data, at.Start)
	}
	return data, nil
}

// decodedWide reads UTF-16 text that begins with its mark.
func decodedWide(data []byte) ([]byte, error) {
	text, err := unicode.UTF16(unicode.LittleEndian, unicode.ExpectBOM).NewDecoder().Bytes(data)
	if err != nil {
		return nil, fmt.Errorf("it is no whole UTF-16 text: %w", err)
	}
	// What a program appended as plain bytes reads as other characters, two bytes each.
	tail := len(data)
	for tail > len(mark16LE) && (data[tail-1] >= ' ' && data[tail-1] < 0x7f || bytes.IndexByte([]byte("\t\r\n"), data[tail-1]) >= 0) {
		tail--
	}
	if plain := data[tail:]; len(data)%2 != 0 || len(plain) >= 8 && bytes.IndexByte(plain, '\n') >= 0 {
		head := data[:tail&^1]
		if above, err := unicode.UTF16(unicode.LittleEndian, unicode.ExpectBOM).NewDecoder().Bytes(head); err == nil {
			text = above
		}
		return nil, fmt.Errorf("it is in two encodings: UTF-16 text, and %s it is not; save it as UTF-8", fromPlace(text, len(text)))
	}
	return text, nil
}

// wideFrom returns where UTF-16 text without a mark begins: where a NUL stands at every second
// byte. It returns -1 for none.
func wideFrom(data []byte) int {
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

func placeIn(text []byte, at int) hcl.Pos {
	before := text[:min(at, len(text))]
	line := before[bytes.LastIndexByte(before, '\n')+1:]
	return hcl.Pos{Line: bytes.Count(before, []byte("\n")) + 1, Column: utf8.RuneCount(line) + 1, Byte: at}
}

// isBinaryKey reports whether data begins with a public key's packet of version 4 (RFC 9580), and is no text.
func isBinaryKey(data []byte) bool {
	if len(data) < 4 || utf8.Valid(data) {
		return false
	}
	version := map[byte]int{0x98: 2, 0x99: 3, 0xc6: 2}[data[0]]
	if data[0] == 0xc6 && data[1] >= 192 {
		version++ // after a length of two bytes
	}
	return version > 0 && data[version] == 4
}

func fromPlace(text []byte, at int) string {
	pos := placeIn(text, at)
	return fmt.Sprintf("from line %d, column %d on", pos.Line, pos.Column)
}

// A foreignByteError says which byte of a text is not UTF-8, and what it most likely is.
type foreignByteError struct{ why string }

func (e *foreignByteError) Error() string { return e.why }

func foreignByte(text []byte, at hcl.Pos) error {
	place := fmt.Sprintf("line %d, column %d has the byte 0x%X", at.Line, at.Column, text[at.Byte])
	for rest := text; len(rest) > 0; {
		r, size := utf8.DecodeRune(rest)
		if rest = rest[size:]; r != utf8.RuneError && size > 1 {
			return &foreignByteError{fmt.Sprintf("it is in two encodings: UTF-8 text, and %s, which is not; save it as UTF-8", place)}
		}
	}
	likely := ""
	if r := charmap.Windows1252.DecodeByte(text[at.Byte]); r != utf8.RuneError {
		likely = fmt.Sprintf(", %s in Latin-1", strconv.Quote(string(r)))
	}
	return &foreignByteError{fmt.Sprintf("it is not UTF-8: %s%s; save it as UTF-8, read it with textdecodebase64(filebase64(…), \"windows-1252\"), or use a file's source argument, which takes any bytes", place, likely)}
}

// unixLines ends every line in a newline alone, so that a heredoc holds the same text however the
// scroll was saved.
func unixLines(src []byte) []byte {
	if bytes.IndexByte(src, '\r') < 0 {
		return src
	}
	return bytes.ReplaceAll(src, []byte("\r\n"), []byte("\n"))
}
