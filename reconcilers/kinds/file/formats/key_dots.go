package formats

import (
	"bytes"
	"regexp"
	"slices"
	"strings"

	"golem/internal/hcltext"
)

// A key like "network.host" may be two steps, or one name with a dot. This file decides that for JSON, YAML and TOML, and
// key_ini.go for INI.

func stepsNamed(names ...string) []Step {
	steps := make([]Step, len(names))
	for i, name := range names {
		steps[i].Name = name
	}
	return steps
}

func namesOf(steps []Step) []string {
	names := make([]string, len(steps))
	for i, step := range steps {
		names[i] = step.text()
	}
	return names
}

func withDots(names []string) string { return strings.Join(names, ".") }

// keyLine returns a line for a scroll, like key = ["a", "b"].
func keyLine(names []string) string { return "key = " + hcltext.QuoteAll(names) }

// keyDoubt returns a doubt whose cures are the given keys.
func keyDoubt(what string, keys ...[]string) *Doubt {
	doubt := &Doubt{Argument: "key", What: what}
	for _, names := range keys {
		doubt.Cures = append(doubt.Cures, keyLine(names))
	}
	return doubt
}

// hasDottedName reports whether text may have a name with a dot. Most texts have none, and need not be decoded.
func hasDottedName(text []byte) bool {
	for {
		_, rest, found := bytes.Cut(text, []byte("."))
		if !found {
			return false
		}
		end := bytes.IndexAny(rest, ".:=]\n")
		if end >= 0 && has(":=]", rest[end]) {
			return true
		}
		text = rest
	}
}

// findDotted returns the names that lead to w's key in a decoded document.
func (e Editor) findDotted(text []byte, doc any, w Wish) ([]string, *Doubt) {
	names := namesOf(w.Steps)
	switch keys := existingKeys(doc, names); {
	case len(keys) == 1:
		return keys[0], nil
	case len(keys) > 1:
		return keys[0], keyDoubt("the file has this key in several spellings", keys...)
	case w.Absent:
		return names, nil
	}
	var parents []string
	for {
		n, inner := containerAt(doc, names)
		if n == 0 {
			break
		}
		parents, names, doc = append(parents, withDots(names[:n])), names[n:], inner
	}
	nested, flat := slices.Concat(parents, names), slices.Concat(parents, []string{withDots(names)})
	object, _ := doc.(map[string]any)
	dotted, hasRelative := 0, false
	for name, value := range object {
		if _, isObject := value.(map[string]any); !isObject && strings.Contains(name, ".") {
			dotted++
			hasRelative = hasRelative || strings.HasPrefix(name, names[0]+".")
		}
	}
	switch {
	case len(names) == 1:
		return nested, nil
	case hasRelative, e.name != "toml" && isCommentedOut(text, withDots(names)):
		return flat, nil
	case 2*dotted > len(object):
		return nested, keyDoubt("the names beside this new key have dots, so its dots may belong to one name, too", flat, nested)
	}
	return nested, nil
}

// existingKeys returns each way to join the names with dots so that they lead to a value. The way with most steps is first.
func existingKeys(v any, names []string) (keys [][]string) {
	if len(names) == 0 {
		return [][]string{nil}
	}
	for n := 1; n <= len(names); n++ {
		name := withDots(names[:n])
		if inner, there := lookup(v, stepsNamed(name)); there {
			for _, rest := range existingKeys(inner, names[n:]) {
				keys = append(keys, append([]string{name}, rest...))
			}
		}
	}
	return keys
}

// containerAt finds the shortest beginning of a dotted key that names an object or a list in v: "a.b" for a.b.c in {"a.b": {}}.
// It returns the number of names in that beginning and the container, or 0. The key's last name is never a part of the beginning.
func containerAt(v any, names []string) (int, any) {
	for n := 1; n < len(names); n++ {
		if inner, _ := lookup(v, stepsNamed(withDots(names[:n]))); isContainer(inner) {
			return n, inner
		}
	}
	return 0, nil
}

// isCommentedOut reports whether a comment shows a default of the name, like "#network.host: 192.168.0.1".
func isCommentedOut(text []byte, name string) bool {
	return bytes.Contains(text, []byte(name)) && regexp.MustCompile(`(?m)^\s*(#|//)\s*"?`+regexp.QuoteMeta(name)+`"?\s*:`).Match(text)
}
