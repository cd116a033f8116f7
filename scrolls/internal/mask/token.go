package mask

import (
	"crypto/sha256"
	"fmt"
	"strings"

	"golem/scrolls/pattern"
)

// tokens matches a Token. It has only letters and digits, so that JSON and YAML leave it as it is. Journals hold tokens.
var tokens = pattern.Of(`golemmask[0-9a-f]{16}`)

// Token stands for a sensitive value in a text. It has a hash of the value, so a line with a new secret is a changed line.
// Never print one.
func Token(value string) string {
	sum := sha256.Sum256([]byte(value))
	return fmt.Sprintf("golemmask%x", sum[:8])
}

// ReplaceTokens puts a word in the place of each token.
func ReplaceTokens(text, word string) string { return tokens().ReplaceAllLiteralString(text, word) }

// A Text is one text in two forms: as it is, and with tokens.
type Text struct{ Clear, Masked string }

// Diff makes the unified diff of two masked texts fit to print. It spells the tokens for people, and hides the lines of a side
// that may have the other side's secret in clear.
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
		case line[0] == '\\': // no newline at the end, which the token may have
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

// gainsSecret reports whether the new text has more tokens than the old one, or a further use of a secret in a new line. A secret
// that only takes another's place in a line is no gain.
func gainsSecret(old, next string) bool {
	gained, sum := map[string]int{}, 0
	for _, token := range tokens().FindAllString(next, -1) {
		gained[token]++
		sum++
	}
	for _, token := range tokens().FindAllString(old, -1) {
		gained[token]--
		sum--
	}
	oldLines := lineSet(ReplaceTokens(old, "\x00"))
	for line := range strings.Lines(next) {
		for _, token := range tokens().FindAllString(line, -1) {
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

// unmasksSetting reports whether a new line has clear text where a removed line had a token. A rollback does that with an earlier
// secret, from before somebody marked it.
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
