package scrolls

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"golem/scrolls/mask"
)

// Hidden is shown in place of a sensitive value.
const Hidden = "(sensitive value)"

// Redact hides the glyph's sensitive arguments in a text.
func (g *Glyph) Redact(text string) string {
	if g == nil || len(g.Secret) == 0 {
		return text
	}
	var s Secrets
	s.Add(g)
	return s.Redact(text, g.Key)
}

// SecretTexts returns the strings and numbers in g's sensitive arguments, longest first, since one may contain another.
// It omits map keys, so that a message can still name the variable that is wrong.
func (g *Glyph) SecretTexts() []string {
	var all []string
	for _, attr := range g.Secret {
		all = appendTexts(all, g.sensitivePart(attr))
	}
	slices.SortFunc(all, func(a, b string) int { return cmp.Or(len(b)-len(a), strings.Compare(a, b)) })
	return slices.Compact(all)
}

// appendTexts appends each string and number in value. For a string it also appends each line, and the escaped forms.
func appendTexts(all []string, value any) []string {
	walkTexts(value, func(whole string) {
		for _, text := range append(strings.Split(whole, "\n"), whole) {
			if text = strings.TrimSpace(text); text == "" {
				continue
			}
			all = append(all, text)
			if quoted := strconv.Quote(text); len(quoted) > len(text)+2 {
				all = append(all, quoted[1:len(quoted)-1])
			}
		}
	})
	return all
}

// PrivateKeyLines returns the lines of a text that hold a part of a private key, without their line breaks.
func PrivateKeyLines(text string) []string {
	var all []string
	for _, key := range mask.PrivateKeys(text) {
		from := strings.LastIndexByte(text[:key.From], '\n') + 1
		rest, _, _ := strings.Cut(text[key.To:], "\n")
		all = append(all, strings.Split(text[from:key.To+len(rest)], "\n")...)
	}
	return all
}

// Redact hides secrets in a message. A short secret is hidden only as a whole word, to keep the text readable. Use
// Secrets to hide quoted and encoded forms, too.
func Redact(text string, secrets []string) string {
	var set mask.Set
	for _, secret := range secrets {
		set.AddLiteral(secret)
	}
	return mask.Replace(text, set.Find(text), Hidden)
}

// Word returns the offset of the first occurrence of word in text as a whole word, or -1.
func Word(text, word string) int {
	isWordByte := func(c byte) bool {
		return c == '_' || (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z')
	}
	for at := 0; word != ""; at++ {
		next := strings.Index(text[at:], word)
		if next < 0 {
			return -1
		}
		at += next
		end := at + len(word)
		startsMidWord := at > 0 && isWordByte(text[at-1]) && isWordByte(word[0])
		endsMidWord := end < len(text) && isWordByte(text[end]) && isWordByte(word[len(word)-1])
		if !startsMidWord && !endsMidWord {
			return at
		}
	}
	return -1
}
