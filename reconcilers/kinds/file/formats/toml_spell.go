package formats

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// A tomlTime is a TOML date or time. It has its own type so that it never equals a string with the same text.
type tomlTime string

// hasTime reports whether v is or contains a date or time.
func hasTime(v any) bool {
	switch v := v.(type) {
	case tomlTime:
		return true
	case []any:
		return slices.ContainsFunc(v, hasTime)
	case map[string]any:
		return slices.ContainsFunc(slices.Collect(maps.Values(v)), hasTime)
	}
	return false
}

// plainTOML converts the TOML library's values to the types of Wish.Value.
func plainTOML(v any) any {
	switch v := v.(type) {
	case map[string]any:
		m := make(map[string]any, len(v))
		for k, x := range v {
			m[k] = plainTOML(x)
		}
		return m
	case []any:
		list := make([]any, len(v))
		for i, x := range v {
			list[i] = plainTOML(x)
		}
		return list
	case int64:
		return json.Number(strconv.FormatInt(v, 10))
	case float64:
		return json.Number(strconv.FormatFloat(v, 'g', -1, 64))
	case string, bool:
		return v
	}
	return tomlTime(fmt.Sprint(v))
}

// tomlSpell encodes a value as TOML, in the style of the old value's text: a string keeps single quotes if possible, and
// an integer that replaces a float is written as a float.
func tomlSpell(value any, was string) (string, error) {
	switch v := value.(type) {
	case nil:
		return "", refuse("TOML has no null; to be rid of a key, declare it absent")
	case bool:
		return strconv.FormatBool(v), nil
	case json.Number:
		return tomlNumber(v, was)
	case string:
		wasLiteral := strings.HasPrefix(was, "'") && !strings.HasPrefix(was, "''")
		if wasLiteral && !strings.Contains(v, "'") && !strings.ContainsFunc(v, isControl) {
			return "'" + v + "'", nil
		}
		return tomlQuote(v), nil
	case []any:
		return tomlList(v)
	case map[string]any:
		return tomlTable(v)
	}
	return "", refuse("a value of the type %T cannot be written in TOML", value)
}

func tomlNumber(v json.Number, was string) (string, error) {
	text := v.String()
	if strings.ContainsAny(text, ".eE") {
		return text, nil
	}
	if _, err := strconv.ParseInt(text, 10, 64); err != nil {
		return "", refuse("the number %s is beyond the 64 bits that TOML promises", text)
	}
	fraction := strings.ContainsAny(was, ".eE") && !strings.HasPrefix(was, "0x") && !strings.ContainsAny(was, "\"'[{:")
	if _, err := strconv.ParseFloat(strings.ReplaceAll(was, "_", ""), 64); fraction && err == nil {
		return text + ".0", nil // the program may require a float here
	}
	return text, nil
}

// tomlKind returns the name of a value's type, as used in messages.
func tomlKind(v any) string {
	switch v := v.(type) {
	case bool:
		return "truth value"
	case json.Number:
		if strings.ContainsAny(v.String(), ".eE") || strings.ContainsAny(v.String(), "nN") {
			return "fraction"
		}
		return "whole number"
	case string:
		return "text"
	case tomlTime:
		return "time"
	case []any:
		return "list"
	case map[string]any:
		return "table"
	}
	return "null"
}

// typesClash reports whether mixing the types a and b in one list is probably an error, like "8080" among numbers.
// Tables and lists may be mixed with any type, as in the dependency groups of a pyproject.toml.
func typesClash(a, b string) bool {
	isScalar := func(kind string) bool { return kind != "table" && kind != "list" }
	return a != b && isScalar(a) && isScalar(b)
}

// tomlList encodes a list. If one number is a float, all are written as floats, for parsers that require a uniform type.
func tomlList(list []any) (string, error) {
	var items []string
	like, kind := "", "table"
	if slices.ContainsFunc(list, func(x any) bool { return tomlKind(x) == "fraction" }) {
		like = "0.5"
	}
	for i, x := range list {
		item, err := tomlSpell(x, like)
		if err != nil {
			return "", err
		}
		is := kindOf([]byte(item))
		if typesClash(kind, is) {
			return "", refuse("a list in TOML holds values of one kind, beside tables and lists; there is a %s, and number %d is a %s", kind, i+1, is)
		}
		if is != "table" && is != "list" {
			kind = is
		}
		items = append(items, item)
	}
	return "[" + strings.Join(items, ", ") + "]", nil
}

func tomlTable(m map[string]any) (string, error) {
	var items []string
	for _, name := range slices.Sorted(maps.Keys(m)) {
		item, err := tomlSpell(m[name], "")
		if err != nil {
			return "", err
		}
		items = append(items, tomlBare(name)+" = "+item)
	}
	if len(items) == 0 {
		return "{}", nil
	}
	return "{ " + strings.Join(items, ", ") + " }", nil
}

// tomlBare encodes one component of a key, with quotes only if necessary.
func tomlBare(name string) string {
	if name != "" && strings.Trim(name, alphanumeric+"_-") == "" {
		return name
	}
	return tomlQuote(name)
}

func tomlQuote(text string) string {
	var out strings.Builder
	out.WriteByte('"')
	for _, c := range text {
		switch {
		case c == '"' || c == '\\':
			out.WriteByte('\\')
			out.WriteRune(c)
		case c == '\n':
			out.WriteString(`\n`)
		case c == '\t':
			out.WriteString(`\t`)
		case c < ' ' || c == 0x7f:
			fmt.Fprintf(&out, `\u%04X`, c)
		default:
			out.WriteRune(c)
		}
	}
	out.WriteByte('"')
	return out.String()
}

// dottedTOML encodes names as a dotted key.
func dottedTOML(names []string) string {
	spelled := make([]string, len(names))
	for i, n := range names {
		spelled[i] = tomlBare(n)
	}
	return strings.Join(spelled, ".")
}
