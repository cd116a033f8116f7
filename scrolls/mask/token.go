package mask

import (
	"crypto/sha256"
	"fmt"
	"strings"

	"golem/internal/pattern"
)

// tokenPattern matches a Token. Tokens are alphanumeric, so that JSON and YAML encoding leave them unchanged. Journals
// store tokens, so the format must not change.
var tokenPattern = pattern.Of(`golemmask[0-9a-f]{16}`)

// Token returns a placeholder for a sensitive value. It contains a hash of the value, so that a diff sees a changed
// secret. Never print a token.
func Token(value string) string {
	sum := sha256.Sum256([]byte(value))
	return fmt.Sprintf("golemmask%x", sum[:8])
}

// ReplaceTokens replaces each Token in text with word.
func ReplaceTokens(text, word string) string {
	return tokenPattern().ReplaceAllLiteralString(text, word)
}

// A Text holds two versions of a string: the plaintext, and one with its secrets replaced by tokens.
type Text struct{ Clear, Masked string }

// Diff makes the unified diff of two masked texts safe to print. It replaces tokens with "(sensitive)", and hides the
// lines of one side if they may contain the other side's secret in clear.
func Diff(unified string, old, next Text) string {
	hidden := map[byte]string{}
	if gainsSecret(old.Masked, next.Masked) {
		hidden['-'] = "-(old lines are hidden: they may hold a secret)\n"
	}
	if revealsLine(old, next.Masked) || unmasksSetting(old.Masked, next.Masked) {
		hidden['+'] = "+(new lines are hidden: they may hold a secret)\n"
	}
	var out strings.Builder
	var last byte
	for line := range strings.Lines(ReplaceTokens(unified, "(sensitive)")) {
		switch instead := hidden[line[0]]; {
		case line[0] == '\\': // drop "No newline at end of file", which is wrong if a token hides the newline
			continue
		case instead == "":
			out.WriteString(line)
		case line[0] != last:
			out.WriteString(instead)
		}
		last = line[0]
	}
	return out.String()
}

// gainsSecret reports whether the new text has more tokens than the old one, or uses a secret in an additional new
// line. Replacing one secret with another does not count.
func gainsSecret(old, next string) bool {
	gained, sum := map[string]int{}, 0
	for _, token := range tokenPattern().FindAllString(next, -1) {
		gained[token]++
		sum++
	}
	for _, token := range tokenPattern().FindAllString(old, -1) {
		gained[token]--
		sum--
	}
	oldLines := lineSet(ReplaceTokens(old, "\x00"))
	for line := range strings.Lines(next) {
		for _, token := range tokenPattern().FindAllString(line, -1) {
			if gained[token] > 0 && !oldLines[strings.TrimSpace(ReplaceTokens(line, "\x00"))] {
				return true
			}
		}
	}
	return sum > 0
}

// revealsLine reports whether the new text has a line in clear that the old one masked, as after a rollback.
func revealsLine(old Text, next string) bool {
	all, public := lineSet(old.Clear), lineSet(old.Masked)
	for line := range lineSet(next) {
		if line != "" && all[line] && !public[line] {
			return true
		}
	}
	return false
}

// unmasksSetting reports whether a new line has plaintext where a removed line had a token. That happens when a
// rollback restores an earlier secret, which was not yet marked as sensitive.
func unmasksSetting(old, next string) bool {
	oldLines, nextLines := lineSet(ReplaceTokens(old, "\x00")), lineSet(ReplaceTokens(next, "\x00"))
	for was := range oldLines {
		setting, _, hasToken := strings.Cut(was, "\x00")
		if !hasToken || nextLines[was] {
			continue
		}
		for line := range nextLines {
			if !oldLines[line] && strings.HasPrefix(line, setting) && strings.Count(line, "\x00") < strings.Count(was, "\x00") {
				return true
			}
		}
	}
	return false
}

func lineSet(text string) map[string]bool {
	set := map[string]bool{}
	for line := range strings.Lines(text) {
		set[strings.TrimSpace(line)] = true
	}
	return set
}
