// Package quickjson writes and reads JSON without reflection, five to ten times faster than encoding/json. golem uses
// it for the JSON that a run handles once per glyph.
//
// The output is byte for byte that of a json.Encoder without HTML escaping, which matters because journals store hashes
// of it. A Reader accepts only a common subset of JSON; if it fails, the caller falls back to encoding/json. Fuzz tests
// compare both directions with encoding/json.
package quickjson

import (
	"bytes"
	"encoding/json"
	"slices"
	"strconv"
)

// isSafeByte marks the ASCII bytes that need no escaping in a JSON string.
var isSafeByte = func() (is [256]bool) {
	for c := ' '; c < 0x80; c++ {
		is[c] = c != '"' && c != '\\'
	}
	return is
}()

func safePrefixLen[T string | []byte](text T) int {
	for i := range len(text) {
		if !isSafeByte[text[i]] {
			return i
		}
	}
	return len(text)
}

// escapes maps common special characters to the letter of their backslash escape.
var escapes = [256]byte{'\n': 'n', '\t': 't', '\r': 'r', '"': '"', '\\': '\\'}

// AppendText appends text as a JSON string.
func AppendText(b []byte, text string) []byte {
	begin := len(b)
	b = append(b, '"')
	for rest := text; ; {
		n := safePrefixLen(rest)
		if b = append(b, rest[:n]...); n == len(rest) {
			return append(b, '"')
		}
		letter := escapes[rest[n]]
		if letter == 0 {
			b, _ = appendWithEncoder(b[:begin], text) // encoding a string cannot fail
			return b
		}
		b, rest = append(b, '\\', letter), rest[n+1:]
	}
}

// AppendTexts appends a JSON array of strings.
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

// AppendField appends an integer field unless n is 0, like omitempty. name includes the punctuation, as in `,"size":`.
func AppendField(b []byte, name string, n int64) []byte {
	if n == 0 {
		return b
	}
	return strconv.AppendInt(append(b, name...), n, 10)
}

// Append appends the JSON encoding of any value.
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
	return appendWithEncoder(b, value)
}

func appendObject(b []byte, object map[string]any) ([]byte, error) {
	names := make([]string, 0, 8) // enough for most objects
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

func appendWithEncoder(b []byte, value any) ([]byte, error) {
	var buf bytes.Buffer
	enc := json.NewEncoder(&buf)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(value); err != nil {
		return nil, err
	}
	return append(b, bytes.TrimSuffix(buf.Bytes(), []byte("\n"))...), nil
}
