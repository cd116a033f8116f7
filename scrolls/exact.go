package scrolls

import (
	"cmp"
	"slices"
	"strconv"
	"unicode/utf8"
)

// JSON holds only UTF-8, but a name that fileset found can be any bytes. Such attributes are stored a second time.

// ExactAttrs are attributes whose texts and names are quoted as in Go, so that JSON keeps each byte.
type ExactAttrs map[string]any

// Exact returns the attributes in that form; nil if JSON holds them as they are.
func (a Attrs) Exact() ExactAttrs {
	if AllTexts(map[string]any(a), utf8.ValidString) {
		return nil
	}
	return respellAll(a, strconv.QuoteToASCII)
}

// Attrs returns the attributes as they were.
func (e ExactAttrs) Attrs() (attrs Attrs, err error) {
	attrs = respellAll(e, func(quoted string) string {
		text, wrong := strconv.Unquote(quoted)
		err = cmp.Or(err, wrong)
		return text
	})
	return attrs, err
}

// AllTexts says whether every text and every name in a value fits.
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

// respellAll returns a copy of an object, with every text and name in it spelled another way.
func respellAll(object map[string]any, spell func(string) string) map[string]any {
	other := make(map[string]any, len(object))
	for name, value := range object {
		other[spell(name)] = respell(value, spell)
	}
	return other
}

func respell(value any, spell func(string) string) any {
	switch v := value.(type) {
	case string:
		return spell(v)
	case []any:
		other := make([]any, len(v))
		for i := range v {
			other[i] = respell(v[i], spell)
		}
		return other
	case map[string]any:
		return respellAll(v, spell)
	}
	return value
}

// An ExactText is a text of any bytes, which JSON has quoted as in Go.
type ExactText string

// MarshalText quotes the text.
func (t ExactText) MarshalText() ([]byte, error) { return strconv.AppendQuote(nil, string(t)), nil }

// UnmarshalText reads what MarshalText wrote.
func (t *ExactText) UnmarshalText(quoted []byte) error {
	text, err := strconv.Unquote(string(quoted))
	*t = ExactText(text)
	return err
}
