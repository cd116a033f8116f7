// Package mask finds secrets in texts and replaces them. It handles only strings: scrolls.Secrets decides which values
// are secret.
//
// mask.go has the Set, encodings.go the ways in which programs quote and encode a value, and url.go the passwords of
// URLs.
package mask

import (
	"slices"
	"strings"
	"unicode/utf8"

	"golem/scrolls/pattern"
)

const (
	longSecretLen = 8  // a secret at least this long is also found inside a longer word
	fragmentSize  = 10 // a substring of this length reveals too much of a secret
	minClippedLen = 3  // shortest prefix or suffix of a secret that is hidden next to an ellipsis
)

// A Set is a set of secrets. Its zero value is empty.
type Set struct {
	values, literal, normalized, fragments Index
}

// AddLiteral adds a secret that is only found as it is written.
func (s *Set) AddLiteral(text string) { s.literal.Add(text) }

// Add adds a secret that is also found when quoted or escaped. A long one is even found line-wrapped or in another
// letter case.
func (s *Set) Add(value string) {
	if !s.values.Add(value) {
		return
	}
	for _, form := range encodedForms(value) {
		s.literal.Add(form)
	}
	for _, decode := range []bool{false, true} { // the secret may itself look like an escape
		if letters, _ := normalize(value, decode); len(letters) >= longSecretLen {
			s.normalized.Add(letters)
		}
	}
	if strings.Contains(value, " ") || strings.Contains(value, "://") || value[0] == '/' {
		return // index no fragments: sentences, URLs and paths share long substrings with harmless text
	}
	for at := 0; at+fragmentSize <= len(value); at++ {
		s.fragments.Add(value[at : at+fragmentSize])
	}
}

// Find returns the spans of complete secrets in text. A short secret matches only as a whole word.
func (s *Set) Find(text string) []Span {
	found := slices.DeleteFunc(s.literal.Find(text), func(at Span) bool {
		return at.To-at.From < longSecretLen && (isWithinWord(text, at.From) || isWithinWord(text, at.To))
	})
	if s.normalized.all == nil {
		return found
	}
	letters, origins := normalize(text, true)
	for _, at := range s.normalized.Find(letters) {
		found = append(found, Span{origins[at.From].From, origins[at.To-1].To})
	}
	return found
}

// unitProgress matches systemd's "Starting x.service - Description...", where the dots do not mean truncation.
var unitProgress = pattern.Of(`(?m)^\s*(Starting|Stopping|Reloading) \S+\.service\b.*\.\.\.$`)

// FindClipped returns the spans of truncated secrets: long substrings anywhere, and short ones next to an ellipsis.
func (s *Set) FindClipped(text string) []Span {
	found := s.fragments.Find(text)
	dots := occurrences(text, "...")
	if len(dots) > 0 {
		for _, line := range unitProgress().FindAllStringIndex(text, -1) {
			dots = slices.DeleteFunc(dots, func(at Span) bool { return at.To == line[1] })
		}
	}
	for _, gap := range slices.Concat(occurrences(text, "…"), dots) {
		before, after := strings.TrimRight(text[:gap.From], " \n"), strings.TrimLeft(text[gap.To:], " \n")
		resumes := len(text) - len(after)
		for secret := range s.literal.all {
			for n := minClippedLen; n < min(len(secret), len(text)); n++ {
				if strings.HasSuffix(before, secret[:n]) {
					found = append(found, Span{len(before) - n, len(before)})
				}
				if strings.HasPrefix(after, secret[len(secret)-n:]) {
					found = append(found, Span{resumes, resumes + n})
				}
			}
		}
	}
	return found
}

// Replace replaces the spans with placeholder, except those inside an existing placeholder or a public string.
func Replace(text string, spans []Span, placeholder string, public ...string) string {
	if len(spans) == 0 {
		return text
	}
	kept := occurrences(text, placeholder)
	for _, s := range public {
		kept = append(kept, occurrences(text, s)...)
	}
	slices.SortFunc(spans, func(a, b Span) int { return a.From - b.From })
	var b strings.Builder
	done := 0
	for _, at := range spans {
		if slices.ContainsFunc(kept, func(k Span) bool { return k.From <= at.From && at.To <= k.To }) {
			continue
		}
		at = expandToRunes(text, at)
		if at.From > done || done == 0 {
			b.WriteString(text[done:at.From] + placeholder)
		}
		done = max(done, at.To)
	}
	return b.String() + text[done:]
}

func expandToRunes(text string, at Span) Span {
	for at.From > 0 && !utf8.RuneStart(text[at.From]) {
		at.From--
	}
	for at.To < len(text) && !utf8.RuneStart(text[at.To]) {
		at.To++
	}
	return at
}

func occurrences(text, s string) []Span {
	var all []Span
	for at := 0; s != ""; {
		next := strings.Index(text[at:], s)
		if next < 0 {
			break
		}
		at += next + len(s)
		all = append(all, Span{at - len(s), at})
	}
	return all
}

// isWithinWord reports whether an offset lies between two characters of one word.
func isWithinWord(text string, at int) bool {
	word := func(c byte) bool { return c == '_' || isAlphanumeric(c) }
	return at > 0 && at < len(text) && word(text[at-1]) && word(text[at])
}

func isAlphanumeric(c byte) bool {
	return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z')
}
