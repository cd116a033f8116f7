package port

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"time"

	"golem/internal/pattern"
	"golem/internal/phrases"
	"golem/scrolls"
)

// IsTrue reports whether a boolean attribute is set to true.
func IsTrue(g *scrolls.Glyph, attr string) bool { b := Bool(g.Attrs, attr); return b != nil && *b }

// Str returns a string attribute, or "" if it is unset.
func Str(a scrolls.Attrs, name string) string {
	s, _ := a[name].(string)
	return s
}

// Object returns an object attribute, or nil if it is unset.
func Object(a scrolls.Attrs, name string) map[string]any {
	o, _ := a[name].(map[string]any)
	return o
}

// Strings returns a list attribute's strings. The result is empty, but not nil, if the attribute is unset.
func Strings(a scrolls.Attrs, name string) []string {
	list, _ := a[name].([]any)
	all := make([]string, 0, len(list))
	for _, v := range list {
		s, _ := v.(string)
		all = append(all, s)
	}
	return all
}

// Bool returns a boolean attribute, or nil if it is unset.
func Bool(a scrolls.Attrs, name string) *bool {
	if b, ok := a[name].(bool); ok {
		return &b
	}
	return nil
}

// Duration parses a duration attribute. It returns d if the attribute is unset or invalid.
func Duration(a scrolls.Attrs, attr string, d time.Duration) time.Duration {
	if given, err := time.ParseDuration(Str(a, attr)); err == nil {
		return given
	}
	return d
}

// Int returns an integer attribute, n if it is unset, or -1 if it is fractional or too large.
func Int(a scrolls.Attrs, attr string, n int) int {
	given, ok := a[attr].(json.Number)
	if !ok {
		return n
	}
	whole, err := given.Int64()
	if err != nil || whole > 1<<30 {
		return -1
	}
	return int(whole)
}

// Without returns a copy of a without the named attributes.
func Without(a scrolls.Attrs, names ...string) scrolls.Attrs {
	c := maps.Clone(a)
	for _, name := range names {
		delete(c, name)
	}
	return c
}

// CheckDuration checks that an attribute, if set, is a duration between a millisecond and an hour.
func CheckDuration(a scrolls.Attrs, attr string) []scrolls.Problem {
	text, ok := a[attr].(string)
	if !ok {
		return nil
	}
	if d, err := time.ParseDuration(text); err != nil || d < shortest || d > time.Hour {
		return []scrolls.Problem{{
			Attr: attr, Summary: "Not a length of time",
			Detail: fmt.Sprintf("%q is not a length of time from 1ms to an hour, like \"10s\" or \"1m30s\".", text),
		}}
	}
	return nil
}

const shortest = time.Millisecond // the minimum that CheckDuration accepts

// HashText is the SHA-256 of a text, in hex.
func HashText(s string) string {
	sum := sha256.Sum256([]byte(s))
	return hex.EncodeToString(sum[:])
}

// ProgramName matches the name of a program, without a directory.
var ProgramName = pattern.Of(`^[A-Za-z0-9_][A-Za-z0-9_.+-]*$`)

// EnvName matches the name of an environment variable.
var EnvName = pattern.Of(`^[A-Za-z_][A-Za-z0-9_]*$`)

// NounNames returns a noun with its names: "the port 80", "the groups adm and video".
func NounNames(noun string, names []string) string {
	if len(names) > 1 {
		noun += "s"
	}
	return "the " + noun + " " + phrases.AndList(names)
}

// ServiceOf returns name with the suffix ".service".
func ServiceOf(name string) string { return name + ".service" }

// AnyList converts strings to the value of a list attribute.
func AnyList(names []string) []any {
	list := make([]any, len(names))
	for i, name := range names {
		list[i] = name
	}
	return list
}
