package scrolls

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/zclconf/go-cty/cty"
)

// quoteBriefly quotes a text for a message, and truncates it if it is long.
func quoteBriefly(text string) string {
	const most = 80
	if len(text) > most {
		cut := most
		for !utf8.RuneStart(text[cut]) {
			cut--
		}
		text = text[:cut] + "…"
	}
	if strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return strconv.Quote(text)
	}
	return `"` + text + `"`
}

// describeConversionError formats a conversion error with the path of the failing element.
func describeConversionError(err error) string {
	var at cty.PathError
	if !errors.As(err, &at) || len(at.Path) == 0 {
		return err.Error()
	}
	var b strings.Builder
	for _, step := range at.Path {
		switch step := step.(type) {
		case cty.GetAttrStep:
			b.WriteString("." + step.Name)
		case cty.IndexStep:
			switch key := step.Key; {
			case !key.IsKnown() || key.IsNull():
			case key.Type() == cty.String:
				fmt.Fprintf(&b, "[%q]", key.AsString())
			case key.Type() == cty.Number:
				fmt.Fprintf(&b, "[%s]", key.AsBigFloat().Text('f', -1))
			}
		}
	}
	return "in " + b.String() + ", " + at.Error()
}

func withLeadingSpace(s string) string {
	if s == "" {
		return ""
	}
	return " " + s
}

// describeType returns a type's name with its article, like "a string".
func describeType(t cty.Type) string {
	name := t.FriendlyName()
	switch {
	case t == cty.DynamicPseudoType:
		return "a value of any type"
	case t.IsTupleType():
		return "a list"
	}
	if strings.HasPrefix(name, "object") || strings.HasPrefix(name, "any") {
		return "an " + name
	}
	return "a " + name
}

func quoteUnlessSecret(name, fallback string, secret bool) string {
	if secret {
		return fallback
	}
	return strconv.Quote(name)
}

// describeValue returns "null" or the value's type, for error messages.
func describeValue(v cty.Value) string {
	if v.IsNull() {
		return "null"
	}
	return describeType(v.Type())
}
