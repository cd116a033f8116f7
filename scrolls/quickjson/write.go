// Package quickjson writes and reads the JSON that a run has for each glyph, without reflection. encoding/json takes five to
// ten times as long for it.
//
// encoding/json alone decides what is right:
//
//   - What is written here (write.go) has the very bytes that its Encoder writes without escapes for HTML. Journals hold
//     hashes of them.
//   - A Reader (read.go) takes only what golem writes. If it fails, its caller asks encoding/json.
//
// The fuzz tests of this package compare both with it.
package quickjson

import (
	"bytes"
	"encoding/json"
	"slices"
	"strconv"
)

// plain has the bytes that stand for themselves in a text.
var plain = func() (is [256]bool) {
	for c := ' '; c < 0x80; c++ {
		is[c] = c != '"' && c != '\\'
	}
	return is
}()

// plainHead returns how many bytes at the beginning of a text are plain.
func plainHead[T string | []byte](text T) int {
	for i := range len(text) {
		if !plain[text[i]] {
			return i
		}
	}
	return len(text)
}

// escapes has the letter behind the backslash, for the usual characters that need one.
var escapes = [256]byte{'\n': 'n', '\t': 't', '\r': 'r', '"': '"', '\\': '\\'}

// AppendText adds a text in quotes.
func AppendText(b []byte, text string) []byte {
	begin := len(b)
	b = append(b, '"')
	for rest := text; ; {
		n := plainHead(rest)
		if b = append(b, rest[:n]...); n == len(rest) {
			return append(b, '"')
		}
		letter := escapes[rest[n]]
		if letter == 0 {
			b, _ = appendOther(b[:begin], text) // every text has JSON
			return b
		}
		b, rest = append(b, '\\', letter), rest[n+1:]
	}
}

// AppendTexts adds a list of texts.
func AppendTexts[T ~string](b []byte, texts []T) []byte {
	if texts == nil {
		return append(b, "null"...)
	}
	b = append(b, '[')
	for i, text := range texts {
		if i > 0 {
			b = append(b, ',')
		}
		b = AppendText(b, string(text))
	}
	return append(b, ']')
}

// AppendField adds a number behind its name, which has the comma and the colon. It leaves a zero out, as omitempty does.
func AppendField(b []byte, name string, n int64) []byte {
	if n == 0 {
		return b
	}
	return strconv.AppendInt(append(b, name...), n, 10)
}

// Append adds any value.
func Append(b []byte, value any) ([]byte, error) {
	switch v := value.(type) {
	case string:
		return AppendText(b, v), nil
	case bool:
		return strconv.AppendBool(b, v), nil
	case map[string]any:
		if v != nil {
			return appendObject(b, v)
		}
	}
	return appendOther(b, value)
}

func appendObject(b []byte, object map[string]any) ([]byte, error) {
	names := make([]string, 0, 8) // few have more
	for name := range object {
		names = append(names, name)
	}
	slices.Sort(names)
	b = append(b, '{')
	for i, name := range names {
		if i > 0 {
			b = append(b, ',')
		}
		var err error
		if b, err = Append(append(AppendText(b, name), ':'), object[name]); err != nil {
			return nil, err
		}
	}
	return append(b, '}'), nil
}

// appendOther leaves a value to encoding/json.
func appendOther(b []byte, value any) ([]byte, error) {
	var buf bytes.Buffer
	enc := json.NewEncoder(&buf)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(value); err != nil {
		return nil, err
	}
	return append(b, bytes.TrimSuffix(buf.Bytes(), []byte("\n"))...), nil
}
