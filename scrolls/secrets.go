package scrolls

import (
	"slices"
	"strings"
	"sync"

	"golem/internal/pattern"
	"golem/scrolls/mask"
)

const (
	minSecretLen = 6 // a shorter secret may be a common word, so it is normally hidden only in texts about its glyph
	minPINLen    = 4 // RedactMessage also hides secrets from this length up, if they contain a digit
)

// plainWord matches a short ordinary word. Such a word is not hidden merely because a line of a sensitive argument
// begins or ends with it.
var plainWord = pattern.Of(`^[A-Za-z][a-z]{2,8}$`)

// Secrets redacts the texts that golem prints (docs/design/secrets.md). It hides the sensitive values that were added to it, the
// password of every URL, and every private key. The zero value is ready to use, and it is safe for concurrent use.
//
// Redact messages before wrapping or encoding them. Do not pass keys, field names or constant strings through it.
type Secrets struct {
	mu      sync.RWMutex
	values  mask.Set   // the sensitive values themselves
	context mask.Set   // the lines of the arguments that contain those values; other glyphs may have the same lines
	texts   mask.Index // the texts that AddText has already split
	byKey   map[Key]*glyphSecrets
	scroll  *Scroll // set by AllowPathsOf; may be nil
}

// glyphSecrets are the secrets of one key's glyphs, however short. They are hidden in texts about that key.
type glyphSecrets struct {
	glyphs              []*Glyph
	inDiffs, inMessages mask.Set
}

// AllowPathsOf stops RedactMessage from hiding a path that scroll manages merely because it is part of a sensitive
// argument. The plan shows these paths in its keys anyway.
func (s *Secrets) AllowPathsOf(scroll *Scroll) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.scroll = scroll
}

func (s *Secrets) isDeclaredPath(text string) bool {
	return s.scroll != nil && strings.HasPrefix(text, "/") &&
		slices.ContainsFunc(s.scroll.Glyphs(), func(g *Glyph) bool { return g.Key == MakeKey(g.Kind, text) })
}

// Add registers the sensitive arguments of g, which may be nil.
func (s *Secrets) Add(g *Glyph) {
	if g == nil || len(g.Secret) == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byKey == nil {
		s.byKey = map[Key]*glyphSecrets{}
	}
	if s.byKey[g.Key] == nil {
		s.byKey[g.Key] = &glyphSecrets{}
	}
	own := s.byKey[g.Key]
	if slices.Contains(own.glyphs, g) {
		return
	}
	own.glyphs = append(own.glyphs, g)
	texts := g.SecretTexts()
	for _, text := range slices.Concat(texts, g.SecretParts) {
		if !g.isOpenWord(text) {
			own.inDiffs.AddLiteral(text)
		}
	}
	for _, value := range g.secretValues() {
		own.inMessages.AddLiteral(value)
		if len(value) >= minSecretLen {
			s.values.Add(value)
		} else if len(value) >= minPINLen && strings.ContainsAny(value, "0123456789") {
			s.context.Add(value)
		}
	}
	for _, piece := range g.SecretPieces {
		s.context.AddWhole(piece)
	}
	s.addContext(texts)
}

// isOpenWord reports whether a text from a sensitive list, like the "sh" of a command line, is no secret itself, and also
// stands in a list of g that is not sensitive.
func (g *Glyph) isOpenWord(text string) bool {
	for name, value := range g.Attrs {
		if words, isList := value.([]any); isList && !slices.Contains(g.Secret, name) && slices.Contains(words, any(text)) {
			return !slices.Contains(g.secretValues(), text)
		}
	}
	return false
}

// AddText registers a text that messages must not quote: whole, line by line, or by its values.
func (s *Secrets) AddText(text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.texts.Add(text) {
		return
	}
	s.addContext(appendTexts(nil, text))
	contents := mask.ContentsOf(text)
	for _, piece := range slices.Concat(contents.Credentials, contents.Others) {
		s.context.AddWhole(piece)
	}
}

// AddCredentials registers the passwords and tokens in a text with lines like NAME=value, so that messages do not quote
// them. Its other values, like the version of an image, stay readable.
func (s *Secrets) AddCredentials(text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, credential := range mask.ContentsOf(text).Credentials {
		s.context.AddWhole(credential)
	}
}

func (s *Secrets) addContext(texts []string) {
	for _, text := range texts {
		if len(text) < minSecretLen {
			continue
		}
		s.context.AddLiteral(text)
		for _, part := range mask.Credentials(text) {
			if len(part) >= minSecretLen {
				s.context.Add(part)
			}
		}
	}
}

// Redact hides the sensitive values in a description or diff. For the glyphs named in about, it hides all their
// sensitive arguments, however short.
func (s *Secrets) Redact(text string, about ...Key) string {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.replace(text, s.values.Find(text), about, func(own *glyphSecrets) *mask.Set { return &own.inDiffs })
}

// RedactMessage is Redact for an error or an event. Programs quote and truncate their input, so it also hides parts of
// secrets, and the lines of all sensitive arguments. Short secrets are hidden only for the glyphs named in about.
func (s *Secrets) RedactMessage(text string, about ...Key) string {
	s.mu.RLock()
	defer s.mu.RUnlock()
	clippedLines := slices.DeleteFunc(s.context.FindClipped(text), func(at mask.Span) bool { return plainWord().MatchString(text[at.From:at.To]) })
	lines := slices.DeleteFunc(append(s.context.Find(text), clippedLines...), func(at mask.Span) bool { return s.isDeclaredPath(text[at.From:at.To]) })
	found := slices.Concat(s.values.Find(text), s.values.FindClipped(text), lines)
	return s.replace(text, found, about, func(own *glyphSecrets) *mask.Set { return &own.inMessages })
}

// replace hides the spans in found, URL passwords and private keys. For each key in about it also hides the secrets
// that choose returns, but not the key itself.
func (s *Secrets) replace(text string, found []mask.Span, about []Key, choose func(*glyphSecrets) *mask.Set) string {
	found = append(found, mask.PrivateKeys(text)...)
	var keys []string
	for _, key := range about {
		keys = append(keys, string(key))
		if own := s.byKey[key]; own != nil {
			found = append(found, choose(own).Find(text)...)
		}
	}
	if len(found) == 0 {
		return mask.URLs(text)
	}
	// Use a temporary marker: Hidden contains a space, which would stop mask.URLs from matching the rest of a password.
	const mark = "\uE000hidden\uE000"
	text = mask.Replace(text, found, mark, append(keys, Hidden)...)
	return strings.ReplaceAll(mask.URLs(text), mark, Hidden)
}
