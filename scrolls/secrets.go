package scrolls

import (
	"slices"
	"strings"
	"sync"

	"golem/scrolls/internal/mask"
	"golem/scrolls/pattern"
)

const (
	minSecret = 6 // a shorter value may be a common word, so only texts about its own glyph hide it
	minPIN    = 4 // messages hide a value of this length if it has a digit
)

// plainWord matches a short word of prose. It is no secret just because a line beside a secret begins or ends with it.
var plainWord = pattern.Of(`^[A-Za-z][a-z]{2,8}$`)

// Secrets redacts the texts that golem shows. It hides the sensitive values that were added to it, and the password of
// every URL. Its zero value is ready, and it is safe for concurrent use.
//
// Pass it prose before that is laid out or encoded. Keys, names of fields and fixed words do not go through it.
type Secrets struct {
	mu     sync.RWMutex
	values mask.Set // the sensitive values themselves
	around mask.Set // the words and lines of the arguments that hold them, which other glyphs may have, too
	glyphs map[Key][]*Glyph
}

// Add learns the sensitive arguments of a glyph, which may be nil.
func (s *Secrets) Add(g *Glyph) {
	if g == nil || len(g.Secret) == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if slices.Contains(s.glyphs[g.Key], g) {
		return
	}
	if s.glyphs == nil {
		s.glyphs = map[Key][]*Glyph{}
	}
	s.glyphs[g.Key] = append(s.glyphs[g.Key], g)
	for _, value := range g.secretValues() {
		if len(value) >= minSecret {
			s.values.Add(value)
		} else if len(value) >= minPIN && strings.ContainsAny(value, "0123456789") {
			s.around.Add(value)
		}
	}
	s.addAround(g.SecretTexts())
}

// AddText learns a text that no message may quote, neither whole nor line by line.
func (s *Secrets) AddText(text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.addAround(appendTexts(nil, text))
}

func (s *Secrets) addAround(texts []string) {
	for _, text := range texts {
		if len(text) < minSecret {
			continue
		}
		s.around.AddLiteral(text)
		for _, part := range mask.Credentials(text) {
			if len(part) >= minSecret {
				s.around.Add(part)
			}
		}
	}
}

// Redact hides the sensitive values in a description or a diff. If the text is made from the arguments of some glyphs,
// their keys hide every word of their sensitive arguments, however short.
func (s *Secrets) Redact(text string, about ...Key) string {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.replace(text, s.values.Find(text), about, func(g *Glyph) []string { return append(g.SecretTexts(), g.SecretParts...) })
}

// RedactMessage is Redact for an error or an event. Programs quote and clip what they have read, so it also hides parts
// of values, and the lines of all sensitive arguments. about names the glyphs whose short values it hides.
func (s *Secrets) RedactMessage(text string, about ...Key) string {
	s.mu.RLock()
	defer s.mu.RUnlock()
	clippedLines := slices.DeleteFunc(s.around.FindClipped(text), func(at mask.Span) bool { return plainWord().MatchString(text[at.From:at.To]) })
	found := slices.Concat(s.values.Find(text), s.values.FindClipped(text), s.around.Find(text), clippedLines)
	return s.replace(text, found, about, (*Glyph).secretValues)
}

// replace hides what was found, and the given texts of the glyphs that a text is about. Their keys stay readable.
func (s *Secrets) replace(text string, found []mask.Span, about []Key, texts func(*Glyph) []string) string {
	if text == "" || len(found)+len(s.glyphs) == 0 {
		return mask.URLs(text)
	}
	var own mask.Set
	var keys []string
	for _, key := range about {
		keys = append(keys, string(key))
		for _, g := range s.glyphs[key] {
			for _, secret := range texts(g) {
				own.AddLiteral(secret)
			}
		}
	}
	// The placeholder has a blank, which would keep the rest of a password from being masked.
	const mark = "\uE000hidden\uE000"
	text = mask.Replace(text, append(found, own.Find(text)...), mark, append(keys, Hidden)...)
	return strings.ReplaceAll(mask.URLs(text), mark, Hidden)
}
