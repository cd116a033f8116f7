package formats

import (
	"bytes"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// isWide reports whether a text looks like UTF-16 or UTF-32: it has a byte order mark, or a NUL in its first four bytes.
func isWide(text []byte) bool {
	return bytes.HasPrefix(text, []byte("\xff\xfe")) || bytes.HasPrefix(text, []byte("\xfe\xff")) ||
		bytes.IndexByte(text[:min(len(text), 4)], 0) >= 0
}

// checkEndings refuses a text whose lines end in bare carriage returns.
func checkEndings(text []byte) error {
	if i := bytes.IndexByte(text, '\r'); i >= 0 && bytes.IndexByte(text, '\n') < 0 && i < len(text)-1 {
		return at(text, i, "its lines end in carriage returns alone")
	}
	return nil
}

// sameValue reports whether two decoded values are deeply equal. Numbers are compared numerically, so 1.0 equals 1.
func sameValue(a, b any) bool {
	switch a := a.(type) {
	case json.Number:
		b, ok := b.(json.Number)
		return ok && (a == b || sameNumber(string(a), string(b)))
	case []any:
		b, ok := b.([]any)
		return ok && slices.EqualFunc(a, b, sameValue)
	case map[string]any:
		b, ok := b.(map[string]any)
		return ok && (isShared(a, b) || maps.EqualFunc(a, b, sameValue))
	}
	return a == b
}

// isShared reports whether a and b are one map, as the unchanged parts of a document before and after an edit often are.
func isShared(a, b map[string]any) bool {
	return reflect.ValueOf(a).Pointer() == reflect.ValueOf(b).Pointer()
}

// sameNumber compares decimal numbers exactly, however large their exponents.
func sameNumber(a, b string) bool {
	aDigits, aExp, aOK := decimal(a)
	bDigits, bExp, bOK := decimal(b)
	return aOK && bOK && aDigits == bDigits && aExp == bExp
}

// decimal normalizes a number to digits × 10^exp. digits includes the sign, and has no leading or trailing zeros.
func decimal(s string) (digits string, exp int64, ok bool) {
	mantissa := s
	if i := strings.IndexAny(s, "eE"); i >= 0 {
		var err error
		if exp, err = strconv.ParseInt(s[i+1:], 10, 48); err != nil {
			return "", 0, false
		}
		mantissa = s[:i]
	}
	mantissa, negative := strings.CutPrefix(mantissa, "-")
	whole, fraction, _ := strings.Cut(mantissa, ".")
	exp -= int64(len(fraction))
	digits = strings.TrimLeft(whole+fraction, "0")
	short := strings.TrimRight(digits, "0")
	exp += int64(len(digits) - len(short))
	if short == "" {
		return "0", 0, true
	}
	if negative {
		short = "-" + short
	}
	return short, exp, true
}

// holdsMember reports whether a list has a member that equals value.
func holdsMember(list []any, value any) bool {
	return slices.ContainsFunc(list, func(m any) bool { return sameValue(m, value) })
}

// shows reports whether the current value of w's key satisfies w. The boolean argument is false if the key does not exist.
func shows(have any, there bool, w Wish) bool {
	switch {
	case w.Absent:
		return !there
	case w.Member:
		list, _ := have.([]any)
		return holdsMember(list, w.Value)
	}
	return there && sameValue(have, w.Value)
}

// withMember returns list with w's member inserted at the requested position, unless the list already has it.
func withMember(list []any, w Wish) []any {
	if holdsMember(list, w.Value) {
		return list
	}
	at := len(list)
	for i, m := range list {
		if w.Before != nil && sameValue(m, w.Before) {
			at = i
		}
		if w.After != nil && sameValue(m, w.After) {
			at = i + 1
		}
	}
	return slices.Insert(slices.Clone(list), at, w.Value)
}

// wished returns the decoded document v as it should be after applying w. It does not modify v.
func wished(v any, w Wish) any {
	if len(w.Steps) == 0 {
		switch {
		case w.Absent:
			return nil
		case w.Member:
			list, _ := v.([]any)
			return withMember(list, w)
		}
		return w.Value
	}
	step, rest := w.Steps[0], w
	rest.Steps = w.Steps[1:]
	if list, ok := v.([]any); ok || step.Place {
		place, _ := step.index()
		list = slices.Clone(list)
		if place >= len(list) {
			if w.Absent {
				return list
			}
			list = append(list, nil)
		}
		list[place] = wished(list[place], rest)
		return list
	}
	old, _ := v.(map[string]any)
	object := maps.Clone(old)
	if object == nil {
		object = map[string]any{}
	}
	member, there := object[step.Name]
	if w.Absent && (!there || len(rest.Steps) == 0) {
		delete(object, step.Name)
	} else {
		object[step.Name] = wished(member, rest)
	}
	return object
}
