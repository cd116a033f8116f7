package mask

import (
	"maps"
	"slices"
	"strings"
	"unicode/utf8"
)

// minEncodedLen is the length of the shortest secret that a Finder looks for in escaped or encoded form. A shorter one
// would match by chance.
const minEncodedLen = 4

// A Finder tells which secrets a text contains, also where the text has escaped or encoded them (docs/design/secrets.md). It finds a
// secret only by decoding the text, so whoever has the text learns nothing from the result. Its zero value is empty.
type Finder struct {
	plain Index
	// Most escapes only add punctuation, as in \$, $$ or '\''. So secrets with punctuation are also indexed by their
	// letters alone.
	letters         Index
	byLetters       map[string][]string
	onlyPunctuation []string
}

// Add adds a secret.
func (f *Finder) Add(secret string) {
	if !f.plain.Add(secret) || len(secret) < minEncodedLen {
		return
	}
	switch letters, _ := lettersOf(secret); letters {
	case secret:
	case "":
		f.onlyPunctuation = append(f.onlyPunctuation, secret)
	default:
		if f.byLetters == nil {
			f.byLetters = map[string][]string{}
		}
		f.letters.Add(letters)
		f.byLetters[letters] = append(f.byLetters[letters], secret)
	}
}

// In returns the secrets in a text, sorted. A very short secret counts only as a whole word.
func (f *Finder) In(text string) []string {
	if f.plain.all == nil {
		return nil
	}
	found := map[string]bool{}
	for decoded := range decodings(text) {
		for _, at := range f.plain.Find(decoded) {
			isWholeWord := !isWithinWord(decoded, at.From) && !isWithinWord(decoded, at.To)
			if at.To-at.From >= minEncodedLen || (isWholeWord && decoded == text) {
				found[decoded[at.From:at.To]] = true
			}
		}
		f.findEscaped(decoded, found)
	}
	return slices.Sorted(maps.Keys(found))
}

// findEscaped adds the secrets to found that the text has with additional punctuation between their characters.
func (f *Finder) findEscaped(text string, found map[string]bool) {
	if len(f.byLetters)+len(f.onlyPunctuation) == 0 {
		return
	}
	letters, offsets := lettersOf(text)
	// around returns the text from letter number from up to letter number to, with the punctuation on both sides.
	around := func(from, to int) string {
		start, end := 0, len(text)
		if from > 0 {
			start = offsets[from-1] + 1
		}
		if to < len(offsets) {
			end = offsets[to]
		}
		return text[start:end]
	}
	check := func(secrets []string, part string) {
		for _, secret := range secrets {
			if !found[secret] && isSubsequence(secret, part) {
				found[secret] = true
			}
		}
	}
	for _, at := range f.letters.Find(letters) {
		check(f.byLetters[letters[at.From:at.To]], around(at.From, at.To))
	}
	for at := 0; len(f.onlyPunctuation) > 0 && at <= len(letters); at++ {
		check(f.onlyPunctuation, around(at, at))
	}
}

// lettersOf returns a text without its ASCII punctuation and spaces, and the offset of each remaining byte.
func lettersOf(text string) (letters string, offsets []int) {
	var b strings.Builder
	for at := range len(text) {
		if c := text[at]; isAlphanumeric(c) || c >= utf8.RuneSelf {
			b.WriteByte(c)
			offsets = append(offsets, at)
		}
	}
	return b.String(), offsets
}

// isSubsequence reports whether the text has all bytes of the secret, in their order.
func isSubsequence(secret, text string) bool {
	for at := range len(secret) {
		next := strings.IndexByte(text, secret[at])
		if next < 0 {
			return false
		}
		text = text[next+1:]
	}
	return true
}
