package servers

import (
	"slices"
	"strings"
)

// A Setting is one statement of a server's configuration.
type Setting struct {
	// Scope names the sections or blocks around the setting, joined by "/". It is "" outside all of them.
	Scope       string
	Name, Value string
	// File is the path by which the server reads the setting, and Target is that path with its links resolved.
	File, Target string
	Line         int // from 1
}

// Settings are in the order in which their server reads them.
type Settings []Setting

// Is reports whether a list has the setting. An item is NAME or SCOPE:NAME, in lower case, and without the spaces that the
// setting may have. A "*" in either part stands for any text.
func (s Setting) Is(list string) bool {
	scope, name := folded(s.Scope), folded(s.Name)
	for item := range strings.FieldsSeq(list) {
		scopeGlob, nameGlob, hasScope := strings.Cut(item, ":")
		if !hasScope {
			scopeGlob, nameGlob = "*", item
		}
		if matchesStars(nameGlob, name) && matchesStars(scopeGlob, scope) {
			return true
		}
	}
	return false
}

func folded(name string) string { return strings.ToLower(strings.ReplaceAll(name, " ", "")) }

// matchesStars is like path.Match, but a "*" also matches slashes, and no other character is special.
func matchesStars(glob, text string) bool {
	start, rest, hasStar := strings.Cut(glob, "*")
	if !hasStar {
		return glob == text
	}
	text, hasStart := strings.CutPrefix(text, start)
	for i := 0; hasStart && i <= len(text); i++ {
		if matchesStars(rest, text[i:]) {
			return true
		}
	}
	return false
}

// Words returns the words of the value, without quotes.
func (s Setting) Words() []string {
	return strings.FieldsFunc(s.Value, func(r rune) bool { return strings.ContainsRune(" \t\"'", r) })
}

// Named returns the settings that a list has; see [Setting.Is].
func (all Settings) Named(list string) (found Settings) {
	for _, s := range all {
		if list != "" && s.Is(list) {
			found = append(found, s)
		}
	}
	return found
}

// Last returns the last setting that a list has.
func (all Settings) Last(list string) (s Setting, isSet bool) {
	if found := all.Named(list); len(found) > 0 {
		return found[len(found)-1], true
	}
	return s, false
}

// differingFrom compares the lines of each scope and name. If their values differ, it returns the lines that only one side has.
// If only their order does, it returns all of them.
func (all Settings) differingFrom(after Settings) (changed Settings) {
	type key struct{ scope, name string }
	sides, keys := map[key]*[2]Settings{}, []key(nil)
	for side, settings := range []Settings{all, after} {
		for _, s := range settings {
			k := key{folded(s.Scope), folded(s.Name)}
			if sides[k] == nil {
				sides[k], keys = &[2]Settings{}, append(keys, k)
			}
			sides[k][side] = append(sides[k][side], s)
		}
	}
	for _, k := range keys {
		old, now := sides[k][0], sides[k][1]
		if slices.EqualFunc(old, now, func(a, b Setting) bool { return a.Value == b.Value }) {
			continue
		}
		own := slices.Concat(now.without(old), old.without(now))
		if len(own) == 0 {
			own = now
		}
		changed = append(changed, own...)
	}
	return changed
}

// without returns the lines that remain after each of the others has taken one line with its file and value away.
func (all Settings) without(others Settings) (rest Settings) {
	count := map[[2]string]int{}
	for _, s := range others {
		count[[2]string{s.File, s.Value}]++
	}
	for _, s := range all {
		line := [2]string{s.File, s.Value}
		if count[line]--; count[line] < 0 {
			rest = append(rest, s)
		}
	}
	return rest
}
