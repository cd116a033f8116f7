package scrolls

import (
	"cmp"
	"slices"
	"strconv"
	"unicode/utf8"
)

// JSON strings hold only UTF-8, but a file name from fileset can contain any bytes. Such attributes are also stored in
// a quoted form.

// ExactAttrs are attributes whose strings and keys are quoted as in Go, so that JSON preserves every byte.
type ExactAttrs map[string]any

// Exact returns the attributes as ExactAttrs, or nil if they are all valid UTF-8.
func (a Attrs) Exact() ExactAttrs {
	if AllTexts(map[string]any(a), utf8.ValidString) {
		return nil
	}
	return mapObjectStrings(a, strconv.QuoteToASCII)
}

// Attrs returns the original, unquoted attributes.
func (e ExactAttrs) Attrs() (attrs Attrs, err error) {
	attrs = mapObjectStrings(e, func(quoted string) string {
		text, wrong := strconv.Unquote(quoted)
		err = cmp.Or(err, wrong)
		return text
	})
	return attrs, err
}

// AllTexts reports whether fits returns true for every string and map key in value.
func AllTexts(value any, fits func(string) bool) bool {
	switch v := value.(type) {
	case string:
		return fits(v)
	case []any:
		return !slices.ContainsFunc(v, func(member any) bool { return !AllTexts(member, fits) })
	case map[string]any:
		for name, member := range v {
			if !fits(name) || !AllTexts(member, fits) {
				return false
			}
		}
	}
	return true
}

// mapObjectStrings returns a deep copy of object, with fn applied to every string and key.
func mapObjectStrings(object map[string]any, fn func(string) string) map[string]any {
	other := make(map[string]any, len(object))
	for name, value := range object {
		other[fn(name)] = mapStrings(value, fn)
	}
	return other
}

func mapStrings(value any, fn func(string) string) any {
	switch v := value.(type) {
	case string:
		return fn(v)
	case []any:
		other := make([]any, len(v))
		for i := range v {
			other[i] = mapStrings(v[i], fn)
		}
		return other
	case map[string]any:
		return mapObjectStrings(v, fn)
	}
	return value
}

// An ExactText is a string of arbitrary bytes. It is quoted as in Go, so that JSON preserves them.
type ExactText string

// MarshalText quotes the text.
func (t ExactText) MarshalText() ([]byte, error) { return strconv.AppendQuote(nil, string(t)), nil }

// UnmarshalText reverses MarshalText.
func (t *ExactText) UnmarshalText(quoted []byte) error {
	text, err := strconv.Unquote(string(quoted))
	*t = ExactText(text)
	return err
}
