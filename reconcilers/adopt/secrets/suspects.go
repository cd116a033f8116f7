package secrets

import (
	"regexp"
	"strings"
	"unicode"

	"golem/internal/pattern"
)

// A Suspect is a word that may be a secret, judging by its form or position. The user has to check it.
type Suspect struct {
	Line int // from 1
	Word string
}

var (
	// public matches random-looking text that is not secret: certificates, public keys, checksums, UUIDs and cipher names.
	public = pattern.Of(`-----BEGIN (CERTIFICATE|[A-Z ]*PUBLIC KEY|[A-Z]+ PARAMETERS)(?s:.*?)-----END|(ssh|ecdsa)-[\w@.-]+ AAAA\S+|` +
		`(?i:(public_?key|uuid|sha256(sum)?|fingerprint)["']? *[=:/] *\S+|\bsha(256|384|512)-\S{40,}|` +
		`\b(secp|prime|curve|sntrup|mlkem|nistp|ffdhe|chacha|poly|x)\d{2,5}([a-z]+\d+)?\b)`)
	candidate = pattern.Of(`[A-Za-z0-9][A-Za-z0-9!#$%^&*+?~]{7,}`)
	// thoughtUp matches typical human passwords: a word followed by a number.
	thoughtUp = pattern.Of(`^([A-Za-z]{5,}[!#$%&*+?]?\d{2,4}[!#$%&*+?]?|[A-Z][A-Za-z]{6,}\d|[A-Za-z]{5,}([!#$%&*+?]\d|\d[!#$%&*+?]))$`)
	// afterUser matches a password that follows a user name in a table row, a setting, a command or a call.
	afterUser = pattern.Of(`^(?:\S+[ \t]+)?[A-Za-z][\w.@|:-]*:([^\s:/${;][^\s:/;]{5,})$` +
		`|(?i:\b(?:users?|login|account|\w*auth)\b)[ \t="']+[\w.@-]+[:,%"' ]+([^\s"'/$;{=-][^\s"';]{5,})["');]*$` +
		`|(?i:\s-u|\s--user\w*)[ =]?\S+ (?:.* )?-[pPwk] ?["']?([^\s"'$/-][^\s"']{5,})` +
		`|(?i:\blogin|\bauth\w*)[(=]+["'][^"']+["'], *["']([^"']+)["']`)
	// likeCode matches a password that Find skips because it looks like a variable or a call.
	likeCode = pattern.Of(`(?i)^[\w.$"'-]*(?:pass|secret|token)\w*["']? *(?:=>|[=:]) *(?:'(\$\w+)'|["']?([a-z]+[(\[][^\s"'$]+[)\]])["']?)[;,]?$`)
)

// Suspects returns the words of a text that look random or like a password, or that follow a user name.
func Suspects(text string) []Suspect {
	text = public().ReplaceAllStringFunc(text, func(part string) string { return " " + strings.Repeat("\n", strings.Count(part, "\n")) })
	var all []Suspect
	for i, line := range strings.Split(text, "\n") {
		for _, w := range candidate().FindAllString(line, -1) {
			if looksRandom(w) || thoughtUp().MatchString(w) {
				all = append(all, Suspect{i + 1, w})
			}
		}
		for _, place := range []*regexp.Regexp{afterUser(), likeCode()} {
			if m := place.FindStringSubmatch(strings.TrimSpace(line)); m != nil && !IsComment(line) {
				all = append(all, Suspect{i + 1, strings.Join(m[1:], "")})
			}
		}
	}
	return all
}

// looksRandom reports whether a word often switches between lower case, capitals and digits, or has very few vowels.
// Entropy would not work: a short password has no more distinct characters than an ordinary word.
func looksRandom(word string) bool {
	var letters, vowels, digits, changes int
	previous := rune(word[0])
	for _, r := range word {
		switch {
		case unicode.IsDigit(r):
			digits++
		case unicode.IsLetter(r):
			letters++
		}
		if strings.ContainsRune("aeiouy", unicode.ToLower(r)) {
			vowels++
		}
		if unicode.IsDigit(r) != unicode.IsDigit(previous) || (unicode.IsUpper(r) && !unicode.IsUpper(previous)) {
			changes++
		}
		previous = r
	}
	isSpoken := 4*vowels > letters
	switch {
	case 3*(letters+digits) < 2*len(word): // mostly punctuation, like a format string or a regular expression
		return false
	case digits > 0 || !isSpoken:
		changesOften, lacksVowels := changes >= 3 && 6*changes >= len(word), letters >= 10 && 6*vowels <= letters
		return changesOften || lacksVowels
	}
	return changes >= 3 && 4*changes >= len(word)
}
