// Package mask finds secrets in texts and replaces them. It handles only strings: scrolls.Secrets decides which values
// are secret.
//
// mask.go has the Set, which finds secrets in output. encodings.go has the ways in which programs quote and encode a
// value, and clipped.go finds values that they cut short. finder.go and decode.go find secrets in a glyph's arguments,
// and contents.go the values inside a secret. url.go and private_key.go recognize secrets that nobody has marked.
package mask

import (
	"slices"
	"strings"
	"unicode/utf8"
)

const (
	longSecretLen = 8  // a secret at least this long is also found inside a longer word
	fragmentSize  = 10 // a substring of this length reveals too much of a secret
)

// A Set is a set of secrets. Its zero value is empty.
type Set struct {
	values, literal, normalized, fragments Index
	ends                                   endIndex // has the same secrets as literal
}

// AddLiteral adds a secret that is only found as it is written.
func (s *Set) AddLiteral(text string) {
	for _, chunk := range chunks(text) {
		if s.literal.Add(chunk) {
			s.ends.add(chunk)
		}
	}
}

// AddWhole adds a secret that is also found when quoted or escaped. A long one is even found line-wrapped, in another
// letter case, or inside base64.
func (s *Set) AddWhole(value string) {
	if !s.values.Add(value) {
		return
	}
	for _, form := range encodedForms(value) {
		s.AddLiteral(form)
	}
	for _, decode := range []bool{false, true} { // the secret may itself look like an escape
		s.addNormalized(value, decode)
	}
	if len(value) >= longSecretLen {
		for _, form := range embeddedBase64(value) {
			s.addNormalized(form, false)
		}
	}
}

func (s *Set) addNormalized(form string, decode bool) {
	if letters, _ := normalize(form, decode); len(letters) >= longSecretLen {
		s.normalized.Add(letters)
	}
}

// Add is like AddWhole, and also lets FindClipped find every long substring of the secret.
func (s *Set) Add(value string) {
	s.AddWhole(value)
	if strings.Contains(value, " ") || strings.Contains(value, "://") || strings.HasPrefix(value, "/") {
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

// Replace replaces the spans with placeholder, except those inside an existing placeholder or a public string.
func Replace(text string, spans []Span, placeholder string, public ...string) string {
	if len(spans) == 0 {
		return text
	}
	kept := occurrences(text, placeholder)
	for _, s := range public {
		kept = append(kept, occurrences(text, s)...)
	}
	slices.SortFunc(spans, byStart)
	slices.SortFunc(kept, byStart)
	var b strings.Builder
	done, keptUntil := 0, 0
	for _, at := range spans {
		for ; len(kept) > 0 && kept[0].From <= at.From; kept = kept[1:] {
			keptUntil = max(keptUntil, kept[0].To)
		}
		if at.To <= keptUntil {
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

func byStart(a, b Span) int { return a.From - b.From }

// expandToRunes widens a span that begins or ends within a character of UTF-8.
func expandToRunes(text string, at Span) Span {
	for limit := max(0, at.From-utf8.UTFMax); at.From > limit && !utf8.RuneStart(text[at.From]); {
		at.From--
	}
	for limit := min(len(text), at.To+utf8.UTFMax); at.To < limit && !utf8.RuneStart(text[at.To]); {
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
