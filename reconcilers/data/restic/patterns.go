package restic

import (
	"path"
	"slices"
	"strings"
)

// In a file of patterns, restic trims blanks and expands variables. No line can have a line break.
var escapes = strings.NewReplacer(
	`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`, "]", `\]`, "$", "[$]", " ", "[ ]", "\n", "[\t-\v]", "\r", "[\r]", "\t", "[\t]",
)

// Literal returns the pattern for one path.
func Literal(file string) string { return escapes.Replace(file) }

// IsValid reports whether restic accepts a pattern.
func IsValid(pattern string) bool {
	for part := range strings.SplitSeq(pattern, "/") {
		if _, err := path.Match(part, ""); err != nil {
			return false
		}
	}
	return strings.Trim(pattern, "!/") != ""
}

// Patterns match paths as restic's --exclude does: "**" spans directories, a relative pattern matches at any depth,
// "!" negates, and the last match decides. A pattern that matches a directory also matches its contents.
type Patterns []parsedPattern

type parsedPattern struct {
	parts     []string
	isNegated bool
}

// Parse prepares valid patterns for matching.
func Parse(patterns []string) (all Patterns) {
	for _, text := range patterns {
		text, isNegated := strings.CutPrefix(text, "!")
		if !path.IsAbs(text) {
			text = "/**/" + text
		}
		all = append(all, parsedPattern{strings.Split(path.Clean(text), "/"), isNegated})
	}
	return all
}

// WithoutNegated returns the patterns that do not begin with "!".
func (all Patterns) WithoutNegated() Patterns {
	return slices.DeleteFunc(slices.Clone(all), func(p parsedPattern) bool { return p.isNegated })
}

// Match reports whether the patterns exclude an absolute path.
func (all Patterns) Match(file string) (isMatched bool) {
	names := strings.Split(file, "/")
	for _, p := range all {
		if isMatched == p.isNegated && matchesStart(p.parts, names) {
			isMatched = !p.isNegated
		}
	}
	return isMatched
}

func matchesStart(parts, names []string) bool {
	switch {
	case len(parts) == 0:
		return true
	case parts[0] == "**":
		return matchesStart(parts[1:], names) || (len(names) > 0 && matchesStart(parts, names[1:]))
	case len(names) == 0:
		return false
	}
	matches, _ := path.Match(parts[0], names[0]) // IsValid has ruled out the only error
	return matches && matchesStart(parts[1:], names[1:])
}

// Below returns the suffixes of an absolute pattern that can match inside a directory. "" matches the directory itself.
func Below(pattern, dir string) []string {
	return restsAfter(strings.Split(path.Clean(pattern), "/"), strings.Split(path.Clean(dir), "/"))
}

func restsAfter(parts, names []string) []string {
	switch {
	case len(parts) == 0, len(names) == 0:
		return []string{path.Join(parts...)}
	case parts[0] == "**":
		return append(restsAfter(parts[1:], names), restsAfter(parts, names[1:])...)
	case matchesStart(parts[:1], names):
		return restsAfter(parts[1:], names[1:])
	}
	return nil
}
